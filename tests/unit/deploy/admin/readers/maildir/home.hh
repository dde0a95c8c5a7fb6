/* A user's home in a temporary directory, and all that a reader gives of it as plain values. */
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <sstream>

extern "C" {
#include "deploy/admin/readers/maildir/maildir_reader.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
}

namespace fs = std::filesystem;
using Texts = std::vector<std::string>;

inline std::string text_of(struct slice s)
{
    return s.n == 0 ? "" : std::string(reinterpret_cast<const char *>(s.p), s.n);
}

inline std::string text_of(const struct buf &b)
{
    return text_of(buf_slice(&b));
}

inline ::testing::AssertionResult has(const std::string &text, const std::string &part)
{
    return ::testing::AssertionResult(text.find(part) != std::string::npos) << '"' << part << "\" in: " << text;
}

struct Message {
    unsigned flags;
    std::string keywords;
    int64_t date;
    std::string uidl;
    uint32_t place;
    bool empty;
    enum err err;
    std::string body; /* or the reason */
};

struct Folder {
    bool noselect;
    uint32_t use;
    std::string change_token;
    std::string failure;
    uint32_t uidvalidity;
    uint32_t uidnext;
    uint32_t unrecorded_uid;
    std::map<uint32_t, Message> messages;
    uint32_t chosen_uidvalidity;
    bool damaged;
};

struct Account {
    enum err err = OK;
    std::string failure;
    std::map<std::string, Folder> folders;
    Texts subscriptions;
    std::map<std::string, std::string> scripts;
    std::string active;
    bool partial = false;
    std::string notes;
    std::string problems;

    /* Those that are no mailbox stand in parentheses. */
    Texts names() const
    {
        Texts all;
        for (const auto &[name, folder] : folders) {
            all.push_back(folder.noselect ? "(" + name + ")" : name);
        }
        return all;
    }

    static void report(void *user, enum reader_finding finding, const char *text)
    {
        auto *a = static_cast<Account *>(user);
        (finding == READER_NOTE ? a->notes : a->problems) += std::string(text) + "\n";
    }
};

class Home : public ::testing::Test
{
  protected:
    std::string top;
    std::string home; /* of u@a.test */
    std::string maildir_pattern, scripts_pattern, active_pattern;
    Pb__Source source;
    const char *address = "u@a.test";
    bool take_unrecorded = false;
    std::function<void()> after_list = [] {};

    void SetUp() override
    {
        top = (fs::temp_directory_path() / "maildir-XXXXXX").string();
        ASSERT_NE(mkdtemp(top.data()), nullptr);
        home = top + "/a.test/u";
        pb__source__init(&source);
        read_from(top);
    }

    void TearDown() override
    {
        fs::remove_all(top);
    }

    void read_from(const std::string &dir)
    {
        source.maildir = (maildir_pattern = dir + "/%d/%n/Maildir").data();
        source.scripts = (scripts_pattern = dir + "/%d/%n/sieve").data();
        source.active_script = (active_pattern = dir + "/%d/%n/.dovecot.sieve").data();
    }

    std::string at(const std::string &path) const
    {
        return home + "/Maildir/" + path;
    }

    void put(const std::string &path, const std::string &bytes, time_t date = 1000) const
    {
        fs::create_directories(fs::path(at(path)).parent_path());
        std::ofstream(at(path), std::ios::binary) << bytes;
        const struct timespec times[2] = {{date, 0}, {date, 0}};
        ASSERT_EQ(utimensat(AT_FDCWD, at(path).c_str(), times, 0), 0);
    }

    /* The path is "." for INBOX. */
    void mailbox(const std::string &path, const std::string &records = "", const std::string &header = "3 V7 N1") const
    {
        for (const char *dir : {"/cur", "/new", "/tmp"}) {
            fs::create_directories(at(path + dir));
        }
        put(path + "/dovecot-uidlist", header + "\n" + records);
    }

