extern "C" {
#include "storage/method/read.h"
}

#include "tests/unit/storage/apply/shard.h"

/* Every second one of n messages. */
static void set_gaps(struct uidset *set, uint32_t n)
{
    for (uint32_t uid = 1; uid < 2 * n; uid += 2) {
        ASSERT_EQ(OK, uidset_add(set, uid));
    }
}

TEST(MethodPages, AnyNumberOfGapsGoesInPagesThatFit)
{
    struct uidset all;
    struct arena arena;
    std::vector<uint32_t> got;
    uint32_t from = 0;
    int pages = 0;
    uidset_init(&all);
    arena_init(&arena, 1 << 24);
    set_gaps(&all, 300000);
    do {
        ProtobufCBinaryData page;
        ASSERT_EQ(OK, method_pack_uids_page(&arena, &all, from, 100000, &page, &from));
        EXPECT_LE(page.len, 100000u);
        std::vector<uint32_t> part = shard_test::uid_list(shard_test::str(page));
        got.insert(got.end(), part.begin(), part.end());
        pages++;
    } while (from != 0 && pages < 100);
    EXPECT_EQ(7, pages);
    ASSERT_EQ(300000u, got.size());
    EXPECT_EQ(599999u, got.back());
    arena_fini(&arena);
    uidset_fini(&all);
}
