#include <algorithm>

extern "C" {
#include "proto/cluster/level.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/setting_op.hh"

using namespace shard_test;

namespace
{

class Directory : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        ASSERT_EQ(OK, domain("Example.TEST"));
    }
    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    enum err domain(const char *name, bool remove = false)
    {
        Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
        op.name = const_cast<char *>(name);
        op.remove = remove;
        return s.apply(METHOD_DOMAIN_SET, &op.base, 0).status;
    }

    Result add(const std::string &name, uint32_t shard = 0, uint32_t shards = 4)
    {
        Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
        op.name = const_cast<char *>(name.c_str());
        op.shard = shard;
        op.shards = shards;
        return s.apply(METHOD_DIR_ACCOUNT_ADD, &op.base, 0);
    }

    enum err remove(const std::string &name)
    {
        Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
        op.name = const_cast<char *>(name.c_str());
        return s.apply(METHOD_DIR_ACCOUNT_REMOVE, &op.base, 0).status;
    }

    enum err alias(const std::string &address, const std::vector<std::string> &targets, bool remove = false)
    {
        Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
        std::vector<char *> t;
        for (const auto &x : targets) {
            t.push_back(const_cast<char *>(x.c_str()));
        }
        op.address = const_cast<char *>(address.c_str());
        op.targets = t.data();
        op.n_targets = t.size();
        op.remove = remove;
        return s.apply(METHOD_ALIAS_SET, &op.base, 0).status;
    }

    /* A domain's setting, or a part of its list with one name. */
    enum err relay(const std::string &setting, bool listed_only, std::string name = "")
    {
        SettingOp set(PB__SETTING_KIND__SETTING_RECIPIENTS, setting);
        char *names[] = {name.data()};
        set.recipients.listed_only = listed_only;
        set.recipients.names = names;
        set.recipients.n_names = !name.empty();
        return s.apply(METHOD_SETTING_SET, &set.op.base, 0).status;
    }

    /* "NOT_LOCAL", "NO_SUCH_USER" or the targets, sorted. */
    std::string resolve(const std::string &address)
    {
        Pb__ReadResolve q = PB__READ_RESOLVE__INIT;
        q.address = const_cast<char *>(address.c_str());
        Result r = s.read(METHOD_RESOLVE, &q.base);
        EXPECT_EQ(OK, r.status);
        auto a = UNPACK(Pb__ReadResolveResult, pb__read_resolve_result, r);
        if (a->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
            return "NOT_LOCAL";
        }
        if (a->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER) {
            return "NO_SUCH_USER";
        }
        std::vector<std::string> all;
        for (size_t i = 0; i < a->n_targets; i++) {
            const Pb__ResolvedTarget *t = a->targets[i];
            std::string text = t->account != 0 ? t->name : std::string("remote ") + t->remote_address;
            text += std::string(t->relayed ? " relayed" : "") + (t->has_senders ? " with lists" : "");
            text += t->has_sieve ? " with scripts" : "";
            all.push_back(text + (t->detail[0] != '\0' ? std::string(" +") + t->detail : ""));
        }
        std::sort(all.begin(), all.end());
        std::string text;
        for (const auto &x : all) {
            text += (text.empty() ? "" : ", ") + x;
        }
        return text;
    }

    Shard s{0};
};

TEST_F(Directory, an_unconfirmed_replica_gives_no_answer_that_rests_on_a_missing_name)
{
    s.level = LEVEL_NOW;
    for (const char *name : {"all.test", "relayed.test", "other.test"}) {
        ASSERT_EQ(OK, domain(name));
    }
    for (const char *name : {"ann", "ann+own", "bob", "cat", "postmaster"}) {
        ASSERT_EQ(OK, add(std::string(name) + "@example.test").status);
    }
    ASSERT_EQ(OK, alias("team@example.test", {"ann@example.test", "bob@example.test"}));
    ASSERT_EQ(OK, alias("half@example.test", {"ann@example.test", "gone@example.test"}));
    ASSERT_EQ(OK, alias("out@example.test", {"far@outside.test"}));
    ASSERT_EQ(OK, alias("bob@example.test", {"ann@example.test"}));
    ASSERT_EQ(OK, alias("cat@example.test", {"far@outside.test"}));
    ASSERT_EQ(OK, alias("@all.test", {"ann@example.test"}));
    ASSERT_EQ(OK, alias("@other.test", {"@example.test"}));
    ASSERT_EQ(OK, relay("relayed.test", false));
    s.unconfirmed = true;
    Pb__ReadResolve q = PB__READ_RESOLVE__INIT;
    for (const char *address : {"Ann@example.test", "ann+own@example.test", "team@example.test", "bob@example.test"}) {
        q.address = const_cast<char *>(address);
        EXPECT_EQ(OK, s.read(METHOD_RESOLVE, &q.base).status) << address;
    }
    for (const char *address :
         {"nobody@example.test", "ann@outside.test", "ann+x@example.test", "x@all.test", "x@relayed.test",
          "ann@other.test", "half@example.test", "out@example.test", "cat@example.test", "postmaster"}) {
        q.address = const_cast<char *>(address);
        EXPECT_EQ(ERR_STALE, s.read(METHOD_RESOLVE, &q.base).status) << address;
    }
}

