/* The indexer with a real file and real segments, over a shard in memory and a clock of the test's. */
extern "C" {
#include "storage/node/indexer/indexer.h"
}

#include <atomic>
#include <fstream>
#include <thread>

extern "C" {
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/schema/restore.pb-c.h"
#include "storage/node/indexer/index_file.h"
#include "storage/node/indexer/index_job.h"
#include "storage/node/indexer/job_queue.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/kv/kv_fixture.h"
#include "tests/support/polling.hh"

using namespace shard_test;

namespace
{

constexpr uint64_t kBig = 11;
constexpr uint64_t kSmall = 12;
constexpr uint64_t kEmails = TEXT_ACCOUNT_EMAILS_MIN;
constexpr uint64_t kReserve = 1 << 20;

/* The volume, counting its snapshots. */
struct CountingKv {
    struct kv base;
    struct kv_ops ops;
    struct kv *inner;
    uint64_t snapshots;
};

struct TestClock {
    struct clock base;
    std::atomic<uint64_t> ms;
};

class Indexer : public testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_TEXT_INDEX;
        report_deletions();
        ASSERT_EQ(OK, s.create_account(kBig));
        ASSERT_EQ(OK, s.create_account(kSmall));
        mail(kBig, kEmails);
        mail(kSmall, 3);
        clock.base.mono_ms =
            clock.base.wall_ms = [](struct clock *c) { return reinterpret_cast<TestClock *>(c)->ms.load(); };
        clock.ms = 1000000;
        volume = {{&volume.ops}, {}, s.kv, 0};
        volume.ops.begin = [](struct kv *kv, bool write, struct kv_txn **out) {
            auto *self = reinterpret_cast<CountingKv *>(kv);
            self->snapshots++;
            return kv_begin(self->inner, write, out);
        };
        facts.disk_free_bytes = UINT64_C(1) << 40;
        memcpy(prefix, s.prefix, sizeof(prefix));
        host.enabled = true;
        host.self = {1};
        static const uint32_t n_shards = 2;
        host.n_shards = &n_shards;
        host.data_dir = dir.path.c_str();
        host.map_bytes = 64 << 20;
        host.reserve_bytes = kReserve;
        host.volume = &volume.base;
        host.clock = &clock.base;
        host.ctx = this;
        host.facts = [](const void *ctx, struct index_facts *out) { *out = static_cast<const Indexer *>(ctx)->facts; };
        host.prefix = [](const void *ctx, struct shard_id, uint8_t *out) {
            memcpy(out, static_cast<const Indexer *>(ctx)->prefix, STORE_PREFIX_BYTES);
            return OK;
        };
        restart();
    }

    void TearDown() override
    {
        indexer_stop(x);
        indexer_free(x);
    }

    /* Gives the shard a state machine that reports deleted emails to the indexer, as a node's does. */
    void report_deletions()
    {
        struct storage_fsm_config cfg = {};
        cfg.shard = s.shard;
        memcpy(cfg.prefix, s.prefix, sizeof(cfg.prefix));
        cfg.dedupe_ms = 900000;
        cfg.touched_ctx = this;
        cfg.touched = [](void *ctx, struct shard_id shard, struct account_id account, uint64_t email) {
            const auto *self = static_cast<Indexer *>(ctx);
            if (email != 0 && self->reports) {
                indexer_account_changed(self->x, shard, account, email);
            }
        };
        storage_fsm_free(s.fsm);
        ASSERT_EQ(OK, storage_fsm_new(&cfg, &s.fsm));
        storage_fsm_bind(s.fsm, &s.bound);
    }

    void expunge(uint32_t uid, uint64_t account = kBig)
    {
        ASSERT_EQ(OK, s.expunge(account, s.mailbox_id(account, "INBOX"), uids({uid})).status);
    }

    /* Builds the index, and lets the first sweep pass, which checks all accounts. */
    void first_day()
    {
        after(0);
        after(INDEXER_SWEEP_MS);
    }

    void restart()
    {
        indexer_free(x);
        ASSERT_EQ(OK, indexer_new(&host, &x));
    }

    void changed(uint64_t account)
    {
        if (x != nullptr) {
            indexer_account_changed(x, s.shard, {account}, 0);
        }
    }

    void mail(uint64_t account, uint64_t n)
    {
        for (uint64_t i = 0; i < n; i++, made++) {
            ASSERT_EQ(OK, s.append(account, "INBOX", simple_mail(made, "word" + std::to_string(made) + "\r\n")).status);
        }
        changed(account);
    }

    void switch_off(bool off)
    {
        Pb__OpIndexSet op = PB__OP_INDEX_SET__INIT;
        op.account = kBig;
        op.off = off;
        ASSERT_EQ(OK, s.apply(METHOD_INDEX_SET, &op.base, kBig).status);
        changed(kBig);
    }

    /* Lets the time pass, and then does all that is due. */
    void after(uint64_t ms)
    {
        clock.ms += ms;
        for (int turns = 0; indexer_turn(x) == 0; turns++) {
            ASSERT_LT(turns, 10000) << "it does not come to an end";
        }
    }

    void searched(uint64_t uncovered)
    {
        struct text_use use;
        indexer_use_begin(x, &use);
        use.uncovered = uncovered;
        indexer_use_end(x, s.shard, {kBig}, &use);
    }

    uint64_t indexed(uint64_t account = kBig)
    {
        struct text_use use;
        struct text_status status = {};
        struct store store = {};
        memcpy(store.prefix, s.prefix, sizeof(store.prefix));
        indexer_use_begin(x, &use);
        EXPECT_EQ(OK, kv_begin(s.kv, false, &store.t));
        EXPECT_TRUE(use.index == nullptr || text_index_status(use.index, &store, {account}, &status) == OK);
        kv_abort(store.t);
        indexer_use_end(x, s.shard, {account}, &use);
        return status.indexed;
    }

    bool has_accounts()
    {
        struct text_use use;
        struct text_owner none = {};
        struct text_owner first;
        indexer_use_begin(x, &use);
        bool any = text_index_next(use.index, &none, &first) == OK;
        indexer_use_end(x, s.shard, {kBig}, &use);
        return any;
    }

    struct node_index_info info()
    {
        struct node_index_info i;
        indexer_info(x, &i);
        return i;
    }

    std::string path() const
    {
        return dir.path + "/text.mdb";
    }

    QuickDir dir;
    Shard s;
    CountingKv volume = {};
    TestClock clock = {};
    struct index_facts facts = {};
    uint8_t prefix[STORE_PREFIX_BYTES] = {};
    struct index_host host = {};
    struct indexer *x = nullptr;
    int made = 0;
    bool reports = true;
};

