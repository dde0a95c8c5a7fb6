#include <atomic>
#include <thread>

extern "C" {
#include "proto/base/mem.h"
}

#include "tests/unit/deploy/admin/readers/maildir/home.hh"

namespace
{

using Reader = Home;

char *word(const char *text)
{
    return const_cast<char *>(text);
}

TEST_F(Reader, KeepsUidsFlagsKeywordsDatesAndOctets)
{
    mailbox(".", "3 W99 :a,S=1\n5 :gone\n4000000000 :b:2,S\n4000000001 :c\n4000000002 :last\n", "3 V4000000007 N2 Gab");
    put("dovecot-keywords", "0 $Label\n1 bad(\n3 $label\n25 last\n26 beyond\n");
    put("cur/a,S=1:2,DFPRSTZabdz,c", "From x\nA: b\r\n\nbare\rCR\n\r\r\nend", 1234);
    put("new/b", "");
    put("cur/c:2,c", "\n");
    put("cur/.nfs0001", "x");
    put("tmp/d", "x");
    const Account a = read();
    const Folder &f = a.folders.at("INBOX");
    EXPECT_EQ(f.uidvalidity, 4000000007u);
    EXPECT_EQ(f.uidnext, 4000000003u);
    ASSERT_EQ(f.messages.size(), 3u);
    const Message &m = f.messages.at(3);
    EXPECT_EQ(m.flags, FLAG_SYSTEM_MASK);
    EXPECT_EQ(m.keywords, "$Label last");
    EXPECT_EQ(m.date, 1234);
    EXPECT_EQ(m.body, "From x\r\nA: b\r\n\r\nbare\rCR\r\n\r\r\nend");
    EXPECT_EQ(m.uidl, "00000003ee6b2807");
    EXPECT_TRUE(f.messages.at(4000000000).empty);
    EXPECT_EQ(f.messages.at(4000000000).flags, 0u);
    EXPECT_EQ(f.messages.at(4000000001).keywords, "unknown-2");
    EXPECT_EQ(f.messages.at(4000000001).body, "\r\n");
    EXPECT_TRUE(has(a.notes, "\"bad(\" is left out"));
    EXPECT_TRUE(has(a.notes, "dovecot-keywords is full"));
    EXPECT_TRUE(has(a.notes, "no keyword for the letter c"));
    EXPECT_EQ(a.problems, "");
}

TEST_F(Reader, TakesUidlsFromRecordsOrElseFromTheFormat)
{
    mailbox(".", "1 O5 Pold:1 :a\n2 P O0 :b,S=1\n10 Gguid :c\n11 :d\n", "3 V255 N1");
    for (const char *name : {"a:2,", "b,S=1:2,", "c:2,", "d:2,S"}) {
        put(std::string("cur/") + name, "x");
    }
    const Folder f = inbox();
    EXPECT_EQ(f.messages.at(1).uidl, "old:1");
    EXPECT_EQ(f.messages.at(2).uidl, "b,S=1");
    EXPECT_EQ(f.messages.at(2).place, 1u);
    EXPECT_EQ(f.messages.at(1).place, 6u);
    EXPECT_EQ(f.messages.at(10).place, 0u);
    for (const auto &[format, uidls] :
         std::map<std::string, std::string>{{"UID%u-%v", "UID10-255 UID11-255"},
                                            {"%v.%05u%%", "255.00010% 255.00011%"},
                                            {"%08Xv%XUu", "000000ffA 000000ffB"},
                                            {"%f", "c d"},
                                            {"%g", "guid d"},
                                            {"%{uid | hex(8)}%{uidvalidity|hex}", "0000000aff 0000000bff"},
                                            {"%08X{uid}-%{guid}", "0000000a-guid 0000000b-d"}}) {
        source.uidl_format = word(format.c_str());
        const Folder again = inbox();
        EXPECT_EQ(again.messages.at(10).uidl + " " + again.messages.at(11).uidl, uidls);
    }
}

TEST_F(Reader, TakesTextFilesAsAnEditorLeavesThem)
{
    mailbox(".", "\r\n1  Pu :a \r\n\r\n",
            "\xef\xbb\xbf"
            "3 V7 N1 \r");
    put("cur/a:2,a", "x");
    put("dovecot-keywords", "\xef\xbb\xbf"
                            "0 work \r\n\r\n");
    put("subscriptions", "\xef\xbb\xbfV\t2\r\n\r\nA\tB\r\n\r\nC");
    const Account a = read();
    EXPECT_EQ(a.folders.at("INBOX").messages.at(1).keywords, "work");
    EXPECT_EQ(a.subscriptions, (Texts{"A/B", "C"}));
}

TEST_F(Reader, WhatIsMissingIsAnErrorAndNoEmptyAccount)
{
    EXPECT_TRUE(has(read().failure, "a.test: No such file or directory; if the path is right"));
    fs::create_directories(at("."));
    EXPECT_TRUE(has(read().failure, "not a Maildir"));
    fs::create_directories(at("mailboxes"));
    EXPECT_TRUE(has(read().failure, "mdbox"));
    mailbox(".", "1 :a\n");
    put("cur/a:2,", "x");
    mailbox(".Cut", "1 :a\n");
    mailbox(".Unused");
    for (const char *dir : {"new", ".Cut/cur", ".Unused/cur", ".Unused/new"}) {
        fs::remove(at(dir));
    }
    const Account a = read();
    EXPECT_EQ(a.folders.at("INBOX").messages.at(1).body, "x");
    EXPECT_TRUE(has(a.folders.at("Cut").failure, ".Cut/cur: No such file"));
    EXPECT_EQ(a.folders.at("Unused").uidvalidity, 7u);
}

TEST_F(Reader, FilesWithoutARecordWaitForTheSwitch)
{
    mailbox(".", "1 :a\n2 :twice\n3 :twice\n", "3 V7 N9");
    put("cur/a:2,S", "recorded");
    put("cur/twice:2,", "x");
    put("new/a", "same name", 30);
    put("new/z", "first", 10);
    put("cur/y:2,F", "second", 20);
    put(".Fresh/cur/a:2,", "x");
    Account a = read();
    EXPECT_EQ(a.folders.at("INBOX").messages.size(), 2u);
    EXPECT_EQ(a.folders.at("INBOX").messages.count(3), 1u);
    EXPECT_EQ(a.folders.at("INBOX").uidnext, 9u);
    EXPECT_TRUE(has(a.notes, "or by `account switch`: 3"));
    EXPECT_TRUE(has(a.notes, ".Fresh has no dovecot-uidlist"));
    take_unrecorded = true;
    a = read();
    const Folder &f = a.folders.at("INBOX");
    EXPECT_EQ(f.unrecorded_uid, 9u);
    EXPECT_EQ(f.uidnext, 12u);
    EXPECT_EQ((Texts{f.messages.at(1).body, f.messages.at(9).body, f.messages.at(10).body, f.messages.at(11).body}),
              (Texts{"recorded", "first", "second", "same name"}));
    EXPECT_EQ(a.folders.at("Fresh").uidvalidity, 0u);
    EXPECT_EQ(a.folders.at("Fresh").messages.at(1).body, "x");
}

TEST_F(Reader, NamesFoldersOfMaildirPlusPlus)
{
    source.prefix = word("INBOX.");
    Pb__SourceUse junk = PB__SOURCE_USE__INIT;
    junk.special_use = SPECIAL_USE_JUNK;
    junk.name = word("INBOX.R&D");
    Pb__SourceUse *uses[] = {&junk};
    source.uses = uses;
    source.n_uses = 1;
    for (const char *path : {".", ".Sent", ".A.&ANw-b", ".R&D", ".Käse", ".INBOX.Sent", ".bad\xff", ".x..y", ".A.Üb",
                             "..DOVECOT-TRASHED", "plain"}) {
        mailbox(path);
    }
    put(".A.Üb/new/a", "x");
    put(".spamassassin/bayes", "x");
    put(".Sent/dovecot-acl", "user=v lr\n");
    put("subscriptions", "INBOX\nA.&ANw-b\nSent\nSent\nINBOX.Sent\nx..y\n");
    const Account a = read();
    EXPECT_EQ(a.names(), (Texts{"(A)", "A/Üb", "INBOX", "(INBOX/INBOX)", "INBOX/INBOX/Sent", "Käse", "R&D", "Sent"}));
    EXPECT_EQ(a.folders.at("Sent").use, SPECIAL_USE_SENT);
    EXPECT_EQ(a.folders.at("R&D").use, SPECIAL_USE_JUNK);
    EXPECT_EQ(a.folders.at("INBOX/INBOX/Sent").use, SPECIAL_USE_NONE);
    EXPECT_EQ(a.subscriptions, (Texts{"A/Üb", "INBOX", "INBOX/INBOX/Sent", "Sent"}));
    for (const char *path : {".bad\xff is left", ".x..y is left", ".A.Üb is left"}) {
        EXPECT_TRUE(has(a.problems, path));
    }
    for (const char *note : {".spamassassin is left", "only by --imap", "line 6"}) {
        EXPECT_TRUE(has(a.notes, note));
    }
}

TEST_F(Reader, NamesFoldersOfTheLayoutFs)
{
    source.layout = PB__SOURCE__LAYOUT__FS;
    source.separator = word("/");
    for (const char *path : {"INBOX", "INBOX/Sub", "P/example.org", "P/example.org/.hidden"}) {
        mailbox(path, "1 :a\n");
        put(std::string(path) + "/cur/a:2,", path);
    }
    fs::create_directories(at("Empty"));
    const Account a = read();
    EXPECT_EQ(a.names(), (Texts{"(Empty)", "INBOX", "INBOX/Sub", "(P)", "P/example.org", "P/example.org/.hidden"}));
    EXPECT_EQ(a.folders.at("INBOX").messages.at(1).body, "INBOX");
    EXPECT_EQ(a.notes + a.problems, "");
    mailbox("1/2/3/4/5/6/7/8/9/10/11/12/13/14/15/16/17/18");
    EXPECT_TRUE(has(read().problems, "16/17 is left out"));
}

TEST_F(Reader, ReadsCouriersFiles)
{
    source.prefix = word("INBOX.");
    put("courierimapuiddb", "1 77 9\n1 a\n2 b+\n4 c:2,S\n");
    put("courierpop3dsizelist", "/2 9 55\nc:2,S 1 3:55\ngone 1 4:55\na:2, 1 7:0\nb+ 1\n");
    put("courierimapsubscribed", "INBOX\nINBOX.A.B\nshared.x.y\n");
    put("courierimapkeywords/:list", "one\ntwo\n\na:1 0\nb+:0\nc:0\n");
    put("courierimapkeywords/.9.b+", "old\n");
    put("courierimapkeywords/.10.b+", "newer\n");
    put("courierimapkeywords/.11.c", "old\n");
    put("courierimapkeywords/c", "");
    for (const char *name : {"cur/a:2,", "new/b+", "cur/c:2,RS"}) {
        put(name, "x");
    }
    const Account a = read();
    const Folder &f = a.folders.at("INBOX");
    EXPECT_EQ(f.uidvalidity, 77u);
    EXPECT_EQ(f.uidnext, 9u);
    Texts seen;
    for (const auto &[uid, m] : f.messages) {
        seen.push_back(std::to_string(m.place) + " " + m.uidl + " " + m.keywords);
    }
    EXPECT_EQ(seen, (Texts{"2 UID7 two one", "3 b+2B newer", "1 UID3-55 "}));
    EXPECT_EQ(a.subscriptions, (Texts{"A/B", "INBOX"}));
}

TEST_F(Reader, FindsTheActiveScriptInEachForm)
{
    mailbox(".");
    EXPECT_EQ(read().problems, "");
    put("../sieve/a.sieve", "keep;");
    put("../sieve/b.sieve", "stop;");
    put("../sieve/b.svbin", "x");
    const std::string active = home + "/.dovecot.sieve";
    for (const auto &[target, name] : std::map<std::string, std::string>{
             {"sieve/b.sieve", "b"}, {"/not/mounted/here/sieve/a.sieve", "a"}, {"sieve/gone.sieve", ""}}) {
        fs::create_symlink(target, active);
        const Account a = read();
        EXPECT_EQ(a.scripts, (std::map<std::string, std::string>{{"a", "keep;"}, {"b", "stop;"}}));
        EXPECT_EQ(a.active, name);
        EXPECT_EQ(a.problems, "");
        fs::remove(active);
    }
    put("../.dovecot.sieve", "keep;");
    EXPECT_EQ(read().active, "a");
    put("../.dovecot.sieve", "discard;");
    EXPECT_EQ(read().active, "dovecot.orig");
    EXPECT_EQ(read().scripts.at("dovecot.orig"), "discard;");
    source.scripts = (scripts_pattern = top + "/unmounted/%n").data();
    EXPECT_TRUE(read().partial);
}

/* --- a customer's tree leads nowhere else --- */

TEST_F(Reader, FollowsNoLinkAndWaitsForNoFifo)
{
    const std::string other = top + "/a.test/v/Maildir";
    mailbox("../../v/Maildir", "1 :s\n");
    put("../../v/Maildir/cur/s", "SECRET");
    put("../../v/sieve/x.sieve", "SECRET");
    mailbox(".", "1 :link\n2 :fifo\n3 :dir\n4 :good\n");
    put("cur/good", "good");
    fs::create_symlink(other + "/cur/s", at("cur/link"));
    fs::create_symlink(other + "/cur/s", at("new/unrecorded"));
    ASSERT_EQ(mkfifo(at("cur/fifo").c_str(), 0600), 0);
    fs::create_directory(at("cur/dir"));
    fs::create_symlink(other, at(".Other"));
    fs::create_symlink(".Loop", at(".Loop"));
    mailbox(".Own", "1 :a\n");
    put(".Own/cur/a", "own");
    fs::create_symlink(".Own", at(".Alias"));
    for (const std::string part : {"cur", "new", "dovecot-uidlist", "dovecot-keywords"}) {
        mailbox(".L-" + part, "1 :s\n");
        fs::remove(at(".L-" + part + "/" + part));
        fs::create_symlink(other + "/" + part, at(".L-" + part + "/" + part));
    }
    ASSERT_EQ(mkfifo(at("subscriptions").c_str(), 0600), 0);
    put("../sieve/x.sieve", "keep;");
    fs::create_symlink("../../v/sieve/x.sieve", home + "/sieve/y.sieve");
    fs::create_symlink("../v/sieve/x.sieve", home + "/.dovecot.sieve");
    take_unrecorded = true;
    const Account a = read();
    EXPECT_FALSE(has(describe(a) + a.notes, "SECRET"));
    const Folder &f = a.folders.at("INBOX");
    ASSERT_EQ(f.messages.size(), 4u);
    EXPECT_TRUE(has(f.messages.at(1).body, "cur/link: it is a symbolic link"));
    EXPECT_TRUE(has(f.messages.at(2).body, "cur/fifo: it is not a regular file"));
    EXPECT_EQ(f.messages.at(3).err, ERR_PERM);
    EXPECT_EQ(f.messages.at(4).body, "good");
    EXPECT_EQ(a.folders.at("Alias").messages.at(1).body, "own");
    EXPECT_EQ(a.folders.count("Other") + a.folders.count("Loop"), 0u);
    EXPECT_TRUE(has(a.problems, ".Other is left out"));
    for (const std::string part : {"cur", "new", "dovecot-uidlist", "dovecot-keywords"}) {
        EXPECT_TRUE(has(a.folders.at("L-" + part).failure + a.problems, part + ": it is a symbolic link"));
    }
    for (const char *problem : {"subscriptions: it is not", "y.sieve: it is a symbolic", ".dovecot.sieve points at"}) {
        EXPECT_TRUE(has(a.problems, problem));
    }
    EXPECT_TRUE(a.partial);
    EXPECT_EQ(a.active, "");
}

TEST_F(Reader, FollowsOnlyTheOperatorsLinksOnTheWayToTheMaildir)
{
    mailbox(".");
    fs::create_symlink("a.test", top + "/b.test");
    fs::create_symlink(home, top + "/a.test/farm");
    address = "farm@b.test";
    EXPECT_EQ(read().err, OK);
    fs::create_directories(top + "/a.test/v");
    fs::create_symlink("../u/Maildir", top + "/a.test/v/Maildir");
    address = "v@a.test";
    EXPECT_TRUE(has(read().failure, "v/Maildir: it is a symbolic link"));
    fs::create_symlink("loop", top + "/a.test/loop");
    address = "loop@a.test";
    EXPECT_EQ(read().err, ERR_PERM);
    if (geteuid() == 0) {
        ASSERT_EQ(lchown((top + "/a.test/farm").c_str(), 1234, 1234), 0);
        address = "farm@b.test";
        EXPECT_TRUE(has(read().failure, "link of another user"));
        put("../private", "SECRET");
        fs::permissions(home + "/private", fs::perms::owner_read);
        mailbox(".", "1 :a\n");
        fs::create_hard_link(home + "/private", at("cur/a"));
        ASSERT_EQ(chown(at(".").c_str(), 1234, 1234), 0);
        address = "u@a.test";
        EXPECT_TRUE(has(inbox().messages.at(1).body, "hard link"));
    }
}

TEST_F(Reader, AnAddressCannotLeaveItsDirectory)
{
    mailbox(".");
    for (const char *bad : {"../a.test/u@a.test", "u/.@a.test", "..@a.test", ".@a.test", "@a.test", "u@."}) {
        address = bad;
        EXPECT_TRUE(has(read().failure, "not the name of a file")) << bad;
    }
    address = "%n@a.test";
    EXPECT_TRUE(has(read().failure, "a.test/%n: No such"));
    address = "xU@a.test";
    source.maildir = (maildir_pattern = top + "/%{domain}/%1.1Ln/Maildir/").data();
    EXPECT_EQ(read().err, OK);
}

TEST_F(Reader, TheCheckOfASourceNamesTheOption)
{
    const auto check = [&] {
        SCOPED_BUF(why, 4096);
        const enum err e = maildir_source_check(&source, &why);
        EXPECT_EQ(e, why.len > 0 ? ERR_INVAL : OK);
        return text_of(why);
    };
    EXPECT_EQ(check(), "");
    for (const char *format : {"%m", "%{md5}", "%v", "%u %v", "%u%", "%{uid", "%{uid % 1}", "%Xf"}) {
        source.uidl_format = word(format);
        EXPECT_TRUE(has(check(), "--uidl-format: ")) << format;
    }
    source.scripts = word("%h/sieve");
    EXPECT_TRUE(has(check(), "--scripts: the code %h"));
    source.maildir = word("maildir:~/Maildir");
    EXPECT_TRUE(has(check(), "--maildir: "));
    EXPECT_TRUE(maildir_path_is_shared("/v/%d/%1n"));
    EXPECT_FALSE(maildir_path_is_shared("/v/%u"));
}

/* --- a live tree --- */

TEST_F(Reader, LooksAgainBeforeAMessageCountsAsGone)
{
    mailbox(".", "1 :a\n2 :b\n3 :c\n");
    put("new/a", "a");
    put("cur/b:2,", "b");
    put("cur/c:2,", "c");
    after_list = [&] {
        fs::rename(at("new/a"), at("cur/a:2,S"));
        fs::rename(at("cur/b:2,"), at("cur/b:2,F"));
        fs::remove(at("cur/c:2,"));
    };
    const Folder f = inbox();
    EXPECT_EQ(f.messages.at(1).body + f.messages.at(2).body, "ab");
    EXPECT_EQ(f.messages.at(3).err, ERR_EXPUNGED);
    after_list = [&] { fs::remove_all(at("cur")); };
    EXPECT_TRUE(has(inbox().failure, "cur: No such file"));
}

TEST_F(Reader, MissesNoMessageWhileFlagsChange)
{
    constexpr unsigned n = 300;
    std::string records;
    for (unsigned i = 1; i <= n; i++) {
        records += std::to_string(i) + " :" + std::to_string(i) + "\n";
        put("cur/" + std::to_string(i) + ":2,", "x");
    }
    mailbox(".", records + "999 :expunged\n");
    std::atomic<bool> done = false;
    std::thread server([&] {
        for (unsigned i = 0; !done && i < 1000000; i++) {
            const std::string name = at("cur/" + std::to_string(i % n + 1) + ":2,");
            const bool seen = i / n % 2 == 1;
            fs::rename(name + (seen ? "S" : ""), name + (seen ? "" : "S"));
        }
    });
    for (unsigned run = 0; run < 20; run++) {
        const Folder f = inbox();
        EXPECT_EQ(f.failure, "");
        EXPECT_EQ(std::count_if(f.messages.begin(), f.messages.end(), [](auto &m) { return m.second.err == OK; }), n);
    }
    done = true;
    server.join();
}

TEST_F(Reader, AChangeTokenChangesWithItsFolderOnceThatIsSettled)
{
    for (const std::string path : {".", ".Flag", ".New", ".Keyword", ".Uid"}) {
        mailbox(path, "1 :a\n");
        put(path + "/cur/a:2,a", "x");
        put(path + "/dovecot-keywords", "0 a\n");
    }
    const auto settled = [&] {
        Account a = read();
        const auto lacks = [](auto &folder) { return folder.second.change_token.empty(); };
        for (unsigned i = 0; i < 300 && std::any_of(a.folders.begin(), a.folders.end(), lacks); i++) {
            usleep(200000);
            a = read();
        }
        return a;
    };
    const Account before = settled();
    fs::rename(at(".Flag/cur/a:2,a"), at(".Flag/cur/a:2,Sa"));
    put(".New/new/b", "x");
    put(".Keyword/dovecot-keywords", "0 b\n");
    put(".Uid/dovecot-uidlist", "3 V8 N1\n1 :a\n");
    const Account after = settled();
    for (const auto &[name, folder] : after.folders) {
        EXPECT_NE(folder.change_token, "");
        EXPECT_EQ(folder.change_token == before.folders.at(name).change_token, name == "INBOX") << name;
    }
    take_unrecorded = true;
    EXPECT_NE(inbox().change_token, before.folders.at("INBOX").change_token);
}

TEST_F(Reader, LackOfMemoryNeverLooksLikeLessMail)
{
    mailbox(".", "1 Pu :a\n");
    mailbox(".A.B", "1 :a\n");
    put("cur/a:2,a", "x\n");
    put(".A.B/new/a", "y\n");
    put("subscriptions", "A.B\n");
    put("../sieve/a.sieve", "keep;");
    put("../.dovecot.sieve", "stop;");
    const std::string whole = describe(read());
    for (uint64_t nth = 1;; nth++) {
        mem_fail_nth(nth);
        const Account a = read();
        const bool fired = mem_fail_fired();
        mem_fail_nth(0);
        bool said = a.err != OK || !a.problems.empty();
        for (const auto &[name, f] : a.folders) {
            said |= !f.failure.empty() || (f.messages.count(1) && f.messages.at(1).err == ERR_NOMEM);
        }
        EXPECT_TRUE(said || describe(a) == whole) << nth << describe(a);
        if (!fired) {
            break;
        }
    }
}

} // namespace
