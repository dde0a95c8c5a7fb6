/* Mail that is on its way between shards while they are saved is there once after a restore. */
extern "C" {
#include "proto/cluster/level.h"
}

#include "shards.h"

using namespace backup_test;

namespace
{

class Handoffs : public Shards
{
  protected:
    /* The delivery and the end. */
    void handoff(uint32_t shard)
    {
        EXPECT_TRUE(handoff_step(shard) && handoff_step(shard));
    }
    long full_backups(uint32_t shard) const
    {
        return std::count_if(dir.set.files, dir.set.files + dir.set.n,
                             [shard](const backup_entry &f) { return f.shard.v == shard && f.kind == BACKUP_FULL; });
    }
    /* Shard 2 gets other mail, and its log keeps no entry. It passes shard 1's handoff on, if there is one, once it has
     * this many full backups. */
    void gaps_make(long full_backups_before_handoff)
    {
        before = [this, full_backups_before_handoff](uint32_t) {
            if (full_backups(2) == full_backups_before_handoff && handoff_step(1)) {
                handoff_step(1);
            }
            append(4);
            log_drop(2);
        };
    }
    /* A handoff waits in shard 2. Whenever a shard is asked, 1 and 2 hand each other more mail. */
    void busy_run_check(bool all_logs_are_short)
    {
        const uint32_t mail = accept(2, 1);
        short_logs = all_logs_are_short;
        before = [this](uint32_t) {
            if (full_backups(1) > 0) {
                accept(2, 1);
                accept(1, 2);
                handoff(2);
                handoff(1);
                log_drop(1);
            }
        };
        take(false);
        EXPECT_EQ(1u, restored().count(mail));
        EXPECT_EQ("", warnings);
        EXPECT_LE(full_backups(1), 3);
    }
};

TEST_F(Handoffs, MailThatTheOtherShardHasIsNotDeliveredAgain)
{
    const uint32_t mail = accept(1, 2);
    handoff_step(1);
    take(false);
    EXPECT_EQ(1u, RestoredCluster(dir, BACKUP_NOW).totals.settled);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(Handoffs, TheReceiptOfOneThatARestoreHasDroppedIsReleased)
{
    struct handoff_receipt_place place = {};
    packed_mail::Buffer names;
    accept(1, 2);
    handoff_step(1);
    take(false);
    RestoredCluster r(dir, BACKUP_NOW);
    r.receipts_release(2);
    EXPECT_EQ(ERR_NOTFOUND,
              r.look(2, [&](const struct store *s) { return handoff_receipts_next(s, &place, &names.b); }));
}

TEST_F(Handoffs, MailThatItHasNotIsStillOwed)
{
    const uint32_t mail = accept(1, 2);
    take(false);
    EXPECT_EQ(0u, RestoredCluster(dir, BACKUP_NOW).totals.settled);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(Handoffs, TheDirectoryIsAskedForTheAccountsOfARestoredOne)
{
    auto asks = [](Cluster &c) {
        struct handoff_due due = {};
        packed_mail::Buffer op;
        EXPECT_EQ(
            OK, c.look(1, [&](const struct store *s) { return handoff_due_next(s->t, s->prefix, 0, 0, &due, &op.b); }));
        return handoff_driver_may_lack_forwarding(&due, due.entry_ms, LEVEL_NOW);
    };
    accept(1, 2);
    take(false);
    RestoredCluster later(dir, BACKUP_NOW);
    EXPECT_FALSE(asks(*this));
    EXPECT_TRUE(asks(later));
}

TEST_F(Handoffs, OneThatCameLateIsFoundToo)
{
    const uint32_t mail = accept(1, 2);
    tick(3600000); /* a mailbox was full for an hour */
    handoff_step(1);
    take(false);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

/* It has waited since before the backup, as mail with a future release does. */
TEST_F(Handoffs, OneThatIsDeliveredBetweenTheLogsOfBothShardsIsNotLost)
{
    const uint32_t mail = accept(2, 1);
    take(false);
    before_reading(2, [this] { handoff(2); });
    take(true);
    EXPECT_EQ(Owners({{mail, 1}}), restored());
}

TEST_F(Handoffs, OneWhoseRecordExpiresDuringTheBackupIsNotDoubled)
{
    const uint32_t mail = accept(1, 2);
    take(false);
    before_reading(2, [this] {
        handoff(1);
        tick(3600000);
        at(2).purge_all();
    });
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(Handoffs, OneThatWasDeliveredAMonthBeforeTheBackupIsNotDoubled)
{
    const uint32_t mail = accept(1, 2);
    handoff_step(1);
    tick(30 * 24 * UINT64_C(3600000));
    at(2).purge_all();
    take(false);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(Handoffs, OneWhoseReceiptIsReleasedDuringTheBackupIsNotDoubled)
{
    const uint32_t mail = accept(1, 2);
    handoff_step(1);
    take(false);
    before_reading(2, [this] {
        handoff_step(1);
        receipts_release(2);
    });
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(Handoffs, ATimeBetweenItsEndAndTheReleaseOfItsReceiptDoesNotDoubleIt)
{
    const uint32_t mail = accept(1, 2);
    handoff_step(1);
    take(false);
    tick(3600000);
    at(1).now_ms += 5000;
    handoff_step(1);
    receipts_release(2);
    const uint64_t until_ms = at(2).now_ms;
    tick(20000);
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored(until_ms));
}

/* `cluster recover` can find a source whose last end is below what its target has heard. */
TEST_F(Handoffs, ASourceThatIsRestoredToBeforeItsFenceStillDelivers)
{
    const uint32_t mail = accept(1, 2);
    Pb__OpHandoffRelease release = PB__OP_HANDOFF_RELEASE__INIT;
    take(false);
    release.from = 1;
    release.last_end = at(1).index - 1;
    ASSERT_EQ(OK, send(2, METHOD_HANDOFF_RELEASE, 0, packed(&release.base)).status);
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(Handoffs, OneThatIsPassedOnToAMovedAccountIsNotDoubled)
{
    const uint32_t mail = accept(1, 2);
    move_until(2, 3, MOVE_OVER);
    take(false);
    at(1).now_ms += 5000;
    at(2).now_ms += 5000;
    const uint64_t until_ms = at(3).now_ms + 2000;
    before_reading(3, [this] {
        handoff(1);
        handoff(2);
    });
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
    tick(20000);
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored(until_ms));
}

TEST_F(Handoffs, OneThatIsPassedOnAndHasNotEndedIsNotDoubled)
{
    const uint32_t mail = accept(1, 2);
    move_until(2, 3, MOVE_OVER);
    take(false);
    before_reading(3, [this] {
        handoff(1);
        handoff_step(2);
    });
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(Handoffs, ATimeBeforeOneWasPassedOnDoesNotDoubleItWithoutItsEnd)
{
    const uint32_t mail = accept(1, 2);
    move_until(2, 3, MOVE_OVER);
    take(false);
    tick(10000);
    at(1).now_ms += 5000;
    at(2).now_ms += 5000;
    handoff(1);
    handoff_step(2);
    const uint64_t until_ms = at(3).now_ms;
    tick(20000);
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored(until_ms));
}

TEST_F(Handoffs, OneThatIsDeliveredBetweenTheFullBackupsOfBothShardsIsNotLost)
{
    const uint32_t mail = accept(2, 1);
    short_logs = true;
    before_reading(2, [this] { handoff(2); });
    take(false);
    EXPECT_EQ(Owners({{mail, 1}}), restored());
    EXPECT_EQ("", warnings);
}

TEST_F(Handoffs, OneThatEndsInALogIsNotLostIfItsTargetsLogIsTooShort)
{
    const uint32_t mail = accept(2, 1);
    take(false);
    before_reading(2, [this] {
        handoff(2);
        log_drop(1);
    });
    take(true);
    EXPECT_EQ(Owners({{mail, 1}}), restored());
    EXPECT_EQ("", warnings);
}

TEST_F(Handoffs, OneThatEndsBeforeALateFullBackupIsNotLost)
{
    const uint32_t moved = append(1);
    const uint32_t mail = accept(1, 4);
    take(false);
    before = [this, asked = 0](uint32_t shard) mutable {
        if (++asked == 2) {
            cross_move(1, 2); /* shard 1 has to be saved again for this */
        } else if (asked > 2 && shard == 1 && full_backups(1) == 1) {
            handoff_step(1);
            handoff_step(1);
            log_drop(1);
        }
    };
    take(true);
    EXPECT_EQ(2, full_backups(1));
    EXPECT_EQ(Owners({{moved, 2}, {mail, 4}}), restored());
}

TEST_F(Handoffs, OneThatIsDeliveredBetweenTheSecondFullBackupsIsNotLost)
{
    const uint32_t mail = accept(2, 1);
    short_logs = true;
    before = [this](uint32_t shard) {
        append(1);
        append(2);
        if (shard == 2 && full_backups(1) == 2 && full_backups(2) == 1) {
            handoff(2);
        }
    };
    take(false);
    EXPECT_FALSE(handoff_step(2));
    EXPECT_EQ(1u, restored().count(mail));
    EXPECT_EQ("", warnings);
}

TEST_F(Handoffs, NewOnesDoNotKeepARunWithShortLogsFromEnding)
{
    busy_run_check(true);
}

TEST_F(Handoffs, NewOnesDoNotKeepARunWithOneShortLogFromEnding)
{
    busy_run_check(false);
}

TEST_F(Handoffs, ARunWarnsIfOldOnesEndAsFastAsItSaves)
{
    for (int i = 0; i < 20; i++) {
        accept(1, 2);
        accept(2, 1);
    }
    short_logs = true;
    before = [this](uint32_t shard) {
        if (shard == 1 || shard == 2) {
            handoff(shard);
            append(3 - shard);
        }
    };
    take(false);
    EXPECT_NE(std::string::npos, warnings.find("keep completing")) << warnings;
}

TEST_F(Handoffs, ARunWarnsIfAShardPassesMailOnInAGap)
{
    accept(1, 2);
    move_until(2, 3, MOVE_OVER);
    take(false);
    EXPECT_EQ("", warnings);
    gaps_make(2);
    take(true);
    EXPECT_EQ("2: it forwards mail to accounts that have moved\n", warnings);
}

TEST_F(Handoffs, AForwardingRowThatIsNotUsedInAGapLeavesNoDoubt)
{
    const uint32_t mail = accept(1, 2);
    move_until(2, 3, MOVE_OVER);
    handoff(1);
    handoff(2);
    tick(365 * 24 * UINT64_C(3600000));
    at(2).purge_all();
    gaps_make(1);
    take(false);
    EXPECT_EQ("", warnings);
    EXPECT_FALSE(dir.set.unsure);
    EXPECT_EQ(1u, restored().count(mail));
}

TEST_F(Handoffs, BelowTheLevelOfReceiptsEveryForwardingRowLeavesADoubt)
{
    for (shard_test::Shard *s : shards) {
        s->level = LEVEL_HANDOFF_RECEIPTS - 1;
    }
    move_until(2, 3, MOVE_OVER);
    gaps_make(1);
    take(false);
    EXPECT_TRUE(dir.set.unsure);
}

TEST_F(Handoffs, ABackupIsUnsureUntilARunOfAllShardsIsNot)
{
    accept(1, 2);
    move_until(2, 3, MOVE_OVER);
    gaps_make(1);
    take(false);
    EXPECT_TRUE(dir.set.unsure);
    before = [](uint32_t) {};
    left_out = 3;
    take(true);
    EXPECT_TRUE(dir.set.unsure);
    left_out = UINT32_MAX;
    take(true);
    EXPECT_FALSE(dir.set.unsure);
}

TEST_F(Handoffs, OneGapInPinnedLogsIsRepairedWithinTheRun)
{
    const uint32_t mail = accept(1, 2);
    move_until(2, 3, MOVE_OVER);
    before = [this, due = true](uint32_t) mutable {
        if (full_backups(2) == 1 && std::exchange(due, false)) {
            handoff(1);
            handoff(2);
            log_drop(2);
        }
    };
    logs_pinned = true;
    take(false);
    EXPECT_EQ("", warnings);
    EXPECT_FALSE(dir.set.unsure);
    EXPECT_EQ(Owners({{mail, 2}}), restored());
}

TEST_F(Handoffs, ARunWarnsIfARecordMayHaveExpiredBehindAShortLog)
{
    accept(1, 2);
    short_logs = true;
    before = [this](uint32_t) {
        append(1);
        append(2);
        tick(600000);
    };
    take(false);
    EXPECT_EQ(
        "1: its handoffs (pending deliveries to other shards) were saved more than five minutes before other shards\n",
        warnings);
}

TEST_F(Handoffs, ATimeBetweenTheClocksOfBothShardsLosesNone)
{
    const uint32_t mail = accept(1, 2);
    take(false);
    tick(10000);
    at(2).now_ms += 5000;
    handoff(1);
    const uint64_t until_ms = at(1).now_ms;
    tick(20000);
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored(until_ms));
}

TEST_F(Handoffs, AnAttemptThatComesAfterTheEndCutsNothingOff)
{
    const uint32_t mail = accept(1, 2);
    take(false);
    tick(10000);
    handoff(1);
    const uint32_t later = append(1);
    const uint64_t until_ms = at(1).now_ms;
    tick(5000);
    ASSERT_EQ(OK, attempt_again().status);
    take(true);
    EXPECT_EQ(Owners({{mail, 2}, {later, 1}}), restored(until_ms));
}

TEST_F(Handoffs, AnAttemptThatComesAfterARefusalCutsNothingOff)
{
    accept(1, 2);
    Pb__OpAccountRemove remove = PB__OP_ACCOUNT_REMOVE__INIT;
    remove.account = 2;
    ASSERT_EQ(OK, send(2, METHOD_ACCOUNT_REMOVE, 2, packed(&remove.base)).status);
    take(false);
    tick(10000);
    handoff(1);
    const uint64_t until_ms = at(1).now_ms;
    tick(5000);
    ASSERT_EQ(ERR_NOTFOUND, attempt_again().status);
    take(true);
    RestoredCluster r(dir, until_ms);
    ASSERT_EQ(OK, r.status) << r.why.text();
    EXPECT_FALSE(r.handoff_step(1)) << "shard 1 ends before the handoff does";
}

TEST_F(Handoffs, ATimeBetweenARefusedAttemptAndTheOneThatIsTakenLosesNone)
{
    const uint32_t mail = accept(1, 2);
    take(false);
    tick(10000);
    move_until(2, 3, MOVE_FENCED);
    handoff_step(1);
    ASSERT_EQ(0u, handoff_ends.count(1));
    while (move_step(2, 2)) {
    }
    at(2).now_ms += 5000;
    handoff(1);
    const uint64_t until_ms = at(1).now_ms;
    tick(20000);
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored(until_ms));
}

/* The clock of shard 3 is behind, so the time lies after the first attempt there, and before the handoff was made. */
TEST_F(Handoffs, OneThatIsPassedOnAndTriedTwiceIsNotDoubled)
{
    const uint32_t mail = accept(1, 2);
    move_until(2, 3, MOVE_OVER);
    take(false);
    tick(10000);
    at(1).now_ms += 5000;
    at(2).now_ms += 5000;
    handoff(1);
    handoff_step(2);
    const uint64_t until_ms = at(3).now_ms;
    ASSERT_EQ(OK, attempt_again().status);
    tick(20000);
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored(until_ms)) << "without its end";
    handoff_step(2);
    take(true);
    EXPECT_EQ(Owners({{mail, 2}}), restored(until_ms)) << "with its end";
}

} // namespace
