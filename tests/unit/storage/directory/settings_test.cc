extern "C" {
#include "storage/directory/settings.h"
}

#include <functional>

extern "C" {
#include "proto/cluster/level.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/setting_op.hh"

using namespace shard_test;

namespace
{

constexpr auto kDkim = PB__SETTING_KIND__SETTING_DKIM, kIdentities = PB__SETTING_KIND__SETTING_IDENTITIES,
               kLimits = PB__SETTING_KIND__SETTING_LIMITS, kRoute = PB__SETTING_KIND__SETTING_ROUTE,
               kSts = PB__SETTING_KIND__SETTING_STS, kAcmeDomain = PB__SETTING_KIND__SETTING_ACME_DOMAIN,
               kAcmeHost = PB__SETTING_KIND__SETTING_ACME_HOST;
using Names = std::vector<std::string>;

class Settings : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_NOW;
    }
    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }
    void domain(const char *name, bool remove = false)
    {
        Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
        op.name = const_cast<char *>(name);
        op.remove = remove;
        ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &op.base, 0).status);
    }
    void user(const char *name)
    {
        Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
        op.name = const_cast<char *>(name);
        op.shards = 4;
        ASSERT_EQ(OK, s.apply(METHOD_DIR_ACCOUNT_ADD, &op.base, 0).status);
    }
    enum err set(const SettingOp &o)
    {
        Result r = s.apply(METHOD_SETTING_SET, &o.op.base, 0);
        EXPECT_EQ(OK, r.error);
        return r.status;
    }
    /* The one of this name, or all. */
    Names read(Pb__SettingKind kind, std::string name = "")
    {
        Names names;
        Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
        req.kind = kind;
        req.name = name.data();
        for (;; req.after = names.back().data()) {
            Result r = s.read(METHOD_SETTINGS, &req.base);
            EXPECT_EQ(OK, r.status);
            EXPECT_LT(r.bytes.size(), 240u * 1024);
            auto page = UNPACK(Pb__ReadSettingsResult, pb__read_settings_result, r);
            for (size_t i = 0; i < page->n_settings; i++) {
                names.push_back(page->settings[i]->name);
                version = page->settings[i]->version;
            }
            if (!page->more) {
                return names;
            }
        }
    }
    /* What was written after `version`, which follows along. */
    Names changes(Pb__SettingKind kind, bool names_only = false)
    {
        Names names;
        Pb__SettingChanges which = PB__SETTING_CHANGES__INIT;
        Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
        req.kind = kind;
        req.changes = &which;
        which.names_only = names_only;
        for (bool more = true; more;) {
            which.after_version = version;
            Result r = s.read(METHOD_SETTINGS, &req.base);
            EXPECT_EQ(OK, r.status);
            EXPECT_LT(r.bytes.size(), 240u * 1024);
            auto page = UNPACK(Pb__ReadSettingsResult, pb__read_settings_result, r);
            for (size_t i = 0; i < page->n_settings; i++) {
                EXPECT_NE(names_only, setting_has_value(page->settings[i]));
                names.push_back(page->settings[i]->name);
                version = page->settings[i]->version;
            }
            more = page->more;
            count = page->count;
        }
        return names;
    }
    std::string check_after(const std::function<enum err(const struct store *)> &change)
    {
        struct store st;
        EXPECT_EQ(OK, kv_begin(s.kv, true, &st.t));
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        EXPECT_EQ(OK, change(&st));
        EXPECT_EQ(OK, kv_commit(st.t));
        return s.check();
    }

    Shard s{0};
    uint64_t version = 0; /* of the last one read */
    uint32_t count = 0;   /* of the kind whose changes were read last */
};

TEST_F(Settings, ABrandNeedsItsTenantAndItsLevel)
{
    const auto kBrand = PB__SETTING_KIND__SETTING_BRAND;
    for (const char *name : {"7", "00", "acme"}) {
        EXPECT_EQ(ERR_NOTFOUND, set({kBrand, name}));
    }
    EXPECT_EQ(Names{}, read(kBrand, "@far.test"));
    const SettingOp of_cluster(kBrand, "0");
    EXPECT_EQ(LEVEL_BRANDS, setting_level(&of_cluster.setting));
    EXPECT_EQ(OK, set(of_cluster));
    EXPECT_EQ(Names{"0"}, read(kBrand, "@far.test"));
    EXPECT_EQ(Names{"0"}, read(kBrand, "@"));
}

