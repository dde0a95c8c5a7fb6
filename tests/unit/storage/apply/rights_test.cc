/* Rights and pointers: how they follow folders and accounts, their bounds, and what a guest sees and may change. */
extern "C" {
#include "storage/apply/context/staging.h"
#include "storage/apply/restoring_settle.h"
#include "storage/mailbox/rights.h"
}

#include "tests/unit/storage/apply/metadata_op.hh"
#include "tests/unit/storage/apply/move_rig.h"
#include "tests/unit/storage/apply/rights_requests.h"
#include "tests/unit/storage/directory/setting_op.hh"

using namespace move_test;
using namespace rights_requests;

namespace
{

constexpr uint64_t kCora = 10;

using Texts = std::vector<std::string>;

std::string text_of(uint32_t rights)
{
    char text[RIGHTS_TEXT_BYTES];
    return rights_format(rights, false, text);
}

int share_rows(Shard &s)
{
    int n = 0;
    for (const auto &[key, value] : s.state()) {
        n += key[0] == SHARD_ACCOUNTS &&
             (key[9] == ACCOUNT_RIGHTS || key[9] == ACCOUNT_GRANTEES || key[9] == ACCOUNT_SHARE_POINTERS);
    }
    return n;
}

/* "folder grantee rights", sorted. */
Texts all_rights(Shard &s)
{
    Texts all;
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    req.account = kAlice;
    req.scope = PB__READ_RIGHTS__SCOPE__ALL;
    do {
        Result r = s.read(METHOD_RIGHTS, &req.base);
        EXPECT_EQ(OK, r.status);
        auto page = UNPACK(Pb__ReadRightsResult, pb__read_rights_result, r);
        for (const Pb__FolderRights *f : std::vector(page->folders, page->folders + page->n_folders)) {
            for (size_t i = 0; i < f->n_grantees; i++) {
                all.push_back(f->name + (" " + std::to_string(f->grantees[i])) + " " + text_of(f->rights[i]));
            }
        }
        req.from_node = page->next_node;
    } while (req.from_node != 0);
    std::sort(all.begin(), all.end());
    return all;
}

/* "name rights messages", with "-" for \NoSelect and "+" for children. */
Texts listed(Shard &s, const std::string &front, const char *name = "", int *out_pages = nullptr)
{
    const As as(s, front);
    Texts all;
    std::string after;
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    req.account = kAlice;
    req.name = const_cast<char *>(name);
    do {
        req.after = bin(after);
        Result r = s.read(METHOD_MAILBOXES, &req.base);
        if (r.status != OK) {
            return {err_name(r.status)};
        }
        auto page = UNPACK(Pb__ReadMailboxesResult, pb__read_mailboxes_result, r);
        for (const Pb__MailboxInfo *m : std::vector(page->mailboxes, page->mailboxes + page->n_mailboxes)) {
            EXPECT_FALSE(m->subscribed || m->special_use != 0);
            EXPECT_EQ((m->rights & RIGHT_READ) != 0, m->uidvalidity != 0);
            all.push_back(m->name +
                          (m->noselect ? " -" : " " + text_of(m->rights) + " " + std::to_string(m->messages)) +
                          (m->has_children ? " +" : ""));
        }
        EXPECT_EQ(0u, page->modseq);
        after = str(page->last);
        req.from = page->next;
        if (out_pages != nullptr) {
            ++*out_pages;
        }
    } while (req.from != 0);
    return all;
}

class Rights : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        rig.directory.level = rig.one.level = rig.two.level = LEVEL_SHARES;
    }
    void TearDown() override
    {
        EXPECT_EQ("", rig.directory.check() + rig.one.check() + rig.two.check());
    }
    void give(const std::string &mailbox, const char *rights, uint64_t grantee = kBob)
    {
        ASSERT_EQ(OK, share(s, kAlice, mailbox, grantee, letters(rights)));
    }
    void make(const Texts &names)
    {
        for (const std::string &name : names) {
            ASSERT_EQ(OK, s.create(kAlice, name).status);
        }
    }
    /* The system flags, and FLAG_OVERFLOW for any keywords. */
    uint64_t flags_of(const char *mailbox, uint32_t uid)
    {
        Result r = s.fetch(kAlice, s.mailbox_id(kAlice, mailbox), uids({uid}), FETCH_COL_FLAGS);
        const uint64_t flags = column<uint64_t>(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r)->flags).at(0);
        return (flags & FLAG_SYSTEM_MASK) | (flags > FLAG_SYSTEM_MASK ? FLAG_OVERFLOW : 0);
    }
    Result point(uint64_t guest, uint64_t owner, uint64_t generation = 0, bool remove = false)
    {
        return apply_packed(guest == 0 ? rig.directory : s, METHOD_SHARE_POINTER_SET, guest,
                            pointer_request(guest, owner, generation, remove));
    }
    /* Today's address, or "" if there is no such account. */
    std::string locate(uint64_t account, const char *address)
    {
        Pb__AccountPointer wanted = PB__ACCOUNT_POINTER__INIT, *one = &wanted;
        Pb__ReadLocate req = PB__READ_LOCATE__INIT;
        wanted.account = account;
        wanted.address = const_cast<char *>(address);
        req.accounts = &one;
        req.n_accounts = 1;
        Result r = rig.directory.read(METHOD_LOCATE, &req.base);
        auto found = UNPACK(Pb__ReadLocateResult, pb__read_locate_result, r);
        return found->accounts[0]->shard == 0 ? "" : found->accounts[0]->address;
    }
    Rig rig;
    Shard &s = rig.one;
};

