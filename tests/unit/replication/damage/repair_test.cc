extern "C" {
#include "proto/base/mem.h"
#include "replication/log/kv_checked_watch.h"
#include "replication/log/row_checksum.h"
#include "replication/volume_counted.h"
}

#include "repair_fixture.h"

namespace
{

/* --- bodies and rows --- */

TEST_F(Repair, ALeaderWithADamagedBodyGivesUpTheLeadAndGetsTheBodyFromAPeer)
{
    begin();
    const uint64_t mail = store("mail", MAIL);
    destroy(1, chunk_key(mail, 1));
    ASSERT_EQ(read_body(1, mail, MAIL), ERR_CORRUPT);
    EXPECT_TRUE(volume_has_new_damage(nodes[1]->volume));
    EXPECT_TRUE(volume_is_repairing(nodes[1]->volume, SHARD));
    ASSERT_TRUE(heals(1));
    EXPECT_EQ(read_body(1, mail, MAIL), OK);
    EXPECT_NE(leader(), 1u);
    EXPECT_EQ(health(1).found, 1u);
    EXPECT_EQ(health(1).repaired, 1u);
    EXPECT_EQ(health(1).rebuilt, 0u);
}

TEST_F(Repair, ABodyThatIsReportedMissingComesFromAPeer)
{
    begin();
    const uint64_t mail = store("mail", MAIL);
    for (uint32_t chunk = 0; chunk < 3; chunk++) {
        to_disk(2, chunk_key(mail, chunk), "");
    }
    {
        SCOPED_TXN(t);
        ASSERT_EQ(kv_begin(nodes[2]->kv, false, &t), OK);
        repl_body_report(t, nodes[2]->machine.prefix, mail, 0);
    }
    ASSERT_TRUE(heals(2));
    EXPECT_EQ(read_body(2, mail, MAIL), OK);
    EXPECT_EQ(health(2).rebuilt, 0u);
}

/* Nothing in such a body shows that it is whole. */
class FullChunks : public Repair
{
  protected:
    void SetUp() override
    {
        Repair::SetUp();
        begin();
        mail = store("mail", body);
    }
    void report_missing()
    {
        SCOPED_TXN(t);
        ASSERT_EQ(kv_begin(nodes[2]->kv, false, &t), OK);
        repl_body_report(t, nodes[2]->machine.prefix, mail, 0);
    }