    static enum err take_body(void *user, const struct reader_body *body)
    {
        Message &m = static_cast<Folder *>(user)->messages.at(body->message->uid);
        EXPECT_EQ(m.err, ERR_TIMEOUT) << "a second answer";
        m.err = body->err;
        m.body = body->err == OK ? text_of(body->octets) : body->why;
        return OK;
    }

    enum err read_folder(struct mail_reader *r, const struct reader_folder *from, Folder *to, struct buf *why) const
    {
        SCOPED_ARENA(arena, 1 << 28);
        struct reader_list list;
        TRY(r->ops->list(r, from, &arena, &list, why));
        to->uidvalidity = list.uidvalidity;
        to->chosen_uidvalidity = list.chosen_uidvalidity;
        to->damaged = list.damaged;
        to->uidnext = list.uidnext;
        to->unrecorded_uid = list.unrecorded_uid;
        std::vector<const struct reader_message *> wanted;
        for (const struct reader_message *m = list.messages; m != list.messages + list.n; m++) {
            EXPECT_TRUE(wanted.empty() || wanted.back()->uid < m->uid);
            wanted.push_back(m);
            to->messages[m->uid] = {m->flags,      text_of(slice_str(m->keywords)),
                                    m->internal_s, text_of(slice_str(m->uidl)),
                                    m->place,      m->empty,
                                    ERR_TIMEOUT};
        }
        after_list();
        return r->ops->bodies(r, from, wanted.data(), wanted.size(), take_body, to, why);
    }

    enum err read_account(Account *to, struct buf *why) const
    {
        const struct reader_options options = {address, address, take_unrecorded, Account::report, to};
        SCOPED(mail_reader_close) struct mail_reader *r = nullptr;
        SCOPED_ARENA(arena, 1 << 28);
        struct reader_account a;
        TRY(maildir_reader_open(&source, &options, &r, why));
        TRY(r->ops->account(r, &arena, &a, why));
        for (const struct reader_folder *f = a.folders; f != a.folders + a.n_folders; f++) {
            EXPECT_EQ(to->folders.count(f->name), 0u);
            Folder &folder = to->folders[f->name] = {f->noselect, f->special_use, text_of(f->change_token)};
            if (!f->noselect && read_folder(r, f, &folder, why) != OK) {
                folder.failure = "failed: " + text_of(*why);
                buf_reset(why);
            }
        }
        to->subscriptions.assign(a.subscriptions, a.subscriptions + a.n_subscriptions);
        for (const struct reader_script *s = a.scripts; s != a.scripts + a.n_scripts; s++) {
            to->scripts[s->name] = text_of(s->text);
            to->active += s->active ? s->name : "";
        }
        to->partial = a.partial;
        return OK;
    }

    Account read() const
    {
        Account a;
        SCOPED_BUF(why, 8192);
        a.err = read_account(&a, &why);
        a.failure = text_of(why);
        return a;
    }

    Folder inbox() const
    {
        return read().folders.at("INBOX");
    }
};

/* All that a client could tell apart, except the places, as text. */
inline std::string describe(const Account &a)
{
    std::ostringstream out;
    out << err_name(a.err) << a.problems << " active " << a.active << "\n";
    for (const auto &[name, f] : a.folders) {
        out << name << " " << f.noselect << " " << f.uidvalidity << " " << f.uidnext << f.failure << "\n";
        for (const auto &[uid, m] : f.messages) {
            std::istringstream words(m.keywords);
            out << " " << uid << " " << m.flags << " " << m.date << " " << m.uidl << " " << m.err << " " << m.body;
            for (const std::string &word : std::set<std::string>(std::istream_iterator<std::string>(words), {})) {
                out << " " << word;
            }
            out << "\n";
        }
    }
    for (const auto &[name, text] : a.scripts) {
        out << name << ": " << text << "\n";
    }
    for (const std::string &name : a.subscriptions) {
        out << "subscribed " << name << "\n";
    }
    return out.str();
}
