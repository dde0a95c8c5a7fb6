/* The small parts: lists of numbers, and finding a string. */
extern "C" {
#include "storage/text/text_find.h"
#include "storage/text/text_list.h"
}

#include "tests/unit/storage/text/text_fixture.h"

using namespace text_test;

namespace
{

TEST(TextList, numbers_come_back_whatever_their_gaps)
{
    std::mt19937_64 rnd(1);
    for (int round = 0; round < 2000; round++) {
        std::vector<uint32_t> numbers;
        uint64_t gap = uint64_t{1} << rnd() % 33;
        for (uint64_t v = rnd() % gap, n = rnd() % 200; n > 0 && v <= UINT32_MAX; n--) {
            numbers.push_back(static_cast<uint32_t>(v));
            v += 1 + rnd() % gap * (rnd() % 100 == 0 ? 500 : 1);
        }
        struct buf b;
        buf_init(&b, 1 << 20);
        ASSERT_EQ(OK, text_list_put(numbers.data(), numbers.size(), &b));
        std::vector<uint8_t> exact(buf_slice(&b).p, buf_slice(&b).p + b.len);
        buf_fini(&b);
        std::vector<uint32_t> back;
        uint64_t v;
        for (struct text_list l = text_list_make(slice_make(exact.data(), exact.size())); text_list_next(&l, &v);) {
            back.push_back(static_cast<uint32_t>(v));
        }
        ASSERT_EQ(numbers, back);
    }
}

TEST(TextFind, gives_the_first_place_as_the_standard_library_does)
{
    std::mt19937_64 rnd(1);
    for (int round = 0; round < 20000; round++) {
        std::string letters("ab\0\xff", 2 + rnd() % 3);
        std::string hay = random_text(rnd, letters, rnd() % 100);
        std::string needle = hay.substr(rnd() % (hay.size() + 1), rnd() % 40) + random_text(rnd, letters, 1);
        std::vector<char> exact(hay.begin(), hay.end());
        ASSERT_EQ(std::min(hay.find(needle), hay.size()),
                  text_find(slice_make(exact.data(), exact.size()), view(needle)));
    }
}

} // namespace