TEST(RightsLetters, the_old_ones_stand_for_two_each)
{
    char text[RIGHTS_TEXT_BYTES];
    uint32_t rights = 0;
    EXPECT_EQ(RIGHTS_ALL, letters("lrswipkxtea"));
    EXPECT_EQ(letters("kxte"), letters("cd"));
    EXPECT_STREQ("lrwstipekxacd", rights_format(RIGHTS_ALL, true, text));
    EXPECT_STREQ("l", rights_format(RIGHT_LOOKUP, true, text));
    EXPECT_STREQ("ed", rights_format(RIGHT_EXPUNGE, true, text));
    for (const char *bad : {"L", "l r", "0", "+l"}) {
        EXPECT_FALSE(rights_parse(slice_str(bad), &rights)) << bad;
    }
}

TEST_F(Rights, they_are_replaced_added_and_removed)
{
    give("inbox", "lr");
    for (auto [mode, rights] :
         {std::pair{PB__OP_RIGHTS_SET__MODE__ADD, "si"}, {PB__OP_RIGHTS_SET__MODE__REMOVE, "rw"}}) {
        const std::string op = rights_request(kAlice, "INBOX", kBob, letters(rights), 0, mode);
        ASSERT_EQ(OK, apply_packed(s, METHOD_RIGHTS_SET, kAlice, op).status);
    }
    EXPECT_EQ(Texts{"INBOX 12 lsi"}, all_rights(s));
    EXPECT_EQ(ERR_INVAL, share(s, kAlice, "INBOX", kAlice, RIGHT_READ));
    EXPECT_EQ(ERR_INVAL, share(s, kAlice, "INBOX", 0, RIGHT_READ));
    EXPECT_EQ(ERR_INVAL, share(s, kAlice, "INBOX", kBob, RIGHTS_ALL + 1));
    EXPECT_EQ(ERR_NOTFOUND, share(s, kAlice, "Nowhere", kBob, RIGHT_READ));
    give("INBOX", "");
    EXPECT_EQ(Texts{}, all_rights(s));
}

TEST_F(Rights, a_change_takes_a_modseq_and_its_hint_names_no_mailbox)
{
    s.events();
    give("INBOX", "lr");
    give("INBOX", "lr");
    const auto events = s.events();
    ASSERT_EQ(1u, events.size());
    EXPECT_EQ(kAlice, events[0].account.v);
    EXPECT_EQ(0u, events[0].mailbox.v);
    EXPECT_EQ(RPC_CHANGE_UNKNOWN, events[0].change.kind);
}

TEST_F(Rights, they_follow_a_rename_go_with_a_delete_and_are_copied_by_new_folders)
{
    make({"A"});
    give("A", "lr");
    make({"A/B/C"});
    give("A/B", "l");
    ASSERT_EQ(OK, s.rename(kAlice, "A", "Z").status);
    ASSERT_EQ(OK, s.rename(kAlice, "Sent", "Z/New/Sent").status);
    EXPECT_EQ((Texts{"Z 12 lr", "Z/B 12 l", "Z/B/C 12 lr", "Z/New 12 lr"}), all_rights(s));
    ASSERT_EQ(OK, s.remove(kAlice, "Z").status);
    EXPECT_EQ(ERR_NOTFOUND, share(s, kAlice, "Z", kBob, RIGHT_READ));
    make({"Z"});
    EXPECT_EQ((Texts{"Z/B 12 l", "Z/B/C 12 lr", "Z/New 12 lr"}), all_rights(s));
}

