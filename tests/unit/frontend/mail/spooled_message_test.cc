extern "C" {
#include "frontend/mail/spool/spooled_message.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

slice view(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

struct Held : testing::Test {
    spool_place place{nullptr, 4 * 1024 * 1024, 0};
    spooled_message h{};
    std::string body; /* as spooled_write has told it */

    Held()
    {
        spooled_init(&h, &place);
    }
    ~Held() override
    {
        spooled_fini(&h);
        EXPECT_EQ(0u, place.bytes);
    }

    err write(const std::string &text)
    {
        slice behind{};
        err e = spooled_write(&h, view(text), &behind);
        body.append(reinterpret_cast<const char *>(behind.p), behind.n);
        return e;
    }

    void begin(const std::string &text)
    {
        spooled_fini(&h);
        spooled_init(&h, &place);
        body.clear();
        ASSERT_EQ(OK, write(text));
    }

    std::string all()
    {
        std::string text;
        buf room;
        slice piece{};
        buf_init(&room, SPOOLED_PIECE_BYTES);
        do {
            EXPECT_EQ(OK, spooled_read(&h, text.size(), &room, &piece));
            EXPECT_LE(piece.n, size_t{SPOOLED_PIECE_BYTES});
            text.append(reinterpret_cast<const char *>(piece.p), piece.n);
        } while (piece.n > 0);
        buf_fini(&room);
        EXPECT_EQ(text.size(), spooled_bytes(&h));
        return text;
    }
};

TEST_F(Held, TheBodyBeginsBehindTheFirstEmptyLineAtEverySplit)
{
    const std::pair<std::string, std::string> cases[] = {{"A: 1\r\n \r\nB: 2\r\n\r\n", "\r\ntext\r\n\r\nmore"},
                                                         {"\r\n", "A: 1\r\n\r\n"},
                                                         {"A: 1\r\n\r\n", ""},
                                                         {"A: 1\r\nB: 2", ""}};
    for (const auto &[head, rest] : cases) {
        std::string text = head + rest;
        for (size_t at = 0; at <= text.size(); at++) {
            begin(text.substr(0, at));
            ASSERT_EQ(OK, write(text.substr(at)));
            EXPECT_EQ(rest, body) << at;
            EXPECT_EQ(text, all()) << at;
        }
    }
}

TEST_F(Held, ALargeBodyComesBackFromItsFileAndTakesLittleMemory)
{
    std::string text = "A: 1\r\n\r\n";
    for (int i = 0; text.size() < 3 * SPOOL_MEMORY_BYTES + 17; i++) {
        text += std::to_string(i) + "\r\n";
    }
    begin(text);
    EXPECT_EQ(3u * SPOOL_MEMORY_BYTES, place.bytes);
    EXPECT_LE(h.body.memory.cap, size_t{SPOOL_MEMORY_BYTES});
    EXPECT_EQ(text, all());
}

TEST_F(Held, APlaceWithoutRoomRefuses)
{
    begin("\r\n");
    EXPECT_FALSE(spool_place_low(&place));
    EXPECT_EQ(ERR_FULL, write(std::string(5 * 1024 * 1024, 'x')));
    EXPECT_TRUE(spool_place_low(&place));
    EXPECT_LE(place.bytes, place.bytes_max);
}

TEST_F(Held, AHeaderThatIsTooLongLosesNothingAndGetsNewFieldsBeforeTheCut)
{
    std::string rest = "B: " + std::string(SPOOLED_HEADER_BYTES_MAX, 'x') + "\r\n\r\ntext\r\n";
    begin("A: 1\r\n" + rest);
    EXPECT_EQ(SPOOLED_CUT, h.state);
    EXPECT_EQ("", body);
    ASSERT_EQ(OK, spooled_field_insert(&h, SPOOLED_LAST, slice_str("N"), slice_str("new")));
    EXPECT_TRUE("A: 1\r\nN: new\r\n" + rest == all());
}

TEST_F(Held, FieldsAreInsertedReplacedAndRemoved)
{
    begin("A: 1\r\nb: 2\r\n more\r\nB : 3\r\n\r\nB: text\r\n");
    ASSERT_EQ(OK, spooled_field_insert(&h, 0, slice_str("First"), slice_str("x")));
    ASSERT_EQ(OK, spooled_field_insert(&h, SPOOLED_LAST, slice_str("Last"), slice_str("y")));
    ASSERT_EQ(OK, spooled_field_replace(&h, slice_str("B"), 2, slice_str("4")));
    ASSERT_EQ(OK, spooled_field_replace(&h, slice_str("A"), 2, slice_str("5")));
    spooled_field_remove(&h, slice_str("B"), 1);
    EXPECT_EQ("First: x\r\nA: 1\r\nB: 4\r\nLast: y\r\nA: 5\r\n\r\nB: text\r\n", all());
    spooled_field_remove(&h, slice_str("a"), 0);
    EXPECT_EQ("First: x\r\nB: 4\r\nLast: y\r\n\r\nB: text\r\n", all());
}

TEST_F(Held, ANewFieldStaysOneFieldOfTheHeader)
{
    begin("\r\ntext");
    ASSERT_EQ(OK, spooled_field_insert(&h, SPOOLED_LAST, slice_str("A"), slice_str("1\n\nFrom: x\r\n 2\r3\r\n")));
    EXPECT_EQ("A: 1\r\n\tFrom: x\r\n 2\r\n\t3\r\n\r\ntext", all());
    EXPECT_EQ(ERR_INVAL, spooled_field_insert(&h, 0, slice_str("A\r\nB"), slice_str("1")));
    EXPECT_EQ(ERR_INVAL, spooled_field_insert(&h, 0, slice_str(""), slice_str("1")));
    begin("A: 1\r\nno field\r\nB: 2");
    ASSERT_EQ(OK, spooled_field_insert(&h, SPOOLED_LAST, slice_str("N"), slice_str("new")));
    EXPECT_EQ("A: 1\r\nN: new\r\nno field\r\nB: 2", all());
}

} // namespace
