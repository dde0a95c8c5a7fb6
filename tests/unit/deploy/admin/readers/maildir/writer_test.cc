extern "C" {
#include "deploy/admin/readers/maildir/maildir_writer.h"
#include "proto/base/mem.h"
}

#include "tests/unit/deploy/admin/readers/maildir/home.hh"

namespace
{

/* Exports the home to TOP/out/a.test/u/Maildir. */
class Writer : public Home
{
  protected:
    std::string out;
    bool as_fs = false;
    struct maildir_export_counts counts = {};
    Account said;
    Texts done;

    void SetUp() override
    {
        Home::SetUp();
        out = top + "/out/a.test/u/Maildir";
        mailbox(".", "2 O2 Pb :b\n5 :c\n9 O1 Pa :a\n", "3 V4000000000 N20");
        put("dovecot-keywords", "0 one\n4 two\n");
        put("cur/b:2,RSe", "b\n", 86400);
        put("new/c", "c\r\r\n", 0);
        put("cur/a:2,DFTae", "a", 2000000000);
        put("../sieve/main.sieve", "keep;\r\n");
        put("../sieve/spare.sieve", "stop;");
        fs::create_symlink("sieve/main.sieve", home + "/.dovecot.sieve");
    }

    /* The reason of a failure; "" for none. */
    std::string write()
    {
        said = {};
        done.clear();
        const auto report = [](void *user, enum reader_finding finding, const char *text) {
            Account::report(&static_cast<Writer *>(user)->said, finding, text);
        };
        const auto folder_done = [](void *user, const char *name, const struct reader_list *) {
            static_cast<Writer *>(user)->done.push_back(name);
            return OK;
        };
        const struct maildir_export how = {out.c_str(), as_fs, {address, address, false, report, this}, folder_done};
        SCOPED_BUF(why, 8192);
        SCOPED(mail_reader_close) struct mail_reader *r = nullptr;
        enum err e = maildir_reader_open(&source, &how.options, &r, &why);
        if (e == OK) {
            e = maildir_export(r, &how, &counts, &why);
        }
        return e == OK ? "" : err_name(e) + (": " + text_of(why));
    }

    Account read_back()
    {
        const auto layout = source.layout;
        source.layout = as_fs ? PB__SOURCE__LAYOUT__FS : PB__SOURCE__LAYOUT__MAILDIR_PLUS_PLUS;
        read_from(top + "/out");
        const Account a = read();
        read_from(top);
        source.layout = layout;
        return a;
    }

    void expect_the_same()
    {
        ASSERT_EQ(write(), "");
        EXPECT_EQ(said.problems, "");
        const Account back = read_back();
        EXPECT_EQ(describe(back), describe(read()));
        EXPECT_EQ(back.notes, "");
    }

    void folder(const std::string &path)
    {
        mailbox(path, "1 :a\n");
        put(path + "/cur/a:2,S", path);
    }