TEST_F(Rights, below_a_name_without_a_mailbox_those_of_the_nearest_one_count)
{
    make({"A/B/C", "Secret/Gone/C"});
    give("A", "lkx");
    give("A/B/C", "lx");
    ASSERT_EQ(OK, s.remove(kAlice, "A/B").status);
    ASSERT_EQ(OK, s.remove(kAlice, "Secret/Gone").status);
    make({"A/B/Owners"});
    const As bob(s, kBob);
    EXPECT_EQ(OK, s.create(kAlice, "A/B/Guests").status);
    EXPECT_EQ(OK, s.rename(kAlice, "A/B/C", "A/B/New/C").status);
    EXPECT_EQ(ERR_PERM, s.create(kAlice, "Secret/Gone/Guests").status);
    EXPECT_EQ(
        (Texts{"A lkx 0 +", "A/B - +", "A/B/Guests lkx 0", "A/B/New lkx 0 +", "A/B/New/C lx 0", "A/B/Owners lkx 0"}),
        listed(s, acting(kBob)));
}

TEST_F(Rights, a_renamed_inbox_and_the_new_one_both_have_its_rights_and_not_the_roots)
{
    give("", "l", kCora);
    give("INBOX", "", kCora);
    give("INBOX", "lr");
    ASSERT_EQ(OK, s.rename(kAlice, "INBOX", "Old").status);
    make({"Later"});
    EXPECT_EQ((Texts{"INBOX lr 0", "Old lr 0"}), listed(s, acting(kBob)));
    EXPECT_EQ((Texts{"Archive l 0", "Drafts l 0", "Junk l 0", "Later l 0", "Sent l 0", "Trash l 0"}),
              listed(s, acting(kCora)));
}

TEST_F(Rights, a_guests_list_has_only_what_it_may_see)
{
    make({"A/B/C", "A/Hidden", "D/Hidden", "Drop"});
    for (const char *name : {"A/B/C", "D", "Trash"}) {
        ASSERT_EQ(OK, s.append(kAlice, name, simple_mail(1)).status);
    }
    EXPECT_EQ(Texts{"ERR_NOTFOUND"}, listed(s, acting(kBob)));
    give("A/B/C", "lr");
    give("D", "l");
    give("Trash", "lr");
    give("Drop", "i");
    EXPECT_EQ((Texts{"A - +", "A/B - +", "A/B/C lr 1", "D l 0", "Trash lr 1"}), listed(s, acting(kBob)));
    EXPECT_EQ(Texts{"D l 0"}, listed(s, acting(kBob), "D"));
    EXPECT_EQ(Texts{"Drop i 0"}, listed(s, acting(kBob), "Drop"));
    EXPECT_EQ(Texts{"ERR_NOTFOUND"}, listed(s, acting(kBob), "A"));
}

TEST_F(Rights, a_guests_list_in_pages_has_each_name_once)
{
    const std::string top = std::string(250, 't') + "/" + std::string(250, 'u');
    Texts want = {top.substr(0, 250) + " - +", top + " - +"};
    int pages = 0;
    for (int i = 100; i < 350; i++) {
        const std::string name = top + "/" + std::to_string(i);
        make({name + "/leaf"});
        give(name + "/leaf", "l");
        want.insert(want.end(), {name + " - +", name + "/leaf l 0"});
    }
    EXPECT_EQ(want, listed(s, acting(kBob), "", &pages));
    EXPECT_GT(pages, 1);
}

TEST_F(Rights, a_users_own_replace_those_of_anyone)
{
    give("INBOX", "lrs", GRANTEE_ANYONE);
    give("Sent", "lr", GRANTEE_ANYONE);
    give("INBOX", "l");
    EXPECT_EQ((Texts{"INBOX l 0", "Sent lr 0"}), listed(s, acting(kBob)));
    EXPECT_EQ((Texts{"INBOX lrs 0", "Sent lr 0"}), listed(s, acting(kCora)));
    EXPECT_EQ(Texts{"INBOX l 0"}, listed(s, acting(kBob, "example.test", false)));
}

TEST_F(Rights, the_domain_is_the_one_that_the_owner_has_now)
{
    Pb__OpAccountRename op = PB__OP_ACCOUNT_RENAME__INIT;
    op.account = kAlice;
    op.name = const_cast<char *>("alice@other.test");
    give("INBOX", "lr");
    ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_RENAME, &op.base, kAlice).status);
    EXPECT_EQ(Texts{"ERR_NOTFOUND"}, listed(s, acting(kBob)));
    EXPECT_EQ(Texts{"INBOX lr 0"}, listed(s, acting(kBob, "other.test")));
}

