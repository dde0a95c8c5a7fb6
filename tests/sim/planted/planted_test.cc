/* Does the simulator find bugs? Bugs are planted in the code that runs in it. Each must be found within a bounded
 * number of seeds, and without a bug nothing may be found. Each seed runs in a process of its own. PB_SIM_FROM: the
 * first seed; PB_SIM_SEEDS: how many; PB_SIM_ALL=1: go on after the first seed that finds the bug;
 * PB_SIM_CLIENTS_ONLY=1: only clients check; PB_SIM_SWARM=1: with the faults of sim_mail. */
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <functional>

extern "C" {
#include "proto/base/plant.h"
}

#include "../archive/run.h"
#include "../autoexpunge/expiry.h"
#include "../cluster/toy.h"
#include "../directory/names.h"
#include "../long_time/combined.h"
#include "../outcome/scripted.h"
#include "../queue/swarm.h"
#include "../restore/restoring.h"
#include "../shares/sharing.h"

enum plant plant_active = PLANT_NONE;

namespace
{

constexpr uint64_t SEEDS_MAX = 40;
constexpr unsigned SECONDS_MAX = 20;

/* Sets the load and the faults under which the bug shows. */
using Faults = std::function<void(post::PostOptions *)>;
using DiskFaults = std::function<void(cluster::Options *)>;
using QueueFaults = std::function<void(sending::Options *)>;
using OutcomeFaults = std::function<void(scripted::Options *)>;
using ShareFaults = std::function<void(sharing::Options *)>;

void simulate(uint64_t seed, const Faults &faults)
{
    post::PostOptions o = post::env("PB_SIM_SWARM", 0) != 0 ? post::swarm(seed) : post::fierce(seed);
    faults(&o);
    o.compare = post::env("PB_SIM_CLIENTS_ONLY", 0) == 0;
    post::Post(seed, o).run();
}

void simulate(uint64_t seed, const QueueFaults &faults)
{
    sending::Options o = post::env("PB_SIM_SWARM", 0) != 0 ? sending::swarm(seed) : sending::calm(seed);
    o.accounts = 1;
    faults(&o);
    o.compare = post::env("PB_SIM_CLIENTS_ONLY", 0) == 0;
    sending::Sending(seed, o).run();
}

void simulate(uint64_t seed, const OutcomeFaults &faults)
{
    scripted::Options o = scripted::on_cluster(post::fierce(seed));
    o.accounts = 1;
    faults(&o);
    o.compare = post::env("PB_SIM_CLIENTS_ONLY", 0) == 0;
    scripted::Scripted(seed, o).run();
}

void simulate(uint64_t seed, const ShareFaults &faults)
{
    sharing::Options o = sharing::on_cluster(post::fierce(seed));
    faults(&o);
    sharing::Sharing(seed, o).run();
}

struct NameFaults {
};

void simulate(uint64_t seed, const NameFaults &)
{
    names::Names(seed, names::faults(seed)).run();
}

void simulate(uint64_t seed, cluster::Options (*options)(uint64_t))
{
    cluster::Toy(seed, options(seed)).run();
}

void simulate(uint64_t seed, const DiskFaults &faults)
{
    cluster::Options o = cluster::bad_disks(seed);
    o.nodes = o.voters = 3;
    o.shards = 1;
    o.damage_per_min = 200;
    faults(&o);
    cluster::Toy(seed, o).run();
}

/* By the clock, a slow seed on a busy machine would pass for a find. */
void limit_cpu_time(unsigned seconds)
{
    const itimerval once = {{0, 0}, {seconds, 0}};
    EXPECT_EQ(setitimer(ITIMER_PROF, &once, nullptr), 0);
}

struct RestoreFaults {
    bool in_bucket = false;
    bool fails_over = false;
};

void simulate(uint64_t seed, const RestoreFaults &faults)
{
    limit_cpu_time(6 * SECONDS_MAX);
    restoring::Happened happened;
    faults.fails_over ? restoring::failover_run(seed, &happened) : restoring::run(seed, &happened, faults.in_bucket);
}

struct BackupFaults {
    void (*run)(uint64_t seed, restoring::Happened *happened);
};

void simulate(uint64_t seed, const BackupFaults &faults)
{
    restoring::Happened happened;
    faults.run(seed, &happened);
}

struct LongTimeFaults {
};

/* With right clocks, so that outages alone show the bug. */
void simulate(uint64_t seed, const LongTimeFaults &)
{
    sending::Options o = long_time::swarm(seed);
    o.wrong_clock_percent = 0;
    long_time::Combined(seed, o).run_with_restore();
}

struct ArchiveFaults {
};

void simulate(uint64_t seed, const ArchiveFaults &)
{
    limit_cpu_time(6 * SECONDS_MAX);
    archiving::run(seed);
}

struct ExpiryFaults {
};

void simulate(uint64_t seed, const ExpiryFaults &)
{
    expiry::Happened happened;
    expiry::run(seed, &happened);
}

/* Runs a seed and returns its output. *found: the seed failed. */
template <class F> std::string run(uint64_t seed, enum plant plant, const F &faults, bool *found)
{
    int pipe_fds[2];
    EXPECT_EQ(pipe(pipe_fds), 0);
    fflush(stdout);
    pid_t child = fork();
    if (child == 0) {
        dup2(pipe_fds[1], STDOUT_FILENO);
        dup2(pipe_fds[1], STDERR_FILENO);
        close(pipe_fds[0]);
        limit_cpu_time(SECONDS_MAX); /* a run that does not end counts as found */
        plant_active = plant;
        simulate(seed, faults);
        fflush(stdout);
        _exit(testing::Test::HasFailure() ? 1 : 0);
    }
    close(pipe_fds[1]);
    std::string out;
    char some[4096];
    for (ssize_t n = read(pipe_fds[0], some, sizeof(some)); n > 0; n = read(pipe_fds[0], some, sizeof(some))) {
        out.append(some, static_cast<size_t>(n));
    }
    close(pipe_fds[0]);
    int status = 0;
    EXPECT_EQ(waitpid(child, &status, 0), child);
    *found = !WIFEXITED(status) || WEXITSTATUS(status) != 0;
    return out;
}

/* The first complaint. */
std::string complaint(const std::string &out)
{
    size_t at = out.find(": Failure\n");
    at = at == std::string::npos ? 0 : at + sizeof(": Failure\n") - 1;
    return out.substr(at, out.find("Google Test trace", at) - at).substr(0, 400);
}

/* Returns the seed that found it; 0 when there is none, or with PB_SIM_ALL. */
template <class F> uint64_t search(enum plant plant, const F &faults)
{
    uint64_t from = post::env("PB_SIM_FROM", 1);
    uint64_t max = post::env("PB_SIM_SEEDS", SEEDS_MAX);
    uint64_t n = 0;
    for (uint64_t seed = from; seed < from + max; seed++) {
        bool found;
        std::string out = run(seed, plant, faults, &found);
        n += found;
        if (found && (n == 1 || post::env("PB_SIM_ALL", 0) != 0)) {
            printf("found by seed %llu:\n%s\n", static_cast<unsigned long long>(seed), complaint(out).c_str());
        }
        if (found && post::env("PB_SIM_ALL", 0) == 0) {
            return seed;
        }
    }
    printf("found by %llu of %llu seeds\n", static_cast<unsigned long long>(n), static_cast<unsigned long long>(max));
    EXPECT_GT(n, 0u);
    return 0;
}

void must_be_found(enum plant plant, const Faults &faults)
{
    search(plant, faults);
}

/* The seed that finds the bug must pass without it. */
template <class F> void must_be_the_cause(enum plant plant, const F &faults)
{
    if (uint64_t seed = search(plant, faults)) {
        bool found;
        std::string out = run(seed, PLANT_NONE, faults, &found);
        EXPECT_FALSE(found) << out;
    }
}

void must_be_found_in_queue(enum plant plant, const QueueFaults &faults)
{
    must_be_the_cause(plant, faults);
}

void must_be_found_in_outcomes(enum plant plant, const OutcomeFaults &faults)
{
    must_be_the_cause(plant, faults);
}

TEST(Planted, AnEntryAcknowledgedBeforeTheCommitIsFound)
{
    must_be_found(PLANT_EARLY_ACK, [](post::PostOptions *o) { o->blackout_per_min = 30; });
}

TEST(Planted, AnEntryAppliedBeforeItIsInTheLogIsFound)
{
    must_be_found(PLANT_EARLY_APPLY, [](post::PostOptions *o) {
        o->crash_per_min = 15;
        o->loss_percent = 4;
    });
}

TEST(Planted, AReadThatNobodyConfirmedIsFound)
{
    must_be_found(PLANT_NONE, [](post::PostOptions *o) {
        o->stall_per_min = 8;
        o->reads = cluster::Reads::UNASKED;
    });
}

TEST(Planted, DedupeRecordsThatACopyLeavesOutAreFound)
{
    must_be_found(PLANT_DEDUPE_LOST, [](post::PostOptions *o) {
        o->crash_per_min = 10;
        o->log_entries_max = 20;
    });
}

TEST(Planted, AnExpungeThatQresyncLeavesOutIsFound)
{
    must_be_the_cause(PLANT_VANISHED_LATE, Faults(post::followers));
}

TEST(Planted, AChangeBetweenTwoPagesOfNotifyIsFound)
{
    must_be_the_cause(PLANT_PASS_END, Faults(post::followers));
}

TEST(Planted, AResumedCopyThatMissesAWriteIsFound)
{
    must_be_the_cause(PLANT_RESUME_BLIND, &cluster::broken_copies);
}

TEST(Planted, APlannerThatSwingsIsFound)
{
    must_be_the_cause(PLANT_BALANCE_SWINGS, &cluster::uneven);
}

TEST(Planted, AUidCounterThatIsNotRolledBackIsFound)
{
    must_be_found(PLANT_UID_UNROLLED, [](post::PostOptions *o) { o->full_per_min = 10; });
}

TEST(Planted, ALeaseThatTakesNoDriftIntoAccountIsFound)
{
    must_be_found(PLANT_LEASE_DRIFT, [](post::PostOptions *o) {
        post::lease(o, 20);
        o->lag_per_min = 20;
        o->slow_permille = -200;
        o->election_ms = 2000;
        o->silence_ms = 100;
        o->devices = 8;
        o->folder_percent = o->staged_percent = 0;
        o->delay_ms = o->commit_ms = 1;
        o->write_percent = 4; /* writers look for another leader at once */
    });
}

TEST(Planted, ALeaseThatOutlivesATransferIsFound)
{
    must_be_found(PLANT_LEASE_KEPT, [](post::PostOptions *o) {
        post::lease(o, 5);
        o->transfer_per_min = 20;
        o->hand_over_and_stall_percent = 50;
    });
}

TEST(Planted, ASecondFounderOfAnAddedShardIsFound)
{
    must_be_found(PLANT_SECOND_FOUNDER, [](post::PostOptions *o) {
        post::growth(o);
        o->ms = 8000;
        o->devices = 1;
        o->grow_per_min = 200;
        o->crash_per_min = 20;
    });
}

TEST(Planted, AMoveWhoseFenceLetsWritesPassIsFound)
{
    must_be_found(PLANT_MOVE_FENCE, [](post::PostOptions *o) {
        o->shards = 3;
        o->move_per_min = 200;
        o->call_loss_percent = 10;
        o->staged_percent = 0; /* nothing that a fence would wait for */
        o->write_percent = 80;
    });
}

TEST(Planted, ARefusedHandoffThatGoesWithoutANoticeIsFound)
{
    must_be_the_cause(PLANT_HANDOFF_UNTOLD, Faults(post::refusals));
}

TEST(Planted, AStrangersMailThatIsGivenUpInSilenceIsFound)
{
    must_be_the_cause(PLANT_OWNER_UNTOLD, Faults(post::refusals));
}

TEST(Planted, WithoutABugNothingIsFound)
{
    for (uint64_t seed = 1; seed <= 3 && !HasFailure(); seed++) {
        bool found;
        Faults all = [](post::PostOptions *o) {
            o->crash_per_min = o->stall_per_min = o->full_per_min = 4;
            o->loss_percent = 4;
            o->log_entries_max = 20;
            o->partition_per_min = o->transfer_per_min = 10;
            o->hand_over_and_stall_percent = 50;
            post::lease(o, 20);
            o->shards = 3;
            o->move_per_min = 200;
        };
        std::string out = run(seed, PLANT_NONE, all, &found);
        EXPECT_FALSE(found) << out;
    }
}

/* Servers that lag behind many changes of their group, beside some that have left it. */
TEST(Planted, AVoteOfWhoThrewItsLogAwayIsFound)
{
    must_be_found(PLANT_NO_FLOOR, [](post::PostOptions *o) {
        o->nodes = o->voters = 5;
        o->table_per_min = 40;
        o->partition_per_min = 6;
        o->quiet_ms = 3000;
    });
}

void must_be_found_with_bad_disks(enum plant plant, const DiskFaults &faults)
{
    must_be_the_cause(plant, faults);
}

void lost_writes_at_leaders(cluster::Options *o)
{
    o->damage = cluster::LOST_ROW;
    o->damage_leader_percent = 100;
    o->ops_per_s = 150; /* rows are soon written again */
    o->body_max = 100;
}

TEST(PlantedInRepairs, ARowThatIsReadUncheckedIsFound)
{
    must_be_found_with_bad_disks(PLANT_ROWS_UNCHECKED, [](cluster::Options *o) {
        o->damage = cluster::FLIPPED_VALUE;
        o->damage_letters = "S";
    });
}

TEST(PlantedInRepairs, AnAnswerThatNoMajorityHasConfirmedIsFound)
{
    must_be_found_with_bad_disks(PLANT_ANSWER_UNCONFIRMED, [](cluster::Options *o) {
        lost_writes_at_leaders(o);
        o->scrub_ms = 3000;
    });
}

TEST(PlantedInRepairs, ALeaderThatOverrulesTheMajorityIsFound)
{
    must_be_found_with_bad_disks(PLANT_LEADER_IS_RIGHT, lost_writes_at_leaders);
}

TEST(PlantedInRepairs, AScrubThatMissesALostWriteIsFound)
{
    must_be_found_with_bad_disks(PLANT_SCRUB_UNSUMMED, [](cluster::Options *o) { o->damage = cluster::LOST_ROW; });
}

TEST(PlantedInRepairs, ACopyThatCarriesADamagedChunkIsFound)
{
    must_be_found_with_bad_disks(PLANT_COPY_UNCHECKED, [](cluster::Options *o) {
        o->damage = cluster::GARBAGE;
        o->damage_letters = "B";
        o->damage_leader_percent = 100;
        o->scrub_ms = 20000;
        o->reads_per_s = 0;
        o->log_entries_max = 10;
        o->crash_per_min = 10;
        o->long_dead_percent = 50;
    });
}

TEST(PlantedInRepairs, ARowOfAnotherIndexThatIsTakenIsFound)
{
    must_be_found_with_bad_disks(PLANT_REPAIR_ANY_VERSION, [](cluster::Options *o) {
        o->damage = cluster::GARBAGE;
        o->damage_letters = "S";
        o->scrub_ms = 3000;
        o->ops_per_s = 150;
        o->body_max = 100;
    });
}

TEST(PlantedInRepairs, ARebuiltReplicaThatForgetsAnEntryIsFound)
{
    must_be_found_with_bad_disks(PLANT_REBUILD_FORGETS, [](cluster::Options *o) {
        o->damage = cluster::GARBAGE;
        o->damage_letters = "CMT";
        o->crash_per_min = 10;
        o->partition_per_min = 6;
    });
}

TEST(PlantedInRepairs, AnOlderCopyOfADiskThatVotesIsFound)
{
    must_be_the_cause(PLANT_ROLLBACK_VOTES, cluster::rollbacks);
}

TEST(PlantedInQueue, ParcelsHandedOutWithoutALeaseAreFound)
{
    must_be_found_in_queue(PLANT_QUEUE_UNLEASED, [](sending::Options *o) {
        o->transfer_per_min = 20;
        o->partition_per_min = 6;
        o->slow_percent = 20;
    });
}

TEST(PlantedInQueue, ATakeoverByTheWallClockIsFoundWhenClocksDiffer)
{
    must_be_found_in_queue(PLANT_QUEUE_WALL_CLOCK, [](sending::Options *o) {
        o->skew_ms = 60000;
        o->transfer_per_min = 10;
        o->slow_percent = 20;
    });
}

TEST(PlantedInQueue, ATakeoverByTheWallClockIsFoundWhenDisksHang)
{
    must_be_found_in_queue(PLANT_QUEUE_WALL_CLOCK, [](sending::Options *o) {
        o->voters = 1;
        o->hang_per_min = 20;
        o->slow_percent = 20;
    });
}

TEST(PlantedInQueue, ATakeoverByTheWallClockIsFoundWhenAccountsMove)
{
    must_be_found_in_queue(PLANT_QUEUE_WALL_CLOCK, [](sending::Options *o) {
        o->move_per_min = 60;
        o->fence_loss_percent = 30;
        o->slow_percent = 20;
    });
}

TEST(PlantedInQueue, AFailureOfAnOldAttemptThatCountsIsFound)
{
    must_be_found_in_queue(PLANT_QUEUE_OLD_FAILURE, [](sending::Options *o) {
        o->relay_stall_per_min = 3;
        o->slow_percent = 40;
        o->refuse_percent = 40;
    });
}

TEST(PlantedInQueue, ASecondDsnForOneNoticeIsFound)
{
    must_be_found_in_queue(PLANT_QUEUE_UNSETTLED, [](sending::Options *o) {
        o->relay_stall_per_min = 3;
        o->slow_percent = 20;
        o->refuse_percent = 40;
    });
}

TEST(PlantedInQueue, TwoStepsOfAListWithOneNumberAreFound)
{
    must_be_found_in_queue(PLANT_LIST_STEP_UNCHECKED, [](sending::Options *o) { o->list_percent = 50; });
}

TEST(PlantedInQueue, ParcelsThatArriveWithoutIndexRowsAreFound)
{
    must_be_found_in_queue(PLANT_QUEUE_UNINDEXED, [](sending::Options *o) {
        o->ms = 10000;
        o->converge_ms = 60000;
        o->move_per_min = 60;
        o->defer_percent = 50;
    });
}

TEST(PlantedInQueue, ABodyThatGoesBeforeItsLastParcelIsFound)
{
    must_be_found_in_queue(PLANT_QUEUE_BODY_GONE, [](sending::Options *o) { o->defer_percent = 10; });
}

TEST(PlantedInQueue, ARefusedHandoffThatGoesWithoutANoticeIsFound)
{
    must_be_found_in_queue(PLANT_HANDOFF_UNTOLD, [](sending::Options *o) { o->delivery_percent = 50; });
}

TEST(PlantedInQueue, AStrangersMailThatIsGivenUpInSilenceIsFound)
{
    must_be_found_in_queue(PLANT_OWNER_UNTOLD, [](sending::Options *o) {
        o->forward_percent = o->unproven_percent = o->refuse_percent = 50;
    });
}

TEST(PlantedInTheDirectory, AStaleNoSuchUserIsFound)
{
    must_be_the_cause(PLANT_STALE_ABSENCE, NameFaults{});
}

TEST(PlantedInTheDirectory, AReplicaThatAnswersFromBeforeTheLeadersIndexIsFound)
{
    must_be_the_cause(PLANT_STALE_REPLICA, NameFaults{});
}

TEST(PlantedInRestores, AHalfRestoredClusterThatServesIsFound)
{
    must_be_the_cause(PLANT_RESTORE_SERVES, RestoreFaults{});
}

TEST(PlantedInRestores, AMoveThatIsNotSettledIsFound)
{
    must_be_the_cause(PLANT_RESTORE_UNSETTLED, RestoreFaults{});
}

TEST(PlantedInRestores, AFollowerThatReturnsUncommittedEntriesIsFound)
{
    must_be_the_cause(PLANT_FOLLOWER_UNAPPLIED, BackupFaults{restoring::followers_run});
}

TEST(PlantedInRollingBackups, TheEndOfAMoveThatIsSavedWhileItsDestinationLagsIsFound)
{
    must_be_the_cause(PLANT_LAG_MOVE_SAVED, BackupFaults{restoring::rolling_run});
}

TEST(PlantedInRollingBackups, AHeldShardThatHoldsNoOtherBackIsFound)
{
    must_be_the_cause(PLANT_LAG_HELD_ONCE, BackupFaults{restoring::rolling_run});
}

TEST(PlantedInRollingBackups, ABaseThatIsUsedBeforeAllLogsFollowItIsFound)
{
    must_be_the_cause(PLANT_BASE_EARLY, BackupFaults{restoring::rolling_run});
}

TEST(PlantedInRollingBackups, AnEntryThatIsAppliedOnTopOfItsBaseIsFound)
{
    must_be_the_cause(PLANT_BASE_REPLAYED, BackupFaults{restoring::rolling_run});
}

TEST(PlantedInRollingBackups, APredecessorThatIsDeletedTooEarlyIsFound)
{
    must_be_the_cause(PLANT_PRUNE_PREDECESSOR, BackupFaults{restoring::rolling_run});
}

TEST(PlantedInRollingBackups, AManifestThatListsAnUnfinishedTransferIsFound)
{
    must_be_the_cause(PLANT_TRANSFER_UNFINISHED, BackupFaults{restoring::rolling_run});
}

TEST(PlantedInRollingBackups, AShardThatIsEmptiedBeforeItsDownloadIsFound)
{
    must_be_the_cause(PLANT_RELOAD_EARLY, BackupFaults{restoring::bucket_loss_run});
}

TEST(PlantedInRollingBackups, EntriesOfTheOldSiteBeyondThePromotionAreFound)
{
    must_be_the_cause(PLANT_PROMOTION_OVERRUN, BackupFaults{restoring::joined_run});
}

TEST(PlantedInFailovers, ANewChainThatIsJoinedWithoutItsLogsIsFound)
{
    must_be_the_cause(PLANT_FOLLOW_ANY_BASE, RestoreFaults{true, true});
}

TEST(PlantedInFailovers, ASecondPromotionWithTheSameUidsIsFound)
{
    must_be_the_cause(PLANT_PROMOTE_ONE_RANGE, RestoreFaults{true, true});
}

TEST(PlantedInFailovers, LateMailThatIsLeftInAHandoffIsFound)
{
    must_be_the_cause(PLANT_LATE_NO_HANDOFFS, RestoreFaults{true, true});
}

TEST(PlantedInBuckets, AnUploadThatIsNotReadBackIsFound)
{
    must_be_the_cause(PLANT_BUCKET_UNREAD, RestoreFaults{true});
}

TEST(PlantedInBuckets, AnIncrementAfterAForgottenOneIsFound)
{
    must_be_the_cause(PLANT_BUCKET_TRUSTED, RestoreFaults{true});
}

TEST(PlantedInBuckets, AResumedBackupWithAForgottenShardIsFound)
{
    must_be_the_cause(PLANT_BUCKET_RESUMED, RestoreFaults{true});
}

TEST(PlantedInLongTime, AnOutageThatDoublesAHandoffIsFound)
{
    must_be_the_cause(PLANT_HANDOFF_NO_RECEIPT, LongTimeFaults{});
}

TEST(PlantedInLongTime, ScheduledMailThatBouncesAfterAMoveIsFound)
{
    must_be_the_cause(PLANT_FORWARDING_EXPIRES, LongTimeFaults{});
}

TEST(PlantedInTheArchive, APackThatIsNotReadBackIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_UNREAD, ArchiveFaults{});
}

