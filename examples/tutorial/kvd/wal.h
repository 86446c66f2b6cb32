// A write-ahead log. Each line of its file has a checksum, a space and a record.
#pragma once

#include <err.h>
#include <fcntl.h>
#include <unistd.h>

#include <cstdint>
#include <string>
#include <vector>

// check exits if a syscall has failed.
inline void check(bool ok, const char *what) {
    if (!ok) err(1, "%s", what);
}

class Wal {
public:
    // recover opens the log and returns its records.
    std::vector<std::string> recover(const char *path) {
        fd = open(path, O_RDWR | O_CREAT, 0644);
        check(fd >= 0, "open");
        ssize_t size = lseek(fd, 0, SEEK_END);
        std::string data(size, '\0');
        check(pread(fd, data.data(), size, 0) == size, "read");

        // After a failed fsync, data may only be in the page cache, and must be written again to become durable.
        check(pwrite(fd, data.data(), size, 0) == size, "write");

        std::vector<std::string> records;
        ssize_t valid = 0;
        while (valid < size) {
            std::string line = data.substr(valid, data.find('\n', valid) - valid);
            std::string record = line.substr(line.find(' ') + 1);
            if (data.compare(valid, line.size() + 1, encode(record)) != 0) {
                // A torn write was never acknowledged. Remove it, or it would hide the records that follow.
                check(ftruncate(fd, valid) == 0, "truncate");
                lseek(fd, valid, SEEK_SET);
                break;
            }
            records.push_back(record);
            valid += line.size() + 1;
        }
        check(fsync(fd) == 0, "fsync");
        return records;
    }

    // append adds a record, which must not contain a newline. It is durable after the next sync.
    void append(const std::string &record) { buffer += encode(record); }

    // sync is called after every event, so it must be cheap when there is nothing to write.
    void sync() {
        write_buffer();
        if (!buffer.empty()) check(fsync(fd) == 0, "fsync");
    }

private:
    void write_buffer() {
        while (!buffer.empty()) {
            ssize_t written = write(fd, buffer.data(), buffer.size());
            check(written > 0, "write");
            buffer.erase(0, written);
        }
    }

    // encode returns the line for a record. The checksum is FNV-1a.
    static std::string encode(const std::string &record) {
        constexpr uint32_t offset_basis = 2166136261, prime = 16777619;
        uint32_t sum = offset_basis;
        for (unsigned char c : record) sum = (sum ^ c) * prime;
        return std::to_string(sum) + " " + record + "\n";
    }

    int fd = -1;
    std::string buffer; // lines that have not been written yet
};
