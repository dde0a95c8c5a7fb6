extern "C" {
#include "proto/base/arena.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "replication/log/body.h"
#include "replication/offline/check.h"
#include "storage/backup/restore/backup_account.h"
#include "storage/backup/restore/backup_cuts.h"
#include "storage/check/check.h"
#include "storage/mailbox/moving.h"
}

#include "../mail/swarm.h"
#include "restoring.h"

namespace restoring
{

namespace
{

using Rows = std::map<std::string, std::string>;
constexpr size_t BODY_KEY_BYTES = 10;   /* index, ordinal */
constexpr size_t ACCOUNT_KEY_BYTES = 9; /* table, account */

Rows rows_of(const struct store *s, char letter)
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
Rows live_chunks_of(const struct store *s)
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

uint64_t account_in(const std::string &key)
{
    const bool is_accounts = key[0] == SHARD_ACCOUNTS && key.size() > ACCOUNT_KEY_BYTES;
    return is_accounts ? get_be64(reinterpret_cast<const uint8_t *>(key.data()) + 1) : 0;
}

bool lives_in(const struct store *s, uint64_t account)
{
    struct account_row row;
    return account_get_live(s, {account}, &row) == OK;
}

/* Left out: the restore's own rows, and those that have the time of the restore. */
Rows state_of(uint32_t shard, const struct store *s)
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

void must_be_in(const Rows &some, const Rows &all, const char *what)
{
    for (const auto &[key, value] : some) {
        const auto it = all.find(key);
        ASSERT_TRUE(it != all.end()) << what << ": the other lacks " << testing::PrintToString(key);
        ASSERT_TRUE(it->second == value) << what << ": the other differs at " << testing::PrintToString(key);
    }
}

void must_be_equal(const Rows &offline, const Rows &other, const char *what)
{
    SCOPED_TRACE(what);
    must_be_in(offline, other, "offline");
    must_be_in(other, offline, "not offline");
}

struct Memory {
    Memory()
    {
        EXPECT_EQ(kv_mem_new(&kv), OK);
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
        struct backup_restored totals;
        struct repl_check_totals checked = {};
        packed_mail::Buffer why;
        cfg.set = &saved.set;
        cfg.dir = saved.dir.c_str();
        cfg.kv = kv;
        cfg.node = {1};
        cfg.until_ms = until_ms;
        cfg.new_cluster = new_cluster;
        EXPECT_EQ(backup_restore_cluster(&cfg, &totals, &why.b), OK) << why.str();
        EXPECT_EQ(totals.lost, 0u) << totals.lost_name;
        EXPECT_EQ(kv_begin(kv, false, &t), OK);
        const struct repl_check check = {this, [](void *, const char *what, struct slice) { ADD_FAILURE() << what; },
                                         [](void *ctx, struct shard_id shard, const uint8_t prefix[5]) {
                                             Offline *me = static_cast<Offline *>(ctx);
                                             me->shards[shard.v].t = me->t;
                                             memcpy(me->shards[shard.v].prefix, prefix, 5);
                                         },
                                         [](void *, const uint8_t *, uint64_t, uint16_t, uint64_t, bool) {}, nullptr};
        EXPECT_EQ(repl_check_run(t, &check, &checked), OK);
    }
    std::map<uint32_t, struct store> shards;
};

void shards_check(const Offline &offline)
{
    const struct check_config cfg = {[](void *, const struct check_finding *f) { ADD_FAILURE() << f->what; }, nullptr,
                                     false, 0};
    for (const auto &[shard, s] : offline.shards) {
        struct check_totals totals = {};
        struct account_id a;
        struct move_row move;
        EXPECT_EQ(storage_check(s.t, s.prefix, &cfg, &totals), OK);
        EXPECT_EQ(move_next(&s, 0, &a, &move), ERR_NOTFOUND) << "a move of shard " << shard << " is not settled";
    }
}

uint32_t named_shard(const Offline &offline, uint64_t account)
{
    struct arena arena;
    struct dir_name name;
    struct dir_account named = {};
    const std::string address = address_of(account);
    arena_init(&arena, 1 << 16);
    EXPECT_EQ(dir_name_parse(&arena, packed_mail::view(address), &name), OK);
    EXPECT_EQ(dir_account_get(&offline.shards.at(0), &name, &named), OK);
    arena_fini(&arena);
    return named.shard.v;
}

void account_check(const Saved &saved, uint64_t until_ms, const Offline &offline, uint64_t account)
{
    const uint32_t home = named_shard(offline, account);
    struct account_row row = {};
    for (const auto &[shard, s] : offline.shards) {
        const bool there = account_get(&s, {account}, &row) == OK && account_readable(row.state) == OK;
        ASSERT_EQ(there, shard == home) << "in shard " << shard << "; its name leads to " << home;
    }
    ASSERT_EQ(account_get_live(&offline.shards.at(home), {account}, &row), OK);
    for (const auto &[ms, modseqs] : saved.modseqs) {
        if (ms <= std::min(until_ms, saved.to_ms) && modseqs.count(account) != 0) {
            ASSERT_GE(row.modseq, modseqs.at(account)) << "it lacks a change that it had at " << ms;
        }
    }
}

/* What `restore --account` reads. */
Rows mail_of(const struct store *s, uint64_t account)
{
    const std::string tables = {ACCOUNT_MAILBOXES, ACCOUNT_TREE, ACCOUNT_EMAILS, ACCOUNT_MESSAGES, ACCOUNT_KEYWORDS};
    Rows rows;
    for (const auto &[key, value] : rows_of(s, 'S')) {
        if (account_in(key) == account && tables.find(key[ACCOUNT_KEY_BYTES]) != std::string::npos) {
            rows[key] = value;
        }
    }
    return rows;
}

void account_alone_check(const Saved &saved, uint64_t until_ms, const Offline &offline, uint64_t account)
{
    Memory alone;
    const struct backup_account_config cfg = {&saved.set, saved.dir.c_str(), until_ms, 0, alone.kv};
    const std::string address = address_of(account);
    struct backup_account found = {};
    struct store s = {};
    packed_mail::Buffer why;
    ASSERT_EQ(backup_account_find(&cfg, packed_mail::view(address), &found, &why.b), OK) << why.str();
    ASSERT_EQ(backup_account_fill(&cfg, &found, &why.b), OK) << why.str();
    ASSERT_EQ(kv_begin(alone.kv, false, &alone.t), OK);
    s.t = alone.t;
    memcpy(s.prefix, found.prefix, sizeof(s.prefix));
    const uint32_t home = named_shard(offline, account);
    if (found.shard.v == home) {
        must_be_equal(mail_of(&offline.shards.at(home), account), mail_of(&s, account), "the account alone");
    }
    struct account_row row, whole;
    ASSERT_EQ(account_get_live(&s, {account}, &row), OK);
    ASSERT_EQ(account_get_live(&offline.shards.at(home), {account}, &whole), OK);
    EXPECT_EQ(row.modseq, whole.modseq) << "alone from shard " << found.shard.v << ", else from " << home;
}

/* After a new full backup, the time since the last increment is in no file. */
uint64_t some_time(const Saved &saved, struct rng *r)
{
    if (saved.to_ms <= saved.from_ms) {
        return BACKUP_NOW;
    }
    struct backup_input in = {};
    uint64_t *cuts = nullptr;
    packed_mail::Buffer why;
    in.set = &saved.set;
    in.dir = saved.dir.c_str();
    in.until_ms = saved.from_ms + rng_below(r, saved.to_ms - saved.from_ms);
    enum err e = backup_cuts_find(&in, &cuts, &why.b);
    mem_free(cuts);
    EXPECT_TRUE(e == OK || e == ERR_INVAL) << why.str();
    return e == OK ? in.until_ms : BACKUP_NOW;
}

void offline_check(const Saved &saved, uint64_t until_ms, uint64_t accounts)
{
    SCOPED_TRACE("until " + std::to_string(until_ms));
    const Offline offline(saved, until_ms, false);
    ASSERT_FALSE(testing::Test::HasFailure());
    shards_check(offline);
    partners_check(offline.shards);
    for (uint64_t account = 1; account <= accounts && !testing::Test::HasFailure(); account++) {
        SCOPED_TRACE("account " + std::to_string(account));
        account_check(saved, until_ms, offline, account);
        account_alone_check(saved, until_ms, offline, account);
    }
}

post::PostOptions source_options(uint64_t seed)
{
    post::PostOptions o = post::swarm(seed);
    o.ms = post::env("PB_SIM_MS", 2000);
    o.nodes = o.voters = 3;
    o.shards = 4;
    o.first_shard = 1;
    o.empty_shards = seed % 2;
    o.accounts = 1;
    o.devices = 2;
    o.pause_ms = 200;
    o.log_entries_max = seed % 4 == 0 ? (seed % 8 == 0 ? 150 : 30) : 100000;
    o.skew_ms = seed % 3 == 0 ? 0 : 700;
    o.dead_ms = 1000;
    o.election_ms = 600;
    o.delay_ms = o.commit_ms = o.call_delay_ms = 2;
    o.handoffs = o.named = true;
    o.backup_per_min = o.move_per_min = o.jump_per_min = o.table_per_min = o.change_per_min = 0;
    o.partition_per_min = o.stall_per_min = o.blackout_per_min = o.call_partition_per_min = o.call_loss_percent = 0;
    o.packed_from_ms = 0;
    return o;
}

post::PostOptions target_options(uint64_t seed, uint32_t shards)
{
    post::PostOptions o = post::swarm(~seed);
    o.shards = shards;
    o.accounts = 0;
    o.dead_ms = 1500;
    o.stall_ms = 2000;
    o.election_ms = 600;
    o.crash_per_min = std::max(o.crash_per_min, 15);
    o.partition_per_min = std::min(o.partition_per_min, 1);
    o.backup_per_min = o.move_per_min = o.table_per_min = o.change_per_min = 0;
    o.packed_from_ms = 0;
    return o;
}

void running_check(uint64_t seed, const Saved &saved, uint64_t until_ms, uint64_t other_ms, Happened *happened)
{
    SCOPED_TRACE("into a running cluster, until " + std::to_string(until_ms));
    const Offline offline(saved, until_ms, true);
    Target target(seed, target_options(seed, saved.set.shards + 1 + (seed % 3 == 0)));
    target.is_loading = storage_check_is_loading;
    target.restore(saved, until_ms, other_ms);
    ASSERT_FALSE(testing::Test::HasFailure());
    target.each_shard([&](uint32_t shard, const struct store *s) {
        SCOPED_TRACE("shard " + std::to_string(shard));
        if (shard > saved.set.shards) {
            EXPECT_EQ(state_of(shard, s).size(), 1u) << "a further shard has a stopped queue, and nothing else";
            return;
        }
        must_be_equal(state_of(shard, &offline.shards.at(shard)), state_of(shard, s), "rows");
        must_be_equal(live_chunks_of(&offline.shards.at(shard)), live_chunks_of(s), "bodies");
    });
    target.happened["crashes during restores"] += target.counts.crashes;
    for (const auto &[what, n] : target.happened) {
        (*happened)[what] += n;
    }
}

} // namespace

void run(uint64_t seed, Happened *happened, bool in_bucket)
{
    const post::PostOptions o = source_options(seed);
    struct rng r;
    Saved saved;
    rng_seeded_init(&r, seed);
    if (in_bucket) {
        saved.bucket = std::make_unique<sim::BackupBucket>(seed);
        saved.bucket->faults = sim::Bucket::BAD;
    }
    log_set_level(LOG_LEVEL_ERROR);
    {
        Source source(seed, o);
        source.save(&saved);
        for (const char *what : {"moves begun", "cross MOVE OK", "bases in increments",
                                 "bases taken again in full backups", "backups with an added shard"}) {
            (*happened)[what] += source.happened[what];
        }
    }
    if (in_bucket) {
        for (const auto &[what, n] : saved.bucket->happened) {
            (*happened)[what] += n;
        }
    }
    const uint64_t times[] = {BACKUP_NOW, some_time(saved, &r), some_time(saved, &r)};
    for (uint64_t until_ms : std::set<uint64_t>(std::begin(times), std::end(times))) {
        ASSERT_FALSE(testing::Test::HasFailure());
        offline_check(saved, until_ms, o.shards * o.accounts);
        (*happened)["restores to a time"] += until_ms != BACKUP_NOW;
    }
    ASSERT_FALSE(testing::Test::HasFailure());
    const uint64_t until_ms = times[seed % 2];
    running_check(seed, saved, until_ms, times[2] < until_ms - 1000 ? times[2] : 0, happened);
}

} // namespace restoring