TEST_F(Directory, names_are_known_without_regard_to_case)
{
    ASSERT_EQ(OK, add("Alice@example.test").status);
    EXPECT_EQ(ERR_EXISTS, add("alice@EXAMPLE.test").status);
    EXPECT_EQ(ERR_NOTFOUND, add("bob@other.test").status);
    for (const char *bad : {"", "@example.test", "alice", "alice@", "al ice@example.test", "a@.example.test"}) {
        EXPECT_EQ(ERR_INVAL, add(bad).status) << bad;
    }
    EXPECT_EQ("alice@example.test", resolve("ALICE@Example.Test"));
    EXPECT_EQ("NO_SUCH_USER", resolve("bob@example.test"));
    EXPECT_EQ("NOT_LOCAL", resolve("bob@other.test"));
    EXPECT_EQ("NOT_LOCAL", resolve("nonsense"));
    ASSERT_EQ(OK, add("J\xc3\x96RG@example.test").status);
    EXPECT_EQ("j\xc3\xb6rg@example.test", resolve("J\xc3\xb6rg@example.test"));
}

TEST_F(Directory, the_shard_with_the_fewest_accounts_gets_the_next)
{
    std::vector<uint32_t> shards;
    std::vector<uint64_t> ids;
    for (int i = 0; i < 8; i++) {
        Result r = add("u" + std::to_string(i) + "@example.test");
        ASSERT_EQ(OK, r.status);
        auto a = UNPACK(Pb__OpDirAccountAddResult, pb__op_dir_account_add_result, r);
        shards.push_back(a->shard);
        ids.push_back(a->account);
    }
    EXPECT_EQ((std::vector<uint32_t>{1, 2, 3, 4, 1, 2, 3, 4}), shards);
    EXPECT_EQ((std::vector<uint64_t>{1, 2, 3, 4, 5, 6, 7, 8}), ids);
    ASSERT_EQ(OK, remove("u2@example.test"));
    EXPECT_EQ(ERR_NOTFOUND, remove("u2@example.test"));
    Result r = add("again@example.test");
    auto a = UNPACK(Pb__OpDirAccountAddResult, pb__op_dir_account_add_result, r);
    EXPECT_EQ(3u, a->shard);
    EXPECT_EQ(9u, a->account); /* ids are not used again */
    EXPECT_EQ(ERR_INVAL, add("x@example.test", 9, 4).status);
    EXPECT_EQ(ERR_INVAL, add("x@example.test", 0, 0).status);
    EXPECT_EQ(ERR_LIMIT, add("x@example.test", 0, 5000).status);
    r = add("x@example.test", 2, 4);
    EXPECT_EQ(2u, UNPACK(Pb__OpDirAccountAddResult, pb__op_dir_account_add_result, r)->shard);
}

TEST_F(Directory, many_at_once_report_those_that_exist)
{
    ASSERT_EQ(OK, add("b@example.test").status);
    Pb__OpDirAccountAddMany op = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
    char a[] = "a@example.test";
    char b[] = "b@example.test";
    char c[] = "A@example.test";
    char *names[] = {a, b, c};
    op.names = names;
    op.n_names = 3;
    op.shards = 4;
    Result r = s.apply(METHOD_DIR_ACCOUNT_ADD_MANY, &op.base, 0);
    ASSERT_EQ(OK, r.status);
    auto many = UNPACK(Pb__OpDirAccountAddManyResult, pb__op_dir_account_add_many_result, r);
    ASSERT_EQ(3u, many->n_accounts);
    EXPECT_EQ(2u, many->accounts[0]->account);
    EXPECT_EQ(1u, many->accounts[1]->account);
    EXPECT_EQ(2u, many->accounts[2]->account);
    std::vector<char *> lots(501, a);
    op.names = lots.data();
    op.n_names = lots.size();
    EXPECT_EQ(ERR_LIMIT, s.apply(METHOD_DIR_ACCOUNT_ADD_MANY, &op.base, 0).status);
}

