/* The index of referrers: it finds what the whole lists have, reads little, and stays exact while it is filled. */
extern "C" {
#include "storage/directory/referrers.h"
}

#include <random>
#include <set>
#include <utility>

extern "C" {
#include "storage/apply/restoring.h"
#include "storage/directory/alias_parts.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/setting_op.hh"

using namespace shard_test;

namespace
{

using Texts = std::vector<std::string>;

std::vector<char *> pointers(Texts &texts)
{
    std::vector<char *> all;
    for (std::string &text : texts) {
        all.push_back(text.data());
    }
    return all;
}

class Referrers : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_REFERRERS - 1;
        for (const char *name : {"a.test", "b.test", "c.test"}) {
            Pb__OpDomainSet domain = PB__OP_DOMAIN_SET__INIT;
            domain.name = const_cast<char *>(name);
            ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &domain.base, 0).status);
        }
    }

    enum err user(std::string name)
    {
        Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
        op.name = name.data();
        op.shard = 1;
        return s.apply(METHOD_DIR_ACCOUNT_ADD, &op.base, 0).status;
    }

    enum err alias(std::string name, Texts targets)
    {
        std::vector<char *> list = pointers(targets);
        Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
        op.address = name.data();
        op.targets = list.data();
        op.n_targets = list.size();
        op.remove = list.empty();
        return s.apply(METHOD_ALIAS_SET, &op.base, 0).status;
    }

    enum err grant(const std::string &name, Texts grants)
    {
        std::vector<char *> list = pointers(grants);
        SettingOp o(PB__SETTING_KIND__SETTING_IDENTITIES, name);
        o.identities.grants = list.data();
        o.identities.n_grants = list.size();
        o.op.remove = list.empty();
        return s.apply(METHOD_SETTING_SET, &o.op.base, 0).status;
    }

    enum err step()
    {
        struct entry_head h = s.head_of(METHOD_REFERRERS_INDEX, 0, {});
        h.level = LEVEL_REFERRERS;
        return s.apply_head(h, "").status;
    }

    void raise_level()
    {
        Pb__OpClusterSet op = PB__OP_CLUSTER_SET__INIT;
        op.level = LEVEL_REFERRERS;
        ASSERT_EQ(OK, s.apply(METHOD_CLUSTER_SET, &op.base, 0).status);
    }

    void with_store(const std::function<enum err(const struct store *)> &use)
    {
        struct store st;
        ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        EXPECT_EQ(OK, use(&st));
        EXPECT_EQ(OK, kv_commit(st.t));
    }

    enum dir_referrers_state state()
    {
        enum dir_referrers_state now = DIR_REFERRERS_NONE;
        with_store([&](auto st) { return dir_referrers_state_get(st, &now); });
        return now;
    }

    Texts aliases_to(Texts targets, Texts domains = {}, uint32_t limit = 0)
    {
        std::vector<char *> wanted = pointers(targets);
        std::vector<char *> within = pointers(domains);
        Texts found;
        for (bool more = true; more;) {
            std::string after = found.empty() ? "" : found.back();
            Pb__ReadDirectoryList q = PB__READ_DIRECTORY_LIST__INIT;
            q.what = PB__READ_DIRECTORY_LIST__WHAT__ALIASES;
            q.after = after.data();
            q.limit = limit;
            q.targets = wanted.data();
            q.n_targets = wanted.size();
            q.domains = within.data();
            q.n_domains = within.size();
            const Result r = s.read(METHOD_DIRECTORY_LIST, &q.base);
            EXPECT_EQ(OK, r.status);
            auto page = UNPACK(Pb__ReadDirectoryListResult, pb__read_directory_list_result, r);
            for (size_t i = 0; i < page->n_items; i++) {
                found.push_back(page->items[i]->name);
            }
            more = page->more;
        }
        return found;
    }

    Texts holders(std::string address, Texts names = {})
    {
        std::vector<char *> named = pointers(names);
        Texts found;
        for (bool more = true; more;) {
            std::string after = found.empty() ? "" : found.back();
            Pb__ReadSettings q = PB__READ_SETTINGS__INIT;
            q.kind = PB__SETTING_KIND__SETTING_IDENTITIES;
            q.after = after.data();
            q.grant = address.data();
            q.names = named.data();
            q.n_names = named.size();
            const Result r = s.read(METHOD_SETTINGS, &q.base);
            EXPECT_EQ(OK, r.status);
            auto page = UNPACK(Pb__ReadSettingsResult, pb__read_settings_result, r);
            for (size_t i = 0; i < page->n_settings; i++) {
                found.push_back(page->settings[i]->name);
            }
            more = page->more;
        }
        return found;
    }

    template <class F> uint64_t reads(F f)
    {
        kv_mem_faults(s.kv)->get_corrupt_nth = UINT64_MAX;
        f();
        return UINT64_MAX - std::exchange(kv_mem_faults(s.kv)->get_corrupt_nth, 0);
    }

    static Texts numbered(int n, const std::string &rest)
    {
        Texts all;
        for (int i = 0; i < n; i++) {
            all.push_back(std::to_string(i) + rest);
        }
        return all;
    }

    Shard s{0};
};

