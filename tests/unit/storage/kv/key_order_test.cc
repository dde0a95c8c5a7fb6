extern "C" {
#include "storage/kv/key_order.h"
}

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

/* Volumes were written in this order. The vectors have their exact sizes, so that ASan sees a read beyond a key. */
TEST(KeyOrder, is_that_of_the_bytes_at_every_length_and_place)
{
    std::vector<std::vector<uint8_t>> keys;
    for (size_t n = 1; n <= 26; n++) {
        keys.emplace_back(n, 0x7f);
        for (size_t at = 0; at < n; at++) {
            keys.emplace_back(n, 0x7f)[at] = (n + at) % 2 == 0 ? 0x80 : 0;
        }
    }
    for (const auto &a : keys) {
        for (const auto &b : keys) {
            const int order = key_order(slice_make(a.data(), a.size()), slice_make(b.data(), b.size()));
            ASSERT_EQ((a > b) - (a < b), std::clamp(order, -1, 1));
        }
    }
}