TEST_F(Directory, a_domain_in_use_stays)
{
    ASSERT_EQ(OK, domain("example.test"));
    ASSERT_EQ(OK, add("a@example.test").status);
    EXPECT_EQ(ERR_NONEMPTY, domain("example.test", true));
    ASSERT_EQ(OK, remove("a@example.test"));
    ASSERT_EQ(OK, alias("x@example.test", {"y@elsewhere.test"}));
    EXPECT_EQ(ERR_NONEMPTY, domain("EXAMPLE.test", true));
    ASSERT_EQ(OK, alias("x@example.test", {}, true));
    EXPECT_EQ(OK, domain("example.test", true));
    EXPECT_EQ(ERR_NOTFOUND, domain("example.test", true));
    EXPECT_EQ(ERR_INVAL, domain("", false));
    EXPECT_EQ(ERR_INVAL, domain("a b", false));
    ASSERT_EQ(OK, domain("example.test"));
}

TEST_F(Directory, an_alias_with_the_name_of_an_account_is_its_forward)
{
    ASSERT_EQ(OK, add("alice@example.test", 3).status);
    s.level = LEVEL_QUEUE - 1;
    EXPECT_EQ(ERR_EXISTS, alias("alice@example.test", {"x@y.test"}));
    s.level = LEVEL_QUEUE;
    ASSERT_EQ(OK, alias("alice@example.test", {"x@y.test", "alice+kept@example.test"}));
    EXPECT_EQ("alice@example.test", resolve("alice@example.test")) << "as logins need it";

    Pb__ReadResolve q = PB__READ_RESOLVE__INIT;
    q.address = const_cast<char *>("alice@example.test");
    Result r = s.read(METHOD_RESOLVE, &q.base);
    auto a = UNPACK(Pb__ReadResolveResult, pb__read_resolve_result, r);
    ASSERT_NE(nullptr, a->forwarded);
    ASSERT_EQ(2u, a->forwarded->n_targets);
    EXPECT_EQ(a->targets[0]->account, a->forwarded->targets[0]->forwarder);
    EXPECT_EQ(3u, a->forwarded->targets[0]->shard);
    EXPECT_STREQ("kept", a->forwarded->targets[1]->detail);

    ASSERT_EQ(OK, remove("alice@example.test"));
    EXPECT_EQ("NO_SUCH_USER", resolve("alice@example.test"));
}

TEST_F(Directory, a_forward_is_not_stored_once_its_user_has_lost_the_name)
{
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    char *target = const_cast<char *>("x@y.test");
    s.level = LEVEL_OWN_FORWARD;
    Result added = add("alice@example.test");
    op.address = const_cast<char *>("alice@example.test");
    op.targets = &target;
    op.n_targets = 1;
    op.forwarder = UNPACK(Pb__OpDirAccountAddResult, pb__op_dir_account_add_result, added)->account;
    ASSERT_EQ(OK, s.apply(METHOD_ALIAS_SET, &op.base, 0).status);
    ASSERT_EQ(OK, remove("alice@example.test"));
    EXPECT_EQ(ERR_NOTFOUND, s.apply(METHOD_ALIAS_SET, &op.base, 0).status);
    ASSERT_EQ(OK, add("alice@example.test").status);
    EXPECT_EQ(ERR_NOTFOUND, s.apply(METHOD_ALIAS_SET, &op.base, 0).status);
}

TEST_F(Directory, aliases_expand_and_loops_are_cut)
{
    ASSERT_EQ(OK, add("alice@example.test").status);
    ASSERT_EQ(OK, add("bob@example.test").status);
    ASSERT_EQ(OK, alias("team@example.test", {"alice@example.test", "others@example.test", "far@elsewhere.test"}));
    ASSERT_EQ(OK, alias("others@example.test",
                        {"Bob@example.test", "team@example.test", "alice@example.test", "gone@example.test"}));
    EXPECT_EQ("alice@example.test, bob@example.test, remote far@elsewhere.test", resolve("TEAM@example.test"));
    ASSERT_EQ(OK, alias("loop@example.test", {"loop@example.test"}));
    EXPECT_EQ("NO_SUCH_USER", resolve("loop@example.test"));
    EXPECT_EQ(ERR_EXISTS, add("team@example.test").status);
    EXPECT_EQ(ERR_NOTFOUND, alias("x@other.test", {"x@y.test"}));
    EXPECT_EQ(ERR_NOTFOUND, alias("none@example.test", {}, true));
    EXPECT_EQ(ERR_INVAL, alias("x@example.test", {}));
    EXPECT_EQ(ERR_INVAL, alias("x@example.test", {"no address"}));
    ASSERT_EQ(OK, alias("team@example.test", {"bob@example.test"})); /* replaces */
    EXPECT_EQ("bob@example.test", resolve("team@example.test"));
}