TEST_F(Rights, a_rename_into_another_domain_revokes_only_the_rights_of_anyone)
{
    Pb__OpAccountRename op = PB__OP_ACCOUNT_RENAME__INIT;
    op.account = kAlice;
    op.name = const_cast<char *>("alice@other.test");
    give("INBOX", "lr");
    give("INBOX", "lrs", GRANTEE_ANYONE);
    give("Sent", "lr", GRANTEE_ANYONE);
    ASSERT_EQ(OK, s.apply(METHOD_ACCOUNT_RENAME, &op.base, kAlice).status);
    EXPECT_EQ(Texts{"INBOX " + std::to_string(kBob) + " lr"}, all_rights(s));
}

TEST_F(Rights, a_guest_changes_only_the_flags_of_its_rights)
{
    const uint64_t all = FLAG_SEEN | FLAG_DELETED | FLAG_FLAGGED | FLAG_OVERFLOW;
    const uint64_t inbox = s.mailbox_id(kAlice, "INBOX");
    Texts many;
    for (int i = 0; i < 60; i++) {
        many.push_back("k" + std::to_string(i));
    }
    uint32_t uid = 0;
    for (auto [rights, may] :
         {std::pair{"ris", FLAG_SEEN}, {"rit", FLAG_DELETED}, {"riw", FLAG_FLAGGED | FLAG_OVERFLOW}}) {
        SCOPED_TRACE(rights);
        give("INBOX", rights);
        give("Sent", rights);
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
        for (int i = 0; i < 3; i++) {
            ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1), all, many).status);
        }
        const As bob(s, kBob);
        ASSERT_EQ(OK, s.store(kAlice, inbox, uids({uid + 1}), PB__OP_STORE__MODE__ADD, all, {"new"}).status);
        ASSERT_EQ(OK, s.store(kAlice, inbox, uids({uid + 2}), PB__OP_STORE__MODE__REMOVE, all, many).status);
        ASSERT_EQ(OK, s.store(kAlice, inbox, uids({uid + 3}), PB__OP_STORE__MODE__REPLACE, 0).status);
        ASSERT_EQ(OK, s.copy(kAlice, inbox, uids({uid + 4}), "Sent").status);
        ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(2), all, {"new"}).status);
        EXPECT_EQ(may, flags_of("INBOX", uid + 1));
        EXPECT_EQ(all & ~may, flags_of("INBOX", uid + 2));
        EXPECT_EQ(all & ~may, flags_of("INBOX", uid + 3));
        EXPECT_EQ(may, flags_of("Sent", uid / 5 + 1));
        EXPECT_EQ(may, flags_of("INBOX", uid + 5));
        Result r = s.select(kAlice, "INBOX");
        EXPECT_EQ(may > FLAG_SYSTEM_MASK ? 61u : 60u,
                  UNPACK(Pb__ReadSelectResult, pb__read_select_result, r)->n_keywords);
        uid += 5;
    }
}

TEST_F(Rights, the_target_of_a_copy_needs_its_own_right)
{
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
    const uint64_t inbox = s.mailbox_id(kAlice, "INBOX");
    give("INBOX", "lrswipkxtea");
    give("Sent", "lr");
    give("Junk", "i");
    const As bob(s, kBob);
    for (const char *to : {"Trash", "Nowhere", "Sent"}) {
        EXPECT_EQ(to[0] == 'S' ? ERR_PERM : ERR_NOTFOUND, s.copy(kAlice, inbox, uids({1}), to).status);
        EXPECT_EQ(to[0] == 'S' ? ERR_PERM : ERR_NOTFOUND, s.move(kAlice, inbox, uids({1}), to).status);
    }
    Result blind = s.move(kAlice, inbox, uids({1}), "Junk");
    ASSERT_EQ(OK, blind.status);
    EXPECT_EQ(0u, UNPACK(Pb__OpCopyResult, pb__op_copy_result, blind)->uidvalidity);
}

TEST_F(Rights, a_copy_in_steps_is_undone_after_the_rights_have_gone)
{
    const std::string id(16, 'c');
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
    const uint64_t inbox = s.mailbox_id(kAlice, "INBOX");
    give("", "lri");
    ASSERT_EQ(OK, As(s, kBob).s.copy(kAlice, inbox, uids({1}), "Sent", id).status);
    give("", "");
    EXPECT_EQ(ERR_STALE, As(s, kBob).s.copy(kAlice, inbox, uids({1}), "Sent", id, true).status);
    ASSERT_EQ(OK, As(s, kBob).s.copy(kAlice, inbox, "", "Sent", id, false, true).status);
    give("Sent", "lr");
    EXPECT_EQ(Texts{"Sent lr 0"}, listed(s, acting(kBob)));
}