TEST_F(Referrers, an_address_is_found_in_each_form_and_a_domain_with_all_in_it)
{
    raise_level();
    ASSERT_EQ(OK, alias("case@b.test", {"x@b.test", "ANN@A.test"}));
    ASSERT_EQ(OK, alias("detail@a.test", {"ann+x@a.test", "ann-y@a.test"}));
    ASSERT_EQ(OK, alias("@c.test", {"@a.test"}));
    ASSERT_EQ(OK, alias("through@b.test", {"ann@c.test"}));
    ASSERT_EQ(OK, alias("other@b.test", {"bob@a.test", "ann@b.test"}));
    EXPECT_EQ((Texts{"detail@a.test", "case@b.test", "through@b.test"}), aliases_to({"Ann@a.test"}, {}, 1));
    EXPECT_EQ((Texts{"case@b.test", "other@b.test"}), aliases_to({"bob@a.test", "x@b.test"}));
    EXPECT_EQ(Texts{"@c.test"}, aliases_to({"@a.test"}));
    EXPECT_EQ((Texts{"detail@a.test", "@c.test"}), aliases_to({"a.test"}, {"a.test", "c.test"}));
    EXPECT_EQ(5u, aliases_to({"no address"}).size());
    ASSERT_EQ(OK, alias("dns@b.test", {"cid@xn--kln-sna.test"}));
    ASSERT_EQ(OK, alias("people@b.test", {"cid@K\u00d6LN.test"}));
    for (const char *spelling : {"cid@xn--kln-sna.test", "cid@k\u00f6ln.test", "k\u00f6ln.test"}) {
        EXPECT_EQ((Texts{"dns@b.test", "people@b.test"}), aliases_to({spelling})) << spelling;
    }
    ASSERT_EQ(OK, user("ann@a.test"));
    ASSERT_EQ(OK, user("bob@b.test"));
    ASSERT_EQ(OK, grant("ann@a.test", {"@c.test"}));
    ASSERT_EQ(OK, grant("bob@b.test", {"Desk@a.test"}));
    EXPECT_EQ(Texts{"bob@b.test"}, holders("desk@a.test"));
    EXPECT_EQ((Texts{"ann@a.test", "bob@b.test"}), holders("a.test"));
    EXPECT_EQ(Texts{"ann@a.test"}, holders("c.test"));
    EXPECT_EQ("", s.check());
}

TEST_F(Referrers, a_search_reads_only_its_own_rows_and_a_long_one_comes_in_order)
{
    raise_level();
    for (const std::string &name : numbered(2200, "@b.test")) {
        ASSERT_EQ(OK, user(name));
        ASSERT_EQ(OK, grant(name, {"desk@b.test", "to" + name}));
        ASSERT_EQ(OK, alias("list" + name, {name, "desk@b.test"}));
    }
    ASSERT_EQ(OK, alias("last@c.test", {"desk@b.test"}));
    EXPECT_LT(reads([&] { EXPECT_EQ(Texts{"2199@b.test"}, holders("to2199@b.test")); }), 15u);
    EXPECT_LT(reads([&] { EXPECT_EQ(Texts{"list2199@b.test"}, aliases_to({"2199@b.test"})); }), 15u);
    EXPECT_LT(reads([&] { EXPECT_EQ(Texts{}, holders("a.test")); }), 15u);
    EXPECT_LT(reads([&] { EXPECT_EQ(Texts{"7@b.test"}, holders("", {"1@a.test", "7@b.test", "9@a.test"})); }), 15u);
    EXPECT_TRUE(holders("") == holders("b.test"));
    EXPECT_TRUE(aliases_to({}) == aliases_to({"b.test"}));
    EXPECT_EQ(Texts{"last@c.test"}, aliases_to({"desk@b.test"}, {"c.test"}));
}

