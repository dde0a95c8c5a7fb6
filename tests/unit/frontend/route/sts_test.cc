#include <gtest/gtest.h>

extern "C" {
#include "frontend/route/sts_policy.h"
#include "proto/base/scope.h"
}

namespace
{

TEST(StsPolicy, the_first_of_a_field_counts_and_a_star_is_one_label)
{
    sts_policy p;
    ASSERT_EQ(OK, sts_policy_parse(slice_str("version: STSv1\r\nmx: MX.a.test \nnew: x\nmode:enforce\nmode: none\n"
                                             "max_age: 9999999999\nmx: *.b.test"),
                                   &p));
    EXPECT_EQ(STS_MODE_ENFORCE, p.mode);
    EXPECT_EQ(uint32_t{STS_AGE_S_MAX}, p.max_age_s);
    EXPECT_TRUE(sts_policy_covers(&p, "mx.a.test"));
    EXPECT_TRUE(sts_policy_covers(&p, "x.b.test"));
    for (const char *host : {"a.test", "b.test", "xb.test", "y.x.b.test", "mx.a.test.c.test", "x"}) {
        EXPECT_FALSE(sts_policy_covers(&p, host)) << host;
    }
}

TEST(StsPolicy, needs_all_its_fields)
{
    sts_policy p;
    EXPECT_EQ(OK, sts_policy_parse(slice_str("version: STSv1\nmode: none\nmax_age: 0"), &p));
    for (const char *bad : {"", "version: STSv2\nmode: none\nmax_age: 1", "version: STSv1\nmode: enforce\nmax_age: 1",
                            "version: STSv1\nmode: strict\nmax_age: 1\nmx: a", "version: STSv1\nmode: none"}) {
        EXPECT_EQ(ERR_INVAL, sts_policy_parse(slice_str(bad), &p)) << bad;
    }
}

std::string id_in(const std::vector<std::string> &texts)
{
    std::vector<dns_record> records(texts.size());
    for (size_t i = 0; i < texts.size(); i++) {
        records[i].data = slice_str(texts[i].c_str());
    }
    dns_answer txt = {"", false, false, 0, records.data(), records.size()};
    slice id = sts_announced_id(&txt);
    return std::string(id.p, id.p + id.n);
}

TEST(StsPolicy, is_announced_by_exactly_one_valid_record)
{
    EXPECT_EQ("20T1", id_in({"v=spf1 -all", "v=STSv1 ; x=y; id=20T1;"}));
    EXPECT_EQ("", id_in({"v=STSv1; id=1", "v=STSv1; id=2"}));
    EXPECT_EQ("", id_in({"id=1; v=STSv1"}));
    EXPECT_EQ("", id_in({"v=STSv1; id=a b"}));
    EXPECT_EQ("", id_in({"v=STSv1; id=" + std::string(33, '1')}));
}

} // namespace