TEST_F(Directory, an_expansion_has_all_targets_or_none)
{
    for (int i = 0; i < 6; i++) {
        std::vector<std::string> t;
        for (int k = 0; k < 100; k++) {
            t.push_back(i < 5 ? "a" + std::to_string(i + 1) + "@example.test" : "x@r.test");
            if (k > 0) {
                t.back() = "r" + std::to_string(i * 100 + k) + "@remote.test";
            }
        }
        ASSERT_EQ(OK, alias("a" + std::to_string(i) + "@example.test", t));
    }
    for (auto [address, n] : {std::pair{"a3@example.test", 298u}, {"a2@example.test", 0u}, {"a0@example.test", 0u}}) {
        Pb__ReadResolve q = PB__READ_RESOLVE__INIT;
        q.address = const_cast<char *>(address);
        Result r = s.read(METHOD_RESOLVE, &q.base);
        auto found = UNPACK(Pb__ReadResolveResult, pb__read_resolve_result, r);
        EXPECT_EQ(PB__READ_RESOLVE_RESULT__KIND__LOCAL, found->kind) << address;
        EXPECT_EQ(n, found->n_targets) << address;
    }
    EXPECT_EQ(ERR_LIMIT, alias("big@example.test", std::vector<std::string>(101, "x@y.test")));
}

TEST_F(Directory, detail_is_split_off_when_the_full_name_is_unknown)
{
    ASSERT_EQ(OK, add("alice@example.test").status);
    EXPECT_EQ("alice@example.test +Lists.Work", resolve("Alice+Lists.Work@example.test"));
    ASSERT_EQ(OK, add("alice+x@example.test").status);
    EXPECT_EQ("alice+x@example.test", resolve("alice+x@example.test"));
    EXPECT_EQ("NO_SUCH_USER", resolve("+x@example.test"));
    EXPECT_EQ("alice@example.test", resolve("alice+@example.test"));
    EXPECT_EQ("alice@example.test +Sent Items", resolve("alice+Sent Items@example.test"));
    EXPECT_EQ("alice@example.test +" + std::string(200, 'x'),
              resolve("alice+" + std::string(200, 'x') + "@example.test"));
}

TEST_F(Directory, a_name_that_nobody_can_have_is_nobodys)
{
    EXPECT_EQ("NO_SUCH_USER", resolve("al ice@example.test"));
    EXPECT_EQ("NO_SUCH_USER", resolve(std::string(200, 'x') + "@example.test"));
    EXPECT_EQ("NOT_LOCAL", resolve("al ice@other.test"));
    EXPECT_EQ("NOT_LOCAL", resolve("@example.test"));
    EXPECT_EQ("NOT_LOCAL", resolve("alice"));
}

TEST_F(Directory, a_catch_all_gets_what_nobody_else_does)
{
    ASSERT_EQ(OK, add("alice@example.test").status);
    ASSERT_EQ(OK, alias("@example.test", {"alice@example.test"}));
    EXPECT_EQ("alice@example.test", resolve("whoever@example.test"));
    ASSERT_EQ(OK, alias("@example.test", {}, true));
    EXPECT_EQ("NO_SUCH_USER", resolve("whoever@example.test"));
}

TEST_F(Directory, an_alias_domain_stands_for_the_same_names_in_another)
{
    s.level = LEVEL_RECIPIENTS;
    ASSERT_EQ(OK, domain("xn--kln-sna.test"));
    ASSERT_EQ(OK, add("alice@example.test").status);
    ASSERT_EQ(OK, add("bob@example.test").status);
    ASSERT_EQ(OK, alias("@xn--kln-sna.test", {"@Example.test"}));
    EXPECT_EQ("alice@example.test +Lists", resolve("Alice+Lists@k\xc3\xb6ln.test"));
    EXPECT_EQ("NO_SUCH_USER", resolve("carol@xn--kln-sna.test"));
    ASSERT_EQ(OK, add("alice@xn--kln-sna.test").status);
    EXPECT_EQ("alice@xn--kln-sna.test +x", resolve("alice+x@xn--kln-sna.test"));
    ASSERT_EQ(OK, alias("@example.test", {"alice@example.test"}));
    EXPECT_EQ("alice@example.test", resolve("carol@xn--kln-sna.test"));
    EXPECT_EQ("bob@example.test", resolve("bob@xn--kln-sna.test"));
}

