extern "C" {
#include "proto/base/hex.h"
}

#include <gtest/gtest.h>

#include <cctype>
#include <cstdio>

TEST(Hex, EveryByteHasTheValueThatTheCLibraryGivesIt)
{
    for (int c = 0; c < 256; c++) {
        const char text[] = {static_cast<char>(c), 0};
        EXPECT_EQ(hex_value(static_cast<uint8_t>(c)), isxdigit(c) ? strtol(text, nullptr, 16) : -1) << c;
    }
}

TEST(Hex, EveryOctetIsWrittenAsPrintfDoesAndReadInBothCases)
{
    for (unsigned v = 0; v < 256; v++) {
        const uint8_t octet = static_cast<uint8_t>(v);
        char want[5];
        char got[5] = {0, 0, hex_upper(v >> 4), hex_upper(v), 0};
        uint8_t back[2];
        snprintf(want, sizeof(want), "%02x%02X", v, v);
        hex_encode(slice_make(&octet, 1), got);
        ASSERT_STREQ(got, want);
        ASSERT_TRUE(hex_decode(slice_str(got), back));
        EXPECT_EQ(back[0], octet);
        EXPECT_EQ(back[1], octet);
    }
}

TEST(Hex, AnOctetNeedsTwoDigitsWithinTheText)
{
    uint8_t out[2];
    EXPECT_EQ(hex_octet(slice_str("%4a"), 1), 0x4a);
    EXPECT_EQ(hex_octet(slice_make("%4a", 2), 1), -1);
    EXPECT_EQ(hex_octet(slice_str("%4a"), 3), -1);
    for (const char *text : {"a", "abc", "g0", "0g", "00 0"}) {
        EXPECT_FALSE(hex_decode(slice_str(text), out)) << text;
    }
}
