/* A node on a fresh directory, and a client that speaks to it as a frontend does. */
#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

extern "C" {
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/mail/flags.h"
#include "proto/message/message.h"
#include "proto/rpc/client.h"
#include "proto/rpc/method.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "storage/node/node.h"
}

#include "tests/support/polling.hh"

std::string pack(const ProtobufCMessage *m);
ProtobufCBinaryData bytes_of(const std::string &s);

/* What came back of a call. */
struct Answer {
    enum err transport = OK;
    enum err status = OK;
    std::string meta;
    std::string attach;

    enum err e() const;
};

struct Account {
    uint64_t id = 0;
    uint32_t shard = 0;
    std::string name;
};

class NodeTest : public ::testing::Test
{
  protected:
    std::string parent, dir, rpc_url, pub_url;
    struct node *node = nullptr;
    struct rpc_client *client = nullptr;
    std::string why_text;
    std::string peer_address; /* of the node to be started */
    uint8_t level_max = 0;
    uint64_t copy_bytes_per_s = 0;
    uint64_t sole_log_bytes = 0;
    uint64_t reserve_bytes = 0;
    bool frontend_here = false; /* the client is a frontend's */
    uint64_t last_hint = 0;     /* of the last reply */
    std::mutex kept_mutex;
    std::list<std::string> kept;

    void SetUp() override;
    void TearDown() override;
    enum err start(uint32_t shards = 4);
    void up(uint32_t shards = 4);
    void connect();
    void down();

    /* Copies that live as long as the test: callers pass temporaries. */
    struct slice keep(const std::string &text);

    struct rpc_call call_of(uint32_t shard, uint64_t account, unsigned method, const std::string &meta,
                            const std::string &attach);
    Answer run(struct rpc_call *c);
    Answer call(uint32_t shard, uint64_t account, unsigned method, const ProtobufCMessage *m,
                const std::string &attach = "");
    void make_domain();

    /* In a given shard. */
    Account make_account(const std::string &user, uint32_t shard);

    static std::string message(const std::string &subject, size_t body_bytes = 100);
    static std::string record_of(const std::string &msg);

    /* A packed OpDeliver to one account and, by handoffs, to others. */
    static std::string deliver_op(const std::string &msg, const Account &to, const std::vector<Account> &others = {},
                                  uint64_t staged_index = 0);

    Answer deliver(const std::string &msg, const Account &to, const std::vector<Account> &others = {});
    static uint32_t delivered_uid(const Answer &a);

    struct Inbox {
        uint64_t mailbox = 0;
        uint32_t messages = 0;
        uint32_t uidnext = 0;
        uint64_t modseq = 0;
    };

    Inbox inbox(const Account &a);

    /* The whole body of a message of INBOX, read piece by piece. */
    std::string body(const Account &a, uint32_t uid);

    /* Stages a body; its index. */
    uint64_t stage(const Account &a, const std::string &msg);

    Answer stage_chunk(const Account &a, uint64_t index, const std::string &msg, size_t off);
};