TEST_F(Directory, an_alias_domain_leads_neither_in_circles_nor_out_of_here)
{
    s.level = LEVEL_RECIPIENTS;
    ASSERT_EQ(OK, domain("other.test"));
    ASSERT_EQ(OK, alias("@other.test", {"@example.test"}));
    for (const char *target : {"@other.test", "@example.test", "@far.test", "@."}) {
        ASSERT_EQ(OK, alias("@example.test", {target}));
        EXPECT_EQ("NO_SUCH_USER", resolve("x@other.test")) << target;
    }
    EXPECT_EQ(ERR_INVAL, alias("x@other.test", {"@example.test"}));
    EXPECT_EQ(ERR_INVAL, alias("@other.test", {"@example.test", "x@example.test"}));
    EXPECT_EQ(ERR_INVAL, alias("@other.test", {"@x@example.test"}));
    s.level = LEVEL_RECIPIENTS - 1;
    EXPECT_EQ(ERR_INVAL, alias("@other.test", {"@example.test"}));
}

TEST_F(Directory, a_relayed_address_comes_after_users_and_aliases_and_before_the_catch_all)
{
    s.level = LEVEL_RECIPIENTS;
    ASSERT_EQ(OK, domain("other.test"));
    ASSERT_EQ(OK, add("alice@example.test").status);
    ASSERT_EQ(OK, relay("example.test", false));
    for (const char *local : {"x%far.test", "far.test!x", "x@far.test", "x+%far.test", "x\xef\xbc\x85y.test"}) {
        EXPECT_EQ("NO_SUCH_USER", resolve(local + std::string("@example.test"))) << local;
    }
    ASSERT_EQ(OK, alias("team@example.test", {"alice@example.test", "Bob@example.test"}));
    ASSERT_EQ(OK, alias("@example.test", {"alice@example.test"}));
    ASSERT_EQ(OK, alias("@other.test", {"@example.test"}));
    EXPECT_EQ("alice@example.test +x", resolve("alice+x@example.test"));
    EXPECT_EQ("alice@example.test, remote Bob@example.test relayed", resolve("team@example.test"));
    EXPECT_EQ("remote bob+x@example.test relayed", resolve("bob+x@other.test"));
    ASSERT_EQ(OK, add("bob@example.test").status);
    EXPECT_EQ("bob@example.test", resolve("bob@example.test"));
}

TEST_F(Directory, a_list_names_what_is_relayed_and_goes_with_its_domain)
{
    s.level = LEVEL_RECIPIENTS;
    const std::string part = "32@xn--kln-sna.test"; /* bob's, in every release */
    EXPECT_EQ(ERR_NOTFOUND, relay(part, false, "bob"));
    ASSERT_EQ(OK, domain("xn--kln-sna.test"));
    EXPECT_EQ(ERR_INVAL, relay("64@xn--kln-sna.test", false, "bob"));
    ASSERT_EQ(OK, relay(part, false, "bob"));
    EXPECT_EQ("NO_SUCH_USER", resolve("bob@xn--kln-sna.test"));
    ASSERT_EQ(OK, relay("xn--kln-sna.test", true));
    EXPECT_EQ("remote Bob+x@k\xc3\xb6ln.test relayed", resolve("Bob+x@k\xc3\xb6ln.test"));
    EXPECT_EQ("remote postmaster@xn--kln-sna.test relayed", resolve("postmaster@xn--kln-sna.test"));
    EXPECT_EQ("NO_SUCH_USER", resolve("carol@xn--kln-sna.test"));
    EXPECT_EQ("NO_SUCH_USER", resolve("bob+%far.test@xn--kln-sna.test"));
    ASSERT_EQ(OK, domain("xn--kln-sna.test", true));
    ASSERT_EQ(OK, domain("xn--kln-sna.test"));
    ASSERT_EQ(OK, relay("xn--kln-sna.test", true));
    EXPECT_EQ("NO_SUCH_USER", resolve("bob@xn--kln-sna.test"));
}

TEST_F(Directory, says_which_accounts_have_lists_of_senders)
{
    s.level = LEVEL_RECIPIENTS;
    SettingOp lists(PB__SETTING_KIND__SETTING_SENDERS, "al@example.test");
    ASSERT_EQ(OK, add("al@example.test").status);
    ASSERT_EQ(OK, add("bob@example.test").status);
    ASSERT_EQ(OK, alias("team@example.test", {"al@example.test", "bob@example.test"}));
    ASSERT_EQ(OK, s.apply(METHOD_SETTING_SET, &lists.op.base, 0).status);
    EXPECT_EQ("al@example.test with lists, bob@example.test", resolve("team@example.test"));
}

