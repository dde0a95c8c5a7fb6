/* Deferred commits cost no flush. A crash takes back those that no other commit has followed, and nothing else. */
#include <errno.h>

#include <algorithm>
#include <list>
#include <set>
#include <thread>

#include "disk_sim.h"
#include "kv_fixture.h"

namespace
{

using disk::Event;
using disk::Kind;

enum err put_with(struct kv *kv, enum err (*commit)(struct kv_txn *), const std::string &key, const std::string &value)
{
    struct kv_txn *t;
    EXPECT_EQ(kv_begin(kv, true, &t), OK);
    EXPECT_EQ(kv_put(t, str(key), str(value)), OK);
    return commit(t);
}

std::string a_and_b(struct kv *kv)
{
    struct kv_txn *t;
    EXPECT_EQ(kv_begin(kv, false, &t), OK);
    std::string both = get(t, "a") + get(t, "b");
    kv_abort(t);
    return both;
}

class Deferred : public testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(open_lmdb(dir.file(), &kv, 64 << 20, 1 << 30), OK);
        put(kv, "a", "0");
        put(kv, "b", "0");
        ASSERT_EQ(put_with(kv, kv_commit_deferred, "a", "1"), OK);
    }
    void TearDown() override
    {
        disk::fault = nullptr;
        disk::record = nullptr;
        kv_close(kv);
    }
    std::string after_a_crash()
    {
        QuickDir other;
        struct kv *again = nullptr;
        copy_volume(dir.file(), other.file());
        EXPECT_EQ(open_lmdb(other.file(), &again), OK);
        std::string both = a_and_b(again);
        kv_close(again);
        return both;
    }
    /* A full disk also brings a checkpoint, which need not be whole by the next record. So a crash shows too little. */
    bool next_record_has(const std::string &bytes)
    {
        std::vector<Event> events;
        disk::record = &events;
        EXPECT_EQ(put_with(kv, kv_commit_durable, "c", "1"), OK);
        disk::record = nullptr;
        return std::any_of(events.begin(), events.end(),
                           [&](const Event &e) { return e.is_log() && e.bytes.find(bytes) != std::string::npos; });
    }
    QuickDir dir;
    struct kv *kv = nullptr;
};

TEST_F(Deferred, WritesNothingAndIsRead)
{
    std::vector<Event> events;
    disk::record = &events;
    EXPECT_EQ(put_with(kv, kv_commit_deferred, "b", "1"), OK);
    disk::record = nullptr;
    EXPECT_TRUE(events.empty());
    EXPECT_EQ(a_and_b(kv), "11");
    EXPECT_EQ(after_a_crash(), "00");
}

TEST_F(Deferred, IsDurableWithTheNextCommitAndIsWrittenOnce)
{
    ASSERT_EQ(put_with(kv, kv_commit_durable, "b", "1"), OK);
    EXPECT_EQ(after_a_crash(), "11");
    ASSERT_EQ(put_with(kv, kv_commit_durable, "a", "2"), OK);
    ASSERT_EQ(put_with(kv, kv_commit_durable, "b", "2"), OK);
    EXPECT_EQ(after_a_crash(), "22");
}

TEST_F(Deferred, IsDurableWithACommitThatChangesNothing)
{
    struct kv_txn *t;
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    ASSERT_EQ(kv_commit_durable(t), OK);
    EXPECT_EQ(after_a_crash(), "10");
}

TEST_F(Deferred, IsDurableWhenTheStoreIsClosed)
{
    kv_close(kv);
    ASSERT_EQ(open_lmdb(dir.file(), &kv), OK);
    EXPECT_EQ(a_and_b(kv), "10");

    /* With no record since the last checkpoint, closing has no other reason to make one. */
    ASSERT_EQ(put_with(kv, kv_commit_deferred, "b", "1"), OK);
    kv_close(kv);
    ASSERT_EQ(open_lmdb(dir.file(), &kv), OK);
    EXPECT_EQ(a_and_b(kv), "11");
}

TEST_F(Deferred, IsSeenByReadersOnOtherThreads)
{
    std::thread([&] { EXPECT_EQ(a_and_b(kv), "10"); }).join();
}

TEST_F(Deferred, SurvivesATransactionThatIsGivenUp)
{
    struct kv_txn *t;
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    ASSERT_EQ(kv_put(t, str("b"), str("x")), OK);
    kv_abort(t);
    ASSERT_EQ(put_with(kv, kv_commit, "c", "1"), OK);
    EXPECT_EQ(a_and_b(kv), "10");
    EXPECT_EQ(after_a_crash(), "10");
}

