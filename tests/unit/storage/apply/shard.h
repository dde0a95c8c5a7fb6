/* A shard without Raft: entries go straight to the state machine with positions made by hand, bodies are stored as the
 * volume would. */
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <cstring>
#include <functional>
#include <map>
#include <string>
#include <vector>

extern "C" {
#include "proto/base/mem.h"
#include "proto/base/rng.h"
#include "proto/base/uidset.h"
#include "proto/base/uidset.h"
#include "proto/base/verified.h"
#include "proto/cluster/level.h"
#include "proto/mail/flags.h"
#include "proto/message/message.h"
#include "proto/rpc/method.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "replication/log/body.h"
#include "replication/volume.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/apply/fsm.h"
#include "storage/apply/precheck.h"
#include "storage/check/check.h"
#include "storage/driver/housekeeping.h"
#include "storage/kv/kv_mem.h"
#include "storage/mailbox/row.h"
#include "storage/method/abuse_sums.h"
#include "storage/method/method.h"
#include "storage/method/proxy_table.h"
#include "storage/method/session_table.h"
}

#include "tests/support/packed_mail.hh"

namespace shard_test
{

/* The ids of the accounts that most tests create in shard 1. */
constexpr uint64_t kAlice = 11;
constexpr uint64_t kBob = 12;

struct Mail {
    std::string raw;
    std::string record;
};

Mail make_mail(const std::string &raw);
Mail simple_mail(int n, const std::string &body = "Hello.\r\n", const std::string &extra = "");
ProtobufCBinaryData bin(const std::string &s);
std::string str(const ProtobufCBinaryData &b);
std::string packed(const ProtobufCMessage *m);

/* "1:3,7" */
std::string uids(const std::vector<uint32_t> &list);

std::string uid_range(uint32_t first, uint32_t last);
std::vector<uint32_t> uid_list(const std::string &encoded);

template <class T> std::vector<T> column(const ProtobufCBinaryData &b)
{
    std::vector<T> r(b.len / sizeof(T));
    if (b.len > 0) {
        memcpy(r.data(), b.data, r.size() * sizeof(T));
    }
    return r;
}

struct Result {
    enum err error = OK;  /* of the store */
    enum err status = OK; /* the operation's */
    std::string bytes;
    std::string attach;
};

/* Owns an unpacked message. */
template <class T> struct Message {
    T *m;
    explicit Message(T *p) : m(p)
    {
    }
    ~Message()
    {
        if (m != nullptr) {
            protobuf_c_message_free_unpacked(&m->base, nullptr);
        }
    }
    Message(const Message &) = delete;
    T *operator->() const
    {
        return m;
    }
};

#define UNPACK(type, lower, r)                                                                                         \
    shard_test::Message<type>(                                                                                         \
        lower##__unpack(nullptr, (r).bytes.size(), reinterpret_cast<const uint8_t *>((r).bytes.data())))

struct Kept {
    uint64_t ms;
    uint32_t mailbox;
    uint32_t uid;
    uint64_t flags;
    int64_t internal_s;
    uint32_t size;
    std::string texts[3]; /* mailbox, From, Subject */
};

void kept_page(const Pb__ReadKeptResult &m, std::vector<Kept> *out);

/* OpUndelete.rows */
std::string kept_rows(const std::vector<std::pair<uint64_t, uint32_t>> &which);

struct Options {
    const char *request_id = nullptr; /* 16 bytes; fresh when null */
    uint64_t account = UINT64_MAX;    /* of the head; the operation's by default */
    bool commit = true;
    bool handoff = false; /* of a delivery */
};

class Shard
{
  public:
    explicit Shard(uint32_t number = 1, uint32_t replica = 7, struct kv *use = nullptr);
    ~Shard();
    Shard(const Shard &) = delete;

    struct entry_head head_of(enum method m, uint64_t account, const Options &o);

    /* One entry in a transaction of the caller's. */
    enum err apply_in(struct kv_txn *t, const struct entry_head &h, const std::string &op, const std::string &body,
                      struct buf *out);

    Result apply_head(const struct entry_head &h, const std::string &op, const std::string &body = "",
                      bool commit = true);
    Result apply(enum method m, const ProtobufCMessage *op, uint64_t account, const std::string &body = "",
                 const Options &o = {});
    Result read(enum method m, const ProtobufCMessage *req);
    enum err precheck(enum method m, const ProtobufCMessage *op, uint64_t account, uint32_t attach, const Options &o,
                      bool *done, std::string *result);

    /* All findings of the check, "" if there are none. */
    std::string check();

    /* The state's rows (the log and dead bodies apart), as one comparable value. */
    std::map<std::string, std::string> state();

    /* All rows of the replica, bodies too. */
    std::map<std::string, std::string> rows();

    std::map<std::string, std::string> rows(struct slice under);
    bool body_dead(uint64_t body_index);
    std::vector<struct storage_event> events();

    /* --- shorthands --- */
    enum err create_account(uint64_t id, uint64_t quota_bytes = 0, uint64_t quota_messages = 0);

    Result append(uint64_t id, const std::string &mailbox, const Mail &mail, uint64_t flags = 0,
                  const std::vector<std::string> &keywords = {}, const Options &o = {});
    Result deliver(const std::vector<uint64_t> &accounts, const Mail &mail, const Options &o = {},
                   const std::string &mailbox = "");
    Result create(uint64_t id, const std::string &name, const Options &o = {});
    Result remove(uint64_t id, const std::string &name);
    Result rename(uint64_t id, const std::string &from, const std::string &to);
    Result store(uint64_t id, uint64_t mailbox, const std::string &set, int mode, uint64_t flags,
                 const std::vector<std::string> &keywords = {}, int64_t unchanged_since = -1, const Options &o = {});
    Result expunge(uint64_t id, uint64_t mailbox, const std::string &set, bool only_deleted = false,
                   uint64_t pop3_term = 0, const Options &o = {});
    Result copy(uint64_t id, uint64_t mailbox, const std::string &set, const std::string &to,
                const std::string &copy_id = "", bool last = false, bool undo = false);
    Result move(uint64_t id, uint64_t mailbox, const std::string &set, const std::string &to);

    /* rows: entry time and UID of each message, with ascending UIDs. */
    Result undelete(uint64_t id, uint64_t mailbox, const std::vector<std::pair<uint64_t, uint32_t>> &which,
                    const std::string &into = "", const Options &o = {});

    Result kept_drop(uint64_t before_ms, uint32_t messages = 0, uint64_t bytes = 0);

    /* All pages. */
    std::vector<Kept> kept(uint64_t id, const std::string &name = "", uint64_t since_ms = 0, uint64_t until_ms = 0,
                           uint32_t max_rows = 0);

    Result purge(uint64_t account, uint64_t mailbox);

    /* One step that gives summaries to the mailboxes of lower levels. */
    Result summarize();

    enum err chunk(uint64_t at, const std::string &bytes, uint64_t off, uint32_t raw_bytes = 0);
    void put_staged(uint64_t at, const std::string &bytes, uint64_t off = 0);
    void purge_look(struct housekeeping_purge *step);
    bool purge_due(uint64_t *account, uint64_t *mailbox);

    /* Purges until nothing is due. Returns the number of steps. */
    int purge_all(int steps_max = 1000);

    Result select(uint64_t id, const std::string &name, uint64_t mailbox = 0);
    uint64_t mailbox_id(uint64_t id, const std::string &name);
    Result fetch(uint64_t id, uint64_t mailbox, const std::string &set, uint32_t columns, uint32_t from = 0,
                 uint32_t max_bytes = 0, uint64_t changed_since = 0);
    Result sync(uint64_t id, uint64_t mailbox, uint64_t since, uint32_t uidvalidity = 0);
    std::string body(uint64_t id, uint64_t mailbox, uint32_t uid, enum err *status = nullptr);

    struct kv *kv = nullptr;
    bool owned = false;
    struct shard_id shard;
    uint8_t prefix[5];
    struct storage_fsm *fsm = nullptr;
    struct repl_fsm bound;
    struct verified_table *logins = nullptr;
    struct proxy_table *proxies = nullptr;
    struct session_table *sessions = nullptr;
    struct abuse_sums *sums = nullptr;
    const struct node_info *node = nullptr;
    struct activity *activity = nullptr;
    struct process_table *processes = nullptr;
    struct archive_reader *archive = nullptr;
    struct archive_orders *archive_orders = nullptr;
    const struct node_origin *origin = nullptr;
    struct text_use *text = nullptr;
    uint8_t level = 0;  /* of entries; 0: the first */
    bool keeps = false; /* the leader keeps what is expunged */
    std::string front;  /* of each request's message: its actor */
    struct entry_warnings warnings = {};
    uint32_t packs = 0; /* what append and deliver compress */
    struct rng rng;
    struct housekeeping keeping = {0};
    struct check_totals last_totals;
    uint64_t index = 10;
    uint64_t term = 3;
    /* Told of every entry that is applied, with its index. */
    std::function<void(uint64_t, const struct entry_head &, const std::string &, const std::string &)> on_entry;
    uint64_t now_ms = UINT64_C(1700000000000);
    uint64_t mono_ms = 1000;
    bool unconfirmed = false;
    uint64_t fail_alloc_nth = 0; /* of the next reads */
};

Result apply_packed(Shard &s, enum method m, uint64_t account, const std::string &op);

} // namespace shard_test

/* Without this declaration the name is ambiguous wherever `struct column` of storage/method/read.h is visible. */
using shard_test::column;