TEST_F(Referrers, entries_of_the_level_before_keep_it_exact_while_it_is_filled)
{
    std::mt19937 random(7);
    auto name = [&](const char *kind) { return kind + std::to_string(random() % 40) + "@a.test"; };
    auto some = [&] { return numbered(random() % 5 == 0 ? 0 : 95, name("t")); };
    auto change = [&] {
        std::string from = name("u");
        std::string to = name("u");
        Pb__OpDirAccountRename rename = PB__OP_DIR_ACCOUNT_RENAME__INIT;
        Pb__OpDirAccountRemove remove = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
        rename.from = remove.name = from.data();
        rename.to = to.data();
        (void)alias(name(random() % 4 == 0 ? "u" : "l"), some());
        (void)user(name("u"));
        (void)grant(name("u"), some());
        if (random() % 6 == 0) {
            (void)s.apply(METHOD_DIR_ACCOUNT_RENAME, &rename.base, 0);
        } else if (random() % 6 == 0) {
            (void)s.apply(METHOD_DIR_ACCOUNT_REMOVE, &remove.base, 0);
        }
    };
    for (int i = 0; i < 120; i++) {
        change();
    }
    EXPECT_EQ(ERR_UNSUPPORTED, s.apply_head(s.head_of(METHOD_REFERRERS_INDEX, 0, {}), "").status);
    EXPECT_EQ(DIR_REFERRERS_NONE, state());
    int steps = 0;
    for (; state() != DIR_REFERRERS_WHOLE && steps < 20; steps++) {
        EXPECT_EQ(aliases_to({}), aliases_to({"nobody@b.test"}));
        EXPECT_EQ(holders(""), holders("nobody@b.test"));
        ASSERT_EQ(OK, step());
        for (int i = 0; i < 20; i++) {
            change();
        }
        ASSERT_EQ("", s.check());
    }
    EXPECT_GE(steps, 3);
    EXPECT_EQ(Texts{}, aliases_to({"nobody@b.test"}));
}

TEST_F(Referrers, a_level_that_rises_during_a_restore_does_not_begin_it)
{
    const struct restoring_row loading = {.version = 1, .phase = RESTORING_LOADING};
    with_store([&](auto st) { return restoring_put(st, &loading); });
    raise_level();
    EXPECT_EQ(DIR_REFERRERS_NONE, state());
}

TEST_F(Referrers, the_check_finds_a_row_that_is_missing_and_one_too_many)
{
    raise_level();
    ASSERT_EQ(OK, alias("list@a.test", {"ann@a.test"}));
    struct key k;
    auto note = [](const struct store *, const struct key *row, void *out) {
        *static_cast<struct key *>(out) = *row;
        return OK;
    };
    with_store([&](auto st) { return dir_referrers_derive(st, note, &k); });
    with_store([&](auto st) { return store_del_must(st, &k); });
    EXPECT_NE(std::string::npos, s.check().find("lacks an alias or a grant"));
    ASSERT_EQ(OK, alias("list@a.test", {}));
    EXPECT_EQ("", s.check());
    with_store([&](auto st) { return store_put(st, &k, slice_str("")); });
    EXPECT_NE(std::string::npos, s.check().find("matches no alias or grant"));
    EXPECT_EQ(Texts{}, aliases_to({"ann@a.test"}));
}

