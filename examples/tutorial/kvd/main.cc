// kvd is a replicated key-value store. Clients use HTTP, and the servers talk to each other over UDP.
//
// It is the sample server for docs/servers/tutorial.md, and has a deliberate bug that the tutorial finds and fixes.
// It also trusts its clients and peers to send valid requests.
#include <arpa/inet.h>
#include <poll.h>
#include <sys/random.h>
#include <sys/timerfd.h>

#include <map>

#include "raft.h"

constexpr int peer_port = 7000, client_port = 8000;
constexpr timespec heartbeat{0, 100'000'000};
constexpr timespec accept_pause{0, 10'000'000};
constexpr size_t max_datagram = 65536;

sockaddr_in address_of(const std::string &host, int port) {
    return {AF_INET, htons(port), {inet_addr(host.c_str())}, {}};
}

int bind_socket(int type, sockaddr_in address) {
    int fd = socket(AF_INET, type | SOCK_NONBLOCK, 0);
    int on = 1;
    check(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0, "socket");
    check(bind(fd, reinterpret_cast<sockaddr *>(&address), sizeof address) == 0, "bind");
    return fd;
}

// read_some returns an empty string after an error or at the end of a stream.
std::string read_some(int fd) {
    char buffer[max_datagram];
    return std::string(buffer, std::max<ssize_t>(0, read(fd, buffer, sizeof buffer)));
}

class Server {
public:
    Server(int me, const std::vector<std::string> &hosts) : hosts(hosts), raft(me, hosts.size()) {
        peer_socket = bind_socket(SOCK_DGRAM, address_of(hosts.at(me), peer_port));
        listener = bind_socket(SOCK_STREAM, address_of(hosts.at(me), client_port));
        check(listen(listener, SOMAXCONN) == 0, "listen");

        timer = timerfd_create(CLOCK_MONOTONIC, 0);
        itimerspec period{heartbeat, heartbeat};
        check(timerfd_settime(timer, 0, &period, nullptr) == 0, "timer");
    }

    void run() {
        for (;;) {
            handle_input();
            for (const Message &m : raft.flush()) {
                sockaddr_in to = address_of(hosts[m.to], peer_port);
                sendto(peer_socket, m.text.data(), m.text.size(), 0, reinterpret_cast<sockaddr *>(&to), sizeof to);
            }
            while (applied < raft.commit) apply_next();
        }
    }

private:
    const std::vector<std::string> hosts;
    Raft raft;
    int peer_socket, listener, timer;
    std::map<int, std::string> requests; // by socket, the part of its next request that has arrived
    std::map<int, int> waiting;          // by log index, the socket to reply to; empty unless this server leads
    std::map<std::string, std::string> values;
    int applied = 0;

    void handle_input() {
        std::vector<pollfd> fds{{peer_socket, POLLIN, 0}, {listener, POLLIN, 0}, {timer, POLLIN, 0}};
        for (const auto &[fd, request] : requests) fds.push_back({fd, POLLIN, 0});
        poll(fds.data(), fds.size(), -1);

        for (const pollfd &p : fds) {
            if (p.revents == 0) continue;
            if (p.fd == peer_socket) {
                read_messages();
            } else if (p.fd == timer) {
                read_some(timer);
                raft.tick();
            } else if (p.fd == listener) {
                accept_client();
            } else {
                read_request(p.fd);
            }
        }
    }

    // Without free descriptors the listener stays readable, so the loop would spin without the pause.
    void accept_client() {
        int fd = accept(listener, nullptr, nullptr);
        if (fd >= 0) {
            requests[fd] = "";
        } else if (errno == EMFILE) {
            nanosleep(&accept_pause, nullptr);
        }
    }

    void read_messages() {
        for (std::string text = read_some(peer_socket); !text.empty(); text = read_some(peer_socket)) {
            raft.receive(text);
        }
        if (!raft.is_leader()) {
            for (auto [index, fd] : std::exchange(waiting, {})) reply(fd, "500 Leadership Lost");
        }
    }

    // read_request handles "GET /key" and "PUT /key/value". Reads go through the log too, so they are never stale.
    void read_request(int fd) {
        std::string more = read_some(fd);
        if (more.empty()) {
            requests.erase(fd);
            close(fd);
            return;
        }
        requests[fd] += more;
        if (requests[fd].find("\r\n\r\n") == std::string::npos) return;

        std::string method, path;
        std::istringstream(requests[fd]) >> method >> path;
        requests.erase(fd);
        if (raft.is_leader()) {
            std::replace(path.begin(), path.end(), '/', ' ');
            waiting[raft.propose(method + path)] = fd;
        } else if (raft.leader == Raft::nobody) {
            reply(fd, "503 No Leader");
        } else {
            std::string url = "http://" + hosts[raft.leader] + ":" + std::to_string(client_port) + path;
            reply(fd, "307 Temporary Redirect\r\nLocation: " + url);
        }
    }

    void apply_next() {
        applied++;
        std::string method, key, value;
        std::istringstream(raft.log.at(applied).command) >> method >> key >> value;
        if (method == "PUT") values[key] = value;

        auto client = waiting.extract(applied);
        if (!client) return;
        if (values.count(key) == 0) return reply(client.mapped(), "404 Not Found");
        reply(client.mapped(), "200 OK", values[key]);
    }

    // reply sends a response, and starts waiting for the connection's next request.
    void reply(int fd, const std::string &head, const std::string &body = "") {
        std::string text = join("HTTP/1.1", head + "\r\nContent-Length:", body.size()) + "\r\n\r\n" + body;
        send(fd, text.data(), text.size(), MSG_NOSIGNAL);
        requests[fd] = "";
    }
};

int main(int argc, char **argv) {
    if (argc < 3) errx(2, "usage: kvd NUMBER ADDRESS...");
    unsigned seed;
    check(getrandom(&seed, sizeof seed, 0) == sizeof seed, "getrandom");
    srandom(seed);

    Server(std::stoi(argv[1]), std::vector<std::string>(argv + 2, argv + argc)).run();
}
