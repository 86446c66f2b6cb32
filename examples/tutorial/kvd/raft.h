// Raft without snapshots or membership changes. A message is text that begins with its type, sender and term.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <set>
#include <sstream>
#include <utility>

#include "wal.h"

// join separates its arguments with spaces.
template <class First, class... Rest> std::string join(const First &first, const Rest &...rest) {
    std::ostringstream out;
    out << first;
    ((out << ' ' << rest), ...);
    return out.str();
}

struct Entry {
    int term = 0;
    std::string command; // not empty, and without a newline
};

inline std::istream &operator>>(std::istream &in, Entry &entry) {
    return std::getline(in >> entry.term >> std::ws, entry.command);
}

struct Message {
    int to;
    std::string text;
};

class Raft {
public:
    static constexpr int nobody = -1;

    // Callers only read these fields.
    std::vector<Entry> log{Entry{}}; // The first real entry has index 1.
    int commit = 0;
    int leader = nobody; // of the current term

    Raft(int me, int size) : me(me), size(size) {
        for (const std::string &record : wal.recover("wal")) replay(record);
        std::cout << "recovered " << last() << " entries in term " << term << std::endl;
        reset_timer();
    }

    bool is_leader() const { return leader == me; }

    // propose appends a command to the leader's log and returns its index.
    int propose(const std::string &command) {
        store(last() + 1, {term, command});
        acknowledge(me, last());
        replicate_to_all();
        return last();
    }

    // tick must be called once per heartbeat interval.
    void tick() {
        if (is_leader()) return replicate_to_all();
        ticks_left--;
        if (ticks_left == 0) campaign();
    }

    void receive(const std::string &text) {
        std::istringstream in(text);
        std::string type;
        int from, their_term;
        in >> type >> from >> their_term;
        if (their_term < term) return send(from, "outdated");
        if (their_term > term) enter_term(their_term);

        if (type == "vote") on_vote(from, in);
        if (type == "voted" && !votes.empty()) count_vote(from);
        if (type == "append") on_append(from, in);
        if (type == "appended" && is_leader()) on_appended(from, in);
    }

    // flush makes all changes durable and returns the messages to send. Call it before applying committed entries.
    std::vector<Message> flush() {
        wal.sync();
        return std::exchange(outbox, {});
    }

private:
    static constexpr int election_ticks = 5;
    static constexpr size_t batch_bytes = 16000;

    const int me, size;
    Wal wal;
    int term = 0;
    int voted_for = nobody;
    int ticks_left;               // until the next election
    std::set<int> votes;          // empty unless this server is a candidate
    std::vector<int> next, match; // by server; only valid on the leader
    std::vector<Message> outbox;

    int last() const { return log.size() - 1; }

    void reset_timer() { ticks_left = election_ticks + random() % election_ticks; }

    template <class... Fields> void send(int to, const char *type, const Fields &...fields) {
        outbox.push_back({to, join(type, me, term, fields...)});
    }

    // Persistent state.

    void replay(const std::string &record) {
        std::istringstream in(record);
        std::string type;
        in >> type;
        if (type == "term") {
            in >> term >> voted_for;
            return;
        }
        int index;
        in >> index;
        log.resize(index + 1);
        in >> log[index];
    }

    // store replaces the entries from index on.
    void store(int index, const Entry &entry) {
        log.resize(index);
        log.push_back(entry);
        wal.append(join("entry", index, entry.term, entry.command));
    }

    void vote_for(int server) {
        voted_for = server;
        wal.append(join("term", term, voted_for));
    }

    void enter_term(int new_term) {
        term = new_term;
        leader = nobody;
        votes.clear();
        vote_for(nobody);
    }

    // Leader election.

    void campaign() {
        enter_term(term + 1);
        vote_for(me);
        reset_timer();
        for (int peer = 0; peer < size; peer++) {
            if (peer != me) send(peer, "vote", log.back().term, last());
        }
        count_vote(me);
    }

    void on_vote(int from, std::istream &in) {
        int last_term, last_index;
        in >> last_term >> last_index;
        if (voted_for != nobody && voted_for != from) return;
        if (std::pair(last_term, last_index) < std::pair(log.back().term, last())) return;

        vote_for(from);
        reset_timer();
        send(from, "voted");
    }

    void count_vote(int from) {
        votes.insert(from);
        if (int(votes.size()) <= size / 2) return;

        std::cout << "leading term " << term << std::endl;
        leader = me;
        votes.clear();
        next.assign(size, last() + 1);
        match.assign(size, 0);
        propose("NOOP");
    }

    // Log replication.

    void replicate_to_all() {
        for (int peer = 0; peer < size; peer++) {
            if (peer != me) replicate(peer);
        }
    }

    // replicate assumes that its message arrives. If it doesn't, the peer rejects the next one.
    void replicate(int peer) {
        int prev = next[peer] - 1;
        std::string entries;
        for (; next[peer] <= last() && entries.size() < batch_bytes; next[peer]++) {
            entries += join(log[next[peer]].term, log[next[peer]].command) + "\n";
        }
        send(peer, "append", prev, log[prev].term, commit, entries);
    }

    void on_append(int from, std::istream &in) {
        leader = from;
        votes.clear();
        reset_timer();

        int index, prev_term, leader_commit;
        in >> index >> prev_term >> leader_commit;
        if (index > last()) return send(from, "appended", false, last());
        if (log[index].term != prev_term) return send(from, "appended", false, commit);

        for (Entry entry; in >> entry;) {
            index++;
            if (index > last() || log[index].term != entry.term) store(index, entry);
        }
        commit = std::max(commit, std::min(leader_commit, index));
        send(from, "appended", true, index);
    }

    void on_appended(int from, std::istream &in) {
        bool ok;
        int index;
        in >> ok >> index;
        if (ok) {
            acknowledge(from, index);
        } else {
            next[from] = std::min(next[from], index + 1);
        }
        if (next[from] <= last()) replicate(from);
    }

    void acknowledge(int server, int index) {
        match[server] = std::max(match[server], index);
        std::vector<int> sorted = match;
        std::sort(sorted.begin(), sorted.end());
        int on_majority = sorted[(size - 1) / 2];
        if (log[on_majority].term == term) commit = std::max(commit, on_majority);
    }
};
