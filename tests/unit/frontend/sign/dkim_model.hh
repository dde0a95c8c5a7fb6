/* What a verifier computes of a whole message, line by line, to compare the streaming canonicaliser with. */
#pragma once

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

extern "C" {
#include "frontend/sign/dkim_canon.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

namespace dkim_model
{

struct Hashes {
    std::string names, header, body;
    bool operator==(const Hashes &o) const
    {
        return names == o.names && header == o.header && body == o.body;
    }
};

inline std::string sha256(const std::string &s)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    SHA256(reinterpret_cast<const uint8_t *>(s.data()), s.size(), hash);
    return {hash, hash + sizeof(hash)};
}

/* Runs of white space become one space, and none stays at the end. */
inline std::string relax(const std::string &line)
{
    std::string out;
    for (char c : line) {
        if (c != ' ' && c != '\t') {
            out += c;
        } else if (out.empty() || out.back() != ' ') {
            out += ' ';
        }
    }
    return out.substr(0, out.find_last_not_of(' ') + 1);
}

inline std::string next_line(const std::string &text, size_t &at)
{
    size_t end = std::min(text.find_first_of("\r\n", at), text.size());
    std::string line = text.substr(at, end - at);
    at = std::min(end + (text.compare(end, 2, "\r\n") == 0 ? 2 : 1), text.size());
    return line;
}

inline std::string relax_field(const std::string &field)
{
    size_t colon = field.find(':');
    if (colon == std::string::npos) {
        return "";
    }
    std::string name = relax(field.substr(0, colon));
    std::string value = relax(field.substr(colon + 1));
    std::transform(name.begin(), name.end(), name.begin(), ascii_lower);
    return name + ":" + value.substr(value[0] == ' ') + "\r\n";
}

inline Hashes verifier(const std::string &message, const std::string &names)
{
    std::vector<std::string> fields = {""};
    std::string header, body;
    size_t at = 0;
    for (std::string line; !(line = next_line(message, at)).empty();) {
        if (line[0] != ' ' && line[0] != '\t') {
            fields.emplace_back();
        }
        fields.back() += line;
    }
    std::transform(fields.begin(), fields.end(), fields.begin(), relax_field);
    std::istringstream list(names);
    for (std::string name; std::getline(list, name, ':');) {
        name += ':';
        auto last = std::find_if(fields.rbegin(), fields.rend(), [&](auto &f) { return f.rfind(name, 0) == 0; });
        if (last != fields.rend()) {
            header += *last;
            last->clear();
        }
    }
    while (at < message.size()) {
        body += relax(next_line(message, at)) + "\r\n";
    }
    body.erase(body.find_last_not_of("\r\n") + 1);
    return {names, sha256(header), sha256(body.empty() ? "" : body + "\r\n")};
}

/* By the canonicaliser: `first` bytes, then the rest in pieces of `step`. */
inline Hashes signer(const std::string &message, size_t first = 0, size_t step = SIZE_MAX / 2)
{
    struct slice all = slice_make(message.data(), message.size());
    struct dkim_digest d;
    uint8_t header[SHA256_DIGEST_LENGTH];
    SCOPED_BUF(names, 2048);
    SCOPED(dkim_canon_fini) struct dkim_canon c;
    dkim_canon_init(&c);
    ASSERT(dkim_canon_write(&c, slice_sub(all, 0, first)) == OK);
    for (size_t at = first; at < all.n; at += step) {
        ASSERT(dkim_canon_write(&c, slice_sub(all, at, at + step)) == OK);
    }
    ASSERT(dkim_canon_finish(&c, &d, &names) == OK);
    SHA256_Final(header, &d.header);
    struct slice h = buf_slice(&names);
    return {{h.p, h.p + h.n}, {header, header + sizeof(header)}, {d.body, d.body + sizeof(d.body)}};
}

} // namespace dkim_model
