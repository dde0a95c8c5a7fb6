extern "C" {
#include "proto/message/compose.h"
}

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

extern "C" {
#include "proto/base/scope.h"
#include "proto/message/message.h"
}

namespace
{

struct slice bytes_of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

std::string string_of(const struct buf &b)
{
    return b.len == 0 ? "" : std::string(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
}

std::string composed(enum err (*compose)(struct buf *, struct slice), const std::string &text, const char *before = "")
{
    SCOPED_BUF(out, 1 << 20);
    EXPECT_EQ(OK, buf_append_str(&out, before));
    EXPECT_EQ(OK, compose(&out, bytes_of(text)));
    return string_of(out);
}

std::string one_line(const std::string &text, size_t characters_max = 100)
{
    SCOPED_BUF(out, 1 << 20);
    EXPECT_EQ(OK, msg_compose_line(&out, bytes_of(text), characters_max));
    return string_of(out);
}

std::string random_text(std::mt19937 &rng, const std::vector<std::string> &pieces)
{
    std::string text;
    for (size_t n = rng() % 120; n > 0; n--) {
        text += pieces[rng() % pieces.size()];
    }
    return text;
}

// Of a text that must be printable ASCII in lines that end with CRLF.
size_t longest_line(const std::string &text)
{
    size_t longest = 0;
    for (size_t at = 0, end; at < text.size(); at = end + 2) {
        end = std::min(text.find("\r\n", at), text.size());
        longest = std::max(longest, end - at);
        for (size_t i = at; i < end; i++) {
            EXPECT_TRUE((text[i] >= ' ' && text[i] < 0x7f) || text[i] == '\t') << text;
        }
    }
    return longest;
}

TEST(Compose, a_line_has_no_control_character_and_is_cut_between_characters)
{
    EXPECT_EQ("a b c d", one_line(std::string(" a\r\n\tb\0c\xc2\x85 d\n", 13)));
    EXPECT_EQ("a\xef\xbf\xbdz", one_line("a\xffz"));
    EXPECT_EQ("äöü", one_line("äöü ", 3));
    EXPECT_EQ("äö…", one_line("äöüß", 3));
    EXPECT_EQ("äö…", one_line("äöü ß", 3));
}

TEST(Compose, text_is_encoded_only_if_it_must_be)
{
    EXPECT_EQ("Subject: Out of office", composed(msg_compose_text, "Out of office", "Subject:"));
    EXPECT_EQ("Subject: =?utf-8?b?w6Q=?=", composed(msg_compose_text, "ä", "Subject:"));
    EXPECT_EQ("Subject: =?utf-8?b?PT94?=", composed(msg_compose_text, "=?x", "Subject:"));
    EXPECT_EQ("To: \"A \\\"B\\\\\"", composed(msg_compose_phrase, "A \"B\\", "To:"));
    EXPECT_EQ("To:", composed(msg_compose_phrase, "", "To:"));
    EXPECT_GE(76u, longest_line(composed(msg_compose_text, std::string(2000, 'x'), "Subject:")));
}

TEST(Compose, any_text_stays_in_its_field_and_is_read_back)
{
    const std::vector<std::string> kinds[] = {{"word ", "longer-word ", "x "},
                                              {"word ", "x\r\nBcc: y", "x\n"},
                                              {"a", " ", "ä", "日", "😀", "\r\nBcc: x", "\n", "=?", "?=", "\t"}};
    std::mt19937 rng(1);
    for (int round = 0; round < 400; round++) {
        std::string text = random_text(rng, kinds[round % 3]) + ".";
        std::string field = composed(msg_compose_text, text, "Subject:") + "\r\n";
        struct slice rest = bytes_of(field), name, value, line;
        SCOPED_BUF(read, 1 << 20);
        ASSERT_TRUE(msg_header_next(&rest, &name, &value, &line));
        ASSERT_EQ(0u, rest.n) << field;
        ASSERT_EQ(OK, msg_header_decode(slice_trim(value), &read));
        ASSERT_EQ(text, string_of(read));
        ASSERT_GE(76u, longest_line(field));
    }
}

TEST(Compose, any_body_is_read_back_from_quoted_printable)
{
    EXPECT_EQ("a=3Db=20\r\n=C3=A4=0Dx\r\n", composed(msg_compose_quoted_printable, "a=b \nä\rx"));
    std::mt19937 rng(2);
    for (int round = 0; round < 400; round++) {
        std::string text =
            random_text(rng, {"some words", " ", "\t", "=", "ä", "\xff", std::string(1, '\0'), "\rx", "\r\n"}) + "\r\n";
        std::string body = composed(msg_compose_quoted_printable, text);
        struct msg_decoder *decoder;
        SCOPED_BUF(read, 1 << 20);
        ASSERT_EQ(OK, msg_decoder_new(MSG_ENC_QP, nullptr, &decoder));
        EXPECT_EQ(OK, msg_decoder_feed(decoder, bytes_of(body), &read));
        EXPECT_EQ(OK, msg_decoder_finish(decoder, &read));
        msg_decoder_free(decoder);
        ASSERT_EQ(text, string_of(read));
        ASSERT_GE(76u, longest_line(body));
    }
}

} // namespace
