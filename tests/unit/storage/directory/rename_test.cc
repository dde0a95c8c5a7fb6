/* Names that change their account, and aliases that change only if they are as expected. */
#include <set>

extern "C" {
#include "proto/cluster/level.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/setting_op.hh"

using namespace shard_test;

namespace
{

using CStrings = std::vector<const char *>;

char **writable(const CStrings &texts)
{
    return const_cast<char **>(texts.data());
}

class Rename : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_ACCOUNTS;
        for (const char *name : {"a.test", "b.test"}) {
            Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
            op.name = const_cast<char *>(name);
            ASSERT_EQ(OK, apply(METHOD_DOMAIN_SET, op));
        }
        for (const char *name : {"ann@a.test", "bob@a.test"}) { /* accounts 1 and 2 */
            Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
            op.name = const_cast<char *>(name);
            op.shard = 1;
            ASSERT_EQ(OK, apply(METHOD_DIR_ACCOUNT_ADD, op));
        }
    }

    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    template <class Op> enum err apply(enum method m, const Op &op)
    {
        return s.apply(m, &op.base, 0).status;
    }

    enum err rename(const char *from, const char *to, uint64_t account = 1)
    {
        Pb__OpDirAccountRename op = PB__OP_DIR_ACCOUNT_RENAME__INIT;
        op.from = const_cast<char *>(from);
        op.to = const_cast<char *>(to);
        op.account = account;
        return apply(METHOD_DIR_ACCOUNT_RENAME, op);
    }

    enum err restore(const char *name, uint64_t account, uint32_t shard = 1)
    {
        Pb__OpDirAccountRestore op = PB__OP_DIR_ACCOUNT_RESTORE__INIT;
        op.name = const_cast<char *>(name);
        op.account = account;
        op.shard = shard;
        return apply(METHOD_DIR_ACCOUNT_RESTORE, op);
    }

    enum err remove(const char *name)
    {
        Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
        op.name = const_cast<char *>(name);
        return apply(METHOD_DIR_ACCOUNT_REMOVE, op);
    }

    enum err alias(const char *address, const CStrings &targets, const CStrings *expected = nullptr)
    {
        Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
        op.address = const_cast<char *>(address);
        op.targets = writable(targets);
        op.n_targets = targets.size();
        if (expected != nullptr) {
            op.compare = true;
            op.expected = writable(*expected);
            op.n_expected = expected->size();
        }
        return apply(METHOD_ALIAS_SET, op);
    }

    /* "name=account/shard ..." or "name>target,... ..." */
    std::string list(Pb__ReadDirectoryList__What what, const char *from = "")
    {
        Pb__ReadDirectoryList q = PB__READ_DIRECTORY_LIST__INIT;
        q.what = what;
        q.alias = const_cast<char *>(from);
        auto page =
            UNPACK(Pb__ReadDirectoryListResult, pb__read_directory_list_result, s.read(METHOD_DIRECTORY_LIST, &q.base));
        std::string text;
        for (size_t i = 0; i < page->n_items; i++) {
            const Pb__DirectoryItem *item = page->items[i];
            text += std::string(i > 0 ? " " : "") + item->name;
            if (item->n_targets == 0) {
                text += "=" + std::to_string(item->account) + "/" + std::to_string(item->shard);
            }
            for (size_t t = 0; t < item->n_targets; t++) {
                text += std::string(t > 0 ? "," : ">") + item->targets[t];
            }
        }
        return text;
    }

    std::string users()
    {
        return list(PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS);
    }

    std::string aliases(const char *from = "")
    {
        return list(PB__READ_DIRECTORY_LIST__WHAT__ALIASES, from);
    }

    size_t settings(Pb__SettingKind kind, const char *name)
    {
        Pb__ReadSettings q = PB__READ_SETTINGS__INIT;
        q.kind = kind;
        q.name = const_cast<char *>(name);
        return UNPACK(Pb__ReadSettingsResult, pb__read_settings_result, s.read(METHOD_SETTINGS, &q.base))->n_settings;
    }

    Shard s{0};
};