/* Lists that are written in parts, with packed rows and an index that is updated by their differences. */
class LargeLists : public Referrers
{
  protected:
    uint64_t stage(Texts targets)
    {
        std::vector<char *> list = pointers(targets);
        Pb__OpAliasStage op = PB__OP_ALIAS_STAGE__INIT;
        op.targets = list.data();
        op.n_targets = list.size();
        const Result r = s.apply(METHOD_ALIAS_STAGE, &op.base, 0);
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__OpAliasStageResult, pb__op_alias_stage_result, r)->part;
    }

    enum err splice(std::vector<uint64_t> parts, uint32_t keep_first = 0, uint32_t keep_last = 0,
                    std::string name = "all@a.test")
    {
        Pb__AliasSplice splice = PB__ALIAS_SPLICE__INIT;
        Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
        splice.parts = parts.data();
        splice.n_parts = parts.size();
        splice.keep_first = keep_first;
        splice.keep_last = keep_last;
        op.address = name.data();
        op.splice = &splice;
        return s.apply(METHOD_ALIAS_SET, &op.base, 0).status;
    }

    Texts stored(size_t max = DIR_LIST_MEMBERS_MAX, enum err wanted = OK)
    {
        Texts all;
        with_store([&](auto st) {
            const struct dir_name name = {slice_str("all"), slice_str("a.test")};
            struct dir_targets targets = {};
            struct arena arena;
            arena_init(&arena, SIZE_MAX / 2);
            EXPECT_EQ(wanted, dir_alias_get_within(st, &name, &arena, max, &targets));
            for (size_t i = 0; i < targets.n; i++) {
                all.emplace_back(reinterpret_cast<const char *>(targets.list[i].p), targets.list[i].n);
            }
            arena_fini(&arena);
            return OK;
        });
        return all;
    }

    void SetUp() override
    {
        Referrers::SetUp();
        s.level = LEVEL_LARGE_LISTS;
    }
};

TEST_F(LargeLists, random_splices_keep_the_targets_and_the_index_exact)
{
    std::mt19937 random(7);
    Texts model = numbered(2500, "@b.test");
    ASSERT_EQ(OK, splice({stage(model)}));
    for (int round = 0; round < 20; round++) {
        ASSERT_EQ(OK, step());
        Texts middle(101 + random() % 100);
        for (std::string &target : middle) { /* Many of these share a row of the index. */
            target = std::to_string(random() % 300) + (random() % 2 == 0 ? "@b.test" : "@B.test");
        }
        const uint32_t first = random() % model.size(), last = random() % (model.size() - first + 1);
        ASSERT_EQ(OK, splice({stage(middle)}, first, last));
        model.insert(model.erase(model.begin() + first, model.end() - last), middle.begin(), middle.end());
        ASSERT_EQ(model, stored());
        ASSERT_EQ("", s.check());
    }
    EXPECT_EQ(DIR_REFERRERS_WHOLE, state());
    EXPECT_EQ(Texts{"all@a.test"}, aliases_to({model.back()}));
    ASSERT_EQ(OK, alias("all@a.test", {}));
    EXPECT_EQ(Texts{}, aliases_to({}));
    EXPECT_EQ("", s.check());
}

TEST_F(LargeLists, a_refused_splice_leaves_the_list)
{
    const Texts full = numbered(DIR_LIST_MEMBERS_MAX, "@b.test");
    const uint64_t used = stage(full);
    ASSERT_EQ(OK, user("ann@a.test"));
    EXPECT_EQ(ERR_LIMIT, splice({used}, 0, 0, "ann@a.test"));
    ASSERT_EQ(OK, splice({used}));
    EXPECT_EQ(ERR_STALE, splice({used}));
    EXPECT_EQ(ERR_LIMIT, splice({stage({"x@b.test"})}, DIR_LIST_MEMBERS_MAX));
    EXPECT_EQ(ERR_INVAL, splice({}, UINT32_MAX, 2));
    EXPECT_EQ(ERR_INVAL, splice({}));
    for (const std::string &bad : Texts{"", "@b.test", "a b@b.test", std::string(5000, 'a') + "@b.test"}) {
        EXPECT_EQ(ERR_INVAL, splice({stage({bad})}, 200));
    }
    s.level = LEVEL_LARGE_LISTS - 1;
    EXPECT_EQ(ERR_INVAL, splice({}, 200));
    EXPECT_EQ(full, stored());
    EXPECT_LE(reads([&] { stored(10, ERR_LIMIT); }), 11u);
    stored(full.size() - 1, ERR_LIMIT);
}

TEST_F(LargeLists, unused_parts_expire_after_an_hour)
{
    const uint64_t early = stage(numbered(1000, "@b.test")), late = stage(numbered(1000, "@c.test"));
    s.now_ms += DIR_ALIAS_PART_LIFETIME_MS - 60000;
    s.purge_all();
    EXPECT_EQ("", s.check());
    EXPECT_EQ(OK, splice({early}));
    s.now_ms += 120000;
    s.purge_all();
    EXPECT_EQ(ERR_STALE, splice({late}));
    EXPECT_EQ("", s.check());
}

} // namespace
