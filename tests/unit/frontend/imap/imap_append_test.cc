#include "imap_fixture.h"

extern "C" {
#include "frontend/imap/append/imap_append_parse.h"
#include "frontend/imap/append/imap_url.h"
}

namespace
{

class ImapAppend : public ImapTest
{
  protected:
    /* The steps of the lines, with "|" behind each line; "BAD" ends them. */
    std::string steps(const std::vector<std::string> &lines, bool single = false)
    {
        static const char *const forms[] = {"text", "binary", "utf8"};
        imap_append_grammar g = {};
        std::string out;
        g.single = single;
        for (const std::string &line : lines) {
            imap_cursor c = cursor(line);
            imap_append_step *s;
            if (!imap_parse_append_line(&c, &g, &s)) {
                return out + "BAD";
            }
            for (; s != nullptr; s = s->next) {
                if (s->kind == IMAP_APPEND_MESSAGE) {
                    out += "message(" + std::to_string(s->flags.system) + "," + std::to_string(s->internal_s) + ") ";
                } else if (s->kind == IMAP_APPEND_URL) {
                    out += "url=" + str(s->url) + " ";
                } else {
                    out += (s->kind == IMAP_APPEND_TEXT ? forms[s->form] : "url") + std::to_string(s->bytes);
                    out += s->sync ? "" : "+";
                }
            }
            out += "|";
        }
        return out;
    }

    std::string url(const std::string &text)
    {
        imap_url u;
        if (imap_url_parse(Text(text).get(), &arena, &u) != OK) {
            return "bad";
        }
        std::string out = std::string(u.mailbox == nullptr ? "-" : u.mailbox) + " " + std::to_string(u.uidvalidity) +
                          " " + std::to_string(u.uid) + " " + std::to_string(u.section->n_part);
        for (size_t i = 0; i < u.section->n_names; i++) {
            out += " " + str(u.section->names[i]);
        }
        if (u.section->partial) {
            out += " <" + std::to_string(u.section->from) + "." + std::to_string(u.section->length) + ">";
        }
        return out;
    }
};

TEST_F(ImapAppend, EachMessageHasItsOwnFlagsAndDate)
{
    EXPECT_EQ(
        "message(8,60) text5|message(0,0) binary6+|message(2,0) utf87||",
        steps({" (\\Seen) \"01-Jan-1970 00:01:00 +0000\" {5}\r\n", " ~{6+}\r\n", " (\\Flagged) utf8 (~{7}\r\n", ")"}));
}

TEST_F(ImapAppend, CatenateGoesOnBehindLiterals)
{
    EXPECT_EQ("message(0,0) url=/a/;UID=1 text1|url2+|utf83|url=b binary0|message(0,0) url=c |",
              steps({" CATENATE (URL /a/;UID=1 TEXT {1}\r\n", " url {2+}\r\n", " UTF8 (~{3}\r\n",
                     ") URL \"b\" TEXT ~{0}\r\n", ") catenate (URL c)"}));
}

TEST_F(ImapAppend, WhatTheGrammarLacksIsBad)
{
    for (const char *line :
         {"", " ", " \"x\"", " CATENATE ()", " CATENATE (URL a", " CATENATE URL a", " CATENATE (TEXT \"a\")",
          " CATENATE (URL a) x", " UTF8 ~{1}\r\n", " {1}", " ~~{1}\r\n", " () () {1}\r\n"}) {
        EXPECT_EQ("BAD", steps({line})) << line;
    }
    for (const char *line : {" x", "x", ")", "{1}"}) {
        EXPECT_EQ("message(0,0) text1|BAD", steps({" {1}\r\n", line})) << line;
    }
    EXPECT_EQ("message(0,0) utf81|BAD", steps({" UTF8 (~{1}\r\n", ""}));
    EXPECT_EQ("message(0,0) text1|BAD", steps({" CATENATE (TEXT {1}\r\n", ""}));
    EXPECT_EQ("message(0,0) text1|BAD", steps({" {1}\r\n", " {1}\r\n"}, true));
}

TEST_F(ImapAppend, UrlsNameAMessageOrAPartOfIt)
{
    EXPECT_EQ("Drafts 385759045 20 1", url("/Drafts;UIDVALIDITY=385759045/;UID=20/;section=1.MIME"));
    EXPECT_EQ("a b/\xc3\xa4; 0 4294967295 0", url("/a%20b/%C3%a4%3B/;uid=4294967295"));
    EXPECT_EQ("a/b 0 1 0 <0.4294967295>", url("a/b/;UID=1/;PARTIAL=0"));
    EXPECT_EQ("- 0 2 2 To Cc <3.4>", url(";UID=2/;SECTION=1.2.HEADER.FIELDS%20(To%20Cc)/;PARTIAL=3.4"));
    EXPECT_EQ("- 0 2 0", url("/;UID=2"));
}

TEST_F(ImapAppend, OtherUrlsAreRefused)
{
    for (const char *text : {"",
                             "/",
                             "/a",
                             "/a;UID=1",
                             "/a/;UID=0",
                             "/a/;UID=4294967296",
                             "/a/;UID=1x",
                             "/a;UIDVALIDITY=0/;UID=1",
                             ";UIDVALIDITY=1/;UID=1",
                             "imap://u@h/a/;UID=1",
                             "//h/a/;UID=1",
                             "/a%/;UID=1",
                             "/a%00/;UID=1",
                             "/a/;UID=1/;SECTION=",
                             "/a/;UID=1/;SECTION=0",
                             "/a/;UID=1/;SECTION=MIME",
                             "/a/;UID=1/;SECTION=1%5D%3C0.1%3E",
                             "/a/;UID=1/;PARTIAL=1.0",
                             "/a/;UID=1/;PARTIAL=1/;SECTION=1",
                             "/a/;UID=1;URLAUTH=anonymous",
                             "/a?ALL"}) {
        EXPECT_EQ("bad", url(text)) << text;
    }
}

TEST_F(ImapAppend, ABadUrlCannotEndItsResponseCode)
{
    EXPECT_STREQ("BADURL /a%5D b%0D%0A%FF", imap_url_bad_code(S("/a] b\r\n\xff"), &arena));
    EXPECT_STREQ("BADURL \"\"", imap_url_bad_code(S(""), &arena));
}

} // namespace
