/* The grammars of GETMETADATA, SETMETADATA and FILTER, the room that they get, and flags by their names. */
extern "C" {
#include "frontend/imap/session/imap_cmd.h"
#include "frontend/imap/session/imap_flag.h"
#include "frontend/imap_syntax/imap_frame.h"
}

#include "imap_fixture.h"

namespace
{

class ImapMetadata : public ImapTest
{
  protected:
    imap_parsed parse(const std::string &command)
    {
        Text text("a " + command);
        imap_command cmd;
        return imap_command_parse(text.get(), IMAP_STATE_SELECTED, 0, nullptr, &imap_limits_default, &arena, &cmd);
    }
};

const std::string good[] = {
    "GETMETADATA \"\" /shared/comment",
    "GETMETADATA {0}\r\n (/shared \"/Private/a b\")",
    "GETMETADATA (maxsize 0 DEPTH 1) INBOX /private",
    "GETMETADATA INBOX (DEPTH infinity) ({9}\r\n/shared/a)",
    "SETMETADATA INBOX (/shared/a NIL /shared/b \"\" /shared/c {2}\r\nxy)",
    std::string("SETMETADATA \"\" (/private/a ~{3+}\r\nx\0y)", 38),
    "FILTER SIEVE DELIVERY ALL",
    "UID FILTER sieve personal \"a b\" CHARSET UTF-8 UID 1:5 UNSEEN",
    "FILTER SIEVE GLOBAL before 1:*",
    "FILTER SIEVE SCRIPT {5}\r\nkeep; ALL",
};

TEST_F(ImapMetadata, TakesWhatTheGrammarsAllow)
{
    for (const std::string &command : good) {
        EXPECT_EQ(IMAP_PARSED_OK, parse(command)) << command;
    }
}

TEST_F(ImapMetadata, RefusesTheRest)
{
    for (const char *command :
         {"GETMETADATA INBOX", "GETMETADATA INBOX ()", "GETMETADATA INBOX /shared/a /shared/b",
          "GETMETADATA (DEPTH 2) INBOX /shared", "GETMETADATA (MAXSIZE) INBOX /shared", "GETMETADATA (X 1) a /shared",
          "GETMETADATA INBOX \"/shared/*\"", "GETMETADATA INBOX /shared/", "GETMETADATA INBOX /sharedx",
          "SETMETADATA INBOX ()", "SETMETADATA INBOX (/shared \"a\")", "SETMETADATA INBOX (/shared/a b c)",
          "SETMETADATA INBOX (/shared/a ~\"b\")", "SETMETADATA INBOX (/shared//a NIL)",
          "SETMETADATA INBOX (\"/shared/\xc3\xa4\" NIL)", "FILTER OTHER DELIVERY ALL", "FILTER SIEVE ALL",
          "FILTER SIEVE PERSONAL ALL", "FILTER SIEVE DELIVERY RETURN (MIN) ALL"}) {
        EXPECT_EQ(IMAP_PARSED_BAD, parse(command)) << command;
    }
}

/* The sanitizer watches the end of each piece. */
TEST_F(ImapMetadata, ACutSetIsNeverTaken)
{
    for (const std::string &command : good) {
        for (size_t n = 0; n < command.size(); n++) {
            imap_parsed got = parse(command.substr(0, n));
            EXPECT_TRUE(command[0] != 'S' || got != IMAP_PARSED_OK) << command.substr(0, n);
        }
    }
    EXPECT_EQ(IMAP_PARSED_MORE, parse("SETMETADATA INBOX (/shared/a ~{3}\r\n"));
}

TEST_F(ImapMetadata, TheRoomOfAScriptIsNotForTheSearch)
{
    std::string large = "{100000}\r\n" + std::string(100000, '#');
    EXPECT_EQ(IMAP_PARSED_OK, parse("FILTER SIEVE SCRIPT " + large + " ALL"));
    EXPECT_EQ(IMAP_PARSED_BAD, parse("FILTER SIEVE DELIVERY BODY " + large));
}

TEST_F(ImapMetadata, AFrameIsWideForOneCommand)
{
    imap_frame f;
    imap_frame_init(&f, 10);
    imap_frame_widen(&f, 10);
    for (imap_frame_status want : {IMAP_FRAME_DONE, IMAP_FRAME_TOO_LONG}) {
        size_t n;
        imap_frame_status status;
        EXPECT_EQ(OK, imap_frame_feed(&f, S(std::string(20, 'x') + "\r\n"), &n, &status));
        EXPECT_EQ(want, status);
        imap_frame_next(&f);
    }
    imap_frame_fini(&f);
}

TEST_F(ImapMetadata, FlagsOfARowGetTheirNames)
{
    std::vector<char *> names;
    for (int i = 0; i < IMAP_KEYWORDS_MAX; i++) {
        names.push_back(arena_printf(&arena, "k%d", i));
    }
    uint8_t overflow[IMAP_OVERFLOW_BYTES] = {1};
    overflow[(1023 - 55) / 8] = 1 << (1023 - 55) % 8;
    auto text = [&](uint64_t bits) {
        imap_flags flags;
        const char *words = "";
        EXPECT_EQ(OK, imap_flags_of(bits, overflow, {0, names.data(), names.size()}, &arena, &flags));
        EXPECT_EQ(OK, imap_flags_text(&flags, &arena, &words));
        return std::string(words);
    };
    EXPECT_EQ("", text(0));
    EXPECT_EQ("\\Answered \\Draft k0 k54", text(FLAG_ANSWERED | FLAG_DRAFT | 1u << 8 | UINT64_C(1) << 62));
    EXPECT_EQ("k55 k1023", text(FLAG_OVERFLOW));
}

} // namespace