TEST_F(Indexer, existing_mail_is_indexed_and_then_an_idle_node_reads_nothing)
{
    after(0);
    EXPECT_EQ(kEmails, indexed());
    EXPECT_EQ(0u, indexed(kSmall));
    volume.snapshots = 0;
    for (int hour = 0; hour < 23; hour++) {
        after(3600 * 1000);
    }
    EXPECT_EQ(0u, volume.snapshots);
}

TEST_F(Indexer, new_mail_waits_until_it_is_worth_a_segment_or_an_operator_asks)
{
    after(0);
    mail(kBig, TEXT_BATCH_EMAILS_MIN - 1);
    after(JOB_QUEUE_SETTLE_MS);
    EXPECT_EQ(kEmails, indexed());
    mail(kBig, 1);
    after(JOB_QUEUE_SETTLE_MS);
    EXPECT_EQ(kEmails + TEXT_BATCH_EMAILS_MIN, indexed());
    mail(kBig, 1);
    ASSERT_EQ(OK, indexer_build(x, {0}, {0}));
    EXPECT_TRUE(info().building);
    after(0);
    EXPECT_FALSE(info().building);
    EXPECT_EQ(kEmails + TEXT_BATCH_EMAILS_MIN + 1, indexed());
}

TEST_F(Indexer, an_operator_learns_of_work_that_was_skipped_or_forgotten)
{
    ASSERT_EQ(OK, indexer_build(x, {0}, {0}));
    restart();
    after(0);
    EXPECT_EQ(ERR_STALE, info().outcome);
    const auto begin = volume.ops.begin;
    volume.ops.begin = [](struct kv *, bool, struct kv_txn **) { return ERR_NOMEM; };
    ASSERT_EQ(OK, indexer_build(x, s.shard, {kBig}));
    after(0);
    EXPECT_FALSE(info().building);
    EXPECT_EQ(ERR_NONEMPTY, info().outcome);
    volume.ops.begin = begin;
    ASSERT_EQ(OK, indexer_build(x, s.shard, {kBig}));
    after(0);
    EXPECT_EQ(OK, info().outcome);
}