TEST_F(Deferred, SurvivesARecordThatIsRefusedOrTakenBack)
{
    kv_publish(kv);
    disk::fault = [](const Event &e, size_t *) { return e.kind == Kind::WRITE && e.is_log() ? ENOSPC : 0; };
    EXPECT_EQ(put_with(kv, kv_commit, "b", "x"), ERR_FULL);
    disk::fault = nullptr;
    EXPECT_TRUE(next_record_has("a1"));
    EXPECT_EQ(after_a_crash(), "10");

    ASSERT_EQ(put_with(kv, kv_commit_deferred, "a", "2"), OK);
    kv_publish(kv);
    disk::fault = [](const Event &e, size_t *) { return e.kind == Kind::WRITE && e.file.empty() ? ENOSPC : 0; };
    EXPECT_EQ(put_with(kv, kv_commit, "b", "x"), ERR_FULL);
    disk::fault = nullptr;
    EXPECT_TRUE(next_record_has("a2"));
    EXPECT_EQ(after_a_crash(), "20");
}

TEST_F(Deferred, TooManyAreFlushed)
{
    for (int i = 0; i < 300; i++) {
        ASSERT_EQ(put_with(kv, kv_commit_deferred, "c", std::string(4000, 'x')), OK);
    }
    EXPECT_EQ(after_a_crash(), "10");
}

TEST(DeferredInMemory, ACrashTakesBackWhatNoOtherCommitFollowed)
{
    struct kv *kv;
    ASSERT_EQ(kv_mem_new(&kv), OK);
    ASSERT_EQ(put_with(kv, kv_commit_deferred, "a", "1"), OK);
    ASSERT_EQ(put_with(kv, kv_commit_durable, "b", "1"), OK);
    ASSERT_EQ(put_with(kv, kv_commit_deferred, "a", "2"), OK);
    ASSERT_EQ(put_with(kv, kv_commit_deferred, "b", "2"), OK);
    EXPECT_EQ(a_and_b(kv), "22");
    kv_mem_crash(kv);
    kv_mem_reopen(kv);
    EXPECT_EQ(a_and_b(kv), "11");
    kv_close(kv);
}

TEST_F(Deferred, ACommitByCheckpointIsInNoRecordAndNoReplayUndoesIt)
{
    std::vector<Event> events;
    disk::record = &events;
    ASSERT_EQ(put_with(kv, kv_commit_checkpoint, "a", "<2>"), OK);
    disk::record = nullptr;
    for (const Event &e : events) {
        EXPECT_FALSE(e.is_log() && e.bytes.find("<2>") != std::string::npos);
    }
    EXPECT_EQ(after_a_crash(), "<2>0");
    ASSERT_EQ(put_with(kv, kv_commit_durable, "b", "1"), OK);
    EXPECT_EQ(after_a_crash(), "<2>1");
    ASSERT_EQ(put_with(kv, kv_commit_checkpoint, "b", "2"), OK);
    ASSERT_EQ(put_with(kv, kv_commit_checkpoint, "b", "3"), OK);
    ASSERT_EQ(put_with(kv, kv_commit_durable, "a", "4"), OK);
    EXPECT_EQ(after_a_crash(), "43");
}

TEST_F(Deferred, ACrashDuringACommitByCheckpointGivesTheStateBeforeOrAfter)
{
    std::list<QuickDir> crashes;
    std::set<std::string> states;
    struct kv_txn *t;
    ASSERT_EQ(put_with(kv, kv_commit_durable, "b", "1"), OK);
    ASSERT_EQ(kv_begin(kv, true, &t), OK);
    ASSERT_EQ(kv_put(t, str("a"), str("2")), OK);
    ASSERT_EQ(kv_put(t, str("b"), str("2")), OK);
    disk::fault = [&](const Event &, size_t *) {
        copy_volume(dir.file(), crashes.emplace_back().file());
        return 0;
    };
    ASSERT_EQ(kv_commit_checkpoint(t), OK);
    disk::fault = nullptr;
    for (const QuickDir &crash : crashes) {
        struct kv *again;
        ASSERT_EQ(open_lmdb(crash.file(), &again), OK);
        states.insert(a_and_b(again));
        kv_close(again);
    }
    EXPECT_EQ(states, (std::set<std::string>{"11", "22"}));
}

} // namespace