TEST_F(Rights, expunging_what_is_not_marked_needs_the_right_to_mark_it)
{
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
    const uint64_t inbox = s.mailbox_id(kAlice, "INBOX");
    give("INBOX", "lre");
    EXPECT_EQ(ERR_PERM, As(s, kBob).s.expunge(kAlice, inbox, uids({1})).status);
    give("INBOX", "lrte");
    EXPECT_EQ(OK, As(s, kBob).s.expunge(kAlice, inbox, uids({1})).status);
}

TEST_F(Rights, a_guest_makes_and_moves_folders_only_where_it_may)
{
    make({"Open", "Seen/Hidden"});
    give("Open", "lkx");
    give("Seen", "lr");
    const As bob(s, kBob);
    for (const char *name : {"Top", "INBOX", "Seen/New", "Seen/Hidden", "Seen/Hidden/New", "Nowhere/New"}) {
        EXPECT_EQ(ERR_PERM, s.create(kAlice, name).status) << name;
        EXPECT_EQ(ERR_PERM, s.rename(kAlice, "Open", name).status) << name;
    }
    EXPECT_EQ(OK, s.create(kAlice, "Open/A/B").status);
    EXPECT_EQ(ERR_EXISTS, s.create(kAlice, "Open/A").status);
    EXPECT_EQ(OK, s.rename(kAlice, "Open/A/B", "Open/B").status);
    Pb__OpMailboxCreate op = PB__OP_MAILBOX_CREATE__INIT;
    op.account = kAlice;
    op.name = const_cast<char *>("Open/Bin");
    op.special_use = SPECIAL_USE_TRASH;
    EXPECT_EQ(ERR_PERM, s.apply(METHOD_MAILBOX_CREATE, &op.base, kAlice).status);
}

TEST_F(Rights, an_administrator_of_one_folder_reaches_no_other)
{
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    Pb__OpRightsSet op = PB__OP_RIGHTS_SET__INIT;
    make({"A/B"});
    give("A", "la");
    give("A/B", "l", kCora);
    const As bob(s, kBob);
    req.account = op.account = kAlice;
    req.mailbox = op.mailbox = const_cast<char *>("A");
    Result r = s.read(METHOD_RIGHTS, &req.base);
    EXPECT_EQ(1u, UNPACK(Pb__ReadRightsResult, pb__read_rights_result, r)->n_grantees);
    for (auto scope : {PB__READ_RIGHTS__SCOPE__GRANTEES, PB__READ_RIGHTS__SCOPE__ALL}) {
        req.scope = scope;
        EXPECT_EQ(ERR_PERM, s.read(METHOD_RIGHTS, &req.base).status);
    }
    op.subtree = true;
    op.grantee = kBob;
    op.rights = RIGHTS_ALL;
    EXPECT_EQ(ERR_PERM, s.apply(METHOD_RIGHTS_SET, &op.base, kAlice).status);
}

TEST_F(Rights, private_annotations_and_scripts_are_the_owners)
{
    const char *roots[] = {"/private", "/shared"};
    Pb__ReadMetadata req = PB__READ_METADATA__INIT;
    ASSERT_EQ(OK, metadata_set(s, kAlice, "INBOX", {{"/private/a", "1"}, {METADATA_SCRIPT_ENTRY, "mine"}}));
    give("", "lrswipkxtea");
    const As bob(s, kBob);
    EXPECT_EQ(OK, metadata_set(s, kAlice, "INBOX", {{"/Shared/b", "2"}}));
    EXPECT_EQ(ERR_PERM, metadata_set(s, kAlice, "INBOX", {{"/Private/a", "2"}}));
    EXPECT_EQ(ERR_PERM, metadata_set(s, kAlice, "INBOX", {{"/shared/IMAPSieve/script", "other"}}));
    EXPECT_NE(OK, metadata_set(s, kAlice, "", {{"/shared/b", "of the server"}}));
    req.account = kAlice;
    req.mailbox = const_cast<char *>("INBOX");
    req.names = const_cast<char **>(roots);
    req.n_names = 2;
    req.depth = 9;
    Result r = s.read(METHOD_METADATA, &req.base);
    EXPECT_EQ(2u, UNPACK(Pb__ReadMetadataResult, pb__read_metadata_result, r)->n_entries);
    EXPECT_EQ(std::string::npos, r.bytes.find("private"));
    Result appended = s.append(kAlice, "INBOX", simple_mail(1));
    ASSERT_EQ(OK, appended.status);
    EXPECT_EQ(nullptr, UNPACK(Pb__OpAppendResult, pb__op_append_result, appended)->event);
}