TEST_F(Settings, a_compared_write_needs_the_version_that_is_stored)
{
    SettingOp o(kRoute, "Out", 10000);
    o.op.compare = true;
    EXPECT_EQ(OK, set(o));
    EXPECT_EQ(ERR_STALE, set(o));
    EXPECT_EQ(Names{"out"}, read(kRoute, "OUT"));
    o.setting.version = version;
    o.op.remove = true;
    EXPECT_EQ(OK, set(o));
    EXPECT_EQ(OK, set({kRoute, "out"}));
    EXPECT_EQ(ERR_STALE, set(o)) << "it is another one of that name";
    o.op.compare = false;
    EXPECT_EQ(OK, set(o));
    EXPECT_EQ(ERR_NOTFOUND, set(o));
}

TEST_F(Settings, bad_names_and_values_are_refused)
{
    domain("a.test");
    EXPECT_EQ(ERR_NOTFOUND, set({kDkim, "b.test"}));
    EXPECT_EQ(ERR_NOTFOUND, set({kLimits, "nobody@a.test"}));
    EXPECT_EQ(ERR_INVAL, set({kDkim, "*"}));
    EXPECT_EQ(ERR_INVAL, set({kIdentities, "a.test"}));
    EXPECT_EQ(ERR_INVAL, set({PB__SETTING_KIND__SETTING_NONE, "a.test"}));
    for (const std::string &name : Names{"", "two words", std::string(600, 'x')}) {
        EXPECT_EQ(ERR_INVAL, set({kRoute, name}));
        EXPECT_EQ(Names{}, read(kRoute, name));
    }
    EXPECT_EQ(ERR_LIMIT, set({kRoute, "large", SETTING_BYTES_MAX}));
    SettingOp o(kRoute, "a.test");
    o.setting.kind = kDkim;
    EXPECT_EQ(ERR_INVAL, set(o));
    o.op.setting = nullptr;
    EXPECT_EQ(ERR_INVAL, set(o));
}

TEST_F(Settings, their_number_is_bounded_and_they_are_listed_in_pages)
{
    Names all;
    for (int i = 0; i < 1000; i++) {
        all.push_back(std::to_string(i));
        ASSERT_EQ(OK, set({kRoute, all.back(), i >= 994 ? 65000u : 0u}));
    }
    EXPECT_EQ(ERR_LIMIT, set({kRoute, "more"}));
    EXPECT_EQ(OK, set({kRoute, "999"}));
    std::sort(all.begin(), all.end());
    EXPECT_EQ(all, read(kRoute));
}

TEST_F(Settings, they_go_with_their_user_or_domain)
{
    domain("a.test");
    user("u@a.test");
    for (const char *name : {"*", "a.test", "u@a.test"}) {
        ASSERT_EQ(OK, set({kLimits, name}));
    }
    ASSERT_EQ(OK, set({kIdentities, "u@a.test", 9000}));
    ASSERT_EQ(OK, set({kDkim, "a.test"}));
    ASSERT_EQ(OK, set({kRoute, "a.test"}));
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    op.name = const_cast<char *>("U@A.test");
    ASSERT_EQ(OK, s.apply(METHOD_DIR_ACCOUNT_REMOVE, &op.base, 0).status);
    EXPECT_EQ(Names{}, read(kIdentities));
    EXPECT_EQ((Names{"*", "a.test"}), read(kLimits));
    domain("a.test", true);
    EXPECT_EQ(Names{}, read(kDkim));
    EXPECT_EQ(Names{"*"}, read(kLimits));
    EXPECT_EQ(Names{"a.test"}, read(kRoute)) << "a route's name is only a word";
}