TEST_F(Rename, forward_and_settings_follow_and_the_old_name_leads_to_the_new_one)
{
    const Pb__SettingKind kinds[] = {PB__SETTING_KIND__SETTING_IDENTITIES, PB__SETTING_KIND__SETTING_LIMITS};
    ASSERT_EQ(OK, alias("ann@a.test", {"x@far.test", "y@far.test"}));
    for (Pb__SettingKind kind : kinds) {
        ASSERT_EQ(OK, apply(METHOD_SETTING_SET, SettingOp(kind, "ann@a.test", 9000).op));
    }
    ASSERT_EQ(OK, rename("Ann@a.test", "Anna@b.test"));
    EXPECT_EQ("bob@a.test=2/1 anna@b.test=1/1", users());
    EXPECT_EQ("ann@a.test>anna@b.test anna@b.test>x@far.test,y@far.test", aliases());
    for (Pb__SettingKind kind : kinds) {
        EXPECT_EQ(0u, settings(kind, "ann@a.test"));
        EXPECT_EQ(1u, settings(kind, "anna@b.test"));
    }
}

TEST_F(Rename, the_origin_of_an_alias_counts_from_its_level_on_and_follows_a_forward)
{
    const CStrings targets = {"x@far.test"};
    Pb__OpAliasSet set = PB__OP_ALIAS_SET__INIT;
    set.address = const_cast<char *>("ann@a.test");
    set.targets = writable(targets);
    set.n_targets = 1;
    set.origin = PB__ALIAS_ORIGIN__ORIGIN_IMPORT;
    Pb__OpAliasSet prune = set;
    prune.remove = true;
    s.level = LEVEL_PRUNE - 1;
    ASSERT_EQ(OK, apply(METHOD_ALIAS_SET, set));
    s.level = LEVEL_PRUNE;
    EXPECT_EQ(ERR_STALE, apply(METHOD_ALIAS_SET, prune));
    ASSERT_EQ(OK, apply(METHOD_ALIAS_SET, set));
    ASSERT_EQ(OK, alias("ann@a.test", {"own@far.test"}));
    EXPECT_EQ(ERR_STALE, apply(METHOD_ALIAS_SET, prune));
    ASSERT_EQ(OK, apply(METHOD_ALIAS_SET, set));
    ASSERT_EQ(OK, rename("ann@a.test", "anna@a.test"));
    EXPECT_EQ("", s.check());
    EXPECT_EQ(ERR_STALE, apply(METHOD_ALIAS_SET, prune));
    prune.address = const_cast<char *>("anna@a.test");
    EXPECT_EQ(OK, apply(METHOD_ALIAS_SET, prune));
    EXPECT_EQ("ann@a.test>anna@a.test", aliases());
}

TEST_F(Rename, the_mark_of_a_leaver_survives_edits_and_renames_until_the_person_returns)
{
    const auto kind = PB__SETTING_KIND__SETTING_LEAVER;
    s.level = LEVEL_LEAVER_FORWARD - 1;
    EXPECT_NE(OK, apply(METHOD_SETTING_SET, SettingOp(kind, "ann@a.test").op));
    s.level = LEVEL_LEAVER_FORWARD;
    EXPECT_EQ(ERR_NOTFOUND, apply(METHOD_SETTING_SET, SettingOp(kind, "nobody@a.test").op));
    ASSERT_EQ(OK, apply(METHOD_SETTING_SET, SettingOp(kind, "ann@a.test").op));
    ASSERT_EQ(OK, alias("ann@a.test", {"home@far.test"}));
    ASSERT_EQ(OK, rename("ann@a.test", "anna@b.test"));
    EXPECT_EQ(0u, settings(kind, "ann@a.test"));
    EXPECT_EQ(1u, settings(kind, "anna@b.test"));
    SettingOp returned(kind, "anna@b.test");
    returned.leaver.returned = true;
    ASSERT_EQ(OK, apply(METHOD_SETTING_SET, returned.op));
    ASSERT_EQ(OK, alias("anna@b.test", {"bob@a.test"}));
    EXPECT_EQ(0u, settings(kind, "anna@b.test"));
}

TEST_F(Rename, the_alias_of_a_removed_leaver_keeps_the_mark_but_the_next_user_does_not_get_it)
{
    const auto kind = PB__SETTING_KIND__SETTING_LEAVER;
    const CStrings name = {"ann@a.test"};
    s.level = LEVEL_LEAVER_FORWARD;
    const auto leave = [&] {
        EXPECT_EQ(0u, settings(kind, name[0]));
        Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
        op.name = writable(name)[0];
        op.keep_forward = true;
        ASSERT_EQ(OK, apply(METHOD_SETTING_SET, SettingOp(kind, name[0]).op));
        ASSERT_EQ(OK, alias(name[0], {"home@far.test"}));
        ASSERT_EQ(OK, apply(METHOD_DIR_ACCOUNT_REMOVE, op));
        ASSERT_EQ(OK, alias(name[0], {"bob@a.test"}));
        EXPECT_EQ(1u, settings(kind, name[0]));
        EXPECT_EQ("", s.check());
    };
    leave();
    Pb__OpDirAccountAddMany add = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
    add.names = writable(name);
    add.n_names = 1;
    add.shards = 1;
    add.replaces_aliases = true;
    ASSERT_EQ(OK, apply(METHOD_DIR_ACCOUNT_ADD_MANY, add));
    leave();
    ASSERT_EQ(OK, rename("bob@a.test", name[0], 2));
    leave();
    Pb__OpAliasSet drop = PB__OP_ALIAS_SET__INIT;
    drop.address = writable(name)[0];
    drop.remove = true;
    ASSERT_EQ(OK, apply(METHOD_ALIAS_SET, drop));
    EXPECT_EQ(0u, settings(kind, name[0]));
}