class Uploads : public Rights
{
  protected:
    /* The user may be the owner. */
    enum err begin(uint64_t user, const char *mailbox = "INBOX", uint32_t expected = 0)
    {
        Pb__OpStageBegin op = PB__OP_STAGE_BEGIN__INIT;
        op.account = kAlice;
        op.size = STAGE_BODY_BYTES_MAX;
        op.expected = expected;
        op.mailbox = const_cast<char *>(mailbox);
        at = s.index;
        return As(s, user).s.apply(METHOD_STAGE_BEGIN, &op.base, kAlice).status;
    }
    enum err check_chunk(uint64_t user)
    {
        Pb__OpStageChunk op = PB__OP_STAGE_CHUNK__INIT;
        bool done;
        op.account = kAlice;
        op.staged_index = at;
        return As(s, user).s.precheck(METHOD_STAGE_CHUNK, &op.base, kAlice, 1000, {}, &done, nullptr);
    }
    /* With the body of the last reservation. */
    enum err append(uint64_t user, bool stage, uint64_t staged = 0)
    {
        Pb__OpAppend op = PB__OP_APPEND__INIT;
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        body.staged_index = staged == 0 ? at : 0;
        body.size = static_cast<uint32_t>(mail.raw.size());
        op.account = kAlice;
        op.mailbox = const_cast<char *>("INBOX");
        op.body = &body;
        op.record = bin(mail.record);
        op.stage = stage;
        op.staged = &staged;
        op.n_staged = staged != 0;
        return As(s, user).s.apply(METHOD_APPEND, &op.base, kAlice, staged == 0 ? "" : mail.raw).status;
    }
    const Mail mail = simple_mail(1, std::string(100000, 'x') + "\r\n");
    uint64_t at = 0;
};

TEST_F(Uploads, only_a_guest_who_may_insert_into_the_folder_hears_that_the_account_is_full)
{
    Pb__OpQuotaSet quota = PB__OP_QUOTA_SET__INIT;
    quota.account = kAlice;
    quota.quota_messages = 1;
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
    ASSERT_EQ(OK, s.apply(METHOD_QUOTA_SET, &quota.base, kAlice).status);
    give("INBOX", "lrp");
    give("Junk", "i", kCora);
    EXPECT_EQ(ERR_PERM, begin(kBob));
    EXPECT_EQ(ERR_NOTFOUND, begin(kCora));
    EXPECT_EQ(ERR_QUOTA, begin(kCora, "Junk"));
}

TEST_F(Uploads, one_ends_with_the_right_on_its_folder)
{
    give("INBOX", "li");
    give("Junk", "li");
    ASSERT_EQ(OK, begin(kBob));
    EXPECT_EQ(OK, check_chunk(kBob));
    give("INBOX", "l");
    EXPECT_EQ(ERR_PERM, check_chunk(kBob));
    s.now_ms += STAGE_LIFETIME_MS + 1;
    s.purge_all();
    give("INBOX", "li");
    EXPECT_EQ(ERR_NOTFOUND, check_chunk(kBob));
}

TEST_F(Uploads, one_serves_only_the_user_who_has_begun_it)
{
    give("INBOX", "i", GRANTEE_ANYONE);
    for (auto [user, other] : {std::pair{kBob, kCora}, {kBob, kAlice}, {kAlice, kBob}}) {
        ASSERT_EQ(OK, begin(user));
        EXPECT_EQ(ERR_NOTFOUND, check_chunk(other));
        s.put_staged(at, mail.raw);
        EXPECT_EQ(ERR_NOTFOUND, append(other, false));
        ASSERT_EQ(OK, append(user, true));
        EXPECT_EQ("", s.check());
        EXPECT_EQ(ERR_EXPIRED, append(other, false, at));
        EXPECT_EQ(OK, append(user, false, at));
    }
}

TEST_F(Uploads, guests_leave_half_of_the_budget_to_the_owner)
{
    give("INBOX", "i");
    ASSERT_EQ(OK, begin(kBob, "INBOX", STAGE_ACCOUNT_BYTES_MAX / 2));
    s.put_staged(at, mail.raw);
    EXPECT_EQ(ERR_LIMIT, begin(kBob, "INBOX", STAGE_ACCOUNT_BYTES_MAX / 2));
    EXPECT_EQ(OK, begin(kAlice, "INBOX", STAGE_ACCOUNT_BYTES_MAX / 2));
}

