extern "C" {
#include "proto/base/arena.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "storage/backup/restore/backup_account.h"
#include "storage/backup/restore/backup_cuts.h"
#include "storage/check/check.h"
#include "storage/mailbox/moving.h"
}

#include "../mail/swarm.h"
#include "offline.h"

namespace restoring
{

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

namespace
{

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

} // namespace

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

void offline_check(const Saved &saved, uint64_t until_ms, uint64_t accounts)
{
    SCOPED_TRACE("until " + std::to_string(until_ms));
    const bool lags = saved.set.lagging.n > 0 && until_ms == BACKUP_NOW;
    const Offline offline(saved, until_ms, false);
    ASSERT_FALSE(testing::Test::HasFailure());
    shards_check(offline);
    partners_check(offline.shards, lags || saved.has_late_mail);
    for (uint64_t account = 1; account <= accounts && !testing::Test::HasFailure(); account++) {
        SCOPED_TRACE("account " + std::to_string(account));
        account_check(saved, until_ms, offline, account);
        if (!lags) {
            account_alone_check(saved, until_ms, offline, account);
        }
    }
}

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

void followers_run(uint64_t seed, Happened *happened)
{
    post::PostOptions o = source_options(seed);
    struct rng r;
    Saved saved;
    o.log_entries_max = 100000;
    o.crash_per_min = 0; /* A crash of both followers would cause a real gap. */
    rng_seeded_init(&r, seed);
    log_set_level(LOG_LEVEL_ERROR);
    {
        Source source(seed, o);
        source.leaders_lack_logs = true;
        source.save(&saved);
        EXPECT_EQ(source.happened["bases in increments"], 0u);
        (*happened)["log reads from followers"] += source.happened["log reads from followers"];
    }
    for (uint64_t until_ms : {BACKUP_NOW, some_time(saved, &r)}) {
        ASSERT_FALSE(testing::Test::HasFailure());
        offline_check(saved, until_ms, o.shards * o.accounts);
    }
}

} // namespace restoring
