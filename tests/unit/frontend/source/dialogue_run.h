/* Runs the dialogue of a login against a server's bytes. For the unit test and the fuzz target. */
#pragma once

#include <arpa/inet.h>

#include <string>

extern "C" {
#include "frontend/source/source_dialogue.h"
#include "proto/base/scope.h"
}

namespace dialogue_test
{

struct Wish {
    const source_protocol *protocol;
    Pb__Source__Tls tls = PB__SOURCE__TLS__OFF;
    std::string password = ""; /* empty: the master logs in */
    std::string token = "";
};

struct Outcome {
    enum err error = OK;
    bool logged_in = false;
    std::string sent; /* with "<TLS>" for the handshake */
    std::string answer, why;
    size_t consumed = 0;

    bool operator==(const Outcome &o) const
    {
        return error == o.error && logged_in == o.logged_in && sent == o.sent && answer == o.answer && why == o.why &&
               (!logged_in || consumed == o.consumed);
    }
};

inline std::string text_of(const struct buf &b)
{
    return b.len == 0 ? "" : std::string(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
}

/* The first `first` bytes arrive at once, and the others `piece` at a time. */
inline Outcome run(const Wish &wish, const std::string &server, size_t first, size_t piece)
{
    Pb__Source source = PB__SOURCE__INIT;
    source.tls = wish.tls;
    source.user = const_cast<char *>("mover");
    source.password = const_cast<char *>("secret");
    struct sockaddr_storage client = {};
    auto *v4 = reinterpret_cast<struct sockaddr_in *>(&client);
    v4->sin_family = AF_INET;
    v4->sin_port = htons(4711);
    v4->sin_addr.s_addr = htonl(0xc0000201);
    const source_login login = {wish.protocol, "alice", slice_make(wish.password.data(), wish.password.size()), &client,
                                slice_str(wish.token.c_str())};
    SCOPED_BUF(answer, SOURCE_ANSWER_BYTES_MAX);
    SCOPED_BUF(why, 1024);
    SCOPED(source_dialogue_fini) struct source_dialogue d;
    source_dialogue_init(&d, &source, &login, false, &answer, &why);
    Outcome o;
    for (size_t have = std::min(first, server.size()); o.error == OK && d.next != SOURCE_LOGGED_IN;) {
        size_t n = 0;
        if (d.next == SOURCE_START_TLS) {
            o.sent += "<TLS>";
            o.error = source_dialogue_secured(&d);
        }
        if (o.error == OK) {
            o.error = source_dialogue_feed(&d, slice_make(server.data() + o.consumed, have - o.consumed), &n);
        }
        o.consumed += n;
        o.sent += text_of(d.commands);
        buf_reset(&d.commands);
        if (have == server.size() && d.next == SOURCE_READ) {
            break;
        }
        have += std::min(piece, server.size() - have);
    }
    o.logged_in = d.next == SOURCE_LOGGED_IN;
    o.answer = text_of(answer);
    o.why = text_of(why);
    return o;
}

} // namespace dialogue_test
