/* Runs the downgrade over a whole message, for its tests and its fuzzer. */
#pragma once

#include <string>

extern "C" {
#include "frontend/mail/downgrade.h"
}

struct DowngradeOptions {
    bool utf8 = false;
    bool keep_signed = false;
    uint64_t spool_bytes = 64 << 20;
};

/* Feeds so many bytes first, and the rest in steps. The result, or the name of the error. */
inline std::string downgraded(const std::string &message, size_t first = 0, size_t step = 1 << 30,
                              DowngradeOptions options = {})
{
    std::string out;
    spool_place place{nullptr, options.spool_bytes, 0};
    auto write = [](void *user, slice bytes) {
        static_cast<std::string *>(user)->append(reinterpret_cast<const char *>(bytes.p), bytes.n);
        return OK;
    };
    const downgrade_config config{write, &out, &place, options.utf8, options.keep_signed};
    const slice all = slice_make(message.data(), message.size());
    downgrade *d = nullptr;
    err e = downgrade_new(&config, &d);
    for (size_t at = 0, n = first; e == OK && at < all.n; at += n, n = step) {
        e = downgrade_feed(d, slice_sub(all, at, at + n));
    }
    if (e == OK) {
        e = downgrade_finish(d);
    }
    downgrade_free(d);
    return e == OK ? out : err_name(e);
}

/* 7-bit, and no line has more than 998 octets in front of its CRLF. */
inline bool every_server_takes(const std::string &message)
{
    size_t column = 0;
    for (char c : message) {
        column = c == '\n' ? 0 : column + 1;
        if ((c & 0x80) != 0 || column > (c == '\r' ? 999u : 998u)) {
            return false;
        }
    }
    return true;
}
