#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "proto/base/scope.h"
#include "storage/archive/archive_buckets.h"
}

namespace
{

/* A bucket that stores only the object `owner`. */
struct OwnerBucket : bucket {
    std::string owner;

    OwnerBucket() : bucket{}
    {
        get = [](struct bucket *b, const char *, struct buf *out, struct buf *) {
            const std::string &text = static_cast<OwnerBucket *>(b)->owner;
            return text.empty() ? ERR_NOTFOUND : buf_append_str(out, text.c_str());
        };
        put = [](struct bucket *b, const char *, struct slice bytes, struct buf *) {
            static_cast<OwnerBucket *>(b)->owner.assign(bytes.p, bytes.p + bytes.n);
            return OK;
        };
    }
};

class ArchiveOwner : public testing::Test
{
  protected:
    std::string reason_for_refusal()
    {
        struct archive_claim found = {};
        SCOPED_BUF(why, 1000);
        EXPECT_EQ(ERR_AUTHZ, archive_claim_read(&buckets, &ours.cluster, &found, &why));
        return std::string(reinterpret_cast<const char *>(buf_slice(&why).p), why.len);
    }

    OwnerBucket store;
    const struct archive_buckets buckets = {1, {&store}};
    const struct archive_claim ours = {{{1}}, 1000, false};
};

TEST_F(ArchiveOwner, a_damaged_object_is_not_reported_as_another_cluster)
{
    store.owner = "junk";
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "is damaged", reason_for_refusal());
}

TEST_F(ArchiveOwner, the_claim_of_another_cluster_is_reported_and_not_overwritten)
{
    const struct archive_claim theirs = {{{2}}, 500, false};
    char id[33];
    SCOPED_BUF(why, 1000);
    u128_hex(&theirs.cluster, id);
    ASSERT_EQ(OK, archive_claim_write(&buckets, &theirs, false, &why));
    EXPECT_EQ(ERR_AUTHZ, archive_claim_write(&buckets, &ours, false, &why));
    EXPECT_PRED_FORMAT2(testing::IsSubstring, std::string("claimed by another cluster, ") + id, reason_for_refusal());
}

} // namespace
