extern "C" {
#include "deploy/admin/readers/protocols/imap_client_folders.h"
#include "deploy/admin/readers/protocols/server_link.h"
}

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <unistd.h>

extern "C" {
#include "proto/base/scope.h"
}

namespace
{

/* A link to a server that says what the test writes to `peer`. */
class ServerLink : public testing::Test
{
  protected:
    void SetUp() override
    {
        struct sockaddr_storage address = {};
        socklen_t n = sizeof(address);
        address.ss_family = AF_INET;
        ((struct sockaddr_in *)&address)->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        int listener = socket(AF_INET, SOCK_STREAM, 0);
        ASSERT_EQ(bind(listener, (struct sockaddr *)&address, n), 0);
        getsockname(listener, (struct sockaddr *)&address, &n);
        listen(listener, 1);
        ASSERT_EQ(dial_new(&link.dial), OK);
        ASSERT_EQ(dial_connect(link.dial, &address, nullptr, 20000), OK);
        peer = accept(listener, nullptr, nullptr);
        close(listener);
        buf_init(&why, 1000);
    }
    void TearDown() override
    {
        server_link_close(&link);
        buf_fini(&why);
        close(peer);
    }
    void say(const std::string &text)
    {
        ASSERT_EQ(write(peer, text.data(), text.size()), (ssize_t)text.size());
    }
    std::string reason()
    {
        return std::string((const char *)buf_slice(&why).p, why.len);
    }

    struct server_link link = server_link_make("IMAP", RESPONSE_IMAP, 100);
    struct buf why = {};
    struct slice got = {};
    int peer = -1;
};

TEST_F(ServerLink, SilenceWithinALiteralIsAnErrorAndClosesTheLink)
{
    link.silence_ms_max = 50;
    say("* 1 FETCH (BODY[] {9}\r\nhalf");
    EXPECT_EQ(server_link_response(&link, &got, &why), ERR_TIMEOUT);
    EXPECT_EQ(reason(), "IMAP: the server did not finish its answer: timed out");
    EXPECT_EQ(link.dial, nullptr);
}

TEST_F(ServerLink, ALineWithoutItsEndIsNoLine)
{
    say("one\r\n.");
    shutdown(peer, SHUT_WR);
    ASSERT_EQ(server_link_line(&link, &got, &why), OK);
    EXPECT_TRUE(slice_eq_str(got, "one"));
    EXPECT_EQ(server_link_line(&link, &got, &why), ERR_CLOSED);
}

/* An IMAP client that has logged in over that link. */
class SourceFolders : public ServerLink
{
  protected:
    /* The problems that it reports if the server lists these two names. */
    std::string problems_of(const std::string &first, const std::string &second)
    {
        std::string problems;
        struct source_account account = {};
        struct imap_client client;
        struct reader_account found = {};
        SCOPED_ARENA(arena, 1 << 20);
        account.options.user = &problems;
        account.options.report = [](void *user, enum reader_finding finding, const char *text) {
            *static_cast<std::string *>(user) += finding == READER_PROBLEM ? text : "";
        };
        say("* LIST () \"/\" \"\"\r\nc0 OK done\r\n* LIST () \"/\" INBOX\r\n");
        say("* LIST () \"/\" " + first + "\r\n* LIST () \"/\" " + second + "\r\nc1 OK done\r\n");
        say("c2 OK done\r\n* STATUS INBOX (MESSAGES 1)\r\nc3 OK done\r\n");
        say("* STATUS Old (MESSAGES 1)\r\nc4 OK done\r\n");
        say("* 1 EXISTS\r\n* OK [UIDVALIDITY 1] fine\r\nc5 OK done\r\n");
        imap_client_init(&client, &account);
        link.silence_ms_max = 5000;
        std::swap(client.link, link);
        EXPECT_EQ(imap_client_folders(&client, &arena, &found, &why), OK) << reason();
        std::swap(client.link, link);
        EXPECT_EQ(found.n_folders, 2u);
        return problems;
    }
};

TEST_F(SourceFolders, TwoUnquotedNamesThatReadAsOneAreAProblem)
{
    EXPECT_EQ(problems_of("Old", "Old "),
              "a folder is left out: the old server lists two unquoted names that both read as \"Old\"");
    EXPECT_EQ(problems_of("Old", "Old"), "");
    EXPECT_EQ(problems_of("Old", "\"Old\""), "");
}

TEST(ServerLinkQuoted, ANameCannotLeaveItsQuotes)
{
    SCOPED_ARENA(arena, 1000);
    EXPECT_STREQ(server_link_quoted(slice_str("a\" b\\"), &arena), "\"a\\\" b\\\\\"");
    EXPECT_EQ(server_link_quoted(slice_str("a\r\nc2 DELETE b"), &arena), nullptr);
}

} // namespace