TEST(PlantedInTheArchive, AnEmailThatIsArchivedDuringAMoveIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_MOVING, ArchiveFaults{});
}

TEST(PlantedInTheArchive, APurgeThatKillsAMovedAccountsPacksIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_PURGE_KILLS, ArchiveFaults{});
}

TEST(PlantedInTheArchive, AWalkThatIgnoresKeptMessagesIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_KEPT_UNSEEN, ArchiveFaults{});
}

TEST(PlantedInTheArchive, AFailedPackThatDiesWithItsEmailsIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_FAILED_DIES, ArchiveFaults{});
}

TEST(PlantedInTheArchive, AnEmailThatLandsInAClosedPackIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_LATE_EMAIL, ArchiveFaults{});
}

TEST(PlantedInTheArchive, ADeletionThatIgnoresTheOldestChainIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_NO_BACKUPS, ArchiveFaults{});
}

TEST(PlantedInTheArchive, ACloneThatChangesTheBucketIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_ANY_OWNER, ArchiveFaults{});
}

TEST(PlantedInTheArchive, AnOriginalThatDoesNotDisputeItsSnapshotIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_NO_DISPUTE, ArchiveFaults{});
}

TEST(PlantedInTheArchive, ACopiedDirectoryThatActsAsTheOwnerIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_COPY_UNSEEN, ArchiveFaults{});
}

