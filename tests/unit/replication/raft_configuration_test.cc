extern "C" {
#include "replication/raft/raft_configuration.h"
#include "proto/base/mem.h"
}

#include "sole_configuration.h"

namespace
{

/* As the volume asks: ERR_CORRUPT, or whether the node is the only voter. */
enum err check(const void *p, size_t n, struct node_id node, bool *out_sole)
{
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    size_t count = 0;
    enum err e = raft_configuration_get(slice_make(p, n), servers, &count);
    *out_sole = e == OK && raft_configuration_is_sole(servers, count, node);
    return e;
}

TEST(RaftConfiguration, OnlyTheOwnNodeAsOnlyVoterIsSole)
{
    std::string conf = sole();
    bool is_sole = false;
    struct node_id other = {8};
    ASSERT_EQ(check(conf.data(), conf.size(), NODE, &is_sole), OK);
    EXPECT_TRUE(is_sole);
    ASSERT_EQ(check(conf.data(), conf.size(), other, &is_sole), OK);
    EXPECT_FALSE(is_sole);
}

TEST(RaftConfiguration, RefusesEveryTruncationAndSurvivesEveryFlippedBit)
{
    std::string conf = sole();
    bool is_sole = false;
    size_t meaningful = 1 + 8 + 8 + 2 + 1; /* format, count, id, "7", role; the rest is padding */
    for (size_t n = 0; n < meaningful; n++) {
        std::vector<uint8_t> cut(conf.begin(), conf.begin() + static_cast<long>(n));
        EXPECT_EQ(check(cut.data(), n, NODE, &is_sole), ERR_CORRUPT) << n;
    }
    for (size_t bit = 0; bit < conf.size() * 8; bit++) {
        std::vector<uint8_t> flipped(conf.begin(), conf.end());
        flipped[bit / 8] ^= static_cast<uint8_t>(1 << bit % 8);
        enum err e = check(flipped.data(), flipped.size(), NODE, &is_sole);
        EXPECT_TRUE(e == OK || e == ERR_CORRUPT);
    }
    conf += std::string(8, '\0');
    EXPECT_EQ(check(conf.data(), conf.size(), NODE, &is_sole), ERR_CORRUPT);
}

} // namespace
