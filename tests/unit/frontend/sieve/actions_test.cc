#include <gtest/gtest.h>

#include "tests/unit/frontend/sieve/sieve_rig.h"

namespace
{

struct SieveActions : testing::Test, SieveRig {
    std::string does(const std::string &script)
    {
        return run(require_all() + script);
    }
    std::string chain(std::vector<std::string> scripts)
    {
        for (std::string &script : scripts) {
            script = require_all() + script;
        }
        return run_chain(scripts);
    }
};

TEST_F(SieveActions, TheImplicitKeepHoldsUntilAnActionCancelsIt)
{
    EXPECT_EQ(run_chain({}), "implicit keep");
    EXPECT_EQ(run(""), "implicit keep");
    EXPECT_EQ(does("stop; discard;"), "implicit keep");
    EXPECT_EQ(does("keep; discard; keep;"), "keep");
    EXPECT_EQ(does("discard;"), "discard");
    EXPECT_EQ(does("fileinto \"a\"; discard;"), "fileinto a");
    EXPECT_EQ(does("fileinto :copy \"a\"; redirect :copy \"c@example.net\";"),
              "fileinto a; redirect c@example.net; implicit keep");
    EXPECT_EQ(does("\nredirect \"C <c@example.net>\";"), "redirect c@example.net");
    EXPECT_EQ(result.actions[0].line, 2u);
    EXPECT_EQ(result.actions[0].header.p, reinterpret_cast<const uint8_t *>(header.data()));
}

TEST_F(SieveActions, OneBranchRuns)
{
    const char *const truth[] = {"false", "true"};
    for (unsigned bits = 0; bits < 8; bits++) {
        bool a = bits & 1, b = bits & 2, c = bits & 4;
        std::string x = truth[a], y = truth[b], z = truth[c];
        EXPECT_EQ(does("if " + x + " { if " + z + " { fileinto \"0\"; } else { fileinto \"1\"; } } elsif " + y +
                       " { fileinto \"2\"; } else { fileinto \"3\"; } keep;"),
                  "fileinto " + std::to_string(a ? !c : 2 + !b) + "; keep");
        EXPECT_EQ(holds("anyof (not allof (" + x + ", not " + y + "), " + z + ")"), !(a && !b) || c);
        EXPECT_EQ(holds("not allof (anyof (" + x + ", " + y + "), not not " + z + ")"), !((a || b) && c));
    }
}

TEST_F(SieveActions, TheSameMailboxOrAddressGetsOneCopy)
{
    EXPECT_EQ(does("fileinto :flags \"x\" \"a\"; fileinto \"A\"; fileinto :create :flags \"y\" \"a\";"),
              "fileinto a create [y]; fileinto A");
    EXPECT_EQ(does("fileinto \"inbox\"; fileinto \"Inbox\";"), "fileinto INBOX");
    EXPECT_EQ(does("redirect \"c@example.net\"; redirect \"C <c@EXAMPLE.net>\";"), "redirect c@example.net");
}

TEST_F(SieveActions, AMailboxIsFoundByItsIdOrItsUse)
{
    mailboxes.push_back({"Spam", "M7", "\\Junk"});
    EXPECT_EQ(does("fileinto :mailboxid \"M7\" \"a\"; fileinto :mailboxid \"M8\" \"b\";"), "fileinto Spam; fileinto b");
    EXPECT_EQ(does("fileinto :create :specialuse \"\\\\Junk\" \"a\";"), "fileinto Spam");
    EXPECT_EQ(does("fileinto :create :specialuse \"\\\\Trash\" \"a\";"), "fileinto a create use=\\Trash");
    EXPECT_EQ(does("fileinto :specialuse \"\\\\Trash\" \"a\";"), "fileinto a");
    EXPECT_TRUE(holds("mailboxexists [\"Spam\", \"INBOX\"]"));
    EXPECT_FALSE(holds("mailboxexists [\"x\", \"Spam\"]"));
    EXPECT_TRUE(holds("mailboxidexists \"M7\""));
    EXPECT_FALSE(holds("mailboxidexists \"\""));
    EXPECT_TRUE(holds("specialuse_exists \"\\\\Junk\""));
    EXPECT_TRUE(holds("specialuse_exists \"Spam\" \"\\\\junk\""));
    EXPECT_FALSE(holds("specialuse_exists \"INBOX\" \"\\\\Junk\""));
    EXPECT_FALSE(holds("specialuse_exists [\"\\\\Junk\", \"\\\\Trash\"]"));
}

TEST_F(SieveActions, MetadataOfAMailboxIsNotTheServers)
{
    metadata[{"INBOX", "/private/a"}] = "on";
    metadata[{"", "/shared/b"}] = "off";
    EXPECT_TRUE(holds("metadata \"INBOX\" \"/private/a\" \"ON\""));
    EXPECT_FALSE(holds("metadata :matches \"INBOX\" \"/shared/b\" \"*\""));
    EXPECT_FALSE(holds("metadata \"${unset}\" \"/shared/b\" \"off\""));
    EXPECT_TRUE(holds("servermetadata :contains \"/shared/b\" \"f\""));
    EXPECT_TRUE(holds("metadataexists \"INBOX\" \"/private/a\""));
    EXPECT_TRUE(holds("servermetadataexists \"/shared/b\""));
    EXPECT_FALSE(holds("servermetadataexists [\"/shared/b\", \"/private/a\"]"));
}

TEST_F(SieveActions, AnArgumentFromVariablesIsCheckedInTheRun)
{
    EXPECT_EQ(does("set \"a\" \"x\ny\"; fileinto \"${a}\";"),
              "problem 2: the mailbox name \"x  y\" has a control character; implicit keep");
    EXPECT_EQ(does("redirect \"${a}@\";"), "problem 1: \"@\" is not a mail address; implicit keep");
}

TEST_F(SieveActions, ARedirectCarriesItsWishesForNotices)
{
    EXPECT_EQ(does("redirect :notify \"delay,Success\" :ret \"hdrs\" \"c@example.net\";"), "redirect c@example.net");
    EXPECT_STREQ(result.actions[0].to.notify, "SUCCESS,DELAY");
    EXPECT_STREQ(result.actions[0].to.ret, "HDRS");
    for (const std::string bad : {"", "NEVER,DELAY", "DELAY,"}) {
        EXPECT_NE(problem_of(require_all() + "redirect :notify \"" + bad + "\" \"c@example.net\";"), "") << bad;
    }
}

TEST_F(SieveActions, AMessageInALoopIsKeptInsteadOfRedirected)
{
    const std::string script = "redirect \"c@example.net\";";
    message = SIEVE_REDIRECTED_FIELD ": other@example.com\n";
    EXPECT_EQ(does(script), "redirect c@example.net");
    message += SIEVE_REDIRECTED_FIELD ": Bob@example.com\n";
    EXPECT_EQ(does(script), "implicit keep");
    facts.owner = "robert@example.com";
    EXPECT_EQ(does(script), "implicit keep");
    facts.to = "alias@example.com";
    EXPECT_EQ(does(script), "redirect c@example.net");
    facts.owner = "bob@example.com";
    EXPECT_EQ(does(script), "implicit keep");
    message.clear();
    for (int i = 0; i < 40; i++) {
        message += "Received: by a\n";
    }
    EXPECT_EQ(does(script), "redirect c@example.net");
    message += "received: by b\n";
    EXPECT_EQ(does(script), "implicit keep");
}

TEST_F(SieveActions, ARejectGoesWithNoDelivery)
{
    EXPECT_EQ(does("discard; reject \"no\";"), "reject no");
    EXPECT_EQ(does("ereject \"no\";"), "ereject no");
    EXPECT_EQ(does("keep; reject \"no\";"),
              "problem 1: \"reject\" cannot follow \"keep\" for the same message; implicit keep");
    EXPECT_EQ(does("reject \"no\"; fileinto \"a\";"),
              "problem 1: \"fileinto\" cannot follow \"reject\" for the same message; implicit keep");
    EXPECT_EQ(does("reject \"no\"; ereject \"no\";"),
              "problem 1: \"ereject\" cannot follow \"reject\" for the same message; implicit keep");
}

TEST_F(SieveActions, ActionsAndRedirectsHaveLimits)
{
    limits.actions = 2;
    limits.redirects = 1;
    EXPECT_EQ(does("fileinto \"a\"; redirect \"a@b.c\"; redirect \"a@b.c\";"), "fileinto a; redirect a@b.c");
    EXPECT_EQ(does("redirect \"a@b.c\"; redirect \"b@b.c\";"),
              "problem 1: too many redirects for one message: the limit is 1; implicit keep");
    EXPECT_EQ(does("fileinto \"a\"; fileinto \"b\"; keep;"),
              "problem 1: too many actions for one message: the limit is 2; implicit keep");
}

TEST_F(SieveActions, EachScriptOfAChainDecidesOnTheKeepOfTheOneBefore)
{
    EXPECT_EQ(chain({"fileinto \"a\";", "fileinto \"b\";"}), "fileinto a");
    EXPECT_EQ(chain({"discard;", "keep;"}), "discard");
    EXPECT_EQ(chain({"fileinto \"a\"; keep; stop;", "fileinto \"b\";"}), "fileinto a; fileinto b");
    EXPECT_EQ(chain({"keep;", "reject \"no\";"}), "reject no");
    EXPECT_EQ(chain({"keep :flags \"x\";", "addflag \"y\";", ""}), "implicit keep [x y]");
    EXPECT_EQ(chain({"set \"a\" \"1\"; set \"global.b\" \"2\";", "fileinto \"x${a}${global.b}\";"}), "fileinto x");
}

TEST_F(SieveActions, OnlyTheFirstScriptOfAChainAnswers)
{
    EXPECT_EQ(chain({"vacation \"a\";", "vacation \"b\"; fileinto \"c\";"}), "vacation ann@example.org; fileinto c");
    EXPECT_EQ(does("vacation \"a\"; vacation \"b\";"),
              "problem 1: \"vacation\" cannot follow \"vacation\" for the same message; implicit keep");
}

TEST_F(SieveActions, AProblemUndoesTheEditsAndMarksOfItsScript)
{
    chain({"addheader \"A\" \"1\"; if duplicate :uniqueid \"a\" {}",
           "addheader \"B\" \"2\"; if duplicate :uniqueid \"b\" {} error \"bad\";"});
    ASSERT_EQ(result.n_actions, 1u);
    EXPECT_EQ(text(result.actions[0].header), "A: 1\r\n" + header);
    EXPECT_EQ(result.n_dup_records, 1u);
}

TEST_F(SieveActions, AKeepAtAnImapEventHasNoEdits)
{
    facts.occasion = SIEVE_AT_IMAP_EVENT;
    for (const std::string keep : {"", "keep;"}) {
        run("require [\"editheader\", \"fileinto\", \"copy\"]; addheader \"A\" \"1\"; fileinto :copy \"a\";" + keep);
        ASSERT_EQ(result.n_actions, 2u);
        EXPECT_EQ(text(result.actions[0].header), "A: 1\r\n" + header);
        EXPECT_EQ(text(result.actions[1].header), header);
    }
}

TEST_F(SieveActions, AProblemUndoesItsScriptAndEndsTheChain)
{
    EXPECT_EQ(chain({"fileinto :copy \"a\"; addflag \"x\";",
                     "addflag \"y\"; fileinto :create \"a\"; fileinto \"b\"; error \"bad\";", "discard;"}),
              "problem 1: bad; fileinto a; implicit keep [x]");
    EXPECT_EQ(result.failed, &scripts_run[1]);
}

TEST_F(SieveActions, FlagsAreValidAndDifferent)
{
    EXPECT_EQ(does("addflag [\" a  \\\\seen A\", \"\\\\Recent\", \"b( \xc3\xa4 \\\\Seen $c\"];"),
              "implicit keep [a \\Seen $c]");
    EXPECT_EQ(does("setflag \"a b c\"; removeflag [\"B\", \"x a\"]; fileinto \"1\"; setflag \"\"; fileinto \"2\";"
                   "addflag \"d\"; fileinto :flags \"e\" \"3\"; keep;"),
              "fileinto 1 [c]; fileinto 2 []; fileinto 3 [e]; keep [d]");
    EXPECT_EQ(value_after("set \"v\" \"a a\"; addflag \"v\" \"b c\"; removeflag \"V\" \"b\";", "${v}"), "a c");
    EXPECT_EQ(run("require \"imapflags\"; addflag \"a\"; mark; keep; unmark;"), "keep [a \\Flagged]");
    EXPECT_EQ(run("require \"imapflags\"; mark; unmark;"), "implicit keep []");
}

TEST_F(SieveActions, HasflagSeesTheMessagesFlags)
{
    facts.flags = "\\Seen a";
    EXPECT_TRUE(holds("hasflag \"b A\""));
    EXPECT_FALSE(holds("hasflag \"b\""));
    EXPECT_TRUE(holds("hasflag :count \"eq\" \"2\""));
    EXPECT_FALSE(holds("hasflag \"v\" \"a\""));
    EXPECT_EQ(does(""), "implicit keep");
    EXPECT_EQ(does("addflag \"b\";"), "implicit keep [\\Seen a b]");
    EXPECT_EQ(does("set \"v\" \"a b A\"; set \"w\" \"a\"; if hasflag :count \"eq\" [\"v\", \"w\"] \"3\" { discard; }"),
              "discard");
}

TEST_F(SieveActions, TheEnvironmentTellsTheOccasion)
{
    EXPECT_TRUE(holds("allof (environment \"location\" \"MDA\", environment \"phase\" \"during\","
                      "environment \"domain\" \"example.com\", environment \"remote-ip\" \"192.0.2.1\","
                      "environment :count \"eq\" \"imap.user\" \"0\")"));
    EXPECT_FALSE(holds("environment :contains \"nothing\" \"\""));
    facts.occasion = SIEVE_AT_IMAP_EVENT;
    facts.cause = "COPY";
    facts.mailbox = "Junk";
    EXPECT_EQ(
        run("require \"imapsieve\"; if allof (environment \"location\" \"MS\", environment \"imap.cause\" \"COPY\","
            "environment \"imap.mailbox\" \"Junk\", environment \"imap.user\" \"bob@example.com\") { discard; }"),
        "discard");
}

TEST_F(SieveActions, NothingAnswersTheSenderAtImapsOccasions)
{
    facts.occasion = SIEVE_AT_IMAP_EVENT;
    EXPECT_EQ(run("require \"reject\";"),
              "problem 1: the extension \"reject\" cannot be used at an IMAP event; implicit keep");
    EXPECT_EQ(run("require \"ihave\"; if ihave \"reject\" { reject \"no\"; }"), "implicit keep");
    facts.occasion = SIEVE_AT_IMAP_FILTER;
    EXPECT_EQ(does("reject \"no\";"), "implicit keep");
}

} // namespace