TEST(PlantedInTheArchive, ACrossCopyOfAStubIsFound)
{
    must_be_the_cause(PLANT_ARCHIVE_STUB_COPIED, ArchiveFaults{});
}

TEST(PlantedInOutcomes, AChoiceWithoutALookAtTheMarksIsFound)
{
    must_be_found_in_outcomes(PLANT_DUP_RECORDS_UNSEEN, [](scripted::Options *) {});
}

TEST(PlantedInOutcomes, APartOfARefusedRecipientThatIsWokenIsFound)
{
    must_be_found_in_outcomes(PLANT_PENDING_UNASKED, [](scripted::Options *) {});
}

TEST(PlantedInOutcomes, ACopyThatHasWaitedInVainAndGoesWithoutANoticeIsFound)
{
    must_be_found_in_outcomes(PLANT_HANDOFF_UNTOLD, [](scripted::Options *o) { o->quota_per_min = 120; });
}

TEST(PlantedInOutcomes, AMissingRecipientsMailThatIsNotHeldIsFound)
{
    must_be_found_in_outcomes(PLANT_OWNER_UNTOLD, [](scripted::Options *) {});
}

const ShareFaults LOSSES = [](sharing::Options *o) {
    o->pause_ms = 50;
    o->call_loss_percent = 3;
    o->transfer_per_min = 20;
    o->revoke_per_min = 30;
};

