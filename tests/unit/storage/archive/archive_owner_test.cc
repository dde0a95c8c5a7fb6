#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "proto/base/scope.h"
#include "storage/archive/archive_buckets.h"
}

TEST(ArchiveOwner, a_damaged_object_is_not_reported_as_another_cluster)
{
    struct bucket damaged = {};
    damaged.get = [](struct bucket *, const char *, struct buf *out, struct buf *) {
        return buf_append_str(out, "junk");
    };
    const struct archive_buckets buckets = {1, {&damaged}};
    const struct u128 cluster = {{1}};
    struct archive_claim claim = {};
    SCOPED_BUF(why, 1000);
    EXPECT_EQ(ERR_AUTHZ, archive_claim_read(&buckets, &cluster, &claim, &why));
    const std::string text((const char *)buf_slice(&why).p, why.len);
    EXPECT_NE(text.find("is damaged"), std::string::npos) << text;
}
