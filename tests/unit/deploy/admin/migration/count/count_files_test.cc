extern "C" {
#include "deploy/admin/migration/count/count.h"
}

#include "tests/unit/deploy/admin/readers/maildir/home.hh"

namespace
{

const std::string LETTER = "Return-Path: <a@b.test>\nSubject: x\n\nHello.\n";
const std::string MBOX = "From a@b.test Mon Jan  1 00:00:00 2020\n" + LETTER;

class CountFiles : public Home
{
  protected:
    std::vector<struct count_copied> copied = {{"", 0, false}};
    bool numbers = true;
    const char *leave_behind = "";

    void SetUp() override
    {
        Home::SetUp();
        mailbox(".");
    }

    /* One line for each finding, without the home. */
    std::string count()
    {
        SCOPED_ARENA(arena, 1 << 24);
        SCOPED_BUF(why, 4096);
        struct count c = {};
        c.copied = copied.data();
        c.n_copied = copied.size();
        c.numbers = numbers;
        c.leave_behind = leave_behind;
        c.arena = &arena;
        EXPECT_EQ(count_files(&c, source.maildir, address, &why), OK) << text_of(why);
        std::string all;
        for (const struct count_finding *f = c.findings; f != nullptr; f = f->next) {
            all += (f->allowed ? "allowed " : "") + std::string(f->text).substr(home.size() + 1) + "\n";
        }
        return all;
    }
};

TEST_F(CountFiles, FindsFoldersInEveryLayoutAndAtEveryDepth)
{
    for (const char *folder : {".A", "B/C", ".A/.D", "cur/E", "new", "F/mail"}) {
        put(std::string(folder) + "/cur/1:2,", "x");
        put(std::string(folder) + "/new/2", "x");
    }
    put("G/new/1700000000.M1.host", "Subject: only in new\n\n");
    mailbox("Empty");
    const std::string found = count();
    for (const char *folder : {".A", "B/C", ".A/.D", "cur/E", "new", "F/mail"}) {
        EXPECT_TRUE(has(found, "Maildir/" + std::string(folder) + " holds messages that are not imported: 2"));
    }
    EXPECT_TRUE(has(found, "Maildir/G/new holds messages that are not imported: 1"));
    EXPECT_EQ(std::count(found.begin(), found.end(), '\n'), 7) << found;
}

TEST_F(CountFiles, ACopyWithFewerMessagesIsNamedOnlyWhenNumbersCount)
{
    put("cur/1:2,", "x");
    put("new/2", "x");
    copied = {{"", 1, false}};
    EXPECT_EQ(count(), "Maildir holds 2 messages, and the copy has only 1\n");
    numbers = false;
    EXPECT_EQ(count(), "");
}

TEST_F(CountFiles, WhatNoServerShowsAsAMessageIsNone)
{
    put("new/1", "x");
    fs::create_hard_link(at("new/1"), at("cur/1:2,S"));
    put("cur/2:2,", "");
    put("cur/.nfs0001", "x");
    put("tmp/1700000000.M3,S=1", LETTER);
    put("..DOVECOT-TRASHED/cur/4:2,", "x");
    put("courierimapkeywords/1700000000.M1,S=1", "work\n");
    copied = {{"", 1, false}};
    EXPECT_EQ(count(), "");
    fs::create_hard_link(at("new/1"), at("cur/5:2,S"));
    fs::create_symlink(at("new/1"), at("new/6"));
    mailbox("found");
    fs::create_symlink(at("new/1"), at("found/cur/6:2,"));
    EXPECT_EQ(count(), "Maildir holds 3 messages, and the copy has only 1\n");
}

TEST_F(CountFiles, OtherFormatsAreToldByTheirBytes)
{
    put(".Sent", MBOX);
    put("dovecot/users", MBOX);
    put("old/.imap/x", "");
    put("old/2019.gz", "\x1f\x8b\x08");
    put("x/storage/m.1", "2 M1e C5f000000\n\1\2N          0000000000000010\n");
    put("cyrus/1.", LETTER);
    const std::string found = count();
    for (const char *text : {"/.Sent is an mbox", "/dovecot/users is an mbox", "/2019.gz is an mbox",
                             "/storage holds files of mdbox or sdbox", "/cyrus holds messages"}) {
        EXPECT_TRUE(has(found, text));
    }
}

TEST_F(CountFiles, AHomeMayHaveOtherThings)
{
    put("www/new/index.html", "<html>");
    put("www/backup.gz", "\x1f\x8b\x08");
    put("0001-fix.patch", "From 1234abcd Mon Sep 17 00:00:00 2001\nFrom: a@b.test\nDate: today\n\n");
    put("procmail.log", "From a@b.test  Mon Jan  1 00:00:00 2020\n Subject: x\n  Folder: new/1\n");
    put("vacation.msg", "From: a@b.test\nSubject: away\n\n");
    put("emptied", "From MAILER_DAEMON  Mon Jan  1 00:00:00 2020\nSubject: internal\nX-IMAP: 1 2\n\nText.\n");
    put("notes.txt", "From here on\nnothing is mail.\n");
    put("../src/project/tests/box/cur/1:2,", "x");
    put("../homes/bob/Maildir/cur/1:2,", "x");
    put("../../other/Maildir/cur/1:2,", "x");
    ASSERT_EQ(mkfifo(at("pipe").c_str(), 0600), 0);
    EXPECT_EQ(count(), "");
}

TEST_F(CountFiles, StoresBesideTheMaildirAreFound)
{
    put("../mail/Sent", MBOX);
    put("../mbox", MBOX);
    put("../Archive/.2019/cur/1:2,", "x");
    put("../Maildir.old/cur/1:2,", "x");
    put("../cur/1:2,", "x");
    source.maildir = (maildir_pattern = top + "/%d//%n/Maildir//").data();
    home = top + "/a.test";
    const std::string found = count();
    for (const char *text : {"u/mail/Sent is an mbox", "u/mbox is an mbox", "u/Archive/.2019 holds", "u holds",
                             "u/Maildir.old holds messages that are not imported: 1; it is outside --maildir"}) {
        EXPECT_TRUE(has(found, text));
    }
}

TEST_F(CountFiles, ADirectoryThatAccountsShareIsNoHome)
{
    put("../../../u/a.test/cur/.keep", "");
    put("../../../u/b.test/cur/1:2,", "x");
    source.maildir = (maildir_pattern = top + "/%n/%d").data();
    EXPECT_EQ(count(), "");
}

TEST_F(CountFiles, OnlyLinksToMailElsewhereAreNamed)
{
    mailbox(".A");
    put("../../../disk/.2019/cur/1:2,", "x");
    put("../../../www/index.html", "x");
    for (const auto &[name, target] : std::map<std::string, std::string>{{"self", "."},
                                                                         {"up", "../.."},
                                                                         {"loop", "loop"},
                                                                         {".B", ".A"},
                                                                         {"gone", "nowhere"},
                                                                         {"../mail", "Maildir"},
                                                                         {"www", top + "/www"},
                                                                         {"Archive", top + "/disk"}}) {
        fs::create_symlink(target, at(name));
    }
    EXPECT_EQ(count(), "Maildir/Archive is a link to mail elsewhere, which is not imported\n");
}

TEST_F(CountFiles, WhatLiesTooDeepIsNamed)
{
    std::string path;
    for (int i = 0; i < 60; i++) {
        path += "d/";
    }
    put(path + "cur/1:2,", "x");
    EXPECT_TRUE(has(count(), "is nested too deeply"));
}

TEST_F(CountFiles, LeaveBehindAllowsOnlyWhatItNames)
{
    put("old/a/cur/1:2,", "x");
    put("older/cur/1:2,", "x");
    put("../mail/[x]", MBOX);
    put("../mail/2019", MBOX);
    leave_behind = "old/,,mail/[x], mail/20*";
    EXPECT_EQ(count(), "allowed Maildir/old is not counted in the check for mail that was not imported\n"
                       "Maildir/older holds messages that are not imported: 1; see --layout\n"
                       "allowed mail/2019 is an mbox file with messages, which only --imap can import\n"
                       "allowed mail/[x] is an mbox file with messages, which only --imap can import\n");
}

} // namespace
