#include <gtest/gtest.h>

extern "C" {
#include "frontend/source/source_name.h"
#include "frontend/source/source_search.h"
#include "proto/base/mem.h"
}

#include "tests/unit/frontend/source/dialogue_run.h"

namespace
{

using namespace dialogue_test;

const std::string kMaster = "YWxpY2UAbW92ZXIAc2VjcmV0"; /* alice NUL mover NUL secret */
const std::string kImapGreeting = "* OK [CAPABILITY IMAP4rev1 AUTH=PLAIN] hello\r\n";
const std::string kImapWithTls = "* OK [CAPABILITY IMAP4rev1 STARTTLS] hello\r\npb OK go\r\n"
                                 "* CAPABILITY IMAP4rev1 ID AUTH=PLAIN\r\npb OK\r\n"
                                 "* ID (\"name\" {9}\r\npb NO x\r\n)\r\npb OK\r\n+ \r\n"
                                 "* OK [ALERT] pay\r\npb OK [CAPABILITY IMAP4rev1 SORT] Logged in\r\n";

/* The outcome, which is the same at every split and byte by byte. */
Outcome talk(const Wish &wish, const std::string &server)
{
    Outcome whole = run(wish, server, server.size(), 1);
    for (size_t at = 0; at < server.size(); at++) {
        EXPECT_TRUE(whole == run(wish, server, at, server.size())) << at;
    }
    EXPECT_TRUE(whole == run(wish, server, 0, 1));
    return whole;
}

TEST(SourceDialogue, imap_starts_tls_names_the_client_and_logs_in_as_the_master)
{
    Outcome o = talk({&source_imap, PB__SOURCE__TLS__VERIFY}, kImapWithTls + "* 3 EXISTS\r\n");
    EXPECT_TRUE(o.logged_in);
    EXPECT_EQ("pb STARTTLS\r\n<TLS>pb CAPABILITY\r\n"
              "pb ID (\"x-originating-ip\" \"192.0.2.1\" \"x-originating-port\" \"4711\")\r\n"
              "pb AUTHENTICATE PLAIN\r\n" +
                  kMaster + "\r\n",
              o.sent);
    EXPECT_EQ("* OK [ALERT] pay\r\n* CAPABILITY IMAP4rev1 SORT\r\n", o.answer);
    EXPECT_EQ(kImapWithTls.size(), o.consumed) << "what follows belongs to the client";
}

TEST(SourceDialogue, imap_asks_for_capabilities_that_the_answer_lacks)
{
    Outcome o = talk({&source_imap}, kImapGreeting + "+ \r\npb OK in\r\n* CAPABILITY IMAP4rev1 ACL\r\npb OK\r\n");
    EXPECT_EQ("pb AUTHENTICATE PLAIN\r\n" + kMaster + "\r\npb CAPABILITY\r\n", o.sent);
    EXPECT_EQ("* CAPABILITY IMAP4rev1 ACL\r\n", o.answer);
}

TEST(SourceDialogue, pop3_starts_tls_names_the_client_and_logs_in)
{
    Outcome o =
        talk({&source_pop3, PB__SOURCE__TLS__MAY},
             "+OK [XCLIENT] hi\r\n+OK\r\nSTLS\r\n.\r\n+OK\r\n+OK\r\nSASL PLAIN\r\n.\r\n+OK\r\n+ \r\n+OK in\r\n");
    EXPECT_EQ("CAPA\r\nSTLS\r\n<TLS>CAPA\r\nXCLIENT ADDR=192.0.2.1 PORT=4711\r\nAUTH PLAIN\r\n" + kMaster + "\r\n",
              o.sent);
    EXPECT_EQ("+OK in\r\n", o.answer);
}

TEST(SourceDialogue, managesieve_starts_tls_names_the_client_and_logs_in)
{
    Outcome o =
        talk({&source_managesieve, PB__SOURCE__TLS__REQUIRE},
             "\"SIEVE\" {4}\r\nNO\r\n\r\n\"STARTTLS\"\r\nOK\r\nOK\r\n\"XCLIENT\"\r\nOK\r\nOK\r\nOK {2}\r\nin\r\n");
    EXPECT_EQ("STARTTLS\r\n<TLS>XCLIENT ADDR=192.0.2.1 PORT=4711\r\nAUTHENTICATE \"PLAIN\" \"" + kMaster + "\"\r\n",
              o.sent);
    EXPECT_EQ("OK {2}\r\nin\r\n", o.answer);
}

TEST(SourceDialogue, no_password_is_sent_without_the_tls_that_is_required)
{
    const std::pair<const source_protocol *, std::string> servers[] = {
        {&source_imap, kImapGreeting + "+ \r\n"},
        {&source_imap, "* OK [CAPABILITY STARTTLS] x\r\npb NO\r\n+ \r\n"},
        {&source_pop3, "+OK\r\n-ERR\r\n+ \r\n"},
        {&source_managesieve, "OK\r\n"}};
    for (const auto &[protocol, server] : servers) {
        for (Pb__Source__Tls tls : {PB__SOURCE__TLS__VERIFY, PB__SOURCE__TLS__REQUIRE}) {
            Outcome o = talk({protocol, tls}, server);
            EXPECT_EQ(ERR_TLS, o.error) << server;
            EXPECT_EQ(std::string::npos, o.sent.find("AUTH")) << server;
        }
    }
}

TEST(SourceDialogue, only_a_plain_refusal_is_a_wrong_password)
{
    const std::string imap = kImapGreeting + "+ \r\n", pop3 = "+OK\r\n-ERR\r\n+ \r\n";
    const std::tuple<const source_protocol *, std::string, enum err> cases[] = {
        {&source_imap, imap + "pb NO [AUTHENTICATIONFAILED] no\r\n", ERR_AUTH},
        {&source_imap, imap + "pb NO no\r\n", ERR_AUTH},
        {&source_imap, imap + "pb NO [UNAVAILABLE] later\r\n", ERR_UNAVAILABLE},
        {&source_imap, imap + "pb NO Request is throttled. Suggested Backoff Time: 9 milliseconds\r\n",
         ERR_UNAVAILABLE},
        {&source_imap, imap + "pb BAD what\r\n", ERR_UNAVAILABLE},
        {&source_imap, imap + "* BYE full\r\n", ERR_UNAVAILABLE},
        {&source_imap, kImapGreeting + "pb NO no such mechanism\r\n", ERR_UNAVAILABLE},
        {&source_imap, "* PREAUTH somebody\r\n", ERR_PROTOCOL},
        {&source_pop3, pop3 + "-ERR [AUTH] no\r\n", ERR_AUTH},
        {&source_pop3, pop3 + "-ERR [IN-USE] locked\r\n", ERR_LOCKED},
        {&source_pop3, pop3 + "-ERR [SYS/TEMP] later\r\n", ERR_UNAVAILABLE},
        {&source_pop3, "220 mail\r\n", ERR_PROTOCOL},
        {&source_managesieve, "OK\r\nNO \"no\"\r\n", ERR_AUTH},
        {&source_managesieve, "OK\r\nNO (TRYLATER) \"later\"\r\n", ERR_UNAVAILABLE},
        {&source_managesieve, "OK\r\nBYE \"full\"\r\n", ERR_UNAVAILABLE}};
    for (const auto &[protocol, server, error] : cases) {
        Outcome o = talk({protocol}, server);
        EXPECT_EQ(error, o.error) << server;
        EXPECT_NE("", o.why);
    }
}

TEST(SourceDialogue, a_users_password_stays_one_argument)
{
    const std::string old = "* OK [CAPABILITY IMAP4rev1] x\r\n";
    EXPECT_EQ("pb LOGIN \"alice\" \"a\\\"b\\\\\"\r\n", talk({&source_imap, PB__SOURCE__TLS__OFF, "a\"b\\"}, old).sent);
    EXPECT_EQ("pb AUTHENTICATE PLAIN\r\n", talk({&source_imap, PB__SOURCE__TLS__OFF, "a\r\nb NOOP"}, old).sent);
    EXPECT_EQ("CAPA\r\nUSER alice\r\nPASS a b\r\n",
              talk({&source_pop3, PB__SOURCE__TLS__OFF, "a b"}, "+OK\r\n-ERR\r\n+OK\r\n").sent);
    EXPECT_EQ("CAPA\r\nAUTH PLAIN\r\n",
              talk({&source_pop3, PB__SOURCE__TLS__OFF, "a\nDELE 1"}, "+OK\r\n-ERR\r\n").sent);
    EXPECT_EQ(ERR_AUTH, talk({&source_managesieve, PB__SOURCE__TLS__OFF, std::string("a\0b", 3)}, "OK\r\n").error);
}

TEST(SourceDialogue, a_token_goes_by_xoauth2)
{
    const std::string message = "dXNlcj1hbGljZQFhdXRoPUJlYXJlciB0AQE="; /* user=alice ^A auth=Bearer t ^A ^A */
    Outcome o = talk({&source_imap, PB__SOURCE__TLS__OFF, "", "t"}, kImapGreeting + "+ \r\n+ e30=\r\npb NO no\r\n");
    EXPECT_EQ("pb AUTHENTICATE XOAUTH2\r\n" + message + "\r\n\r\n", o.sent);
    EXPECT_EQ(ERR_AUTH, o.error);
    EXPECT_EQ("CAPA\r\nAUTH XOAUTH2\r\n" + message + "\r\n",
              talk({&source_pop3, PB__SOURCE__TLS__OFF, "", "t"}, "+OK\r\n-ERR\r\n+ \r\n+OK\r\n").sent);
}

TEST(SourceDialogue, a_users_name_cannot_add_a_part_to_the_masters_login)
{
    SCOPED_BUF(name, SOURCE_NAME_BYTES_MAX);
    SCOPED_BUF(why, 1024);
    EXPECT_EQ(ERR_INVAL, source_name_write("%m\\%n", "mover", "boss\\x@a.test", &name, &why));
    ASSERT_EQ(OK, source_name_write("%d\\%m\\%n%%%u", "mover", "a%m@a.test", &name, &why));
    EXPECT_STREQ("a.test\\mover\\a%m%a%m@a.test", text_of(name).c_str());
}

TEST(SourceDialogue, a_response_has_a_limit)
{
    const std::string much(SOURCE_RESPONSE_BYTES_MAX, 'x');
    EXPECT_EQ(ERR_LIMIT, run({&source_pop3}, "+OK " + much + "\r\n", 0, 1000).error);
    EXPECT_EQ(ERR_LIMIT, run({&source_managesieve}, "OK {18446744073709551615}\r\n" + much, 0, 1000).error);
}

TEST(SourceDialogue, the_limit_counts_lines_and_literals_together)
{
    const std::string head = "OK {9000}\r\n" + std::string(9000, 'x');
    const std::string longest = head + std::string(SOURCE_RESPONSE_BYTES_MAX - head.size() - 2, 'y');
    for (size_t piece : {1U, 1000U, 100000U}) {
        EXPECT_TRUE(run({&source_managesieve}, "OK\r\n" + longest + "\r\n", 0, piece).logged_in);
        EXPECT_EQ(ERR_LIMIT, run({&source_managesieve}, "OK\r\n" + longest + "y\r\n", 0, piece).error);
    }
}

TEST(SourceDialogue, a_text_that_ends_in_braces_announces_no_literal)
{
    EXPECT_TRUE(talk({&source_imap}, kImapGreeting + "+ go {5}\r\npb OK [CAPABILITY IMAP4rev1] {5}\r\n").logged_in);
    EXPECT_EQ("+OK in {5}\r\n", talk({&source_pop3}, "+OK {5}\r\n-ERR\r\n+ \r\n+OK in {5}\r\n").answer);
}

/* The commands of a search after LIST, for a server that may not open any folder. */
std::string examined(const std::string &list, enum err expected = OK)
{
    const header_search header = {"Field", slice_str("value"), 0};
    SCOPED_BUF(why, SOURCE_WHY_BYTES);
    SCOPED(source_search_fini) source_search_dialogue d = {};
    EXPECT_EQ(OK, source_search_begin(&d, &header, &why));
    buf_reset(&d.dialogue.commands);
    std::string server = list + "ps OK\r\n";
    for (int i = 0; i < 9; i++) {
        server += "ps NO [NOPERM] no\r\n";
    }
    size_t n = 0;
    EXPECT_EQ(expected, source_dialogue_feed(&d.dialogue, slice_make(server.data(), server.size()), &n));
    return text_of(d.dialogue.commands);
}

TEST(SourceSearch, names_of_folders_come_quoted_as_literals_or_bare)
{
    EXPECT_EQ("ps EXAMINE INBOX\r\nps EXAMINE \"a\\\"b\"\r\nps EXAMINE \"c \\\\\"\r\nps EXAMINE \"d(1)\"\r\n",
              examined("* LIST () \"\\\\\" \"a\\\"b\"\r\n* LIST () NIL {3}\r\nc \\\r\n* LIST () \"/\" d(1)\r\n"
                       "* LIST (\\Noselect) \"/\" e\r\n* LIST () \"/\" inbox\r\n"));
    EXPECT_EQ("", examined("* LIST () \"/\" \"a\r\n", ERR_PROTOCOL));
    EXPECT_EQ("", examined("* LIST () \"/\" {4}\r\na\r\nb\r\n", ERR_PROTOCOL));
}

TEST(SourceSearch, a_badly_quoted_name_is_not_cut_down_to_another_folders)
{
    for (const std::string name : {"Old Mail", "Old (2019)", "\"Old\"Mail\""}) {
        EXPECT_EQ("", examined("* LIST () \"/\" " + name + "\r\n", ERR_PROTOCOL));
    }
}

TEST(SourceSearch, the_literal_of_another_response_does_not_end_the_list)
{
    EXPECT_EQ("ps EXAMINE INBOX\r\nps EXAMINE \"a\"\r\n",
              examined("* STATUS {7}\r\nps OK\r\n (MESSAGES 1)\r\n* LIST () \"/\" a\r\n"));
}

TEST(SourceDialogue, a_failed_allocation_comes_back_as_its_error)
{
    bool fired = true;
    for (uint64_t n = 1; fired && n < 100; n++) {
        mem_fail_nth(n);
        Outcome o = run({&source_imap, PB__SOURCE__TLS__VERIFY}, kImapWithTls, 0, 50);
        fired = mem_fail_fired() != 0;
        mem_fail_nth(0);
        EXPECT_EQ(fired ? ERR_NOMEM : OK, o.error) << n;
    }
    EXPECT_FALSE(fired);
}

} // namespace
