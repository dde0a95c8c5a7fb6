#include "tests/unit/frontend/filter/milter_wire.hh"

#include <gtest/gtest.h>

namespace
{

using namespace std::string_literals;
using Words = std::vector<std::string>;

std::string packet(const std::string &bytes)
{
    return "\0\0"s + static_cast<char>(bytes.size() >> 8) + static_cast<char>(bytes.size()) + bytes;
}

std::string reply(const std::string &text)
{
    return milter_parse(packet("y" + text + '\0'), 1000).at(0);
}

} // namespace

TEST(MilterPacket, PacketsMayArriveInAnyPieces)
{
    std::string input;
    for (const std::string &bytes : {"O\0\0\0\6\0\0\0\1\0\0\4\0more"s, "p"s, "s"s, "hA\0b\0"s, "i\0\0\0\2C\0d\n e\0"s,
                                     "m\0\0\0\1F\0\0"s, "bx\0y"s, "qwhy\0"s, "+<a@b>\0"s, "-<c@d>\0"s, "d"s, "a"s}) {
        input += packet(bytes);
    }
    const Words want = {"options 6 1024",   "progress",     "skip",       "insert 4294967295 A b",
                        "insert 2 C d\n e", "change 1 F",   "body x\0y"s, "quarantine why",
                        "envelope",         "delete <c@d>", "discard",    "accept"};
    for (size_t piece = 1; piece <= input.size(); piece++) {
        ASSERT_EQ(milter_parse(input + "\0\0\0\2c"s, piece), want) << piece;
    }
}

TEST(MilterPacket, WhatIsMalformedIsRefused)
{
    for (const std::string &input : {packet(""), packet("Z"), packet("O\0\0\0\6"s), packet("hA\0b"s), packet("m\0\0"s),
                                     packet("qwhy"), packet("y250 ok\0"s), packet("y5\0"s), "220 ready\r\n"s}) {
        EXPECT_EQ(milter_parse(input, 1), Words{"bad"}) << testing::PrintToString(input);
    }
}

TEST(MilterPacket, AReplyBecomesOneLineThatFitsItsCode)
{
    EXPECT_EQ(reply("554 5.7.9 50%% off, 5% more"), "reject 554 5.7.9 50% off, 5% more");
    EXPECT_EQ(reply("550-5.1.1 one\r\n550 5.1.1 two"), "reject 550 5.1.1 one two");
    EXPECT_EQ(reply("450 5.2.0 wait"), "defer 450 4.2.0 wait");
    EXPECT_EQ(reply("421 go\r250 \xff"), "defer 451 4.7.1 go 250 ?");
    EXPECT_EQ(reply("550"), "reject 550 5.7.1 refused by a filter");
    EXPECT_EQ(reply("550 " + std::string(500, 'x')), "reject 550 5.7.1 " + std::string(FILTER_TEXT_BYTES - 1, 'x'));
}