    const std::string body = pattern(2 * REPL_BODY_CHUNK_DATA, 3);
    uint64_t mail = 0;
};

TEST_F(FullChunks, ABodyIsNotLostIfItsMissingChunkHasComeBackSinceTheRead)
{
    for (uint32_t chunk = 0; chunk < 2; chunk++) {
        const std::string row = on_disk(2, chunk_key(mail, chunk));
        to_disk(2, chunk_key(mail, chunk), "");
        report_missing();
        to_disk(2, chunk_key(mail, chunk), row);
        ASSERT_TRUE(heals(2));
        EXPECT_EQ(read_body(2, mail, body), OK);
    }
}

TEST_F(FullChunks, ABodyIsLostIfNoServerHasItsLastChunk)
{
    for (uint64_t id = 1; id <= 3; id++) {
        to_disk(id, chunk_key(mail, 1), "");
    }
    report_missing();
    EXPECT_TRUE(first_damage_becomes(2, VOLUME_DAMAGE_LOST));
}

TEST_F(Repair, AScrubFindsAGapInABodyThatNoRowNames)
{
    begin();
    const uint64_t mail = store("mail", MAIL);
    for (uint32_t chunk = 0; chunk < 2; chunk++) {
        to_disk(2, chunk_key(mail, chunk), "");
        EXPECT_EQ(scrub(2).damaged, 1u);
        ASSERT_TRUE(heals(2));
        EXPECT_EQ(read_body(2, mail, MAIL), OK);
    }
}

TEST_F(Repair, TwoReplicasThatAreDamagedInDifferentBodiesHealEachOther)
{
    begin();
    const uint64_t a = store("a", MAIL);
    const uint64_t b = store("b", OTHER_MAIL);
    stop(3);
    destroy(1, chunk_key(a, 0));
    destroy(2, chunk_key(b, 1));
    ASSERT_EQ(read_body(1, a, MAIL), ERR_CORRUPT);
    ASSERT_EQ(read_body(2, b, OTHER_MAIL), ERR_CORRUPT);
    ASSERT_TRUE(heals(1) && heals(2));
    EXPECT_EQ(read_body(1, a, MAIL), OK);
    EXPECT_EQ(read_body(2, b, OTHER_MAIL), OK);
    store("c");
}

TEST_F(Repair, AllReplicasThatAreDamagedInDifferentChunksOfOneBodyHealEachOther)
{
    begin();
    const uint64_t mail = store("mail", MAIL);
    for (uint32_t id = 1; id <= 3; id++) {
        destroy(id, chunk_key(mail, id - 1));
    }
    ASSERT_EQ(read_body(1, mail, MAIL), ERR_CORRUPT);
    for (uint64_t id = 1; id <= 3; id++) {
        scrub(id);
        ASSERT_TRUE(heals(id));
        EXPECT_EQ(read_body(id, mail, MAIL), OK);
        EXPECT_EQ(health(id).rebuilt, 0u);
    }
}

TEST_F(Repair, ABodyWaitsForAServerThatIsDownAndIsNotLostBeforeItHasAnswered)
{
    begin();
    const uint64_t mail = store("mail", MAIL);
    stop(3);
    destroy(1, chunk_key(mail, 0));
    destroy(2, chunk_key(mail, 0));
    ASSERT_EQ(read_body(1, mail, MAIL), ERR_CORRUPT);
    ASSERT_TRUE(first_damage_becomes(1, VOLUME_DAMAGE_WAITING));
    run(20000);
    ASSERT_TRUE(first_damage_becomes(1, VOLUME_DAMAGE_WAITING));
    store("the rest is served");
    reopen(3);
    ASSERT_TRUE(heals(1));
    EXPECT_EQ(read_body(1, mail, MAIL), OK);
}

TEST_F(Repair, ARowComesFromAPeer)
{
    begin();
    const uint64_t row = store("a row of some bytes");
    std::string value = on_disk(2, row_key(row));
    to_disk(2, row_key(row), value.replace(2, 3, "xyz"));
    ASSERT_EQ(read_row(2, row), CORRUPT);
    ASSERT_TRUE(heals(2));
    EXPECT_EQ(read_row(2, row), "a row of some bytes");
    EXPECT_EQ(health(2).repaired, 1u);
    EXPECT_EQ(health(2).rebuilt, 0u);
}

TEST_F(Repair, ARowThatWasWrittenOverAnotherIsNotTakenForOneWithAWrongKey)
{
    begin();
    uint64_t row = store("first");
    row = row % 2 == 0 ? row : store("first");
    ASSERT_EQ(store("second"), row + 1);
    to_disk(2, row_key(row + 1), on_disk(2, row_key(row)));
    EXPECT_EQ(read_row(2, row + 1), CORRUPT);
    ASSERT_TRUE(heals(2));
    EXPECT_EQ(read_row(2, row + 1), "second");
}

TEST_F(Repair, APeersNewerRowIsNotTakenInThePlaceOfADamagedOne)
{
    begin();
    const uint64_t row = store("the first version");
    for (auto &[id, n] : nodes) {
        n->machine.over = row;
    }
    std::string value = on_disk(2, row_key(row));
    to_disk(2, row_key(row), value.replace(2, 3, "xyz"));
    isolate(2);
    store("over: the second version");
    cut.clear();
    ASSERT_TRUE(is_rebuilt(2));
    expect_equal_states();
}

/* It would fit the trailer, as it ends with a checksum of its own. */
TEST_F(Repair, APeersTermRangeIsNotTakenInThePlaceOfADamagedOne)
{
    begin();
    store("a row");
    const std::string key = row_key(1, 'T');
    std::string value = on_disk(2, key);
    ASSERT_FALSE(value.empty());
    to_disk(2, key, value.replace(2, 3, "xyz"));
    scrub(2);
    ASSERT_TRUE(heals(2));
    EXPECT_EQ(health(2).rebuilt, 1u);
}

/* --- states that differ --- */

TEST_F(Repair, ALeaderWhoseResultDiffersAcknowledgesNothingAndIsRebuilt)
{
    begin();
    const uint64_t row = store("first");
    const std::string first = on_disk(1, row_key(row));
    for (auto &[id, n] : nodes) {
        n->machine.over = row;
    }
    store("over: second");
    to_disk(1, row_key(row), first);
    EXPECT_EQ(deliver_at(1, "over: third"), ERR_UNAVAILABLE);
    ASSERT_TRUE(is_rebuilt(1));
    EXPECT_EQ(health(2).rebuilt + health(3).rebuilt, 0u);
    expect_equal_states();
    EXPECT_EQ(read_row(1, row), "over: third");
}

TEST_F(Repair, AScrubFindsALostWrite)
{
    begin();
    const uint64_t row = store("a row");
    store("another", MAIL);
    EXPECT_FALSE(scrub(1).differs);
    to_disk(1, row_key(row), "");
    run(5000);
    EXPECT_EQ(health(1).found, 0u);
    EXPECT_TRUE(scrub(1).differs);
    ASSERT_TRUE(is_rebuilt(1));
    EXPECT_EQ(read_row(1, row), "a row");
    EXPECT_FALSE(scrub(1).differs);
}

/* Otherwise the receiver and its source would be a majority against the sound replica. */
TEST_F(Repair, ALostWriteDoesNotSpreadByACopy)
{
    log_entries_max = 8;
    begin();
    const uint64_t row = store("a row");
    stop(3);
    run(11000);
    for (int i = 0; i < 30; i++) {
        store("filler");
    }
    to_disk(1, row_key(row), "");
    reopen(3);
    ASSERT_TRUE(until([&] { return volume_applied(nodes[3]->volume, SHARD) > row + 20; }));
    EXPECT_EQ(read_row(3, row), "a row");
    ASSERT_TRUE(is_rebuilt(1));
    EXPECT_EQ(read_row(1, row), "a row");
    EXPECT_EQ(health(2).found + health(3).found, 0u);
}

TEST_F(Repair, AFollowerThatFindsALostWriteIsRebuiltAtOnceInAnIdleShard)
{
    begin();
    const uint64_t row = store("a row");
    run(3000);
    to_disk(2, row_key(row), "");
    ASSERT_TRUE(scrub(2).differs);
    EXPECT_NE(replica_health(2), VOLUME_REPLICA_SOUND);
    EXPECT_TRUE(until([&] { return health(2).rebuilt == 1; }, 5000));
}

/* The entry changes both alike, as a repeated request would that one of them has refused before. */
TEST_F(Repair, MailIsNotAcknowledgedByAReplicaWithAnotherState)
{
    begin();
    const uint64_t row = store("a row");
    stop(3);
    to_disk(2, row_key(row), "");
    ASSERT_TRUE(scrub(2).differs);
    EXPECT_EQ(deliver_at(1, "mail"), ERR_UNAVAILABLE);
    reopen(3);
    ASSERT_TRUE(is_rebuilt(2));
    EXPECT_EQ(deliver_at(leader(), "mail"), OK);
}

TEST_F(Repair, ABodyThatNoServerHasDoesNotKeepAFollowerFromCatchingUp)
{
    begin();
    stop(3);
    const uint64_t lost = store("mail", MAIL);
    const uint64_t other = store("other mail", OTHER_MAIL);
    const std::string chunk = on_disk(1, chunk_key(lost, 1));
    destroy(1, chunk_key(lost, 1));
    destroy(2, chunk_key(lost, 1));
    reopen(3);
    ASSERT_TRUE(until([&] { return volume_applied(nodes[3]->volume, SHARD) >= other; }, 60000));
    EXPECT_EQ(read_body(3, other, OTHER_MAIL), OK);
    EXPECT_TRUE(first_damage_becomes(1, VOLUME_DAMAGE_LOST));
    for (uint64_t id = 1; id <= 3; id++) {
        to_disk(id, chunk_key(lost, 1), chunk); /* for the check at the end */
    }
}

TEST_F(Repair, AScrubFindsAWrongBitInTheVolumesOwnRows)
{
    begin();
    const std::string key = string_of(slice_make("\0\0\0\0V", KEY_HEAD_BYTES));
    struct kv_txn *t;
    struct slice row;
    ASSERT_EQ(kv_begin(disks[2], true, &t), OK);
    ASSERT_EQ(kv_get(t, slice_of(key), &row), OK);
    std::string value = string_of(row);
    value[1] ^= 4;
    ASSERT_EQ(kv_put(t, slice_of(key), slice_of(value)), OK);
    ASSERT_EQ(kv_commit(t), OK);
    EXPECT_EQ(scrub(2).damaged, 1u);
    EXPECT_EQ(health(2).repaired, 1u);
}

TEST_F(Repair, AFollowerThatHasLostWholeCommitsIsRebuilt)
{
    begin();
    const uint64_t row = store("a row");
    const std::string keys[] = {"M", "Mb", row_key(row + 1), row_key(row + 1, 'L')};
    Rows earlier;
    for (const std::string &key : keys) {
        earlier[key] = on_disk(2, key);
    }
    store("acknowledged");
    stop(2);
    for (const auto &[key, value] : earlier) {
        to_disk(2, key, value);
    }
    reopen(2);
    ASSERT_EQ(status(2).log_last, row);
    ASSERT_TRUE(is_rebuilt(2));
    EXPECT_EQ(read_row(2, row + 1), "acknowledged");
}

TEST_F(Repair, AnOlderCopyOfAStoreElectsNobodyUntilItHasCaughtUp)
{
    begin();
    const uint64_t row = store("a row");
    const std::string keys[] = {"M", "Mb", row_key(row + 1), row_key(row + 1, 'L')};
    Rows earlier;
    for (const std::string &key : keys) {
        earlier[key] = on_disk(2, key);
    }
    stop(3);
    store("acknowledged");
    stop(1);
    stop(2);
    for (const auto &[key, value] : earlier) {
        to_disk(2, key, value);
    }
    reopen(2);
    volume_abstain(nodes[2]->volume);
    reopen(3);
    EXPECT_FALSE(until([&] { return leads(2) || leads(3) || !volume_abstains(nodes[2]->volume); }));
    reopen(1);
    ASSERT_TRUE(until([&] { return !volume_abstains(nodes[2]->volume); }));
    stop(1);
    store("without the first one");
    EXPECT_EQ(read_row(2, row + 1), "acknowledged");
}

TEST_F(Repair, AnOlderCopyOfAStoreCatchesUpThoughNobodyWrites)
{
    begin();
    const uint64_t row = store("a row");
    run(1000); /* everybody knows that it is committed */
    ASSERT_EQ(volume_transfer(nodes[1]->volume, SHARD, {2}), OK);
    run(5000);
    ASSERT_TRUE(leads(2));
    ASSERT_EQ(status(2).log_last, row) << "no barrier while all servers answer";
    volume_abstain(nodes[3]->volume);
    EXPECT_TRUE(until([&] { return !volume_abstains(nodes[3]->volume); }));
    EXPECT_EQ(status(2).log_last, row + 1);
}

TEST_F(Repair, WithoutAMajorityNothingIsOverwrittenUntilTheOperatorChooses)
{
    begin();
    const uint64_t a = store("a");
    const uint64_t b = store("b");
    stop(3);
    to_disk(2, row_key(a), "");
    ASSERT_TRUE(scrub(2).differs);
    to_disk(3, row_key(b), "");
    reopen(3);
    run(100);
    isolate(3);
    ASSERT_TRUE(scrub(3).differs);
    cut.clear();
    ASSERT_TRUE(until([&] { return replica_health(leader()) == VOLUME_REPLICA_DISPUTED; }));
    const std::string states = state(1) + state(2) + state(3);
    run(20000);
    EXPECT_TRUE(states == state(1) + state(2) + state(3));
    SCOPED_BUF(message, 1000);
    ASSERT_EQ(volume_order_rebuild({2}, SHARD, {1}, &message), OK);
    order(2, &message);
    ASSERT_TRUE(is_rebuilt(2));
    ASSERT_TRUE(is_rebuilt(3));
    ASSERT_TRUE(heals(1));
    expect_equal_states();
    EXPECT_EQ(read_row(3, a) + read_row(3, b), "ab");
}

TEST_F(Repair, TwoReplicasThatDifferAreDisputedWhileTheThirdIsDown)
{
    begin();
    const uint64_t row = store("a row");
    stop(3);
    to_disk(2, row_key(row), "");
    ASSERT_TRUE(scrub(2).differs);
    EXPECT_TRUE(until([&] { return replica_health(1) == VOLUME_REPLICA_DISPUTED; }, 60000));
    reopen(3);
    ASSERT_TRUE(is_rebuilt(2));
    EXPECT_TRUE(heals(1));
}

/* --- a replica as a whole --- */

TEST_F(Repair, AReplicaThatCannotBeLoadedIsRebuiltAndTheOthersStart)
{
    begin();
    Machine other;
    const struct repl_fsm fsm = other.fsm();
    ASSERT_EQ(volume_replica_open(nodes[2]->volume, {1}, {2}, &fsm), OK);
    const uint64_t mail = store("mail", MAIL);
    stop(2);
    destroy(2, "M");
    reopen(2);
    ASSERT_EQ(volume_replica_open(nodes[2]->volume, {1}, {2}, &fsm), OK);
    turn(2);
    uint64_t term;
    EXPECT_TRUE(volume_leads(nodes[2]->volume, {1}, &term));
    ASSERT_TRUE(is_rebuilt(2));
    EXPECT_EQ(read_body(2, mail, MAIL), OK);
    expect_equal_states();
}

TEST_F(Repair, ARebuiltReplicaKeepsItsVoteThoughItsMetaRowWasDestroyed)
{
    begin();
    store("a");
    ASSERT_EQ(volume_transfer(nodes[1]->volume, SHARD, {3}), OK);
    stop(1); /* so node 3 needs the vote of node 2 */
    ASSERT_TRUE(until([&] { return leads(3); }));
    const uint64_t term = status(3).term;
    store("b");
    stop(2);
    destroy(2, "M");
    reopen(2);
    EXPECT_FALSE(grants(2, 1, term, 1000, term));
    ASSERT_TRUE(is_rebuilt(2));
    ASSERT_EQ(status(2).term, term);
    stop(2);
    isolate(2);
    reopen(2);
    run(5000); /* it knows of no leader now, and votes again */
    EXPECT_FALSE(grants(2, 1, term, 1000, term));
    EXPECT_TRUE(grants(2, 1, term + 1, 1000, term));
}

/* Without its digest, node 2 cannot tell that it has lost a write. */
TEST_F(Repair, AReplicaThatStartsWithADestroyedDigestIsRebuilt)
{
    begin();
    const uint64_t row = store("a row");
    stop(2);
    stop(3);
    to_disk(2, row_key(row), "");
    to_disk(2, "Mb", on_disk(2, "Mb").replace(0, 16, pattern(16, 99)));
    reopen(2);
    ASSERT_TRUE(is_rebuilt(2));
    EXPECT_EQ(read_row(2, row), "a row");
    reopen(3);
}

/* An idle shard commits nothing that would write the row again before a crash. */
TEST_F(Repair, ARunningReplicaRestoresItsDestroyedDigestAtOnce)
{
    begin();
    store("a row");
    run(1000);
    const std::string usage = on_disk(2, "Mb");
    to_disk(2, "Mb", std::string(usage).replace(0, 16, pattern(16, 99)));
    EXPECT_EQ(scrub(2).damaged, 1u);
    ASSERT_TRUE(heals(2));
    EXPECT_EQ(on_disk(2, "Mb"), usage);
    EXPECT_EQ(health(2).rebuilt, 0u);
}

class Rebuild : public Repair, public testing::WithParamInterface<char>
{
};

/* Nodes 1 and 2 alone have the entry. Node 3 lacks it, and is the only source for a while. */
TEST_P(Rebuild, AReplicaKeepsWhatItHasAcknowledged)
{
    begin();
    store("a");
    isolate(3);
    const uint64_t mail = store("mail", MAIL);
    stop(1);
    stop(2);
    destroy(2, GetParam() == 'M' ? "M" : row_key(1, GetParam()));
    cut.clear();
    reopen(2);
    run(30000);
    EXPECT_FALSE(leads(3) && read_row(3, mail) != "mail");
    reopen(1);
    ASSERT_TRUE(is_rebuilt(2));
    store("b");
    expect_equal_states();
    EXPECT_EQ(read_body(3, mail, MAIL), OK);
    EXPECT_EQ(volume_replica_bytes(nodes[2]->volume, SHARD), volume_replica_bytes(nodes[3]->volume, SHARD));
}

INSTANTIATE_TEST_SUITE_P(OfARowThatAStartReads, Rebuild, testing::Values('M', 'C', 'T'));

TEST_F(Repair, AReplicaIsRebuiltWhileTheThirdNodeIsDown)
{
    begin();
    const uint64_t row = store("a row");
    stop(3);
    const uint64_t mail = store("mail", MAIL);
    stop(2);
    destroy(2, row_key(1, 'C'));
    run(5000); /* no leader is left */
    reopen(2);
    ASSERT_TRUE(is_rebuilt(2));
    store("served by two");
    EXPECT_EQ(read_row(2, row), "a row");
    EXPECT_EQ(read_body(2, mail, MAIL), OK);
}

/* --- copies --- */

TEST_F(Repair, ACopyWaitsForTheRepairOfADamagedChunk)
{
    log_entries_max = 8;
    begin();
    stop(3);
    run(11000);
    const uint64_t mail = store("mail", MAIL);
    for (int i = 0; i < 30; i++) {
        store("filler");
    }
    ASSERT_GT(status(1).log_first, mail);
    destroy(1, chunk_key(mail, 2));
    reopen(3);
    ASSERT_TRUE(until([&] { return volume_applied(nodes[3]->volume, SHARD) > mail; }));
    EXPECT_EQ(read_body(3, mail, MAIL), OK);
    EXPECT_EQ(health(3).found, 0u);
    EXPECT_EQ(health(1).repaired, 1u);
}

TEST_F(Repair, ABackupHasThePeersChunkInThePlaceOfADamagedOne)
{
    begin();
    const uint64_t mail = store("mail", MAIL);
    const Rows sound = back_up(1)->rows;
    destroy(1, chunk_key(mail, 1));
    const auto b = back_up(1);
    EXPECT_EQ(b->left_out, 0u);
    EXPECT_TRUE(b->rows == sound);
}

/* --- rows of older programs --- */

TEST_F(Repair, RowsGetChecksumsOnlyAfterTheReplicasHaveComparedThem)
{
    start_without_checksums();
    ASSERT_EQ(one(1, "an old row"), OK);
    run(400);
    const uint64_t row = status(1).applied;
    ASSERT_EQ(on_disk(1, row_key(row)), "an old row");
    stop(1);
    flip(1, row_key(row));
    to_disk(1, "Mb", ""); /* an older program keeps no digest */
    isolate(1);
    reopen(1);
    enable();
    run(10000);
    EXPECT_FALSE(kv_checked_is_complete(nodes[1]->kv));
    EXPECT_EQ(on_disk(1, row_key(row)).size(), strlen("an old row"));
    cut.clear();
    ASSERT_TRUE(is_rebuilt(1));
    for (auto &[id, n] : nodes) {
        struct kv *kv = n->kv;
        EXPECT_TRUE(until([&] { return kv_checked_is_complete(kv); }));
        EXPECT_EQ(read_row(id, row), "an old row");
        EXPECT_GT(on_disk(id, row_key(row)).size(), strlen("an old row"));
    }
}

/* --- one server --- */

class Alone : public Repair
{
  protected:
    Alone() : Repair(1)
    {
    }
    /* The disk is full until the repair has tried for so long that the damage waits. */
    void refuse_repair()
    {
        for (int i = 0; i < 40; i++) {
            clock.ms += 200;
            kv_mem_faults(disks[1])->put_full_nth = 1;
            turn(1);
        }
        kv_mem_faults(disks[1])->put_full_nth = 0;
        EXPECT_TRUE(volume_damage_get(nodes[1]->volume, 0, &damage) && damage.state == VOLUME_DAMAGE_WAITING);
    }
};

TEST_F(Alone, AnyOneBitOfARowOrOfItsChecksumIsCorrected)
{
    begin();
    const uint64_t row = store("a row");
    const std::string sound = on_disk(1, row_key(row));
    const size_t bits = 8 * (sound.size() - 2); /* the last two bytes only matter beside other damage */
    for (size_t bit = 0; bit < bits; bit++) {
        std::string value = sound;
        value[bit / 8] = static_cast<char>(value[bit / 8] ^ 1 << bit % 8);
        to_disk(1, row_key(row), value);
        ASSERT_EQ(read_row(1, row), CORRUPT) << bit;
        ASSERT_TRUE(heals(1)) << bit;
        ASSERT_EQ(on_disk(1, row_key(row)), sound) << bit;
    }
    EXPECT_EQ(health(1).repaired, bits);
}

TEST_F(Alone, ARowWhoseKeyHasAWrongBitIsNotTakenForAbsent)
{
    begin();
    const uint64_t row = store("the last row");
    const std::string value = on_disk(1, row_key(row));
    to_disk(1, row_key(row), "");
    to_disk(1, row_key(row + 256), value);
    ASSERT_EQ(read_row(1, row), CORRUPT);
    ASSERT_TRUE(heals(1));
    EXPECT_EQ(read_row(1, row), "the last row");
    EXPECT_EQ(on_disk(1, row_key(row + 256)), "");
}

TEST_F(Alone, ALostBodyIsNamedTheRestIsServedAndABackupBringsItBack)
{
    begin();
    const uint64_t lost = store("lost", MAIL);
    const uint64_t other = store("other", OTHER_MAIL);
    const Rows saved = back_up(1)->rows;
    flip(1, chunk_key(lost, 1));
    ASSERT_EQ(read_body(1, lost, MAIL), ERR_CORRUPT);
    ASSERT_TRUE(first_damage_becomes(1, VOLUME_DAMAGE_LOST));
    EXPECT_TRUE(damage.is_body);
    EXPECT_EQ(damage.index, lost);
    EXPECT_FALSE(volume_is_repairing(nodes[1]->volume, SHARD));
    EXPECT_EQ(replica_health(1), VOLUME_REPLICA_DAMAGED);
    EXPECT_EQ(health(1).unrepaired, 1u);
    EXPECT_EQ(read_body(1, other, OTHER_MAIL), OK);
    store("more", OTHER_MAIL);

    Rows spoilt = saved;
    spoilt[chunk_key(lost, 1)][50] ^= 1;
    spoilt[row_key(other)] = "not damaged, so not taken";
    offer(1, spoilt);
    run(1000);
    EXPECT_EQ(read_body(1, lost, MAIL), ERR_CORRUPT);
    EXPECT_EQ(read_row(1, other), "other");

    offer(1, saved);
    ASSERT_TRUE(heals(1));
    EXPECT_EQ(read_body(1, lost, MAIL), OK);
    EXPECT_EQ(health(1).unrepaired, 0u);
}

TEST_F(Alone, AnOfferThatNeedsProofIsTakenOnlyIfEachChunkHasKeptItsChecksumOrItsData)
{
    begin();
    const uint64_t index = store("lost", MAIL);
    const Rows saved = back_up(1)->rows;
    const std::string key = chunk_key(index, 1), intact = on_disk(1, key);
    for (const std::vector<size_t> &changed : {std::vector<size_t>{0, 3}, {4, 50}, {3, 4}}) {
        std::string damaged = intact;
        for (size_t at : changed) {
            damaged[at] ^= 0x55;
        }
        to_disk(1, key, damaged);
        ASSERT_EQ(read_body(1, index, MAIL), ERR_CORRUPT);
        ASSERT_TRUE(first_damage_becomes(1, VOLUME_DAMAGE_LOST));
        offer(1, saved, true);
        run(1000);
        EXPECT_EQ(read_body(1, index, MAIL), changed[0] == 3 ? ERR_CORRUPT : OK);
    }
    offer(1, saved);
    ASSERT_TRUE(heals(1));
}

TEST_F(Alone, DamageThatCannotBeExaminedIsNamedAndHoldsNothingUp)
{
    begin();
    const uint64_t mail = store("mail", MAIL);
    const std::string dead = rest_of(key_body(0, 'Q', mail, 0)); /* the repair of a body reads it */
    const std::string chunk = on_disk(1, chunk_key(mail, 1));
    to_disk(1, dead, pattern(14, 9));
    flip(1, chunk_key(mail, 1));
    ASSERT_EQ(read_body(1, mail, MAIL), ERR_CORRUPT);
    EXPECT_TRUE(first_damage_becomes(1, VOLUME_DAMAGE_WAITING));
    EXPECT_TRUE(damage.is_body && damage.has_shard);
    EXPECT_TRUE(until([&] { return !volume_is_repairing(nodes[1]->volume, SHARD); }));
    to_disk(1, dead, "");
    to_disk(1, chunk_key(mail, 1), chunk);
    EXPECT_TRUE(heals(1));
}

TEST_F(Alone, ARowThatCouldNotBeExaminedForAWhileIsCorrected)
{
    begin();
    const uint64_t row = store("a row", MAIL);
    flip(1, row_key(row));
    ASSERT_NE(read_row(1, row), "a row");
    for (int i = 0; i < 40; i++) {
        clock.ms += 200;
        mem_fail_nth(1);
        turn(1);
    }
    mem_fail_nth(0);
    ASSERT_TRUE(volume_damage_get(nodes[1]->volume, 0, &damage) && damage.state == VOLUME_DAMAGE_WAITING);
    EXPECT_TRUE(heals(1));
    EXPECT_EQ(read_row(1, row), "a row");
}

TEST_F(Alone, ARowThatCouldNotBeWrittenForAWhileIsCorrected)
{
    begin();
    const uint64_t row = store("a row");
    flip(1, row_key(row));
    ASSERT_EQ(read_row(1, row), CORRUPT);
    refuse_repair();
    EXPECT_TRUE(heals(1));
    EXPECT_EQ(read_row(1, row), "a row");
}

/* The damage is noted under the first key of the body, and the row has another. */
TEST_F(Alone, AChunksNumberThatCouldNotBeWrittenForAWhileIsCorrected)
{
    begin();
    const uint64_t mail = store("mail", MAIL);
    to_disk(1, chunk_key(mail, 2 + 64), on_disk(1, chunk_key(mail, 2)));
    to_disk(1, chunk_key(mail, 2), "");
    {
        SCOPED_TXN(t);
        ASSERT_EQ(kv_begin(nodes[1]->kv, false, &t), OK);
        repl_body_report(t, nodes[1]->machine.prefix, mail, 0);
    }
    refuse_repair();
    EXPECT_TRUE(heals(1));
    EXPECT_EQ(read_body(1, mail, MAIL), OK);
}

class Stall : public Alone
{
  protected:
    void SetUp() override
    {
        Alone::SetUp();
        begin();
        row = store("a row", MAIL);
        s.stall_ms_max = 3000;
    }
    /* Steps 50 ms apart, for ten times the limit at most. Returns the last one's result. */
    enum err steps(const std::function<void()> &between, size_t bytes = 10000)
    {
        enum err e = OK;
        for (int i = 0; i < 600 && !s.done && e != ERR_TIMEOUT; i++) {
            e = volume_scrub_step(nodes[1]->volume, &s, bytes);
            between();
        }
        return e;
    }
    /* Sound rows of the state that no entry has written. */
    void add_rows(uint64_t n)
    {
        SCOPED_TXN(t);
        ASSERT_EQ(kv_begin(disks[1], true, &t), OK);
        for (uint64_t i = 0; i < n; i++) {
            const std::string key = whole(1, row_key(row + 1000 + i));
            uint8_t trailer[ROW_TRAILER_BYTES];
            row_trailer_make(trailer, slice_of(key), slice_make("", 0));
            ASSERT_EQ(kv_put(t, slice_of(key), slice_make(trailer, sizeof(trailer))), OK);
        }
        ASSERT_EQ(kv_commit(kv_txn_take(&t)), OK);
    }
    void restart_uncounted()
    {
        stop(1);
        to_disk(1, "Mb", "");
        reopen(1);
    }
    bool is_counted()
    {
        return volume_replica_counted(nodes[1]->volume, SHARD);
    }

