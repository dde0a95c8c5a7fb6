/* The arguments of NOTIFY and of QRESYNC. */
#include "imap_fixture.h"

extern "C" {
#include "frontend/imap/notify/imap_notify_spec.h"
#include "frontend/imap/selected/imap_select.h"
}

namespace
{

constexpr unsigned COUNTS = IMAP_NOTIFY_NEW | IMAP_NOTIFY_EXPUNGE;

class ImapNotify : public ImapTest
{
  protected:
    bool parse(const std::string &arguments)
    {
        imap_cursor c = cursor(" " + arguments);
        return imap_parse_notify(&c, &spec);
    }
    bool command(const std::string &text, unsigned enabled = IMAP_ENABLED_CONDSTORE | IMAP_ENABLED_QRESYNC)
    {
        imap_cursor c = cursor("t " + text);
        return imap_command_parse(slice_make(c.p, size_t(c.end - c.p)), IMAP_STATE_SELECTED, enabled, nullptr,
                                  &imap_limits_default, &arena, &cmd) == IMAP_PARSED_OK;
    }
    imap_notify_spec spec;
    imap_command cmd;
};

TEST_F(ImapNotify, TakesWhatEvolutionAndFairEmailSend)
{
    ASSERT_TRUE(parse("SET (selected (MessageNew (UID RFC822.SIZE RFC822.HEADER FLAGS BODYSTRUCTURE) MessageExpunge "
                      "FlagChange)) (personal (MessageNew MessageExpunge MailboxName SubscriptionChange))"));
    EXPECT_EQ(COUNTS | IMAP_NOTIFY_FLAGS, spec.selected);
    EXPECT_EQ(5u, spec.fetch->n);
    EXPECT_FALSE(spec.status);
    ASSERT_TRUE(parse("set status (SELECTED-DELAYED (messagenew (uid) messageexpunge)) (subscribed (MailboxName))"));
    EXPECT_TRUE(spec.status && spec.delayed);
    ASSERT_TRUE(parse("NONE"));
    EXPECT_EQ(0u, spec.events);
}

TEST_F(ImapNotify, RefusesWhatTheGrammarAndItsCommentsForbid)
{
    for (const char *bad : {"",
                            "SET",
                            "SET STATUS",
                            "NONE x",
                            "SET ()",
                            "SET (personal)",
                            "SET (personal ())",
                            "SET (personal (MessageNew))",
                            "SET (personal (MessageExpunge))",
                            "SET (personal (FlagChange))",
                            "SET (personal (AnnotationChange))",
                            "SET (selected (MailboxName))",
                            "SET (selected NONE) (selected-delayed NONE)",
                            "SET (subtree-one a NONE)",
                            "SET (personal (MessageNew (UID) MessageExpunge))",
                            "SET (selected (MessageExpunge (UID) MessageNew))",
                            "SET (selected (MessageNew (UID) (FLAGS) MessageExpunge))",
                            "SET (selected (MessageNew (FAST) MessageExpunge))",
                            "SET (mailboxes () NONE)",
                            "SET (personal NONE) x"}) {
        EXPECT_FALSE(parse(bad)) << bad;
    }
}

TEST_F(ImapNotify, AnUnknownEventIsNoErrorOfSyntax)
{
    ASSERT_TRUE(parse("SET (selected (Foo)) (personal (MessageNew MessageExpunge AnnotationChange))"));
    EXPECT_EQ(IMAP_NOTIFY_UNSUPPORTED, spec.events & IMAP_NOTIFY_UNSUPPORTED);
}

TEST_F(ImapNotify, ANotificationHasTheUidAndSetsNoFlag)
{
    ASSERT_TRUE(parse("SET (selected (MessageNew (BODY[]) MessageExpunge))"));
    EXPECT_STREQ("UID", spec.fetch->args[0].item->name);
    EXPECT_FALSE(spec.fetch->sets_seen);
}

TEST_F(ImapNotify, AMailboxHasTheEventsOfAllItsGroups)
{
    ASSERT_TRUE(parse("SET (mailboxes (inbox a/b) (MessageNew MessageExpunge)) (personal (SubscriptionChange)) "
                      "(subscribed (MailboxName)) (inboxes NONE)"));
    EXPECT_EQ(COUNTS | IMAP_NOTIFY_SUBSCRIPTION, imap_notify_events(&spec, "INBOX", true, false));
    EXPECT_EQ(IMAP_NOTIFY_NAME, imap_notify_events(&spec, "a", false, true));
    EXPECT_EQ(COUNTS, imap_notify_events_below(&spec, "a", false));
    EXPECT_EQ(0u, imap_notify_events_below(&spec, "a/b", false));
    EXPECT_EQ(IMAP_NOTIFY_NAME, imap_notify_events_below(&spec, "x", true));
}

TEST_F(ImapNotify, QresyncHasTwoOptionalArguments)
{
    for (const char *rest : {"", " 1:5,9", " 1:* (1,2 4,9)", " (1:2 4:5)"}) {
        ASSERT_TRUE(command(std::string("SELECT a (CONDSTORE QRESYNC (7 90060115194045000") + rest + "))")) << rest;
        EXPECT_EQ(7u, static_cast<imap_select_args *>(cmd.args)->uidvalidity);
        EXPECT_EQ(90060115194045000u, static_cast<imap_select_args *>(cmd.args)->modseq);
    }
    for (const char *bad :
         {"", " ()", " (7)", " (0 1)", " (7 1 $)", " (7 1 1 (1))", " (7 1 x)", " (7 1) QRESYNC (7 1)"}) {
        EXPECT_FALSE(command(std::string("EXAMINE a (QRESYNC") + bad + ")")) << bad;
    }
    EXPECT_FALSE(command("SELECT a (QRESYNC (7 1))", IMAP_ENABLED_CONDSTORE));
}

TEST_F(ImapNotify, VanishedNeedsQresyncUidsAndChangedsince)
{
    EXPECT_TRUE(command("UID FETCH 1:* FLAGS (VANISHED CHANGEDSINCE 1)"));
    EXPECT_FALSE(command("UID FETCH 1:* FLAGS (CHANGEDSINCE 1 VANISHED)", IMAP_ENABLED_CONDSTORE));
    EXPECT_FALSE(command("FETCH 1:* FLAGS (CHANGEDSINCE 1 VANISHED)"));
    EXPECT_FALSE(command("UID FETCH 1:* FLAGS (VANISHED)"));
}

} // namespace
