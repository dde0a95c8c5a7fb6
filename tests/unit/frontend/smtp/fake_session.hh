/* How a test drives the connection and the backend of fake_frontend.hh. Any number of sources may include it. */
#pragma once

#include <algorithm>
#include <cstdarg>
#include <cstdio>
#include <cstring>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

extern "C" {
#include "frontend/auth/auth.h"
#include "frontend/backend/any_shard.h"
#include "frontend/backend/backend.h"
#include "frontend/backend/settings.h"
#include "frontend/net/conn.h"
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "frontend/net/peer.h"
#include "frontend/sign/dkim.h"
#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/schema/queue.pb-c.h"
}

struct conn {
    const struct conn_proto *proto = nullptr;
    void *user = nullptr;
    void *session = nullptr;
    sockaddr_storage peer = peer_make(AF_INET, reinterpret_cast<const uint8_t *>("\xc0\x00\x02\x07"));
    char peer_ip[INET6_ADDRSTRLEN] = "192.0.2.7";
    std::string in;
    std::deque<std::string> steps; /* what the client sends, each once the server waits */
    bool at_once = false;          /* the next step is there without waiting */
    std::string out;
    bool tls = false;
    bool tls_listener = false;
    bool draining = false;
    bool ended = false;
    bool closed = false;
    err read_fails = ERR_CLOSED; /* when the steps are over */
    err flush_fails = OK;
    err reserve_fails = OK;
    std::function<void()> on_read; /* the server waits for the next step */
    uint64_t idle_ms = 0;
    bool wants_gone = false;

    bool next_step()
    {
        while (!steps.empty() && steps.front().empty()) {
            steps.pop_front();
        }
        if (steps.empty()) {
            return false;
        }
        in += steps.front();
        steps.pop_front();
        return true;
    }
};

/* Storage as far as the protocols see it, with the failures a test asks for. */
struct fake_backend {
    struct target {
        uint64_t account;
        uint32_t shard;
        std::string name;
        std::string detail;
        std::string remote;
        std::string alias{};
        uint64_t forwarder = 0;
    };
    std::map<std::string, std::vector<target>> directory;
    std::string domain = "example.test";                     /* "": there is none */
    std::vector<std::string> folders;                        /* of every user */
    std::map<Pb__SettingKind, const Pb__Setting *> settings; /* whatever their name */
    std::vector<std::string> resolved;
    uint8_t level = 0;
    err resolve_error = OK;
    err upload_begin_error = OK;
    err upload_write_error = OK;
    int uploads_open = 0;
    int uploads_aborted = 0;
    /* A packed reply, or the error; attach is the reply's attachment. */
    std::function<err(const backend_request &, std::string *meta, std::string *attach)> call;
    std::vector<std::shared_ptr<ProtobufCMessage>> replies; /* They outlive the calls, as in the caller's arena. */
    std::vector<uint64_t> slept_ms;
    std::vector<loop_timer *> timers; /* armed; at_ms is the delay */
    std::string password = "secret";
    bool auth_allowed = true;
    bool takes_tokens = false; /* a user's token is the password */
    err auth_error = OK;
};

inline fake_backend &fake()
{
    static fake_backend f;
    return f;
}

/* Runs a session over the client's steps to its end, or until it waits for more. Returns all that the server wrote. */
class Session
{
  public:
    Session(const struct conn_proto &proto, void *user)
    {
        c.proto = &proto;
        c.user = user;
        c.session = mem_zalloc(proto.session_bytes);
    }
    ~Session()
    {
        close();
        mem_free(c.session);
    }
    std::string open(const std::string &early = "")
    {
        c.in = early;
        settle(c.proto->open(&c, c.session));
        return take();
    }
    /* Each piece arrives when the server waits for input. */
    std::string talk(std::vector<std::string> pieces)
    {
        c.steps.insert(c.steps.end(), pieces.begin(), pieces.end());
        while (!c.closed && c.next_step()) {
            settle(c.proto->input(&c, c.session));
            if (c.on_read && !c.closed) {
                c.on_read();
            }
        }
        return take();
    }
    std::string send(const std::string &bytes)
    {
        return talk(std::vector<std::string>{bytes});
    }
    std::string event(conn_event ev)
    {
        settle(c.proto->event(&c, c.session, ev));
        return take();
    }
    void close()
    {
        if (!done) {
            done = true;
            if (c.wants_gone) {
                c.proto->gone(&c, c.session);
            }
            c.proto->close(&c, c.session);
        }
    }
    template <class T> T *state()
    {
        return static_cast<T *>(c.session);
    }
    conn c;

  private:
    void settle(err e)
    {
        c.closed = c.closed || e != OK;
    }
    std::string take()
    {
        std::string out;
        out.swap(c.out);
        return out;
    }
    bool done = false;
};

template <class M> std::string pack(const M &m)
{
    std::string s(protobuf_c_message_get_packed_size(&m.base), '\0');
    protobuf_c_message_pack(&m.base, reinterpret_cast<uint8_t *>(&s[0]));
    return s;
}
