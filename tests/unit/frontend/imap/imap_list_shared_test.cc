/* Shares in LIST and LSUB, and their names. */
#include "imap_fixture.h"

#include <algorithm>
#include <deque>
#include <map>
#include <random>
#include <set>
#include <sstream>

extern "C" {
#include "frontend/backend/share_name.h"
#include "frontend/imap/mailboxes/imap_list_shared.h"
#include "proto/base/scope.h"
}

namespace
{

struct Folder {
    bool exists = false;
    bool noselect = false;
    bool subscribed = false;
    bool has_children = false;
    uint32_t rights = 0;
};
using Tree = std::map<std::string, Folder>;

void add_folder(Tree &tree, const std::string &name, uint32_t rights)
{
    tree[name].exists = true;
    tree[name].noselect = false;
    tree[name].rights = rights;
    for (size_t at = name.find('/'); at != std::string::npos; at = name.find('/', at + 1)) {
        Folder &parent = tree[name.substr(0, at)];
        parent.noselect = parent.noselect || !parent.exists;
        parent.exists = parent.has_children = true;
    }
}

class ImapListShared : public ImapTest
{
  protected:
    std::set<std::string> asked; /* the owners whose pages were wanted */

    /* The lines, sorted, when the owners' folders come in pages of two. */
    std::string merged(const imap_list &l, const Tree &own, const std::map<std::string, Tree> &owners)
    {
        Out o;
        imap_list_answer answer = imap_list_answer_make(&l, &o.out);
        imap_list_shared ls;
        imap_list_shared_init(&ls, &answer, "S");
        std::vector<Pb__MailboxInfo *> list = infos(own);
        size_t n = list.size();
        EXPECT_EQ(OK, imap_list_shared_hold(&ls, list.data(), &n));
        EXPECT_EQ(OK, imap_list_format(&answer, list.data(), n, &arena));
        for (const auto &[owner, tree] : owners) {
            list = infos(tree);
            for (size_t at = 0; at < list.size() && imap_list_shared_wants(&ls, owner.c_str()); at += 2) {
                asked.insert(owner);
                n = std::min<size_t>(2, list.size() - at);
                EXPECT_EQ(OK, imap_list_shared_page(&ls, owner.c_str(), &list[at], n, &arena));
            }
        }
        EXPECT_EQ(OK, imap_list_shared_end(&ls));
        imap_list_shared_fini(&ls);
        return sorted(o.take());
    }
    /* The same if all folders were in one account. */
    std::string as_one(const imap_list &l, const Tree &own, const std::map<std::string, Tree> &owners)
    {
        Tree all;
        for (const auto &[owner, tree] : owners) {
            for (const auto &[name, folder] : tree) {
                if (!folder.noselect) {
                    add_folder(all, "S/" + owner + "/" + name, folder.rights);
                }
            }
        }
        for (const auto &[name, folder] : own) {
            bool has_children = all[name].has_children || folder.has_children;
            if (folder.exists) {
                all[name] = folder;
            }
            all[name].has_children = has_children;
            all[name].subscribed = folder.subscribed;
        }
        Out o;
        imap_list_answer answer = imap_list_answer_make(&l, &o.out);
        std::vector<Pb__MailboxInfo *> list = infos(all);
        EXPECT_EQ(OK, imap_list_format(&answer, list.data(), list.size(), &arena));
        return sorted(o.take());
    }