TEST_F(Indexer, an_operator_does_not_wait_for_mail_that_keeps_coming)
{
    ASSERT_EQ(OK, indexer_build(x, s.shard, {kBig}));
    for (int turns = 0; info().building; turns++) {
        ASSERT_LT(turns, 20);
        indexer_turn(x);
        mail(kBig, TEXT_BATCH_EMAILS_MIN);
    }
    EXPECT_GE(indexed(), kEmails);
}

TEST_F(Indexer, one_search_does_not_buy_full_speed_for_mail_that_keeps_coming)
{
    facts.load.entries = UINT64_C(1) << 40;
    searched(kEmails);
    for (int turns = 0; indexer_turn(x) == 0; turns++) {
        ASSERT_LT(turns, 20);
        mail(kBig, TEXT_BATCH_EMAILS_MIN);
    }
    EXPECT_GE(indexed(), kEmails);
}

TEST_F(Indexer, a_thousand_changed_accounts_cost_one_snapshot)
{
    after(0);
    volume.snapshots = 0;
    for (uint64_t account = 1; account <= 1000; account++) {
        changed(account);
    }
    after(JOB_QUEUE_SETTLE_MS);
    EXPECT_EQ(1u, volume.snapshots);
}

TEST_F(Indexer, on_a_busy_node_it_rests_unless_a_search_has_read_much)
{
    facts.load.entries = UINT64_C(1) << 40;
    after(0);
    ASSERT_EQ(kEmails, indexed());
    mail(kBig, 100);
    searched(TEXT_BATCH_EMAILS_MIN - 1);
    after(0);
    EXPECT_EQ(kEmails, indexed()) << "the account's job waits for the end of the rest";
    after(100);
    EXPECT_EQ(kEmails + 100, indexed());
    mail(kBig, 100);
    searched(100);
    after(0);
    EXPECT_EQ(kEmails + 200, indexed());
}

TEST_F(Indexer, an_account_that_is_switched_off_or_removed_loses_its_index)
{
    after(0);
    switch_off(true);
    after(JOB_QUEUE_SETTLE_MS);
    EXPECT_FALSE(has_accounts());
    switch_off(false);
    after(JOB_QUEUE_SETTLE_MS);
    EXPECT_EQ(kEmails, indexed());
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kBig;
    ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_REMOVE, &op.base, kBig).status);
    s.purge_all();
    s.now_ms += 3600 * 1000;
    s.purge_all();
    restart(); /* before it has heard of that */
    after(0);
    EXPECT_FALSE(has_accounts());
}