TEST(PlantedInShares, AMoveThatIgnoresClaimsIsFound)
{
    must_be_the_cause(PLANT_CROSS_UNCLAIMED, LOSSES);
}

TEST(PlantedInShares, ATargetThatForgetsItsDecisionIsFound)
{
    must_be_the_cause(PLANT_CROSS_NO_RECEIPT, LOSSES);
}

TEST(PlantedInShares, ASourceThatExpungesAfterARefusalIsFound)
{
    must_be_the_cause(PLANT_CROSS_HEEDLESS, LOSSES);
}

TEST(PlantedInShares, ACopyThatArrivesAfterARevocationIsFound)
{
    must_be_the_cause(PLANT_CROSS_RIGHTS_ONCE, LOSSES);
}

TEST(PlantedInAutoexpunge, ARenamedTrashThatIsStillEmptiedIsFound)
{
    must_be_the_cause(PLANT_AUTOEXPUNGE_ANY_NAME, ExpiryFaults());
}

TEST(PlantedInAutoexpunge, AGracePeriodThatOutlastsAJumpOfTheClockIsFound)
{
    must_be_the_cause(PLANT_AUTOEXPUNGE_ANY_CLOCK, ExpiryFaults());
}

TEST(PlantedInAutoexpunge, ARemovalAfterARenameIsFound)
{
    must_be_the_cause(PLANT_AUTOEXPUNGE_UNGUARDED, ExpiryFaults());
}

} // namespace