TEST_F(Rights, a_retry_after_the_revocation_tells_nothing_new)
{
    const Options again = {"0123456789abcdef"};
    ASSERT_EQ(OK, s.append(kAlice, "INBOX", simple_mail(1)).status);
    const uint64_t inbox = s.mailbox_id(kAlice, "INBOX");
    give("INBOX", "lrs");
    ASSERT_EQ(OK, As(s, kBob).s.store(kAlice, inbox, uids({1}), 1, FLAG_SEEN, {}, -1, again).status);
    give("INBOX", "");
    ASSERT_EQ(OK, s.store(kAlice, inbox, uids({1}), 1, 0, {"later"}).status);
    Result retry = As(s, kBob).s.store(kAlice, inbox, uids({1}), 1, FLAG_SEEN, {}, -1, again);
    EXPECT_EQ(OK, retry.status);
    EXPECT_EQ(std::string::npos, retry.bytes.find("later"));
}

TEST_F(Rights, grantees_and_rows_are_bounded)
{
    for (uint64_t i = 0; i < RIGHTS_GRANTEES_MAX; i++) {
        give("INBOX", "l", 100 + i);
    }
    EXPECT_EQ(ERR_LIMIT, share(s, kAlice, "INBOX", kBob, RIGHT_READ));
    for (int i = 1; i < RIGHTS_ROWS_MAX / RIGHTS_GRANTEES_MAX; i++) {
        make({"INBOX/" + std::to_string(i)});
    }
    EXPECT_EQ(ERR_LIMIT, s.create(kAlice, "INBOX/more").status);
    EXPECT_EQ(ERR_LIMIT, s.rename(kAlice, "INBOX", "Old").status);
    EXPECT_EQ(ERR_LIMIT, s.rename(kAlice, "Sent", "INBOX/more/Sent").status);
    EXPECT_EQ(ERR_LIMIT, share(s, kAlice, "Sent", 100, RIGHT_READ));
    make({"Private"});
    give("INBOX", "lr", 100);
    EXPECT_EQ(size_t{RIGHTS_ROWS_MAX}, all_rights(s).size());
}

/* One SETACL has written its pointer when another takes the grantee's last right and drops the pointer. */
TEST_F(Rights, a_right_is_never_left_without_its_pointer)
{
    give("Sent", "l");
    const uint64_t early = generation_of(s, kAlice);
    ASSERT_EQ(OK, point(kBob, kAlice, early).status);
    Result last = apply_packed(s, METHOD_RIGHTS_SET, kAlice, rights_request(kAlice, "Sent", kBob, 0));
    const uint64_t later = UNPACK(Pb__OpRightsSetResult, pb__op_rights_set_result, last)->generation;
    ASSERT_EQ(OK, point(kBob, kAlice, later, true).status);
    EXPECT_EQ(1, share_rows(s)); /* the totals */
    EXPECT_EQ(ERR_STALE,
              apply_packed(s, METHOD_RIGHTS_SET, kAlice, rights_request(kAlice, "INBOX", kBob, 1, early)).status);
    ASSERT_EQ(OK, point(kBob, kAlice, later).status);
    ASSERT_EQ(OK, point(kBob, kAlice, early).status);       /* late duplicates */
    ASSERT_EQ(OK, point(kBob, kAlice, later, true).status); /* change nothing */
    EXPECT_EQ(2, share_rows(s));
    EXPECT_EQ(OK, apply_packed(s, METHOD_RIGHTS_SET, kAlice, rights_request(kAlice, "INBOX", kBob, 1, later)).status);
}

TEST_F(Rights, pointers_are_bounded_for_a_guest_and_for_a_domain)
{
    for (uint64_t i = 0; i < SHARE_POINTERS_MAX; i++) {
        ASSERT_EQ(OK, point(kBob, 100 + i).status);
        ASSERT_EQ(i < SHARE_ANYONE_DEFAULT ? OK : ERR_LIMIT, point(0, 100 + i).status);
    }
    EXPECT_EQ(ERR_LIMIT, point(kBob, kAlice).status);
    EXPECT_EQ(OK, point(kBob, 100, 1).status);
    SettingOp everywhere(PB__SETTING_KIND__SETTING_SHARING, "*");
    SettingOp here(PB__SETTING_KIND__SETTING_SHARING, "example.test");
    here.sharing.anyone_max = SHARE_ANYONE_DEFAULT + 1;
    ASSERT_EQ(OK, rig.directory.apply(METHOD_SETTING_SET, &everywhere.op.base, 0).status);
    EXPECT_EQ(ERR_LOCKED, point(0, 100).status);
    EXPECT_EQ(OK, point(0, 100, 1, true).status);
    ASSERT_EQ(OK, rig.directory.apply(METHOD_SETTING_SET, &here.op.base, 0).status);
    EXPECT_EQ(OK, point(0, 1).status);
    EXPECT_EQ(OK, point(0, 2).status);
    EXPECT_EQ(ERR_LIMIT, point(0, 3).status);
}