TEST_F(Indexer, a_walk_takes_several_steps_over_many_accounts_that_only_the_index_has)
{
    struct job_queue job_queue;
    struct text_use use;
    struct kv_txn *t;
    after(0);
    indexer_use_begin(x, &use);
    ASSERT_EQ(OK, kv_begin(use.index, true, &t));
    for (uint64_t account = 100; account < 2600; account++) {
        uint8_t key[STORE_PREFIX_BYTES + 9] = {};
        memcpy(key, prefix, sizeof(prefix));
        put_be64(key + sizeof(prefix), account);
        ASSERT_EQ(OK, kv_put(t, slice_make(key, sizeof(key)), slice_str("row")));
    }
    ASSERT_EQ(OK, kv_commit(t));
    uint8_t prefixes[2][STORE_PREFIX_BYTES] = {};
    memcpy(prefixes[1], prefix, sizeof(prefix));
    job_queue_init(&job_queue);
    struct index_round r = {};
    r.host = &host;
    r.job_queue = &job_queue;
    r.index = use.index;
    r.prefixes = prefixes;
    struct index_job walk = {};
    walk.shard = s.shard;
    walk.from = 1;
    int steps = 0;
    ASSERT_EQ(OK, kv_begin(s.kv, false, &r.snapshot));
    for (bool more = true; more && steps < 10; steps++) {
        struct index_write w;
        EXPECT_EQ(OK, index_job_step(&r, &walk, &w, &more));
    }
    EXPECT_EQ(3, steps);
    EXPECT_EQ(1u + 2500, job_queue_count(&job_queue));
    kv_abort(r.snapshot);
    job_queue_fini(&job_queue);
    indexer_use_end(x, s.shard, {kBig}, &use);
}

TEST_F(Indexer, a_replica_that_has_left_loses_its_index)
{
    after(0);
    ASSERT_TRUE(has_accounts());
    prefix[3]++;
    after(0);
    EXPECT_FALSE(has_accounts());
}

TEST_F(Indexer, expunged_mail_is_erased_after_a_day_however_often_the_node_starts)
{
    after(0);
    expunge(7);
    after(INDEXER_SWEEP_MS - 1);
    restart();
    after(0);
    EXPECT_EQ(kEmails, indexed());
    clock.ms++;
    indexer_turn(x); /* the sweep begins, and is cut short */
    restart();
    expunge(8);
    after(0);
    EXPECT_EQ(kEmails - 2, indexed());
    restart();
    expunge(9);
    after(0);
    EXPECT_EQ(kEmails - 2, indexed()) << "a start alone is no reason for a sweep";
}

TEST_F(Indexer, a_sweep_visits_only_the_accounts_that_have_lost_mail)
{
    mail(kSmall, kEmails);
    first_day();
    volume.snapshots = 0;
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(0u, volume.snapshots);
    expunge(7);
    reports = false;
    expunge(7, kSmall); /* A visit would find this. */
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(kEmails - 1, indexed());
    EXPECT_EQ(kEmails + 3, indexed(kSmall));
    volume.snapshots = 0;
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(0u, volume.snapshots);
}

TEST_F(Indexer, a_sweep_skips_the_segments_before_the_first_lost_email)
{
    first_day();
    mail(kBig, TEXT_BATCH_EMAILS_MIN);
    after(JOB_QUEUE_SETTLE_MS);
    expunge(kEmails + 1);
    reports = false;
    expunge(7);
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(kEmails + TEXT_BATCH_EMAILS_MIN - 1, indexed());
}

TEST_F(Indexer, the_mail_of_a_deleted_folder_is_erased_after_a_day)
{
    ASSERT_EQ(OK, s.create(kBig, "Old").status);
    ASSERT_EQ(OK, s.append(kBig, "Old", simple_mail(1, "secret\r\n")).status);
    first_day();
    ASSERT_EQ(kEmails + 1, indexed());
    ASSERT_EQ(OK, s.remove(kBig, "Old").status);
    after(INDEXER_SWEEP_MS);
    s.purge_all();
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(kEmails, indexed());
}

TEST_F(Indexer, a_deletion_that_is_committed_after_the_sweep_is_erased_by_the_next_one)
{
    first_day();
    clock.ms += INDEXER_SWEEP_MS;
    indexer_account_changed(x, s.shard, {kBig}, 7);
    after(0);
    reports = false;
    expunge(7);
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(kEmails - 1, indexed());
}

