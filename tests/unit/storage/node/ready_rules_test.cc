extern "C" {
#include "storage/node/ready_rules.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

/* A letter for each of the nodes 1, 2, ...: V a voter, S a standby, small if it is down, - not in the group. */
node_group_info group(const std::string &letters)
{
    node_group_info g = {};
    for (size_t i = 0; i < letters.size(); i++) {
        if (letters[i] != '-') {
            g.servers[g.n].node.v = i + 1;
            g.servers[g.n].voter = toupper(letters[i]) == 'V';
            g.servers[g.n++].down = islower(letters[i]) != 0;
        }
    }
    return g;
}

/* Node 1, which has just started, and belongs in a group of three voters. */
class ReadyRules : public ::testing::Test
{
  protected:
    ready_shard s = {};
    node_id other = {0};

    ReadyRules()
    {
        s.self.v = 1;
        s.wanted = s.hears_leader = s.caught_up = true;
        s.wanted_voters = 3;
        std::fill(std::begin(s.linked), std::end(s.linked), true);
    }

    ready_fault evaluate(const std::string &letters)
    {
        const node_group_info g = group(letters);
        s.group = &g;
        const ready_fault fault = ready_evaluate(&s, &other);
        s.group = nullptr;
        return fault;
    }
};

TEST_F(ReadyRules, AVoterMustBeReachedAndHaveCaughtUp)
{
    EXPECT_EQ(READY_FINE, evaluate("VVV"));
    EXPECT_EQ(READY_NOT_REACHED, evaluate("vVV"));
    s.caught_up = false;
    EXPECT_EQ(READY_BEHIND, evaluate("VVV"));
    s.hears_leader = false;
    EXPECT_EQ(READY_NOT_REACHED, evaluate("VVV")) << "the leader has not noticed the restart yet";
}

TEST_F(ReadyRules, ItMustHaveALinkWithEachVoterThatIsUp)
{
    s.linked[2] = false;
    EXPECT_EQ(READY_NO_LINK, evaluate("VVV"));
    EXPECT_EQ(3u, other.v);
    EXPECT_EQ(READY_FINE, evaluate("VVv")) << "one node down does not hold up the others";
}

TEST_F(ReadyRules, AStandbyIsEnoughOnlyWhereTheGroupHasItsVoters)
{
    EXPECT_EQ(READY_NO_REPLICA, evaluate("-VV"));
    EXPECT_EQ(READY_NO_VOTE, evaluate("SVV"));
    EXPECT_EQ(READY_FINE, evaluate("SVVV"));
    EXPECT_EQ(READY_FINE, evaluate("SVVv"));
}

TEST_F(ReadyRules, AReadyNodeStaysSoDuringACopyUnlessVotersAreMissing)
{
    s.caught_up = false;
    EXPECT_EQ(READY_BEHIND, evaluate("SVVV"));
    s.was_ready = true;
    EXPECT_EQ(READY_FINE, evaluate("SVVV"));
    EXPECT_EQ(READY_FINE, evaluate("-VVV"));
    EXPECT_EQ(READY_BEHIND, evaluate("SVVv"));
    EXPECT_EQ(READY_NO_REPLICA, evaluate("-VV"));
}

TEST_F(ReadyRules, ANodeWithoutReplicasMustStillHaveTheDirectory)
{
    s.wanted = s.hears_leader = false;
    EXPECT_EQ(READY_FINE, evaluate("-VVV"));
    s.directory = s.was_ready = true;
    EXPECT_EQ(READY_NO_REPLICA, evaluate("-VVV")) << "it was removed, and has not heard of it";
}

TEST_F(ReadyRules, AVoterIsNeededWhenNoOtherCanBeSpared)
{
    for (const char *letters : {"VVVvv", "VVv", "VVVv"}) {
        const node_group_info g = group(letters);
        EXPECT_TRUE(ready_is_needed(&g, {1})) << letters;
    }
    for (const char *letters : {"V", "VVV", "VVVVv", "SVVv", "-VVv"}) {
        const node_group_info g = group(letters);
        EXPECT_FALSE(ready_is_needed(&g, {1})) << letters;
    }
}

bool caught_up(ready_progress *p, uint64_t second, uint64_t log_last, uint64_t behind)
{
    node_group_info g = group("VVV");
    g.log_last = log_last;
    g.servers[0].behind = behind;
    ready_progress_update(p, &g, {1}, 1000 * second);
    return p->caught_up;
}

TEST(ReadyProgress, ABusyReplicaHasCaughtUpThoughItIsAlwaysBehind)
{
    ready_progress p = {};
    EXPECT_FALSE(caught_up(&p, 1, 5000, 900));
    for (uint64_t second = 2; second < 30; second++) {
        EXPECT_TRUE(caught_up(&p, second, 5000 * second, 900)) << second;
    }
    EXPECT_TRUE(caught_up(&p, 30, 150000, 9000)) << "a short stall";
    EXPECT_FALSE(caught_up(&p, 40, 200000, 59000));
}

TEST(ReadyProgress, ACopyHasNotCaughtUpHoweverFewEntriesItLacks)
{
    ready_progress p = {};
    EXPECT_FALSE(caught_up(&p, 1, 40, 40));
    EXPECT_FALSE(caught_up(&p, 2, 40, 40));
    EXPECT_FALSE(caught_up(&p, 3600, 9000, 8000)) << "it has what there was an hour ago";
    EXPECT_TRUE(caught_up(&p, 3601, 9010, 5));
}

} // namespace