TEST_F(Rename, a_batch_replaces_aliases_and_gives_ids_from_its_level_on)
{
    const CStrings names = {"info@a.test", "ann@a.test", "info@a.test", "bob@a.test"};
    const CStrings ids = {"7", "8", "9"};
    Pb__OpDirAccountAddMany op = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
    op.names = writable(names);
    op.n_names = names.size();
    op.import_ids = writable(ids);
    op.n_import_ids = ids.size();
    op.shards = 1;
    op.replaces_aliases = true;
    ASSERT_EQ(OK, alias("info@a.test", {"ann@a.test"}));
    s.level = LEVEL_PRUNE - 1;
    EXPECT_EQ(ERR_EXISTS, apply(METHOD_DIR_ACCOUNT_ADD_MANY, op));
    s.level = LEVEL_PRUNE;
    ASSERT_EQ(OK, apply(METHOD_DIR_ACCOUNT_ADD_MANY, op));
    EXPECT_EQ("", aliases());
    Pb__ReadDirectoryList q = PB__READ_DIRECTORY_LIST__INIT;
    q.what = PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS;
    q.imports = true;
    auto page =
        UNPACK(Pb__ReadDirectoryListResult, pb__read_directory_list_result, s.read(METHOD_DIRECTORY_LIST, &q.base));
    ASSERT_EQ(3u, page->n_items);
    EXPECT_STREQ("8", page->items[0]->import_id);
    EXPECT_STREQ("", page->items[1]->import_id);
    EXPECT_STREQ("7", page->items[2]->import_id);
}

TEST_F(Rename, who_leaves_a_name_is_kept_from_its_level_on_while_there_is_a_source)
{
    const auto former_accounts = [&] {
        Pb__ReadSettings q = PB__READ_SETTINGS__INIT;
        q.kind = PB__SETTING_KIND__SETTING_FORMER_HOLDER;
        auto page = UNPACK(Pb__ReadSettingsResult, pb__read_settings_result, s.read(METHOD_SETTINGS, &q.base));
        std::multiset<uint64_t> accounts;
        for (size_t i = 0; i < page->n_settings; i++) {
            accounts.insert(page->settings[i]->former_holder->account);
        }
        return accounts;
    };
    s.level = LEVEL_PRUNE;
    ASSERT_EQ(OK, rename("ann@a.test", "ann1@a.test"));
    ASSERT_EQ(OK, apply(METHOD_SETTING_SET, SettingOp(PB__SETTING_KIND__SETTING_SOURCE, "old").op));
    s.level = LEVEL_PRUNE - 1;
    ASSERT_EQ(OK, rename("ann1@a.test", "ann2@a.test"));
    s.level = LEVEL_PRUNE;
    EXPECT_TRUE(former_accounts().empty());
    ASSERT_EQ(OK, rename("ann2@a.test", "ann3@a.test"));
    ASSERT_EQ(OK, alias("ann2@a.test", {"bob@a.test"}));
    ASSERT_EQ(OK, rename("bob@a.test", "ann2@a.test", 2));
    EXPECT_EQ((std::multiset<uint64_t>{1, 2}), former_accounts());
    ASSERT_EQ(OK, rename("ann2@a.test", "bob2@a.test", 2));
    EXPECT_EQ((std::multiset<uint64_t>{0, 2}), former_accounts());
}

