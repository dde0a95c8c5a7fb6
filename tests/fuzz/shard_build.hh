/* A shard without Raft, filled once, for targets that change or read it: each input works in a transaction that is
 * forgotten afterwards. */
#pragma once

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

extern "C" {
#include "proto/base/bytes.h"
#include "proto/mail/flags.h"
#include "proto/message/message.h"
#include "proto/rpc/method.h"
#include "proto/schema/growth.pb-c.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/placement.pb-c.h"
#include "replication/log/body.h"
#include "replication/volume.h"
#include "storage/apply/fsm.h"
#include "storage/check/check.h"
#include "storage/kv/kv_mem.h"
#include "storage/method/node_info.h"
}

#include "tests/fuzz/proto_build.hh"
#include "tests/support/packed_mail.hh"
#include "tests/unit/storage/queue/queue_story.h"

namespace shard_build
{

constexpr uint32_t kReplica = 7;
constexpr uint64_t kTerm = 3;
constexpr uint64_t kAlice = 11;
constexpr uint64_t kBob = 12;
constexpr uint64_t kInbox = 1;
constexpr uint64_t kStagedIndex = 100;
constexpr uint64_t kFilledMs = UINT64_C(1700000000000);
constexpr uint64_t kLost = 10;

void must(bool x);

struct Mail {
    std::string raw;
    std::string record;
};

Mail mail(const std::string &raw);
const std::vector<Mail> &mails();

constexpr size_t kStagedBytes = 9000; /* three rows */

const Mail &staged_mail();

/* OpUndelete.rows of what fill_kept has expunged. */
std::string kept_rows(uint32_t first, uint32_t last);

/* The size is the input's to set. */
proto_build::Words &words();

ProtobufCBinaryData bin(const std::string &s);
std::string packed(const ProtobufCMessage *m);
node_info node_info_make();

class Shard
{
  public:
    explicit Shard(uint32_t shard);
    void begin();
    void forget();
    entry_head head(method m, uint64_t account);

    /* Status and result. What the store would fail with is an abort: nothing a request says may stop a sound shard. Of
     * a damaged one, "" is the end. */
    std::string apply(const entry_head &h, const std::string &op, const std::string &body);

    enum err chunk(uint64_t at, const std::string &bytes, uint64_t off, uint32_t raw_bytes = 0);
    void check();

    /* What a disk may do to a row: gone, shorter, another octet, other octets. */
    void damage(proto_build::Input *in);

    uint32_t number;
    kv *store = nullptr;
    storage_fsm *fsm = nullptr;
    repl_fsm bound;
    kv_txn *t = nullptr;
    uint8_t prefix[5];
    uint64_t index = 10;
    uint64_t now_ms = kFilledMs;
    bool sound = true;
    bool stopped = false;
    bool keeps = false; /* what is expunged */

  private:
    uint64_t filled_index = 0;
    uint64_t filled_ms = 0;
    uint64_t filled_ids = 0;
    uint64_t ids = 0;

    void row_change(const std::string &key, std::string value, proto_build::Input *in);
    void make(method m, uint64_t account, const ProtobufCMessage *op, const std::string &body = "");
    void make(method m, uint64_t account, const std::string &op, const std::string &body);
    void append(const char *mailbox, const Mail &m, uint64_t flags, char *keyword);
    void fill_account(uint64_t id, const char *name);
    void fill_folders();
    void fill_mail();

    /* Two messages are kept; a third is to be, with its mailbox. */
    void fill_kept();

    void fill_staged();
    void fill_handoff();
    void fill_queue();
    void fill();
    void fill_directory();
};

} // namespace shard_build