  private:
    std::vector<Pb__MailboxInfo *> infos(const Tree &tree)
    {
        std::vector<Pb__MailboxInfo *> list;
        for (const auto &[name, folder] : tree) {
            auto *m = static_cast<Pb__MailboxInfo *>(arena_alloc(&arena, sizeof(Pb__MailboxInfo)));
            pb__mailbox_info__init(m);
            m->name = arena_strdup(&arena, name.c_str());
            m->nonexistent = !folder.exists;
            m->noselect = folder.noselect;
            m->subscribed = folder.subscribed;
            m->has_children = folder.has_children;
            m->rights = folder.rights;
            list.push_back(m);
        }
        return list;
    }
    static std::string sorted(const std::string &text)
    {
        std::multiset<std::string> lines;
        std::istringstream in(text);
        std::string all;
        for (std::string line; std::getline(in, line);) {
            lines.insert(line);
        }
        for (const std::string &line : lines) {
            all += line + "\n";
        }
        return all;
    }
};

TEST_F(ImapListShared, AnswersAsIfAllFoldersWereInOneAccount)
{
    const std::vector<std::string> addresses = {"a/b@x", "a/c@x", "a@x", "a@x.y"};
    const std::vector<std::string> folders = {"f", "f-g", "f/g", "f/g/h", "g"};
    const std::vector<std::string> levels = {"S", "S-", "S/own", "S/a", "S/a@x", "T"};
    const std::vector<std::string> patterns = {"*",       "%",       "%/%", "S",     "S/%", "S/*",
                                               "S/a@x/%", "S/a@x/f", "*g",  "%/%/f", "T*",  "S/a/%"};
    const std::vector<std::string> options = {"", "(SUBSCRIBED) ", "(SUBSCRIBED RECURSIVEMATCH) ", "LSUB"};
    std::mt19937 rng(4314);
    auto any = [&](const std::vector<std::string> &from) { return from[rng() % from.size()]; };
    auto any_name = [&] { return rng() % 3 == 0 ? any(levels) : "S/" + any(addresses) + "/" + any(folders); };
    for (int round = 0; round < 1500; round++) {
        Tree own;
        std::map<std::string, Tree> owners;
        for (size_t n = rng() % 7; n > 0; n--) {
            add_folder(owners[any(addresses)], any(folders), rng() % 2 == 0 ? RIGHT_LOOKUP : RIGHTS_VISIBLE);
        }
        for (size_t n = rng() % 3; n > 0; n--) {
            add_folder(own, any_name(), 0);
        }
        for (size_t n = rng() % 5; n > 0; n--) {
            own[any_name()].subscribed = true;
        }
        imap_list l = {};
        std::string option = any(options);
        std::string args = "\"\" " + any(patterns);
        l.lsub = option == "LSUB";
        args = l.lsub ? " " + args : " " + option + args + " RETURN (SUBSCRIBED MYRIGHTS STATUS (MESSAGES))";
        imap_cursor c = cursor(args);
        ASSERT_TRUE(imap_parse_list(&c, &l)) << args;
        ASSERT_EQ(as_one(l, own, owners), merged(l, own, owners)) << "round " << round << ": " << option << args;
        arena_reset(&arena);
    }
}

TEST_F(ImapListShared, AListOfSubscriptionsAsksOnlyTheirOwners)
{
    Tree own;
    std::map<std::string, Tree> owners;
    own["S/b@x/f"].subscribed = true;
    for (const char *owner : {"a@x", "b@x", "c@x"}) {
        add_folder(owners[owner], "f", RIGHTS_VISIBLE);
    }
    for (const std::string args : {" \"\" *", " (SUBSCRIBED) \"\" *"}) {
        imap_list l = {};
        l.lsub = args[1] != '(';
        imap_cursor c = cursor(args);
        ASSERT_TRUE(imap_parse_list(&c, &l));
        EXPECT_EQ(as_one(l, own, owners), merged(l, own, owners));
    }
    EXPECT_EQ(std::set<std::string>{"b@x"}, asked);
}

std::string split(const char *name)
{
    share_name parts;
    return share_name_split("Other Users", name, &parts) ? str(parts.owner) + "|" + parts.folder : "own";
}

TEST(ShareName, IsSplitBehindTheAddress)
{
    EXPECT_EQ("a@x|INBOX/b@y", split("Other Users/a@x/INBOX/b@y"));
    EXPECT_EQ("a@x|", split("Other Users/a@x"));
    EXPECT_EQ("a/b@x|c", split("Other Users/a/b@x/c"));
    for (const char *name :
         {"", "Other Users", "Other Users/", "Other Users/a/b", "Other Users2/a@x/b", "other users/a@x/b"}) {
        EXPECT_EQ("own", split(name)) << name;
    }
}

TEST(ShareName, PrefixIsOneLevel)
{
    SCOPED_BUF(why, 4096);
    for (const char *prefix : {"Other Users", "#shared", "F\xc3\xbcr alle", "INBOXES"}) {
        EXPECT_EQ(OK, share_prefix_check(prefix, &why)) << prefix;
    }
    for (const char *prefix : {"", "a/b", "a/", "a*", "%", "inbox", "a\tb", "\xff"}) {
        EXPECT_EQ(ERR_INVAL, share_prefix_check(prefix, &why)) << prefix;
    }
    EXPECT_EQ(ERR_INVAL, share_prefix_check(std::string(256, 'a').c_str(), &why));
}

} // namespace