TEST_F(Rights, an_account_is_located_after_a_rename_and_never_mistaken_for_a_new_one)
{
    Pb__OpDirAccountRename rename = PB__OP_DIR_ACCOUNT_RENAME__INIT;
    Pb__OpDirAccountRemove remove = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    Pb__OpDirAccountAdd add = PB__OP_DIR_ACCOUNT_ADD__INIT;
    rename.account = kAlice;
    rename.from = const_cast<char *>("user11@example.test");
    rename.to = const_cast<char *>("alice@example.test");
    remove.name = add.name = const_cast<char *>("user12@example.test");
    add.shard = 1;
    EXPECT_EQ(add.name, locate(kBob, add.name));
    ASSERT_EQ(OK, rig.directory.apply(METHOD_DIR_ACCOUNT_RENAME, &rename.base, 0).status);
    ASSERT_EQ(OK, rig.directory.apply(METHOD_DIR_ACCOUNT_REMOVE, &remove.base, 0).status);
    ASSERT_EQ(OK, rig.directory.apply(METHOD_DIR_ACCOUNT_ADD, &add.base, 0).status);
    EXPECT_EQ(rename.to, locate(kAlice, rename.from));
    EXPECT_EQ("", locate(kBob, add.name));
    EXPECT_EQ(rename.to, locate(0, "Alice@Example.Test"));
    for (const char *no_user : {"user11@example.test", "alice+x@example.test", "alice@other.test", "alice", ""}) {
        EXPECT_EQ("", locate(0, no_user)) << no_user;
    }
}

TEST_F(Rights, they_move_with_the_account_and_are_purged_with_it)
{
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kAlice;
    give("", "l", GRANTEE_ANYONE);
    give("INBOX", "lr");
    ASSERT_EQ(OK, point(kAlice, kBob).status);
    const Texts want = all_rights(s);
    const int rows = share_rows(s);
    ASSERT_EQ(OK, rig.start());
    ASSERT_TRUE(rig.run());
    EXPECT_EQ(Texts{"ERR_MOVED"}, listed(s, acting(kBob)));
    EXPECT_EQ(ERR_MOVED, As(s, kBob).s.append(kAlice, "INBOX", simple_mail(1)).status);
    EXPECT_EQ(want, all_rights(rig.two));
    EXPECT_EQ(rows, share_rows(rig.two));
    EXPECT_EQ("", rig.two.check());
    ASSERT_EQ(OK, rig.two.apply(METHOD_ACCOUNT_REMOVE, &op.base, kAlice).status);
    EXPECT_EQ(Texts{"ERR_NOTFOUND"}, listed(rig.two, acting(kBob)));
    rig.one.purge_all();
    rig.two.purge_all();
    EXPECT_EQ(0, share_rows(rig.one) + share_rows(rig.two));
}

TEST_F(Rights, an_entry_of_an_earlier_level_does_not_take_their_rows)
{
    rig.two.level = LEVEL_SHARES - 1;
    give("INBOX", "lr");
    ASSERT_EQ(OK, rig.start());
    rig.run();
    EXPECT_EQ(0, share_rows(rig.two));
}

TEST_F(Rights, a_restore_hears_of_the_highest_id_that_they_name)
{
    struct store st = {};
    struct restoring_account found = {};
    for (uint64_t grantee : {uint64_t{700}, kBob, GRANTEE_ANYONE}) {
        give("INBOX", "l", grantee);
    }
    memcpy(st.prefix, s.prefix, sizeof(st.prefix));
    ASSERT_EQ(OK, kv_begin(s.kv, false, &st.t));
    EXPECT_EQ(OK, restoring_account_get(&st, s.shard, {kAlice}, &found));
    kv_abort(st.t);
    EXPECT_EQ(700u, found.last_grantee);
}

TEST(RightsCheck, finds_each_missing_row)
{
    for (size_t lost = 0; lost < 3; lost++) {
        Shard s;
        struct store st = {};
        struct key k;
        s.level = LEVEL_SHARES;
        ASSERT_EQ(OK, s.create_account(kAlice));
        ASSERT_EQ(OK, share(s, kAlice, "", kBob, RIGHT_READ));
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        key_account(&k, &st, {kAlice}, lost == 0 ? ACCOUNT_GRANTEES : ACCOUNT_RIGHTS);
        if (lost == 2) {
            key_u32(&k, 0);
        }
        if (lost != 1) {
            key_u64(&k, kBob);
        }
        ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
        ASSERT_EQ(OK, store_del_must(&st, &k));
        ASSERT_EQ(OK, kv_commit(st.t));
        EXPECT_NE(std::string::npos, s.check().find("totals of folder access rights are wrong")) << lost;
    }
}

} // namespace