TEST_F(Directory, says_for_which_accounts_scripts_may_run)
{
    SettingOp mark(PB__SETTING_KIND__SETTING_HAS_SCRIPTS, "al@example.test");
    SettingOp of_domain(PB__SETTING_KIND__SETTING_SIEVE_GLOBAL, "other.test");
    SettingOp of_cluster(PB__SETTING_KIND__SETTING_SIEVE_GLOBAL, "*");
    ASSERT_EQ(OK, domain("other.test"));
    for (const char *user : {"al@example.test", "bob@example.test", "cy@other.test"}) {
        ASSERT_EQ(OK, add(user).status);
    }
    ASSERT_EQ(OK, alias("team@example.test", {"al@example.test", "bob@example.test", "cy@other.test"}));
    s.level = LEVEL_SIEVE - 1;
    EXPECT_EQ(ERR_INVAL, s.apply(METHOD_SETTING_SET, &mark.op.base, 0).status);
    s.level = LEVEL_SIEVE;
    ASSERT_EQ(OK, s.apply(METHOD_SETTING_SET, &mark.op.base, 0).status);
    EXPECT_EQ("al@example.test with scripts, bob@example.test, cy@other.test", resolve("team@example.test"));
    ASSERT_EQ(OK, s.apply(METHOD_SETTING_SET, &of_domain.op.base, 0).status);
    EXPECT_EQ("al@example.test with scripts, bob@example.test, cy@other.test with scripts",
              resolve("team@example.test"));
    ASSERT_EQ(OK, s.apply(METHOD_SETTING_SET, &of_cluster.op.base, 0).status);
    EXPECT_EQ("bob@example.test with scripts", resolve("bob@example.test"));
}

TEST_F(Directory, lists_come_in_pages)
{
    ASSERT_EQ(OK, domain("a.test"));
    ASSERT_EQ(OK, domain("z.test"));
    for (int i = 0; i < 25; i++) {
        ASSERT_EQ(OK, add("u" + std::to_string(100 + i) + (i % 2 == 0 ? "@example.test" : "@a.test")).status);
        ASSERT_EQ(OK, alias("l" + std::to_string(100 + i) + "@example.test", {"x@y.test", "z@y.test"}));
    }
    auto list = [&](int what, const char *in_domain, uint32_t limit) {
        std::vector<std::string> names;
        std::string after;
        for (;;) {
            Pb__ReadDirectoryList q = PB__READ_DIRECTORY_LIST__INIT;
            q.what = static_cast<Pb__ReadDirectoryList__What>(what);
            q.after = const_cast<char *>(after.c_str());
            q.limit = limit;
            q.domain = const_cast<char *>(in_domain);
            Result r = s.read(METHOD_DIRECTORY_LIST, &q.base);
            EXPECT_EQ(OK, r.status);
            auto l = UNPACK(Pb__ReadDirectoryListResult, pb__read_directory_list_result, r);
            for (size_t i = 0; i < l->n_items; i++) {
                names.push_back(l->items[i]->name);
                EXPECT_EQ(what == 2 ? 2u : 0u, l->items[i]->n_targets);
                EXPECT_EQ(what == 1, l->items[i]->account != 0);
            }
            if (!l->more || l->n_items == 0) {
                return names;
            }
            after = names.back();
        }
    };
    for (uint32_t limit : {0u, 1u, 7u}) {
        EXPECT_EQ((std::vector<std::string>{"a.test", "example.test", "z.test"}), list(0, "", limit));
        EXPECT_EQ(25u, list(1, "", limit).size());
        EXPECT_EQ(13u, list(1, "example.test", limit).size());
        EXPECT_EQ(12u, list(1, "a.test", limit).size());
        EXPECT_EQ(0u, list(1, "z.test", limit).size());
        EXPECT_EQ(25u, list(2, "", limit).size());
    }
}