TEST_F(Rename, a_name_that_is_taken_is_refused_unless_it_only_leads_to_the_user)
{
    ASSERT_EQ(OK, alias("both@a.test", {"ann@a.test", "bob@a.test"}));
    ASSERT_EQ(OK, alias("his@a.test", {"bob@a.test"}));
    ASSERT_EQ(OK, alias("hers@a.test", {"ANN@a.test"}));
    for (const char *taken : {"ann@a.test", "bob@a.test", "both@a.test", "his@a.test"}) {
        EXPECT_EQ(ERR_EXISTS, rename("ann@a.test", taken)) << taken;
    }
    EXPECT_EQ(ERR_NOTFOUND, rename("ann@a.test", "ann@far.test"));
    EXPECT_EQ(ERR_NOTFOUND, rename("bob@a.test", "new@a.test")) << "it is another account's";
    EXPECT_EQ(ERR_INVAL, rename("ann@a.test", "@a.test"));
    ASSERT_EQ(OK, rename("ann@a.test", "hers@a.test"));
    ASSERT_EQ(OK, rename("hers@a.test", "ann@a.test"));
    EXPECT_EQ("hers@a.test>ann@a.test his@a.test>bob@a.test", aliases("hers@a.test"));
}

TEST_F(Rename, a_move_that_still_knows_the_old_name_finds_the_new_one)
{
    Pb__OpDirAccountMove move = PB__OP_DIR_ACCOUNT_MOVE__INIT;
    move.name = const_cast<char *>("ann@a.test");
    move.account = 1;
    move.from = 1;
    move.to = 3;
    ASSERT_EQ(OK, rename("ann@a.test", "ann@b.test"));
    ASSERT_EQ(OK, rename("ann@b.test", "anna@b.test"));
    ASSERT_EQ(OK, apply(METHOD_DIR_ACCOUNT_MOVE, move));
    EXPECT_EQ("bob@a.test=2/1 anna@b.test=1/3", users());
    ASSERT_EQ(OK, remove("anna@b.test"));
}

TEST_F(Rename, a_removed_account_gets_a_name_that_is_free)
{
    ASSERT_EQ(OK, remove("ann@a.test"));
    EXPECT_EQ(ERR_EXISTS, restore("bob@a.test", 1));
    EXPECT_EQ(ERR_NOTFOUND, restore("ann@far.test", 1));
    EXPECT_EQ(ERR_INVAL, restore("ann@a.test", 3)) << "a new account is going to get this id";
    EXPECT_EQ(ERR_INVAL, restore("ann@a.test", 1, 2));
    ASSERT_EQ(OK, restore("ann@a.test", 1));
    ASSERT_EQ(OK, restore("ann@a.test", 1));
    EXPECT_EQ("ann@a.test=1/1 bob@a.test=2/1", users());
}

TEST_F(Rename, an_alias_is_compared_from_the_level_on)
{
    const CStrings none, one = {"ann@a.test"}, other = {"bob@a.test"};
    EXPECT_EQ(ERR_STALE, alias("all@a.test", other, &one));
    ASSERT_EQ(OK, alias("all@a.test", one, &none));
    EXPECT_EQ(ERR_STALE, alias("all@a.test", other, &none));
    EXPECT_EQ(ERR_STALE, alias("all@a.test", other, &other));
    ASSERT_EQ(OK, alias("all@a.test", other, &one));
    s.level = LEVEL_ACCOUNTS - 1; /* older replicas do not know the fields */
    EXPECT_EQ(OK, alias("all@a.test", one, &none));
}

TEST_F(Rename, a_value_of_a_newer_level_beside_an_older_one_is_stored_as_older_replicas_do)
{
    Pb__Quota quota = PB__QUOTA__INIT;
    SettingOp set(PB__SETTING_KIND__SETTING_DKIM, "a.test");
    set.setting.quota = &quota;
    s.level = LEVEL_ACCOUNTS - 1;
    EXPECT_EQ(OK, apply(METHOD_SETTING_SET, set.op));
    EXPECT_EQ(OK, apply(METHOD_SETTING_SET, set.op)) << "the stored one can be read";
}

TEST_F(Rename, a_default_quota_that_an_older_leader_proposes_is_refused_as_older_replicas_do)
{
    Pb__Quota quota = PB__QUOTA__INIT;
    SettingOp set(PB__SETTING_KIND__SETTING_QUOTA, "a.test");
    set.setting.quota = &quota;
    std::string request = packed(&set.op.base);
    EXPECT_EQ(LEVEL_ACCOUNTS, storage_op_level(METHOD_SETTING_SET, slice_make(request.data(), request.size())));
    s.level = LEVEL_ACCOUNTS - 1;
    EXPECT_EQ(ERR_INVAL, apply(METHOD_SETTING_SET, set.op));
    s.level = LEVEL_ACCOUNTS;
    EXPECT_EQ(OK, apply(METHOD_SETTING_SET, set.op));
}

} // namespace