    uint64_t row = 0;
    struct volume_scrub s = {};
};

TEST_F(Stall, AScrubGivesUpAtDamageThatTheRepairDoesNotFind)
{
    flip(1, row_key(row));
    const auto between = [&] {
        flip(1, row_key(row));
        run(50);
        flip(1, row_key(row));
    };
    EXPECT_EQ(steps(between), ERR_TIMEOUT);
    EXPECT_FALSE(s.walked);
    EXPECT_EQ(s.obstacle, ERR_CORRUPT);
    flip(1, row_key(row));
}

TEST_F(Stall, AScrubGivesUpWhenItsReadsKeepFailing)
{
    s.state_row = [](void *, struct kv_txn *, const uint8_t *, struct slice, struct slice) { return ERR_NOMEM; };
    EXPECT_EQ(steps([&] { run(50); }), ERR_TIMEOUT);
    EXPECT_EQ(s.obstacle, ERR_NOMEM);
}

TEST_F(Stall, AScrubGivesUpWhenItsSumIsNotMade)
{
    EXPECT_EQ(steps([&] { clock.ms += 50; }), ERR_TIMEOUT);
    EXPECT_TRUE(s.walked);
}

TEST_F(Stall, ALongSumGoesOnToItsEnd)
{
    add_rows(3000);
    const auto between = [&] {
        turn(1);
        clock.ms += 1000;
    };
    EXPECT_EQ(steps(between, 1 << 20), OK);
    EXPECT_TRUE(s.done);
    for (uint64_t i = 0; i < 3000; i++) {
        to_disk(1, row_key(row + 1000 + i), "");
    }
}

TEST_F(Stall, AScrubWaitsForASlowCount)
{
    add_rows(9000); /* more than one step counts */
    restart_uncounted();
    s.stall_ms_max = 1000;
    uint64_t waited_ms = 0;
    const auto between = [&] {
        turn(1);
        clock.ms += 1000;
        waited_ms += s.walked && !is_counted() ? 1000 : 0;
    };
    EXPECT_EQ(steps(between, 1 << 20), OK);
    EXPECT_TRUE(s.done && !s.differs);
    EXPECT_GE(waited_ms, s.stall_ms_max);
}

TEST_F(Stall, AScrubGivesUpWhenTheCountKeepsFailing)
{
    restart_uncounted();
    const auto between = [&] {
        clock.ms += 1000;
        mem_fail_nth(1);
        turn(1);
        mem_fail_nth(0);
    };
    EXPECT_EQ(steps(between, 1 << 20), ERR_TIMEOUT);
    EXPECT_TRUE(s.walked);
    EXPECT_EQ(s.obstacle, ERR_UNAVAILABLE);
    EXPECT_FALSE(is_counted());
}

TEST_F(Stall, ASlowScrubGoesOnToItsEnd)
{
    for (int i = 0; i < 5; i++) {
        store("more", MAIL);
    }
    const uint64_t began_ms = clock.ms;
    EXPECT_EQ(steps([&] { run(1000); }, 1), OK);
    EXPECT_TRUE(s.done);
    EXPECT_GT(clock.ms, began_ms + 5 * s.stall_ms_max);
}

TEST_F(Stall, AProcessThatWasStoppedHasNotStalled)
{
    ASSERT_EQ(volume_scrub_step(nodes[1]->volume, &s, 1 << 20), OK);
    clock.ms += 10 * s.stall_ms_max;
    EXPECT_EQ(steps([&] { run(50); }), OK);
    EXPECT_TRUE(s.done);
}

TEST_F(Alone, ADamagedEntryLeavesTheLog)
{
    begin();
    const uint64_t entry = store("a row of some bytes");
    store("other");
    std::string value = on_disk(1, row_key(entry, 'L'));
    to_disk(1, row_key(entry, 'L'), value.replace(6, 4, "wxyz"));
    EXPECT_EQ(scrub(1).damaged, 1u);
    ASSERT_TRUE(heals(1));
    EXPECT_TRUE(until([&] { return status(1).log_first == entry + 1; }));
    EXPECT_EQ(read_row(1, entry), "a row of some bytes");
    store("more");
}

TEST_F(Alone, ALostRowIsTakenFromABackupOnlyInTheSameVersion)
{
    begin();
    const uint64_t row = store("a row of some bytes");
    const uint64_t other = store("other");
    std::string value = on_disk(1, row_key(row));
    to_disk(1, row_key(row), value.replace(2, 3, "xyz"));
    ASSERT_EQ(read_row(1, row), CORRUPT);
    ASSERT_TRUE(first_damage_becomes(1, VOLUME_DAMAGE_LOST));
    EXPECT_EQ(read_row(1, other), "other");
    store("more");
    offer(1, {{row_key(row), "a row of older bytes"}});
    run(1000);
    EXPECT_EQ(read_row(1, row), CORRUPT);
    offer(1, {{row_key(row), "a row of some bytes"}});
    ASSERT_TRUE(heals(1));
    EXPECT_EQ(read_row(1, row), "a row of some bytes");
}

TEST_F(Alone, ADestroyedDigestIsComputedAgain)
{
    begin();
    const uint64_t row = store("a row");
    stop(1);
    to_disk(1, "Mb", on_disk(1, "Mb").replace(0, 16, pattern(16, 99)));
    reopen(1);
    ASSERT_TRUE(until([&] { return leads(1); }));
    EXPECT_EQ(read_row(1, row), "a row");
}

TEST_F(Alone, ABackupLeavesOutADamagedChunkAndSaysSo)
{
    begin();
    const uint64_t lost = store("lost", MAIL);
    store("other", OTHER_MAIL);
    Rows rest = back_up(1)->rows;
    rest.erase(chunk_key(lost, 1));
    const std::string saved_chunk = on_disk(1, chunk_key(lost, 1));
    flip(1, chunk_key(lost, 1));
    const auto b = back_up(1);
    EXPECT_EQ(b->left_out, 1u);
    EXPECT_TRUE(b->rows == rest);
    to_disk(1, chunk_key(lost, 1), saved_chunk); /* for the check at the end */
}

/* --- a watch --- */

TEST_F(Repair, DeadBodiesWaitForTheEndOfAWatchAndAreThenDeletedWithoutFurtherWrites)
{
    log_entries_max = 8;
    begin();
    const struct kv_watch watch = {get_be32(nodes[1]->machine.prefix),
                                   [](void *, struct slice, const struct slice *) {}};
    kv_watch_begin(nodes[1]->kv, &watch);
    kv_watch_hold_purge(nodes[1]->kv, true);
    for (auto &[id, n] : nodes) {
        n->machine.kill_next = "dead";
    }
    const uint64_t dead = store("dead", MAIL);
    for (int i = 0; i < 30; i++) {
        store("a row");
    }
    ASSERT_TRUE(until([&] { return on_disk(2, chunk_key(dead, 0)).empty(); }, 130000));
    run(1000);
    EXPECT_EQ(read_body(1, dead, MAIL), OK);
    kv_watch_end(nodes[1]->kv);
    EXPECT_TRUE(until([&] { return on_disk(1, chunk_key(dead, 0)).empty(); }));
}

} // namespace
