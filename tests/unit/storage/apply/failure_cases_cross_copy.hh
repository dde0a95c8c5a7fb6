/* The cases of failure_test.cc for cross copies: each request of a MOVE of two of Alice's messages to another account
 * of the shard, after those before it. */
#pragma once

#include "tests/unit/storage/apply/cross_copy_rig.h"

namespace cross_copy_test
{

struct FailureCase {
    std::vector<Sent> before;
    Sent request;
    uint64_t later_ms;
};

inline void apply_all(Shard &s, const std::vector<Sent> &requests)
{
    s.level = LEVEL_CROSS_COPY;
    for (const Sent &r : requests) {
        ASSERT_EQ(OK, s.apply_head(s.head_of(r.method, r.account, {}), r.op, r.body).status);
    }
}

inline std::vector<FailureCase> failure_cases(void (*set_up)(Shard &), uint64_t from, uint64_t to)
{
    constexpr size_t added = 4; /* opened, started, and two emails */
    std::vector<FailureCase> all;
    Shard s;
    set_up(s);
    s.level = LEVEL_CROSS_COPY;
    CrossCopy c(s, from, s, to);
    EXPECT_EQ(OK, c.begin(uids({1, 2})));
    EXPECT_EQ(OK, c.finish());
    for (auto r = c.sent.begin(); r != c.sent.end(); ++r) {
        all.push_back({{c.sent.begin(), r}, *r, 0});
    }
    Pb__OpCrossCopyEnd cancel = PB__OP_CROSS_COPY_END__INIT;
    Pb__OpPurge purge = PB__OP_PURGE__INIT;
    cancel.account = purge.account = to;
    cancel.id = bin(c.id);
    all.push_back({all[added].before, {METHOD_CROSS_COPY_END, to, packed(&cancel.base), ""}, 0});
    all.push_back({all[added].before, {METHOD_PURGE, to, packed(&purge.base), ""}, 3600000});
    return all;
}

} // namespace cross_copy_test