TEST_F(Settings, both_spellings_find_them_unless_these_are_two_users)
{
    domain("köln.test");
    user("u@köln.test");
    ASSERT_EQ(OK, set({kDkim, "köln.test"}));
    ASSERT_EQ(OK, set({kIdentities, "u@köln.test"}));
    EXPECT_EQ(Names{"köln.test"}, read(kDkim, "XN--KLN-SNA.test"));
    EXPECT_EQ(Names{"u@köln.test"}, read(kIdentities, "u@xn--kln-sna.test"));
    domain("xn--kln-sna.test");
    user("u@xn--kln-sna.test");
    EXPECT_EQ(Names{}, read(kIdentities, "u@xn--kln-sna.test"));
    domain("strasse.test");
    ASSERT_EQ(OK, set({kDkim, "strasse.test"}));
    EXPECT_EQ(Names{}, read(kDkim, "straße.test"));
}

TEST_F(Settings, a_new_policy_takes_expired_ones_away)
{
    SettingOp fresh(kSts, "b.test");
    fresh.sts.expires_s = static_cast<int64_t>(s.now_ms / 1000) + 1000;
    ASSERT_EQ(OK, set(fresh));
    ASSERT_EQ(OK, set({kSts, "c.test"}));
    ASSERT_EQ(OK, set({kSts, "a.test"}));
    EXPECT_EQ((Names{"a.test", "b.test"}), read(kSts));
}

TEST_F(Settings, a_new_srs_sender_takes_expired_ones_away)
{
    const auto kind = PB__SETTING_KIND__SETTING_SRS_SENDER;
    SettingOp fresh(kind, "b");
    fresh.srs_sender.expires_s = static_cast<int64_t>(s.now_ms / 1000) + 1000;
    ASSERT_EQ(OK, set(fresh));
    ASSERT_EQ(OK, set({kind, "c"}));
    ASSERT_EQ(OK, set({kind, "a"}));
    EXPECT_EQ((Names{"a", "b"}), read(kind));
}

TEST_F(Settings, a_new_rate_of_links_takes_those_away_that_have_passed)
{
    const auto kind = PB__SETTING_KIND__SETTING_LINK_RATE;
    SettingOp fresh(kind, "b");
    fresh.link_rate.until_s = static_cast<int64_t>(s.now_ms / 1000) + 1000;
    ASSERT_EQ(OK, set(fresh));
    ASSERT_EQ(OK, set({kind, "c"}));
    ASSERT_EQ(OK, set({kind, "a"}));
    EXPECT_EQ((Names{"a", "b"}), read(kind));
}

TEST_F(Settings, jobs_share_no_limit_and_each_write_takes_expired_ones_of_any_owner_away)
{
    const auto kind = PB__SETTING_KIND__SETTING_API_JOB;
    const struct setting_kind *found = setting_kind_of(kind);
    ASSERT_NE(nullptr, found);
    EXPECT_EQ(UINT32_MAX, found->count_max);
    auto write = [&](const char *name) {
        SettingOp job(kind, name);
        job.api_job.expires_s = static_cast<int64_t>(s.now_ms / 1000) + 100;
        ASSERT_EQ(OK, set(job));
        s.now_ms += 30 * 1000;
    };
    for (const char *name : {"a", "y", "b", "z", "y"}) {
        write(name);
    }
    EXPECT_EQ((Names{"b", "y", "z"}), read(kind));
    s.now_ms += 100 * 1000;
    write("z");
    EXPECT_EQ(Names{"z"}, read(kind));
    EXPECT_EQ("", s.check());
}

