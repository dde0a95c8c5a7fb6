#include "tests/unit/deploy/admin/readers/maildir/home.hh"

namespace
{

class MaildirLayout : public Home
{
  protected:
    void use(Pb__Source__Layout layout, const char *separator)
    {
        source.layout = layout;
        source.separator = const_cast<char *>(separator);
    }
};

TEST_F(MaildirLayout, TheInboxIsFoundInAnySpelling)
{
    for (const char *path : {"Inbox", ".inbox", "INBOX"}) {
        for (const auto layout : {PB__SOURCE__LAYOUT__FS, PB__SOURCE__LAYOUT__MAILDIR_PLUS_PLUS}) {
            use(layout, "/");
            mailbox(path, "", "3 V9 N1");
            const Account a = read();
            ASSERT_EQ(a.names(), Texts{"INBOX"}) << path << a.failure;
            EXPECT_EQ(a.folders.at("INBOX").uidvalidity, 9u);
            EXPECT_EQ(a.problems, "");
            fs::remove_all(at(path));
        }
    }
}

TEST_F(MaildirLayout, ALinkWithoutATargetIsAProblemUnlessItIsAScripts)
{
    mailbox(".");
    fs::create_symlink("sieve/gone.sieve", at(".dovecot.sieve"));
    fs::create_symlink("/old/home/sieve/a.sieve", at(".active"));
    EXPECT_EQ(read().problems, "");
    fs::create_symlink("/unmounted/Archive", at(".Archive"));
    EXPECT_TRUE(has(read().problems, ".Archive is left out"));
}

TEST_F(MaildirLayout, DirnameIsGuessedOnlyWithEvidence)
{
    use(PB__SOURCE__LAYOUT__FS, "/");
    mailbox(".");
    mailbox("Work/2020");
    EXPECT_EQ(read().names(), (Texts{"INBOX", "(Work)", "Work/2020"}));
    put("subscriptions", "V\t2\n\nWork\n");
    EXPECT_EQ(read().names(), (Texts{"INBOX", "Work"}));
    EXPECT_TRUE(has(read().notes, "named 2020 are treated as Dovecot's DIRNAME"));
    put("subscriptions", "V\t2\n\nWork\nWork\t2020\n");
    EXPECT_EQ(read().names(), (Texts{"INBOX", "(Work)", "Work/2020"}));
}

TEST_F(MaildirLayout, AFolderOfTheLayoutFsMayBeginWithADot)
{
    use(PB__SOURCE__LAYOUT__FS, "/");
    mailbox(".");
    mailbox(".a");
    EXPECT_TRUE(has(read().problems, ".a is stored in the Maildir++ layout"));
    mailbox("b");
    EXPECT_EQ(read().problems, "");
    put(".a/maildirfolder", "");
    EXPECT_TRUE(has(read().problems, ".a is stored in the Maildir++ layout"));
}

TEST_F(MaildirLayout, OnlyTheCodesThatListescapeWritesAreDecoded)
{
    use(PB__SOURCE__LAYOUT__MAILDIR_PLUS_PLUS, "/");
    for (const char *path : {".", ".a\\2eb.\\7ec\\5c", ".d%2ee", ".f\\2eg\\h", ".i\\41", ".j-2e", ".k%2fl", ".m\\7e"}) {
        mailbox(path);
    }
    const Account a = read();
    EXPECT_EQ(a.names(), (Texts{"INBOX", "(a.b)", "a.b/~c\\", "d.e", "f\\2eg\\h", "i\\41", "j-2e", "k%2fl", "m\\7e"}));
    EXPECT_EQ(a.problems, at(".k%2fl has a listescape code for the separator, so its name needs --separator .\n"));
    EXPECT_TRUE(has(a.notes, ".d%2ee: its name is decoded as a listescape name"));
    use(PB__SOURCE__LAYOUT__MAILDIR_PLUS_PLUS, ".");
    for (const std::string path : {".a\\2eb.\\7ec\\5c", ".d%2ee"}) {
        EXPECT_TRUE(has(read().problems, path + " has a listescape code for the separator"));
    }
}

TEST_F(MaildirLayout, APriceIsNoCodeOfListescapeUnlessAnotherNameShowsIt)
{
    use(PB__SOURCE__LAYOUT__MAILDIR_PLUS_PLUS, "/");
    for (const char *path : {".", ".Invoice $2400", ".50%25 off"}) {
        mailbox(path);
    }
    put("subscriptions", "Invoice $2400\n50%25 off\n");
    Account a = read();
    EXPECT_EQ(a.names(), (Texts{"50%25 off", "INBOX", "Invoice $2400"}));
    EXPECT_EQ(a.subscriptions, (Texts{"50%25 off", "Invoice $2400"}));
    EXPECT_TRUE(has(a.notes, ".50%25 off keeps its name"));
    mailbox(".shop%2etest");
    a = read();
    EXPECT_EQ(a.names(), (Texts{"50% off", "INBOX", "Invoice $2400", "shop.test"}));
    EXPECT_EQ(a.subscriptions, (Texts{"50% off", "Invoice $2400"}));
    EXPECT_EQ(a.problems, "");
}

} // namespace
