/* A backup that is restored in memory, and the rows by which a cluster is compared with it. */
#pragma once

extern "C" {
#include "replication/log/body.h"
#include "replication/offline/check.h"
}

#include "restoring.h"

namespace restoring
{

using Rows = std::map<std::string, std::string>;
constexpr size_t BODY_KEY_BYTES = 10;   /* index, ordinal */
constexpr size_t ACCOUNT_KEY_BYTES = 9; /* table, account */

inline Rows rows_of(const struct store *s, char letter)
{
    const std::string prefix = std::string(reinterpret_cast<const char *>(s->prefix), 4) + letter;
    struct kv_cursor *c;
    struct slice k, v;
    Rows rows;
    EXPECT_EQ(kv_cursor_open(s->t, &c), OK);
    enum err e = kv_cursor_seek(c, packed_mail::view(prefix), &k, &v);
    for (; e == OK && k.n > 5 && memcmp(k.p, prefix.data(), 5) == 0; e = kv_cursor_next(c, &k, &v)) {
        rows[std::string(k.p + 5, k.p + k.n)] = std::string(v.p, v.p + v.n);
    }
    kv_cursor_close(c);
    return rows;
}

/* Replicas delete dead bodies when they like. The pieces of a staged body die with it. */
inline Rows live_chunks_of(const struct store *s)
{
    Rows dead = rows_of(s, 'Q');
    for (const auto &[key, value] : rows_of(s, 'P')) {
        struct repl_piece piece = {};
        std::string body(BODY_KEY_BYTES, '\xff');
        const std::string whole = std::string(reinterpret_cast<const char *>(s->prefix), 4) + 'P' + key;
        EXPECT_EQ(body_piece_row_decode(packed_mail::view(whole), packed_mail::view(value), &piece), OK);
        put_be64(reinterpret_cast<uint8_t *>(body.data()), piece.index);
        if (dead.count(key.substr(0, 8) + std::string(2, '\0')) != 0) {
            dead[body] = "";
        }
    }
    Rows chunks = rows_of(s, 'B');
    for (auto it = chunks.begin(); it != chunks.end();) {
        it = dead.count(it->first.substr(0, BODY_KEY_BYTES)) != 0 ? chunks.erase(it) : std::next(it);
    }
    return chunks;
}

inline uint64_t account_in(const std::string &key)
{
    const bool is_accounts = key[0] == SHARD_ACCOUNTS && key.size() > ACCOUNT_KEY_BYTES;
    return is_accounts ? get_be64(reinterpret_cast<const uint8_t *>(key.data()) + 1) : 0;
}

inline bool lives_in(const struct store *s, uint64_t account)
{
    struct account_row row;
    return account_get_live(s, {account}, &row) == OK;
}

/* Left out: the restore's own rows, and those that have the time of the restore. */
inline Rows state_of(uint32_t shard, const struct store *s)
{
    Rows rows;
    for (const auto &[key, value] : rows_of(s, 'S')) {
        const bool timed = key[0] == SHARD_PURGE || (key[0] == SHARD_ACCOUNTS && !lives_in(s, account_in(key)));
        if (!restoring_keeps({shard}, packed_mail::view(key)) && (key[0] != SHARD_ACCOUNTS || account_in(key) != 0)) {
            rows[key] = timed ? "" : value;
        }
    }
    return rows;
}

inline void must_be_in(const Rows &some, const Rows &all, const char *what)
{
    for (const auto &[key, value] : some) {
        const auto it = all.find(key);
        ASSERT_TRUE(it != all.end()) << what << ": the other lacks " << testing::PrintToString(key);
        ASSERT_TRUE(it->second == value) << what << ": the other differs at " << testing::PrintToString(key);
    }
}

inline void must_be_equal(const Rows &offline, const Rows &other, const char *what)
{
    SCOPED_TRACE(what);
    must_be_in(offline, other, "offline");
    must_be_in(other, offline, "not offline");
}

struct Memory {
    explicit Memory(const Rows &rows = {})
    {
        struct kv_txn *write = nullptr;
        EXPECT_EQ(kv_mem_new(&kv), OK);
        EXPECT_EQ(kv_begin(kv, true, &write), OK);
        for (const auto &[key, value] : rows) {
            EXPECT_EQ(kv_put(write, packed_mail::view(key), packed_mail::view(value)), OK);
        }
        EXPECT_EQ(kv_commit(write), OK);
    }
    ~Memory()
    {
        if (t != nullptr) {
            kv_abort(t);
        }
        kv_close(kv);
    }
    struct kv *kv = nullptr;
    struct kv_txn *t = nullptr;
};

struct Offline : Memory {
    Offline(const Saved &saved, uint64_t until_ms, bool new_cluster)
    {
        struct backup_restore_config cfg = {};
        cfg.set = &saved.set;
        cfg.dir = saved.dir.c_str();
        cfg.until_ms = until_ms;
        cfg.new_cluster = new_cluster;
        const struct backup_restored totals = fill(cfg);
        EXPECT_EQ(totals.lost, 0u) << totals.lost_name;
    }
    /* As `ctl cluster recover`. */
    Offline(const Rows &disk, uint32_t account_shards) : Memory(disk)
    {
        struct backup_restore_config cfg = {};
        cfg.until_ms = BACKUP_NOW;
        cfg.shards = account_shards;
        fill(cfg);
    }
    struct backup_restored fill(struct backup_restore_config cfg)
    {
        struct backup_restored totals;
        struct repl_check_totals checked = {};
        packed_mail::Buffer why;
        cfg.kv = kv;
        cfg.node = {1};
        EXPECT_EQ(backup_restore_cluster(&cfg, &totals, &why.b), OK) << why.str();
        EXPECT_EQ(kv_begin(kv, false, &t), OK);
        const struct repl_check check = {this, [](void *, const char *what, struct slice) { ADD_FAILURE() << what; },
                                         [](void *ctx, struct shard_id shard, const uint8_t prefix[5]) {
                                             Offline *me = static_cast<Offline *>(ctx);
                                             me->shards[shard.v].t = me->t;
                                             memcpy(me->shards[shard.v].prefix, prefix, 5);
                                         },
                                         [](void *, const uint8_t *, uint64_t, uint16_t, uint64_t, bool) {}, nullptr};
        EXPECT_EQ(repl_check_run(t, &check, &checked), OK);
        return totals;
    }
    std::map<uint32_t, struct store> shards;
};

} // namespace restoring
