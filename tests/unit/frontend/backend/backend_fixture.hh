/* A frontend's session layer over a real storage node: loops, connections and fibers of frontend/net, calls over RPC. A
 * test hands functions to run on a connection's fiber. */
#pragma once

#include <arpa/inet.h>
#include <sys/socket.h>

#include <deque>
#include <memory>

extern "C" {
#include "frontend/auth/auth.h"
#include "frontend/backend/backend.h"
#include "frontend/net/conn.h"
#include "frontend/net/fiber.h"
#include "frontend/net/server.h"
#include "proto/base/metrics.h"
}

#include "tests/unit/storage/node/node_fixture.hh"

/* One client connection and the session behind it. */
class Session
{
  public:
    using Work = std::function<void(struct conn *)>;
    std::atomic<int> notified{0};
    std::atomic<bool> closed{false};

    static const struct conn_proto proto;

    explicit Session(uint16_t port, const char *from = "127.0.0.1");

    /* Starts it; done counts up when it has run. */
    void start(Work w);

    void finish();

    /* Nothing is answered any more. */
    void forget();

    void run(Work w);
    ~Session();

  private:
    int fd = -1;
    int started = 0;
    std::mutex mutex;
    std::deque<Work> works;

    static std::mutex &lobby_mutex();

    /* Connections are made one at a time: the first that waits is the one that was accepted. */
    static std::deque<Session *> &lobby();

    static Session *of(void *memory);
    static enum err on_open(struct conn *c, void *memory);
    static enum err on_input(struct conn *c, void *memory);
    static enum err on_event(struct conn *c, void *memory, enum conn_event ev);
    static void on_close(struct conn *c, void *memory);
};

inline const struct conn_proto Session::proto = {
    "test", nullptr, sizeof(Session *), 4096, 600000, on_open, on_input, on_event, on_close, nullptr,
};

class SessionTest : public NodeTest
{
  protected:
    struct backend *backend = nullptr;
    struct auth *auth = nullptr;
    struct server *server = nullptr;
    unsigned loops = 2;

    void SetUp() override;
    void backend_start(uint32_t timeout_ms = 20000);
    void auth_start(const struct auth_config &options);
    void TearDown() override;
    uint16_t port() const;
    static struct account_ref ref_of(const Account &a);

    /* A call of a fiber; only the status is kept. */
    enum err call_on(Session &s, const Account &a, enum method m, const ProtobufCMessage *msg, uint32_t timeout_ms = 0,
                     const std::string &attach = "");

    /* The value of a metric without labels. */
    static long metric(const std::string &name);
};
