/* A shard with random contents goes into a backup and comes back, at every time that the backup reaches. */
extern "C" {
#include "storage/backup/restore/backup_restore.h"
}

#include <algorithm>

extern "C" {
#include "storage/directory/cluster.h"
#include "storage/directory/nodes.h"
#include "storage/mailbox/ahead.h"
}

#include "shards.h"
#include "tests/unit/storage/directory/tenant_requests.h"
#include "tests/support/thorough.hh"

using namespace backup_test;

namespace
{

struct Restored {
    enum err status;
    std::string why;
    struct backup_restored done;
    struct kv *kv = nullptr;
    Restored(const Dir &dir, uint32_t shard, uint64_t until, bool new_cluster = false)
    {
        Why reason;
        EXPECT_EQ(OK, kv_mem_new(&kv));
        const struct backup_restore_config cfg = {&dir.set, dir.path.c_str(), kv, {1}, until, 900000, new_cluster};
        status = backup_restore_shard(&cfg, {shard}, &done, &reason.b);
        why = reason.text();
    }
    ~Restored()
    {
        kv_close(kv);
    }
    Restored(const Restored &) = delete;
    Rows state(uint32_t shard) const
    {
        shard_test::Shard view(shard, get_be32(done.prefix), kv);
        EXPECT_EQ("", view.check());
        return state_rows(view.rows());
    }
};

TEST(BackupRestore, AShardComesBackAtEveryTimeThatTheBackupReaches)
{
    for (uint64_t seed = 1; seed <= short_or_thorough(1u, 4u); seed++) {
        Source src(1, seed);
        Dir dir;
        std::map<uint64_t, Rows> at;       /* by entry time */
        std::map<uint64_t, uint64_t> ends; /* index of the last entry then */
        src.make_account(5);
        src.make_account(6);
        for (int i = 0; i < 120; i++) {
            src.something();
        }
        uint64_t full_ms = src.last_ms;
        at[full_ms] = src.state();
        ends[full_ms] = src.index();
        dir.add(src.full(full_ms));
        for (int logs = 0; logs < 3; logs++) {
            for (int i = 0; i < 25; i++) {
                uint64_t before = src.last_ms;
                src.something();
                if (src.last_ms != before) {
                    at[src.last_ms] = src.state();
                    ends[src.last_ms] = src.index();
                }
            }
            dir.add(src.logged(src.last_ms));
        }
        Restored all(dir, 1, BACKUP_NOW);
        ASSERT_EQ(OK, all.status) << all.why;
        ASSERT_TRUE(all.state(1) == src.state());
        for (const auto &point : at) {
            Restored r(dir, 1, point.first);
            ASSERT_EQ(OK, r.status) << r.why;
            ASSERT_EQ(ends[point.first], r.done.index);
            ASSERT_TRUE(r.state(1) == point.second) << "seed " << seed << ", at " << point.first;
        }
        for (size_t i = 0; i < dir.set.n; i++) {
            struct backup_verified records = {};
            Why why;
            EXPECT_EQ(OK, backup_verify_file(dir.path.c_str(), &dir.set, &dir.set.files[i], &records, &why.b))
                << why.text();
        }
    }
}

TEST(BackupRestore, AShardGoesOnFarAboveWhatWasSaved)
{
    Source src(1, 9);
    Dir dir;
    src.make_account(5);
    src.something();
    dir.add(src.full(1000));
    for (int i = 0; i < 10; i++) {
        src.something();
    }
    uint64_t saved = src.index();
    dir.add(src.logged(src.last_ms));
    Restored early(dir, 1, 1000 + 1);
    ASSERT_EQ(OK, early.status) << early.why;
    uint8_t prefix[5];
    struct kv_txn *t;
    struct saved_span span;
    memcpy(prefix, early.done.prefix, 5);
    ASSERT_EQ(OK, kv_begin(early.kv, false, &t));
    ASSERT_EQ(OK, saved_span_get(t, prefix, &span));
    kv_abort(t);
    EXPECT_LT(early.done.index, saved);
    EXPECT_EQ(saved + RESTORING_INDEX_GAP, span.last) << "above what the backup knows, not above what was restored";
}

TEST(BackupRestore, ANewClusterHasNoneOfTheOldNodes)
{
    Source src(0, 3);
    Dir dir;
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    for (const char *peer : {"tcp://10.0.0.1:2102", "tcp://10.0.0.2:2102"}) {
        op.peer = const_cast<char *>(peer);
        ASSERT_EQ(OK, src.s.apply(METHOD_NODE_SET, &op.base, 0).status);
    }
    {
        struct kv_txn *t = nullptr;
        struct store s;
        Pb__ShardRow pin = PB__SHARD_ROW__INIT;
        uint64_t on[] = {2};
        pin.shard = 1;
        pin.nodes = on;
        pin.n_nodes = 1;
        ASSERT_EQ(OK, kv_begin(src.s.kv, true, &t));
        s.t = t;
        memcpy(s.prefix, src.s.prefix, 5);
        ASSERT_EQ(OK, dir_pin_put(&s, &pin));
        ASSERT_EQ(OK, kv_commit(t));
    }
    dir.add(src.full(1000));
    for (bool fresh : {false, true}) {
        Restored r(dir, 0, BACKUP_NOW, fresh);
        ASSERT_EQ(OK, r.status) << r.why;
        struct arena arena;
        struct dir_nodes nodes;
        struct store s;
        arena_init(&arena, 1 << 20);
        memcpy(s.prefix, r.done.prefix, 5);
        ASSERT_EQ(OK, kv_begin(r.kv, false, &s.t));
        struct dir_pins pins;
        ASSERT_EQ(OK, dir_nodes_get(&s, &arena, &nodes));
        ASSERT_EQ(OK, dir_pins_get(&s, &arena, &pins));
        kv_abort(s.t);
        EXPECT_EQ(fresh ? 0u : 2u, nodes.n);
        EXPECT_EQ(fresh ? 0u : 1u, pins.n);
        EXPECT_EQ(LEVEL_FIRST, r.done.level);
        arena_fini(&arena);
    }
}

/* The latest mail of the old cluster may be missing. Its UIDs must never be given to other mail. */
TEST(BackupRestore, MailboxesOfANewClusterGoOnAheadOfWhatClientsSaw)
{
    Source src(1, 12);
    Dir dir;
    src.make_account(5);
    src.make_account(6);
    for (int i = 0; i < 60; i++) {
        src.something();
    }
    dir.add(src.full(1000));
    Restored r(dir, 1, BACKUP_NOW, true);
    ASSERT_EQ(OK, r.status) << r.why;
    EXPECT_FALSE(r.state(1).empty()) << "and storage_check finds nothing";
    struct store was;
    struct store now;
    memcpy(was.prefix, src.s.prefix, 5);
    memcpy(now.prefix, r.done.prefix, 5);
    ASSERT_EQ(OK, kv_begin(src.s.kv, false, &was.t));
    ASSERT_EQ(OK, kv_begin(r.kv, false, &now.t));
    for (uint64_t id : src.accounts) {
        struct account_row account[2];
        struct mailbox_row inbox[2];
        ASSERT_EQ(OK, account_get(&was, {id}, &account[0]));
        ASSERT_EQ(OK, account_get(&now, {id}, &account[1]));
        ASSERT_EQ(OK, mailbox_get(&was, {id}, account[0].inbox, &inbox[0]));
        ASSERT_EQ(OK, mailbox_get(&now, {id}, account[0].inbox, &inbox[1]));
        EXPECT_EQ(account[0].modseq + AHEAD_MODSEQS, account[1].modseq);
        EXPECT_EQ(inbox[0].uidnext + AHEAD_UIDS, inbox[1].uidnext);
        EXPECT_EQ(inbox[0].uidvalidity, inbox[1].uidvalidity);
        EXPECT_EQ(inbox[0].messages, inbox[1].messages);
        EXPECT_EQ(account[1].modseq, inbox[1].expunge_floor) << "whoever knows more gets the whole set of UIDs";
    }
    kv_abort(was.t);
    kv_abort(now.t);
}

TEST(BackupRestore, WhatALaterVersionWroteIsRefused)
{
    for (bool in_log : {false, true}) {
        Source src(0, 3);
        Dir dir;
        if (!in_log) {
            struct kv_txn *t = nullptr;
            struct store s;
            struct dir_cluster later = {};
            later.level = LEVEL_NOW + 1;
            later.replicas = 3;
            ASSERT_EQ(OK, kv_begin(src.s.kv, true, &t));
            s.t = t;
            memcpy(s.prefix, src.s.prefix, 5);
            ASSERT_EQ(OK, dir_cluster_put(&s, &later));
            ASSERT_EQ(OK, kv_commit(t));
        }
        dir.add(src.full(1000));
        if (in_log) {
            Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
            op.name = const_cast<char *>("example.test");
            struct entry_head h = src.s.head_of(METHOD_DOMAIN_SET, 0, {});
            h.level = LEVEL_NOW + 1;
            std::string data(ENTRY_HEAD_BYTES, '\0'); /* this version does not apply it */
            entry_head_encode(&h, reinterpret_cast<uint8_t *>(&data[0]));
            src.log.push_back(entry_bytes(src.s.index++, src.s.term, data + shard_test::packed(&op.base), ""));
            dir.add(src.logged(2000));
        }
        Restored r(dir, 0, BACKUP_NOW);
        EXPECT_EQ(ERR_UNSUPPORTED, r.status);
        EXPECT_NE(std::string::npos, r.why.find("a later version of Pillarbox")) << r.why;
    }
}

/* --- a cluster --- */

/* Account 1 has a message, which moves. */
class MovedMail : public Shards
{
  protected:
    void SetUp() override
    {
        mail = append(1);
        take(false);
        tick(1000);
    }
    /* The message goes to account 3 of the same shard, which then moves to shard 2. */
    void arrival_is_saved_with_its_cause()
    {
        before_reading(2, [this] {
            cross_move(1, 3);
            move_until(3, 2, MOVE_SEALED);
            move_step(1, 3);
        });
        take(true);
        EXPECT_EQ(Owners({{mail, 3}}), restored());
    }
    uint32_t mail = 0;
};

TEST_F(MovedMail, ALogIsSavedUpToTheCausesThatAnotherNames)
{
    before_reading(2, [this] { cross_move(1, 2); });
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(MovedMail, AShardWhoseLogIsTooShortIsSavedAgain)
{
    short_logs = true;
    before_reading(2, [this] { cross_move(1, 2); });
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(MovedMail, ABackupThatNeverCatchesUpFails)
{
    short_logs = true;
    before = [this](uint32_t shard) {
        if (shard == 1 || shard == 2) {
            cross_move(1, 2);
        }
    };
    EXPECT_EQ(ERR_STALE, try_take(true));
    EXPECT_NE(std::string::npos, why.text().find("mail deliveries between shards")) << why.text();
}

TEST_F(MovedMail, AnArrivalInALogNamesItsFence)
{
    arrival_is_saved_with_its_cause();
}

TEST_F(MovedMail, AnArrivalInAFullBackupNamesItsFence)
{
    short_logs = true;
    arrival_is_saved_with_its_cause();
}

TEST_F(MovedMail, ASourceThatHasForgottenACrossCopyLeavesNoReceipt)
{
    cross_move(1, 2);
    ASSERT_EQ(OK, cross_start(2, 1));
    for (int i = 0; i < 3; i++) { /* add, commit, finish */
        cross_step(2);
    }
    before_reading(2, [this] {
        cross_step(2);
        cross_step(2);
        EXPECT_FALSE(cross_step(2));
    });
    take(true);
    EXPECT_EQ(Owners({{mail, 1}}), restored());
}

TEST_F(MovedMail, OneAccountHasWhatItGotBeforeTheDirectoryHeardOfItsMove)
{
    move_until(1, 2, MOVE_SEALED);
    move_step(1, 1);
    append(1);
    take(true);
    EXPECT_EQ(2, messages_alone(1, BACKUP_NOW));
}

TEST_F(MovedMail, OneAccountDoesNotGetAWriteThatARevocationHasRefused)
{
    using namespace tenant_requests;
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = 1;
    ASSERT_EQ(OK, send(1, METHOD_SCOPE_REVOKE, 0, scope_revoke(7, 2).op).status);
    ASSERT_EQ(ERR_EXPIRED,
              send(1, METHOD_ACCOUNT_REMOVE, 1, checked(request(METHOD_ACCOUNT_REMOVE, op), 7, 1).op).status);
    take(true);
    EXPECT_EQ(1, messages_alone(1, BACKUP_NOW));
}

/* The start of a cross copy changes no MODSEQ, and the older copy is in the shard whose files end later. */
TEST_F(MovedMail, AnAccountThatMovesTwiceKeepsTheCrossCopyThatItBeganBetween)
{
    move_until(1, 2, MOVE_SEALED);
    move_step(1, 1);
    ASSERT_EQ(OK, cross_start(1, 4));
    cross_step(2);
    cross_step(2); /* the commit */
    move_until(1, 3, MOVE_FENCED);
    at(1).now_ms += 5000;
    take(true);
    EXPECT_EQ(Owners({{mail, 4}}), restored());
}

/* The same, with a clock that is five seconds ahead. */
class Clocks : public MovedMail
{
  protected:
    /* Two increments, so that every shard reaches the times of the first. */
    void take_twice()
    {
        take(true);
        tick(20000);
        take(true);
    }
    uint64_t full_ms(uint32_t shard) const
    {
        struct backup_plan plan = {};
        Why unused;
        EXPECT_EQ(OK, backup_set_plan(&dir.set, {shard}, BACKUP_NOW, &plan, &unused.b));
        backup_plan_fini(&plan);
        return plan.full->wall_ms;
    }
    void full_has_a_departure()
    {
        at(2).now_ms += 5000;
        move_until(1, 2, MOVE_OVER);
        append(2);
        log_drop(1);
        take_twice();
        EXPECT_EQ(Owners({{mail, 1}}), restored(full_ms(1))) << "shard 2 goes on up to the arrival, and no further";
        EXPECT_EQ(1, messages_alone(1, full_ms(1)));
    }
    void arrival_is_in_a_gap(bool departure_is_in_a_full_backup)
    {
        at(2).now_ms += 5000;
        take(true);
        const uint64_t until_ms = backup_set_tip(&dir.set, {2})->wall_ms;
        move_until(1, 2, MOVE_OVER);
        log_drop(2);
        if (departure_is_in_a_full_backup) {
            log_drop(1);
        }
        take_twice();
        char later[BACKUP_TIME_BYTES];
        backup_time_text(full_ms(2), later);
        const RestoredCluster refused(dir, until_ms);
        EXPECT_EQ(ERR_INVAL, refused.status);
        EXPECT_NE(std::string::npos, refused.why.text().find(std::string("the next time that works is ") + later))
            << refused.why.text();
        EXPECT_EQ(-1, messages_alone(1, until_ms));
        EXPECT_EQ(refused.why.text(), why.text());
        EXPECT_EQ(Owners({{mail, 1}}), restored(full_ms(2) / 1000 * 1000 + 999));
    }
};

TEST_F(Clocks, ALogEndsBeforeAStepWhoseCauseIsLater)
{
    const uint64_t until_ms = at(2).now_ms + 2000;
    at(1).now_ms += 5000;
    cross_move(1, 2);
    take_twice();
    EXPECT_EQ(Owners({{mail, 1}}), restored(until_ms));
}

TEST_F(Clocks, ALogGoesOnToTheCauseOfAStepInAFullBackup)
{
    at(1).now_ms += 5000;
    cross_move(1, 2);
    log_drop(2);
    take_twice();
    EXPECT_EQ(Owners({{mail, 2}}), restored(full_ms(2)));
}

TEST_F(Clocks, AnAccountThatHasLeftAFullBackupHasArrived)
{
    full_has_a_departure();
}

TEST_F(Clocks, AnAccountThatHasLeftAFullBackupHasArrivedInARunningCluster)
{
    full_has_a_departure();
    RestoredCluster r(dir, full_ms(1), true);
    ASSERT_EQ(OK, r.status) << r.why.text();
    EXPECT_EQ(Owners({{mail, 1}}), r.finish());
}

TEST_F(Clocks, AnAccountThatHasLeftAFullBackupOfAnOlderLevelHasArrived)
{
    for (shard_test::Shard *s : shards) {
        s->level = LEVEL_SIEVE;
    }
    full_has_a_departure();
}

TEST_F(Shards, AnAccountThatHasLeftAFullBackupHasArrivedInAnAddedShard)
{
    const uint32_t mail = append(1);
    dir.set.shards = 2;
    at(3).now_ms += 5000;
    move_until(1, 3, MOVE_OVER);
    take(false);
    const uint64_t until_ms = at(1).now_ms;
    tick(20000);
    take(true);
    EXPECT_EQ(Owners({{mail, 1}}), restored(until_ms));
}

TEST_F(Clocks, ATimeIsRefusedIfTheArrivalAfterALogMayLieInAGap)
{
    arrival_is_in_a_gap(false);
}

TEST_F(Clocks, ATimeIsRefusedIfTheArrivalAfterAFullBackupMayLieInAGap)
{
    arrival_is_in_a_gap(true);
}

TEST_F(Clocks, ATimeBeforeAGapWorksIfEveryMoveIsWhole)
{
    move_until(1, 2, MOVE_OVER);
    const uint64_t until_ms = at(1).now_ms;
    take(true);
    append(2);
    log_drop(2);
    take_twice();
    EXPECT_EQ(Owners({{mail, 1}}), restored(until_ms));
}

/* A full backup and a log, and what is wrong with one of them. */
class BadBackup : public ::testing::Test
{
  protected:
    BadBackup() : src(1, 4)
    {
    }
    void SetUp() override
    {
        src.make_account(5);
        for (int i = 0; i < 10; i++) {
            src.something();
        }
        full = src.full(1000);
        for (int i = 0; i < 10; i++) {
            src.something();
        }
        log = src.log;
    }
    std::string restore(const Dir &dir)
    {
        Restored r(dir, 1, BACKUP_NOW);
        struct backup_verified records = {};
        Why why;
        enum err verified = OK;
        for (size_t i = 0; verified == OK && i < dir.set.n; i++) {
            verified = backup_verify_file(dir.path.c_str(), &dir.set, &dir.set.files[i], &records, &why.b);
        }
        EXPECT_EQ(r.status == OK, verified == OK) << r.why << "\n" << why.text();
        return r.status == OK ? "" : std::string(err_name(r.status)) + " " + r.why;
    }
    File log_file(const std::vector<std::string> &entries)
    {
        struct backup_end end = {};
        end.index = src.index();
        end.term = src.s.term;
        end.wall_ms = src.last_ms;
        end.records = entries.size();
        return write_file(head_of(BACKUP_LOG, 1, src.first, src.s.term), entries, end);
    }
    static std::string at(const std::string &why)
    {
        size_t n = why.find(": ");
        return n == std::string::npos ? why : why.substr(n + 2);
    }
    Source src;
    File full;
    std::vector<std::string> log;
};

TEST_F(BadBackup, IsFineWhenNothingIsWrong)
{
    Dir dir;
    dir.add(full);
    dir.add(log_file(log));
    EXPECT_EQ("", restore(dir));
}

TEST(BackupRestore, AChunkThatWasBrokenInTheStoreIsFoundAndLeftOut)
{
    Source src(1, 1);
    Dir dir;
    std::vector<std::string> records;
    struct backup_end end = {};
    struct backup_verified verified = {};
    Why why;
    src.make_account(5);
    ASSERT_EQ(OK, src.s.append(5, "INBOX", simple_mail(1, std::string(9000, 'x'))).status);
    Rows sound = src.state();
    const auto chunk = std::next(sound.begin());
    ASSERT_EQ('B', chunk->first[0]);
    chunk->second[100] ^= 1;
    for (const auto &x : sound) {
        records.push_back(row(x.first, x.second));
    }
    sound.erase(chunk);
    end.index = src.index();
    end.term = src.s.term;
    end.records = records.size();
    dir.add(write_file(head_of(BACKUP_FULL, 1), records, end));

    EXPECT_EQ(OK, backup_verify_from(dir.path.c_str(), &dir.set, 0, &verified, &why.b)) << why.text();
    EXPECT_EQ(1u, verified.broken);
    Restored r(dir, 1, BACKUP_NOW);
    ASSERT_EQ(OK, r.status) << r.why;
    EXPECT_EQ(1u, r.done.broken);
    EXPECT_TRUE(sound == state_rows(shard_test::Shard(1, get_be32(r.done.prefix), r.kv).rows()));
}

TEST_F(BadBackup, AMissingEntryIsFound)
{
    Dir dir;
    dir.add(full);
    log.erase(log.begin() + 3);
    dir.add(log_file(log));
    EXPECT_EQ("in the block at byte 68: a log entry cannot be applied: corrupt data", at(restore(dir)));
}

TEST_F(BadBackup, EntriesThatAreCutAreFound)
{
    Dir dir;
    dir.add(full);
    log.back().pop_back();
    dir.add(log_file(log));
    EXPECT_EQ("in the block at byte 68: the log entries are incomplete: corrupt data", at(restore(dir)));
}

TEST_F(BadBackup, RowsThatAreNoneAreFound)
{
    Dir dir;
    struct backup_end end = {};
    end.index = 5;
    end.term = 1;
    dir.add(write_file(head_of(BACKUP_FULL, 1), {row("Mx", "y")}, end));
    EXPECT_EQ("in the block at byte 68: the rows cannot be restored: corrupt data", at(restore(dir)));
}

TEST_F(BadBackup, AnotherShardsFileIsFound)
{
    Dir dir;
    full.entry.shard = {2};
    dir.add(full);
    Restored r(dir, 2, BACKUP_NOW);
    EXPECT_EQ(ERR_CORRUPT, r.status);
    EXPECT_EQ("at byte 0: the file does not match the manifest", at(r.why));
}

TEST_F(BadBackup, AnOlderFileUnderTheSameNameIsFound)
{
    Dir dir;
    dir.add(full);
    dir.set.files[0].crc ^= 1;
    EXPECT_EQ("the file does not match the manifest", at(restore(dir)));
}

TEST_F(BadBackup, AFileThatIsGoneOrEmptyIsFound)
{
    Dir dir;
    dir.add(full);
    dir.put(dir.set.files[0].name, "");
    EXPECT_EQ("at byte 0: the file is empty", at(restore(dir)));
    unlink((dir.path + "/" + dir.set.files[0].name).c_str());
    EXPECT_EQ("No such file or directory", at(restore(dir)));
}

TEST_F(BadBackup, ADamagedBlockIsFoundWithItsPlace)
{
    Dir dir;
    std::string bytes = full.bytes;
    bytes[100] = static_cast<char>(bytes[100] ^ 4);
    dir.add(full);
    dir.put(dir.set.files[0].name, bytes);
    EXPECT_EQ("at byte 68: a block is damaged: its checksum is wrong", at(restore(dir)));
}

} // namespace