TEST_F(Directory, a_list_searches_within_some_domains_and_says_where_it_has_stopped)
{
    s.level = LEVEL_QUEUE;
    for (const std::string name : {"a.test", "a.test.example", "b.test", "c.test"}) {
        ASSERT_EQ(OK, domain(name.c_str()));
        ASSERT_EQ(OK, add("ann@" + name).status);
        ASSERT_EQ(OK, add("bob@" + name).status);
        ASSERT_EQ(OK, alias(("all@" + name).c_str(), {"x@far.test", "y@far.test"}));
        ASSERT_EQ(OK, alias(("bob@" + name).c_str(), {"x@far.test"}));
    }
    auto list = [&](Pb__ReadDirectoryList__What what, std::vector<const char *> domains, const char *search,
                    const char *after, uint32_t limit) -> std::string {
        Pb__ReadDirectoryList q = PB__READ_DIRECTORY_LIST__INIT;
        q.what = what;
        q.domains = const_cast<char **>(domains.data());
        q.n_domains = domains.size();
        q.search = const_cast<char *>(search);
        q.after = const_cast<char *>(after);
        q.limit = limit;
        Result r = s.read(METHOD_DIRECTORY_LIST, &q.base);
        if (r.status != OK) {
            return err_name(r.status);
        }
        auto l = UNPACK(Pb__ReadDirectoryListResult, pb__read_directory_list_result, r);
        std::string text;
        for (size_t i = 0; i < l->n_items; i++) {
            text += l->items[i]->name + std::string(l->items[i]->n_targets, '>') + (l->items[i]->account ? "= " : " ");
        }
        return text + l->last;
    };
    const auto users = PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, aliases = PB__READ_DIRECTORY_LIST__WHAT__ALIASES;
    EXPECT_EQ("bob@a.test= bob@c.test= ", list(users, {"a.test", "c.test"}, "ob@", "", 0));
    EXPECT_EQ("ann@c.test= ann@c.test", list(users, {"a.test", "c.test"}, "", "a@b.test", 1));
    EXPECT_EQ("bob@b.test= ", list(users, {}, "b@b", "", 0));
    EXPECT_EQ("all@b.test>> bob@b.test>= ", list(aliases, {"b.test", "none.test"}, "", "", 0));
    EXPECT_EQ("bob@a.test>= bob@a.test", list(aliases, {"a.test", "b.test"}, "bob", "", 1));
    const std::string overlong(254, 'a');
    for (const std::vector<const char *> &bad :
         {std::vector<const char *>{"b.test", "a.test"}, {"a.test", "a.test"}, {""}, {overlong.c_str()}}) {
        EXPECT_EQ("ERR_INVAL", list(users, bad, "", "", 0));
    }
}

TEST_F(Directory, a_domain_is_found_in_both_spellings)
{
    const std::string people = "k\xc3\xb6ln.example";
    const std::string dns = "xn--kln-sna.example";
    ASSERT_EQ(OK, domain(people.c_str())); /* as a release before this one stored it */
    ASSERT_EQ(OK, add("anna@" + people).status);
    ASSERT_EQ(OK, domain("xn--mnchen-3ya.example"));
    ASSERT_EQ(OK, add("max@xn--mnchen-3ya.example").status);
    ASSERT_EQ(OK, alias("both@example.test", {"anna@" + dns, "max@M\xc3\x9cNCHEN.example"}));
    EXPECT_EQ("anna@" + people, resolve("anna@" + dns));
    EXPECT_EQ("anna@" + people, resolve("Anna@K\xc3\x96LN.Example"));
    EXPECT_EQ("anna@" + people + " +X", resolve("anna+X@" + dns));
    EXPECT_EQ("max@xn--mnchen-3ya.example", resolve("max@m\xc3\xbcnchen.example"));
    EXPECT_EQ("anna@" + people + ", max@xn--mnchen-3ya.example", resolve("both@example.test"));
    EXPECT_EQ("NO_SUCH_USER", resolve("otto@" + dns));
}

TEST_F(Directory, a_domain_that_is_there_twice_keeps_the_users_of_both)
{
    ASSERT_EQ(OK, domain("k\xc3\xb6ln.example"));
    ASSERT_EQ(OK, domain("xn--kln-sna.example"));
    ASSERT_EQ(OK, add("anna@k\xc3\xb6ln.example").status);
    ASSERT_EQ(OK, add("otto@xn--kln-sna.example").status);
    ASSERT_EQ(OK, add("info@k\xc3\xb6ln.example").status);
    ASSERT_EQ(OK, add("info@xn--kln-sna.example").status);
    for (const char *at : {"@k\xc3\xb6ln.example", "@xn--kln-sna.example"}) {
        EXPECT_EQ("anna@k\xc3\xb6ln.example", resolve(std::string("anna") + at));
        EXPECT_EQ("otto@xn--kln-sna.example", resolve(std::string("otto") + at));
        EXPECT_EQ(std::string("info") + at, resolve(std::string("info") + at));
    }
    Pb__ReadDirectoryList q = PB__READ_DIRECTORY_LIST__INIT;
    Result r = s.read(METHOD_DIRECTORY_LIST, &q.base);
    auto l = UNPACK(Pb__ReadDirectoryListResult, pb__read_directory_list_result, r);
    ASSERT_EQ(3u, l->n_items);
    EXPECT_STREQ("", l->items[0]->other_spelling);
    EXPECT_STREQ("xn--kln-sna.example", l->items[1]->other_spelling);
    EXPECT_STREQ("k\xc3\xb6ln.example", l->items[2]->other_spelling);
}

