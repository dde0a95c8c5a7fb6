/* Runs a whole message through signatures.h with keys from a table, and a plain model of the canonical bodies. */
#pragma once

#include <map>
#include <string>
#include <vector>

extern "C" {
#include "frontend/verify/dkim/dkim_body.h"
#include "frontend/verify/dkim/signatures.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

namespace signed_mail
{

constexpr int64_t NOW_S = 1700000000;
constexpr size_t WHOLE = SIZE_MAX / 2;

/* Of RFC 8463's example and of the ARC suite. */
inline const std::string RSA_RECORD =
    "v=DKIM1; k=rsa; p=MIGfMA0GCSqGSIb3DQEBAQUAA4GNADCBiQKBgQDkHlOQoBTzWRiGs5V6NpP3idY6Wk08a5qhdR6wy5bdOKb2jLQiY/"
    "J16JYi0Qvx/byYzCNb3W91y3FutACDfzwQ/BC/e/8uBsCR+yz1Lxj+PL6lHvqMKrM3rG4hstT5QjvHO9PzoxZyVYLzBfO2EeC3Ip3G+2kryOTIKT+"
    "l/K4w3QIDAQAB";
inline const std::string ED25519_RECORD = "v=DKIM1; k=ed25519; p=11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo=";

inline struct slice of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

/* The records of the name "*" answer for all names that have none. */
struct Keys : resolver {
    std::map<std::string, std::vector<std::string>> records;
    enum err failure = OK;
    size_t asked = 0, prefetched = 0;

    Keys(std::initializer_list<decltype(records)::value_type> r = {}) : resolver{look_up, count}, records(r)
    {
    }
    static void count(struct resolver *a, const char *, enum dns_type)
    {
        static_cast<Keys *>(a)->prefetched++;
    }
    static enum err look_up(struct resolver *a, const char *name, enum dns_type, struct arena *arena, dns_answer *out)
    {
        Keys *k = static_cast<Keys *>(a);
        k->asked++;
        TRY(k->failure);
        const auto &texts = k->records[k->records.count(name) ? name : "*"];
        *out = {};
        out->records = static_cast<dns_record *>(arena_calloc(arena, texts.size(), sizeof(dns_record)));
        if (out->records == nullptr) {
            return ERR_NOMEM;
        }
        for (const std::string &text : texts) {
            out->records[out->n_records++].data = of(text);
        }
        return OK;
    }
};

struct Checked {
    enum err begun = OK;
    std::string dkim;  /* "pass, fail: body has changed" */
    std::string names; /* "domain selector begins, ..." */
    std::string arc, sealer;
    struct arc_result chain = {}; /* its pointers are stale */
    size_t arena_bytes = 0;

    bool operator==(const Checked &o) const
    {
        return dkim == o.dkim && names == o.names && arc == o.arc && sealer == o.sealer;
    }
};

inline std::string said(enum verdict v, const char *why)
{
    return verdict_name(v) + std::string(why[0] == '\0' ? "" : ": ") + why;
}

/* Of the body `first` bytes are written, then pieces of `step`. */
inline Checked check(const std::string &message, Keys &keys, size_t first = 0, size_t step = WHOLE)
{
    const size_t header_bytes = std::min(("\r\n" + message).find("\r\n\r\n"), message.size());
    const std::vector<char> header(message.begin(), message.begin() + static_cast<long>(header_bytes));
    const struct slice body = slice_sub(of(message), header_bytes + 2, message.size());
    SCOPED_ARENA(arena, 4 << 20);
    struct signatures *s = nullptr;
    struct verdicts v = {};
    Checked c;
    c.begun = signatures_begin(&keys, slice_make(header.data(), header.size()), &arena, &s);
    if (c.begun != OK) {
        return c;
    }
    signatures_write(s, slice_sub(body, 0, first));
    for (size_t at = first; at < body.n; at += step) {
        signatures_write(s, slice_sub(body, at, at + step));
    }
    signatures_finish(s, &keys, NOW_S, &v);
    for (uint32_t i = 0; i < v.dkim.n; i++) {
        const dkim_result &r = v.dkim.list[i];
        c.dkim += (i > 0 ? ", " : "") + said(r.verdict, r.why);
        c.names += std::string(i > 0 ? ", " : "") + r.domain + " " + r.selector + " " + r.begins;
    }
    c.arc = said(v.arc.verdict, v.arc.why);
    c.sealer = v.arc.sealer;
    c.chain = v.arc;
    c.arena_bytes = arena.used_bytes;
    return c;
}

inline std::string sha256(const std::string &s)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    SHA256(of(s).p, s.size(), hash);
    return {hash, hash + sizeof(hash)};
}

inline std::string model_body(const std::string &body, enum dkim_form form)
{
    std::string out;
    for (size_t at = 0, end; at < body.size(); at = end + 2) {
        end = std::min(body.find("\r\n", at), body.size());
        std::string line;
        for (size_t i = at; i < end; i++) {
            if (form == DKIM_SIMPLE || (body[i] != ' ' && body[i] != '\t')) {
                line += body[i];
            } else if (line.empty() || line.back() != ' ') {
                line += ' ';
            }
        }
        out += (form == DKIM_SIMPLE ? line : line.substr(0, line.find_last_not_of(' ') + 1)) + "\r\n";
    }
    while (out.size() >= 2 && out.compare(out.size() - 2, 2, "\r\n") == 0) {
        out.resize(out.size() - 2);
    }
    return out.empty() && form == DKIM_RELAXED ? "" : out + "\r\n";
}

inline std::string body_hash(const std::string &body, enum dkim_form form, size_t first = 0, size_t step = WHOLE,
                             enum dkim_lines lines = DKIM_LINES_CRLF)
{
    struct dkim_body b;
    dkim_body_init(&b, form, lines);
    dkim_body_write(&b, slice_sub(of(body), 0, first));
    for (size_t at = first; at < body.size(); at += step) {
        dkim_body_write(&b, slice_sub(of(body), at, at + step));
    }
    dkim_body_finish(&b);
    return {b.hash, b.hash + sizeof(b.hash)};
}

} // namespace signed_mail
