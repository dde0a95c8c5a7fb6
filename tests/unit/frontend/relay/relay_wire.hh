/* The relay's reply parser and dot-stuffing, fed in pieces: for unit tests and the fuzz target. */
#pragma once

#include <string>
#include <tuple>

extern "C" {
#include "frontend/relay/client/relay_reply.h"
#include "frontend/relay/client/relay_stuff.h"
}

struct ParsedReply {
    relay_reply reply{};
    err status = OK;
    size_t consumed = 0;

    auto summary() const
    {
        return std::make_tuple(status, consumed, reply.complete, reply.code, std::string(reply.status),
                               std::string(reply.text), reply.capabilities.extensions, reply.capabilities.size_max);
    }
};

inline ParsedReply parse_reply(const std::string &input, size_t piece)
{
    ParsedReply p;
    for (size_t end = piece; end < input.size() + piece && p.status == OK; end += piece) {
        slice rest = slice_sub(slice_make(input.data(), input.size()), p.consumed, end);
        size_t before = rest.n;
        p.status = relay_reply_parse(&p.reply, &rest);
        p.consumed += before - rest.n;
    }
    return p;
}

inline std::string stuffed(const std::string &input, size_t piece)
{
    std::string out;
    relay_stuff s{};
    s.user = &out;
    s.write = [](void *user, slice bytes) {
        static_cast<std::string *>(user)->append(reinterpret_cast<const char *>(bytes.p), bytes.n);
        return OK;
    };
    for (size_t at = 0; at < input.size(); at += piece) {
        if (relay_stuff_write(&s, slice_sub(slice_make(input.data(), input.size()), at, at + piece)) != OK) {
            return "failed";
        }
    }
    return relay_stuff_end(&s) == OK ? out : "failed";
}

/* The same, the slow and obvious way. */
inline std::string stuffed_by_lines(const std::string &input)
{
    std::string out;
    for (size_t at = 0; at < input.size();) {
        size_t end = std::min(input.find_first_of("\r\n", at), input.size());
        out += (input[at] == '.' ? "." : "") + input.substr(at, end - at) + "\r\n";
        at = end + (input.compare(end, 2, "\r\n") == 0 ? 2 : 1);
    }
    return out + ".\r\n";
}