TEST_F(Settings, certificates_are_listed_in_the_order_of_their_last_write)
{
    Names all;
    for (char c = 'h'; c >= 'a'; c--) {
        all.push_back(c + std::string(".test"));
        domain(all.back().c_str());
        ASSERT_EQ(OK, set({kAcmeDomain, all.back(), 60000}));
    }
    ASSERT_EQ(OK, set({kAcmeHost, "c.test"}));
    EXPECT_EQ(all, changes(kAcmeDomain));
    EXPECT_EQ(Names{}, changes(kAcmeDomain));
    for (const char *name : {"f.test", "b.test", "f.test"}) {
        ASSERT_EQ(OK, set({kAcmeDomain, name}));
    }
    EXPECT_EQ((Names{"b.test", "f.test"}), changes(kAcmeDomain));
    EXPECT_EQ(8u, count);
    domain("c.test", true);
    version = 0;
    EXPECT_EQ((Names{"h.test", "g.test", "e.test", "d.test", "a.test", "b.test", "f.test"}),
              changes(kAcmeDomain, true));
    EXPECT_EQ(7u, count);
    version = 0;
    EXPECT_EQ(Names{"c.test"}, changes(kAcmeHost)) << "a host name is only a word";
    version = UINT64_MAX;
    EXPECT_EQ(Names{}, changes(kAcmeHost));
}

TEST_F(Settings, those_of_acme_are_bounded_and_need_its_level)
{
    EXPECT_EQ(ERR_NOTFOUND, set({kAcmeDomain, "a.test"}));
    EXPECT_EQ(ERR_LIMIT, set({kAcmeHost, "a.test", 16 * 1024}));
    for (int i = 0; i <= 1000; i++) {
        ASSERT_EQ(i < 1000 ? OK : ERR_LIMIT, set({kAcmeHost, std::to_string(i) + ".test"}));
    }
    for (auto kind : {PB__SETTING_KIND__SETTING_ACME_ACCOUNT, PB__SETTING_KIND__SETTING_ACME_CHALLENGES,
                      PB__SETTING_KIND__SETTING_ACME_LEASE}) {
        SettingOp o(kind, "*");
        EXPECT_EQ(OK, set(o));
        EXPECT_EQ(ERR_INVAL, set({kind, "a.test"}));
        EXPECT_EQ(LEVEL_ACME, setting_level(&o.setting));
    }
    for (auto kind : {kAcmeDomain, kAcmeHost}) {
        SettingOp o(kind, "a.test");
        EXPECT_EQ(LEVEL_ACME, setting_level(&o.setting));
    }
}

TEST_F(Settings, a_route_that_chooses_signatures_needs_the_level_that_brought_that)
{
    SettingOp o(kRoute, "ses");
    EXPECT_EQ(LEVEL_QUEUE, setting_level(&o.setting));
    o.setting.route->dkim = const_cast<char *>("rsa");
    EXPECT_EQ(LEVEL_ROUTE_DKIM, setting_level(&o.setting));
    EXPECT_EQ(OK, set(o));
}

TEST_F(Settings, the_check_finds_orphans_damage_and_wrong_counts)
{
    auto row = [](const struct store *st) {
        struct key k;
        dir_key(&k, st, DIRECTORY_SETTINGS);
        key_u8(&k, kRoute);
        key_bytes(&k, "x\0\0\0", 4);
        return k;
    };
    SettingOp orphan(kDkim, "a.test");
    EXPECT_NE(std::string::npos,
              check_after([&](auto st) { return dir_setting_put(st, &orphan.setting); }).find("does not exist"));
    domain("a.test");
    struct key k;
    std::string said = check_after([&](auto st) { return store_put(st, &(k = row(st)), slice_str("\xff")); });
    EXPECT_NE(std::string::npos, said.find("cannot be read"));
    EXPECT_NE(std::string::npos, said.find("count of settings"));
    check_after([&](auto st) { return store_del_must(st, &k); });
}

TEST_F(Settings, the_check_finds_a_certificate_that_frontends_would_never_see)
{
    ASSERT_EQ(OK, set({kAcmeHost, "a.test"}));
    read(kAcmeHost);
    struct key k;
    std::string said = check_after([&](auto st) {
        dir_key(&k, st, DIRECTORY_SETTINGS);
        key_u16(&k, kAcmeHost);
        key_u64(&k, version);
        key_bytes(&k, "a.test", 6);
        return store_del_must(st, &k);
    });
    EXPECT_NE(std::string::npos, said.find("by version"));
    check_after([&](auto st) { return store_put(st, &k, slice_str("")); });
}

} // namespace