TEST_F(Directory, sharp_s_is_another_domain)
{
    ASSERT_EQ(OK, domain("strasse.example"));
    ASSERT_EQ(OK, add("anna@strasse.example").status);
    EXPECT_EQ("NOT_LOCAL", resolve("anna@stra\xc3\x9f"
                                   "e.example"));
    ASSERT_EQ(OK, domain("xn--strae-oqa.example"));
    ASSERT_EQ(OK, add("otto@xn--strae-oqa.example").status);
    EXPECT_EQ("otto@xn--strae-oqa.example", resolve("otto@stra\xc3\x9f"
                                                    "e.example"));
    EXPECT_EQ("NO_SUCH_USER", resolve("anna@stra\xc3\x9f"
                                      "e.example"));
}

TEST_F(Directory, names_that_idna_does_not_know_are_found_as_they_were_typed)
{
    for (const char *name :
         {"r3---sn.example", "my_host.example", "\xf0\x9f\x92\x8c.example", "xn--zzzzzz99999.example"}) {
        ASSERT_EQ(OK, domain(name)) << name;
        ASSERT_EQ(OK, add(std::string("a@") + name).status);
        EXPECT_EQ(std::string("a@") + name, resolve(std::string("A@") + name));
    }
}

TEST_F(Directory, the_detail_goes_along_through_aliases)
{
    ASSERT_EQ(OK, add("alice@example.test").status);
    ASSERT_EQ(OK, add("bob@example.test").status);
    ASSERT_EQ(OK, alias("office@example.test", {"alice@example.test", "team@example.test"}));
    ASSERT_EQ(OK, alias("team@example.test", {"bob+Own@example.test"}));
    EXPECT_EQ("alice@example.test +Shop, bob@example.test +Own", resolve("Office+Shop@example.test"));
    ASSERT_EQ(OK, alias("@example.test", {"alice@example.test"}));
    EXPECT_EQ("alice@example.test +Shop", resolve("whoever+Shop@example.test"));
}

TEST_F(Directory, says_which_alias_named_an_account_and_what_leads_nowhere)
{
    ASSERT_EQ(OK, add("alice@example.test").status);
    ASSERT_EQ(OK, alias("office@example.test", {"Team@example.test", "gone@example.test"}));
    ASSERT_EQ(OK, alias("team@example.test", {"alice@example.test", "office@example.test"}));
    Pb__ReadResolve q = PB__READ_RESOLVE__INIT;
    q.address = const_cast<char *>("office@Example.test");
    Result r = s.read(METHOD_RESOLVE, &q.base);
    auto a = UNPACK(Pb__ReadResolveResult, pb__read_resolve_result, r);
    ASSERT_EQ(1u, a->n_targets);
    EXPECT_STREQ("team@example.test", a->targets[0]->alias);
    ASSERT_EQ(2u, a->n_aliases);
    EXPECT_STREQ("office@example.test", a->aliases[0]);
    EXPECT_STREQ("team@example.test", a->aliases[1]);
    ASSERT_EQ(1u, a->n_nobody);
    EXPECT_STREQ("gone@example.test", a->nobody[0]);
    EXPECT_STREQ("example.test", a->domain);
}

TEST_F(Directory, postmaster_without_a_domain_is_that_of_the_first_that_has_one)
{
    EXPECT_EQ("NOT_LOCAL", resolve("postmaster"));
    ASSERT_EQ(OK, domain("a.test"));
    ASSERT_EQ(OK, domain("z.test"));
    ASSERT_EQ(OK, add("alice@example.test").status);
    ASSERT_EQ(OK, add("postmaster@z.test").status);
    EXPECT_EQ("postmaster@z.test", resolve("PostMaster"));
    ASSERT_EQ(OK, alias("postmaster@example.test", {"alice@example.test"}));
    EXPECT_EQ("alice@example.test", resolve("postmaster"));
    EXPECT_EQ("NOT_LOCAL", resolve("alice"));
}

TEST(EmptyDirectory, says_that_it_is_empty)
{
    Shard s{0};
    Pb__ReadResolve q = PB__READ_RESOLVE__INIT;
    for (const char *address : {"a@example.test", "postmaster", "nonsense"}) {
        q.address = const_cast<char *>(address);
        Result r = s.read(METHOD_RESOLVE, &q.base);
        auto a = UNPACK(Pb__ReadResolveResult, pb__read_resolve_result, r);
        EXPECT_EQ(PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL, a->kind);
        EXPECT_TRUE(a->no_domains) << address;
    }
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    op.name = const_cast<char *>("example.test");
    ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &op.base, 0).status);
    q.address = const_cast<char *>("a@other.test");
    Result r = s.read(METHOD_RESOLVE, &q.base);
    EXPECT_FALSE(UNPACK(Pb__ReadResolveResult, pb__read_resolve_result, r)->no_domains);
}

} // namespace