TEST_F(Indexer, a_sweep_checks_a_whole_shard_after_a_step_of_a_restore)
{
    first_day();
    reports = false;
    expunge(7);
    reports = true;
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    s.apply(METHOD_RESTORE, &op.base, 0);
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(kEmails - 1, indexed());
}

TEST_F(Indexer, a_sweep_repeats_a_job_that_has_failed)
{
    first_day();
    expunge(7);
    const auto begin = volume.ops.begin;
    volume.ops.begin = [](struct kv *, bool, struct kv_txn **) { return ERR_NOMEM; };
    after(INDEXER_SWEEP_MS);
    volume.ops.begin = begin;
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(kEmails - 1, indexed());
}

TEST_F(Indexer, a_deletion_that_finds_no_memory_is_erased_all_the_same)
{
    first_day();
    mem_fail_nth(1);
    indexer_account_changed(x, s.shard, {kBig}, 7);
    mem_fail_nth(0);
    reports = false;
    expunge(7);
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(kEmails - 1, indexed());
}

TEST_F(Indexer, it_is_kept_on_a_full_disk_while_the_store_has_free_pages)
{
    after(0);
    facts.disk_free_bytes = 0;
    facts.store_free_bytes = UINT64_C(1) << 40;
    mail(kBig, 100);
    after(JOB_QUEUE_SETTLE_MS);
    EXPECT_EQ(PB__INDEX_STATE__INDEX_NO_ROOM, info().state);
    EXPECT_EQ(kEmails, indexed());
    facts.disk_free_bytes = kReserve / 2 + INDEXER_SEGMENT_BYTES; /* Deletes have used the other half. */
    after(INDEXER_NO_ROOM_MS);
    EXPECT_EQ(kEmails + 100, indexed());
}

TEST_F(Indexer, most_of_a_large_reserve_may_be_free_pages_of_the_store)
{
    host.reserve_bytes = UINT64_C(100) << 30;
    facts.disk_free_bytes = UINT64_C(1) << 30;
    facts.store_free_bytes = host.reserve_bytes;
    restart();
    after(0);
    EXPECT_EQ(kEmails, indexed());
}

TEST_F(Indexer, on_a_full_disk_it_grows_into_its_own_free_pages)
{
    struct text_use use;
    after(0);
    indexer_use_begin(x, &use);
    put(use.index, "filler", std::string(2 * INDEXER_SEGMENT_BYTES, 'x'));
    put(use.index, "filler", "");
    indexer_use_end(x, s.shard, {kBig}, &use);
    facts.disk_free_bytes = 0;
    facts.store_free_bytes = UINT64_C(1) << 40;
    mail(kBig, 100);
    after(JOB_QUEUE_SETTLE_MS);
    EXPECT_EQ(kEmails + 100, indexed());
}

TEST_F(Indexer, it_stops_before_the_watermark_and_gives_its_room_to_mail)
{
    after(0);
    facts.disk_free_bytes = kReserve + INDEXER_MARGIN_BYTES - 1;
    mail(kBig, 100);
    after(JOB_QUEUE_SETTLE_MS);
    EXPECT_EQ(PB__INDEX_STATE__INDEX_NO_ROOM, info().state);
    EXPECT_EQ(kEmails, indexed());
    facts.disk_free_bytes = kReserve + INDEXER_MARGIN_BYTES / 2 - 1;
    after(0);
    EXPECT_FALSE(std::filesystem::exists(path()));
    facts.disk_free_bytes = kReserve + INDEXER_MARGIN_BYTES;
    after(INDEXER_NO_ROOM_MS);
    EXPECT_FALSE(std::filesystem::exists(path())) << "it would not fit again";
    facts.disk_free_bytes *= 2;
    after(0);
    EXPECT_EQ(kEmails + 100, indexed());
    facts.above_watermark = true;
    after(0);
    EXPECT_EQ(PB__INDEX_STATE__INDEX_NO_ROOM, info().state);
}

