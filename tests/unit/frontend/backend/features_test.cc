extern "C" {
#include "frontend/backend/features.h"
}

#include <set>

extern "C" {
#include "proto/base/scope.h"
#include "storage/apply/precheck.h"
}

#include "tests/unit/frontend/backend/cluster_fixture.hh"

namespace
{

/* From the test's own thread, which is no fiber. */
enum err write_of(struct backend *b, enum method method, enum feature needs = FEATURE_NONE)
{
    struct backend_request req = {};
    SCOPED_ARENA(arena, 65536);
    SCOPED_REPLY(reply);
    req.shard.v = 1;
    req.call.method = method;
    req.needs = needs;
    return backend_call(b, &req, &arena, &reply);
}

class Features : public ClusterTest
{
  protected:
    void start_at(uint32_t cluster_level, uint32_t program_level_of_third)
    {
        for (auto &n : nodes) {
            n.second->cluster_level = cluster_level;
            n.second->program_level = n.first == 3 ? program_level_of_third : LEVEL_NOW;
        }
        everybody({1, 1, 2, 3}, 5);
        start(nodes[1]->url);
    }
};

} // namespace

TEST(FeatureTable, EachWriteNeedsWhatStorageDemandsOfIt)
{
    const std::set<unsigned> of_nodes = {
        METHOD_PURGE,           METHOD_SUMMARIZE,         METHOD_UIDS_SKIP,       METHOD_KEPT_DROP,
        METHOD_MOVE_STEP,       METHOD_ARRIVE_BEGIN,      METHOD_ARRIVE_EMAIL,    METHOD_ARRIVE_KEEP,
        METHOD_ARRIVE_ROWS,     METHOD_ARRIVE_END,        METHOD_SHARD_FOUND,     METHOD_DIR_ACCOUNT_MOVE,
        METHOD_TRACE_DROP,      METHOD_QUEUE_BEGIN,       METHOD_CROSS_COPY_ADD,  METHOD_CROSS_COPY_FINISH,
        METHOD_AUDIT_DROP,      METHOD_HANDOFF_RELEASE,   METHOD_ACCOUNT_FORWARD, METHOD_REFERRERS_INDEX,
        METHOD_WEBHOOK_ADD,     METHOD_MAIL_COUNTS_CLOSE, METHOD_MAIL_COUNTS_ADD, METHOD_USAGE_MEASURE,
        METHOD_INVITATION_FAIL, METHOD_GRACE_SET};
    for (unsigned m = 1; m <= METHOD_MAX; m++) {
        if (method_is_write(m) && of_nodes.count(m) == 0) {
            const int listed = std::max<int>(feature_of_method((enum method)m), LEVEL_FIRST);
            EXPECT_EQ(std::max<int>(storage_op_level(m, slice_str("")), LEVEL_FIRST), listed) << method_info(m)->name;
        }
    }
}

TEST_F(Features, ACallThatANodesProgramIsTooOldForIsNotSent)
{
    start_at(LEVEL_SIEVE - 1, LEVEL_SIEVE - 1);
    ASSERT_TRUE(eventually([&] { return backend_require(backend, FEATURE_SIEVE, nullptr) == ERR_UNSUPPORTED; }));
    EXPECT_EQ(ERR_UNSUPPORTED, write_of(backend, METHOD_SCRIPT_DELETE));
    EXPECT_EQ(ERR_UNSUPPORTED, write_of(backend, METHOD_ALIAS_SET, FEATURE_SIEVE));
    EXPECT_EQ(0, nodes[1]->calls(METHOD_SCRIPT_DELETE) + nodes[1]->calls(METHOD_ALIAS_SET));
    EXPECT_EQ(OK, write_of(backend, METHOD_INDEX_SET));
    EXPECT_EQ(1, nodes[1]->calls(METHOD_INDEX_SET));
}

TEST_F(Features, TheLeaderDecidesIfAllProgramsKnowTheFeature)
{
    start_at(LEVEL_SIEVE - 1, LEVEL_NOW);
    EXPECT_FALSE(backend_has(backend, FEATURE_SIEVE));
    EXPECT_EQ(OK, write_of(backend, METHOD_SCRIPT_DELETE));
}

TEST_F(ClusterTest, APlainThreadsCallIsRetriedAndFollowsAMovedAccount)
{
    everybody({1, 1, 2, 3}, 5);
    nodes[1]->answer = [tries = 0](const struct rpc_request *, uint64_t *hint) mutable {
        *hint = 3;
        return ++tries == 1 ? ERR_OVERLOAD : ERR_MOVED;
    };
    start(nodes[1]->url);
    ASSERT_TRUE(eventually([&] { return call(3) == 3; }));
    EXPECT_EQ(3u, call_here(1));
    EXPECT_EQ(3u, answered_in);
}
