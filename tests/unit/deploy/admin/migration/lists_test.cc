extern "C" {
#include "deploy/admin/readers/lists.h"
}

#include <gtest/gtest.h>

#include <random>

namespace
{

class Lists : public testing::Test
{
  protected:
    struct arena arena;

    void SetUp() override
    {
        arena_init(&arena, 1 << 24);
    }

    void TearDown() override
    {
        arena_fini(&arena);
    }

    /* The UIDs are 1, 2, 3 and so on. */
    struct reader_list with_places(const std::vector<uint32_t> &places)
    {
        struct reader_list list = {};
        list.n = places.size();
        list.messages = static_cast<reader_message *>(arena_calloc(&arena, list.n + 1, sizeof(reader_message)));
        for (uint32_t i = 0; i < list.n; i++) {
            list.messages[i].uid = i + 1;
            list.messages[i].place = places[i];
        }
        return list;
    }

    std::vector<uint32_t> pop3_uids(const struct reader_list &list)
    {
        std::vector<uint32_t> uids;
        for (reader_message **m = lists_pop3_order(&list, &arena); *m != nullptr; m++) {
            uids.push_back((*m)->uid);
        }
        return uids;
    }

    std::vector<uint32_t> reduced(std::vector<uint32_t> places)
    {
        struct reader_list list = with_places(places);
        EXPECT_EQ(OK, lists_places_reduce(&list, &arena));
        for (size_t i = 0; i < list.n; i++) {
            places[i] = list.messages[i].place;
        }
        return places;
    }
};

using Numbers = std::vector<uint32_t>;

TEST_F(Lists, pop3_lists_by_place_and_then_by_uid)
{
    EXPECT_EQ((Numbers{4, 2, 5, 1, 3}), pop3_uids(with_places({0, 7, 0, 1, UINT32_MAX})));
}

TEST_F(Lists, only_messages_out_of_order_keep_a_place)
{
    EXPECT_EQ(Numbers{}, reduced({}));
    EXPECT_EQ((Numbers{0, 0, 0}), reduced({10, 20, 30}));
    EXPECT_EQ((Numbers{0, 0, 1, 0}), reduced({20, 30, 10, 40}));
}

TEST_F(Lists, fewer_places_keep_the_order_and_new_mail_changes_none)
{
    std::mt19937 random(1);
    for (int round = 0; round < 500; round++) {
        Numbers places(random() % 9);
        for (uint32_t &place : places) {
            place = random() % 6;
        }
        Numbers fewer = reduced(places);
        ASSERT_EQ(pop3_uids(with_places(places)), pop3_uids(with_places(fewer)));
        places.push_back(0);
        fewer.push_back(0);
        ASSERT_EQ(fewer, reduced(places));
    }
}

TEST_F(Lists, keywords_count_in_any_order_and_case)
{
    const auto same = [](const char *x, const char *y) {
        reader_message a = {}, b = {};
        a.keywords = x;
        b.keywords = y;
        return lists_same_flags(&a, &b);
    };
    EXPECT_TRUE(same("$Junk work", "Work $junk"));
    EXPECT_TRUE(same(nullptr, ""));
    EXPECT_FALSE(same("work", "work2"));
    EXPECT_FALSE(same("a b", "a"));
    EXPECT_FALSE(same(nullptr, "a"));
}

} // namespace