TEST_F(Indexer, without_room_expunged_mail_takes_its_segment_with_it)
{
    after(0);
    mail(kBig, TEXT_BATCH_EMAILS_MIN);
    after(JOB_QUEUE_SETTLE_MS);
    expunge(7);
    facts.above_watermark = true;
    after(INDEXER_SWEEP_MS);
    EXPECT_EQ(uint64_t{TEXT_BATCH_EMAILS_MIN}, indexed());
    expunge(kEmails + 1);
    after(INDEXER_SWEEP_MS);
    EXPECT_FALSE(has_accounts());
}

TEST_F(Indexer, a_full_map_stops_it_for_a_while)
{
    host.map_bytes = 4 * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
    restart();
    after(0);
    EXPECT_EQ(PB__INDEX_STATE__INDEX_NO_ROOM, info().state);
    EXPECT_EQ(0u, indexed());
}

TEST_F(Indexer, a_file_that_cannot_be_made_has_a_reason)
{
    struct index_host small = host;
    struct index_file file;
    decltype(dir) other;
    SCOPED_BUF(why, 2048);
    small.data_dir = other.path.c_str();
    small.map_bytes = 1; /* LMDB makes it the two meta pages */
    index_file_init(&file, &small);
    EXPECT_EQ(ERR_FULL, index_file_open(&file, nullptr, &why));
    EXPECT_TRUE(slice_eq_str(buf_slice(&why), (std::string(file.path) + ": " + err_text(ERR_FULL)).c_str()));
    index_file_fini(&file);
}

TEST_F(Indexer, the_file_of_another_store_is_made_anew_and_its_own_is_kept)
{
    after(0);
    restart();
    indexer_turn(x);
    EXPECT_EQ(kEmails, indexed());
    host.cluster.b[0]++;
    facts.above_watermark = true; /* so that nothing is indexed again */
    restart();
    after(0);
    EXPECT_FALSE(has_accounts());
}

TEST_F(Indexer, a_file_that_cannot_be_made_is_tried_again)
{
    std::filesystem::create_directory(path());
    after(0);
    EXPECT_EQ(PB__INDEX_STATE__INDEX_FAILED, info().state);
    std::filesystem::remove(path());
    after(INDEXER_RETRY_MS);
    EXPECT_EQ(kEmails, indexed());
}

TEST_F(Indexer, any_failed_allocation_is_made_up_for)
{
    bool fired = true;
    for (uint64_t n = 1; fired && !HasFailure(); n += 1 + n / 2) {
        std::filesystem::remove(path());
        restart();
        mem_fail_nth(n);
        after(0);
        fired = mem_fail_fired() != 0;
        mem_fail_nth(0);
        after(INDEXER_SWEEP_MS);
        EXPECT_EQ(kEmails, indexed()) << n;
    }
}

/* For ThreadSanitizer, too. */
TEST_F(Indexer, its_thread_replaces_a_deleted_file_under_searches_and_changes)
{
    std::atomic<bool> done{false};
    ASSERT_EQ(OK, indexer_start(x));
    std::thread others([&] {
        while (!done) {
            struct text_use use;
            struct text_owner owner = {};
            changed(kSmall);
            indexer_use_begin(x, &use);
            enum err e = use.index == nullptr ? OK : text_index_next(use.index, &owner, &owner);
            EXPECT_TRUE(e == OK || e == ERR_NOTFOUND || e == ERR_CORRUPT);
            indexer_use_end(x, s.shard, {kBig}, &use);
            std::this_thread::yield();
        }
    });
    for (int round = 0; round < 5; round++) {
        std::filesystem::remove(path());
        EXPECT_EQ(OK, indexer_build(x, s.shard, {kBig}));
        EXPECT_TRUE(eventually([&] { return !info().building; }));
        EXPECT_TRUE(has_accounts());
    }
    done = true;
    others.join();
    indexer_stop(x); /* the shard in memory is for one thread */
    EXPECT_EQ(kEmails, indexed());
}

} // namespace