    std::vector<uint64_t> changes() const
    {
        return {counts.added, counts.updated, counts.removed};
    }
};

TEST_F(Writer, WhatIsWrittenReadsTheSameInBothLayoutsAndAfterChanges)
{
    source.prefix = const_cast<char *>("INBOX.");
    for (const bool layout : {false, true}) {
        as_fs = layout;
        fs::remove_all(top + "/out");
        for (const char *path : {".A", ".A.&ANw-b", ".P.Q.R", ".INBOX.Sent", ".Gone.Deep", ".it's -"}) {
            folder(path);
        }
        put("subscriptions", "V\t2\n\nINBOX\nA\t&ANw-b\nINBOX\tSent\nNowhere\n");
        expect_the_same();
        EXPECT_EQ(done, (Texts{"INBOX", "INBOX.A", "INBOX.A.Üb", "INBOX.Gone.Deep", "INBOX.INBOX.Sent", "INBOX.P.Q.R",
                               "INBOX.it's -"}));
        const Folder f = read_back().folders.at("INBOX");
        EXPECT_EQ((std::vector{f.messages.at(9).place, f.messages.at(2).place, f.messages.at(5).place}),
                  (std::vector{1u, 2u, 3u}));
        expect_the_same();
        EXPECT_EQ(changes(), (std::vector<uint64_t>{0, 0, 0}));
        EXPECT_EQ(counts.messages, 9u);

        fs::remove_all(at(".A"));
        fs::remove_all(at(".Gone.Deep"));
        fs::rename(at(".P.Q.R/cur/a:2,S"), at(".P.Q.R/cur/a:2,F"));
        mailbox(".INBOX.Sent", "1 :a\n", "3 V8 N1");
        put(".INBOX.Sent/cur/a:2,S", ".INBOX.SENT");
        expect_the_same();
        EXPECT_EQ(changes(), (std::vector<uint64_t>{1, 1, 3}));
        fs::remove_all(at(".P.Q.R"));
    }
    fs::remove_all(home + "/sieve");
    fs::remove(home + "/.dovecot.sieve");
    expect_the_same();
}

TEST_F(Writer, RepairsWhatAKilledRunOrADamagedCopyLeft)
{
    expect_the_same();
    const fs::path file = fs::directory_iterator(out + "/cur")->path();
    fs::copy(file, out + "/tmp");
    fs::resize_file(file, 0);
    fs::remove(out + "/dovecot-uidlist");
    expect_the_same();
    EXPECT_EQ(counts.added, 1u);
    EXPECT_TRUE(fs::is_empty(out + "/tmp"));
}

TEST_F(Writer, RefusesWhatIsNotItsOwn)
{
    fs::create_directories(out + "/cur");
    EXPECT_TRUE(has(write(), "is not empty"));
    fs::remove(out + "/cur");
    put("../../../out/a.test/u/sieve/theirs.sieve", "keep;");
    EXPECT_TRUE(has(write(), "sieve is not empty"));
    fs::rename(out + "/../sieve/theirs.sieve", out + "/../.dovecot.sieve");
    EXPECT_TRUE(has(write(), ".dovecot.sieve is not from"));
    EXPECT_TRUE(fs::is_empty(out));
    fs::remove(out + "/../.dovecot.sieve");
    expect_the_same();
    as_fs = true;
    EXPECT_TRUE(has(write(), "in this layout"));
    as_fs = false;
    fs::create_symlink("u", top + "/a.test/v");
    address = "v@a.test";
    EXPECT_TRUE(has(write(), "not an earlier export of this account"));
    out += "2";
    EXPECT_TRUE(has(write(), "a directory of its own"));
}

TEST_F(Writer, LeavesMailThatArrivedInTheExportAndFollowsNoLink)
{
    folder(".A");
    folder(".B");
    expect_the_same();
    std::ofstream(out + "/.A/new/delivered") << "x";
    EXPECT_EQ(write(), "");
    EXPECT_TRUE(has(said.problems, "no export wrote: new/delivered"));
    fs::remove_all(at(".A"));
    EXPECT_EQ(write(), "");
    EXPECT_TRUE(has(said.problems, "no export wrote: new/delivered"));
    EXPECT_TRUE(fs::exists(out + "/.A/dovecot-uidlist"));
    fs::remove_all(out + "/.B");
    fs::create_directory(top + "/elsewhere");
    fs::create_symlink(top + "/elsewhere", out + "/.B");
    EXPECT_TRUE(has(write(), "symbolic link"));
    EXPECT_TRUE(fs::is_empty(top + "/elsewhere"));
}

TEST_F(Writer, AFolderOrABodyThatCannotBeReadStopsNothingElse)
{
    folder(".A");
    expect_the_same();
    fs::remove_all(at(".A/cur"));
    folder(".B");
    put(".B/cur/a:2,S", "\x1f\x8b");
    folder(".C");
    EXPECT_EQ(write(), "");
    EXPECT_TRUE(has(said.problems, ".A/cur"));
    EXPECT_TRUE(has(said.problems, ".B lacks UID 1"));
    const Account back = read_back();
    EXPECT_EQ(back.folders.at("A").messages.size() + back.folders.at("C").messages.size(), 2u);
}

TEST_F(Writer, NoNameLeavesTheDirectoryOrTakesThePlaceOfAFile)
{
    source.layout = PB__SOURCE__LAYOUT__FS;
    source.separator = const_cast<char *>("/");
    std::string wide;
    for (int i = 0; i < 120; i++) {
        wide += "ü";
    }
    const Texts paths = {"a.b", "..x", "~", "subscriptions", "a.b/dovecot.index", "pillarbox-export", wide};
    for (const std::string &path : paths) {
        folder(path);
    }
    EXPECT_TRUE(has(write(), "needs --layout fs"));
    EXPECT_FALSE(fs::exists(out));
    as_fs = true;
    EXPECT_EQ(write(), "");
    EXPECT_EQ(std::count(said.notes.begin(), said.notes.end(), '\n'), 6);
    std::set<std::string> bodies;
    for (const auto &[name, f] : read_back().folders) {
        if (name != "INBOX") {
            bodies.insert(f.messages.at(1).body);
        }
    }
    EXPECT_EQ(bodies, std::set(paths.begin(), paths.end()));
}

TEST_F(Writer, AfterLackOfMemoryAnotherRunFinishes)
{
    for (uint64_t nth = 1;; nth++) {
        fs::remove_all(top + "/out");
        mem_fail_nth(nth);
        const bool whole = write().empty() && said.problems.empty();
        const bool fired = mem_fail_fired();
        mem_fail_nth(0);
        if (!whole) {
            ASSERT_EQ(write(), "") << nth;
        }
        ASSERT_EQ(describe(read_back()), describe(read())) << nth;
        if (!fired) {
            break;
        }
    }
}

} // namespace
