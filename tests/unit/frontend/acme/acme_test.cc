/* The pure parts. Signatures and certificate requests are checked by Pebble, in tests/e2e/acme_e2e.py. */
#include <gtest/gtest.h>

extern "C" {
#include "frontend/acme/acme_parse.h"
#include "frontend/http/http_response.h"
#include "frontend/acme/acme_plan.h"
#include "proto/message/domain_name.h"
}

namespace
{

constexpr int64_t kNow = 1795249800; /* Sat, 21 Nov 2026 08:30:00 GMT */
using Names = std::vector<std::string>;

TEST(AcmeParse, retry_after_is_seconds_or_a_date_and_bounded)
{
    const std::pair<const char *, int64_t> cases[] = {{"120", 120},
                                                      {"Sat, 21 Nov 2026 09:30:00 GMT", 3600},
                                                      {"Sat, 21 Nov 2026 08:00:00 GMT", 0},
                                                      {"999999999999", HTTP_RETRY_AFTER_S_MAX},
                                                      {"-5", 0},
                                                      {"", 0}};
    for (const auto &[field, want] : cases) {
        EXPECT_EQ(want, http_retry_after_s(slice_str(field), kNow)) << field;
    }
}

bool parses(const std::string &text)
{
    SCOPED_JSON(json) = http_json_parse(slice_str(text.c_str()), 0);
    return json != nullptr;
}

TEST(AcmeParse, json_is_an_object_of_bounded_depth)
{
    const std::string open(100, '['), close(100, ']');
    EXPECT_TRUE(parses(R"({"a":"\")" + open + R"("})"));
    EXPECT_FALSE(parses(R"({"a":)" + open + close + "}"));
    EXPECT_FALSE(parses(R"({"b":"\\","a":)" + open + close + "}"));
    EXPECT_FALSE(parses("[]"));
    EXPECT_FALSE(parses(""));
}

TEST(AcmeParse, a_token_is_taken_only_from_the_path_of_a_challenge)
{
    char token[ACME_TOKEN_BYTES_MAX + 1];
    const std::string start = ACME_CHALLENGE_PATH, longest(ACME_TOKEN_BYTES_MAX, 'x');
    const std::string path = start + longest;
    for (size_t n = 0; n <= path.size(); n++) {
        ASSERT_EQ(n > start.size(), acme_path_token(slice_make(path.data(), n), token)) << n;
    }
    EXPECT_EQ(longest, token);
    EXPECT_FALSE(acme_path_token(slice_str((path + "x").c_str()), token));
}

TEST(AcmePlan, names_are_what_an_authority_certifies)
{
    EXPECT_TRUE(domain_name_valid(slice_str("mail.xn--kln-sna.test"), DOMAIN_HOST));
    for (const std::string &name : Names{"localhost", "192.0.2.1", "a..test", ".test", "a.test.", "-a.test", "a_b.test",
                                         "*.a.test", "a\".test", std::string(64, 'x') + ".test"}) {
        EXPECT_FALSE(domain_name_valid(slice_str(name.c_str()), DOMAIN_HOST)) << name;
    }
}

TEST(AcmePlan, pauses_double_up_to_their_bound)
{
    EXPECT_EQ(300, acme_pause_s(300, 1, ACME_DAY_S));
    EXPECT_EQ(2400, acme_pause_s(300, 4, ACME_DAY_S));
    EXPECT_EQ(ACME_DAY_S, acme_pause_s(300, UINT32_MAX, ACME_DAY_S));
}

class AcmeDomain : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        arena_init(&memory, 1 << 20);
        setting.kind = PB__SETTING_KIND__SETTING_ACME_DOMAIN;
        setting.name = const_cast<char *>("köln.test");
        setting.acme_domain = &names;
    }
    void TearDown() override
    {
        arena_fini(&memory);
    }
    void configure(const char *labels, const char *directory = "https://a.test/")
    {
        ASSERT_EQ(OK, acme_plan_init(&plan, labels, directory, 300000));
    }
    Names applied(int64_t now_s)
    {
        Names all;
        EXPECT_EQ(OK, acme_plan_apply(&plan, &setting, now_s, &memory, &changed));
        for (size_t i = 0; i < names.n_names; i++) {
            all.push_back(names.names[i]->name);
        }
        return all;
    }
    void tried(size_t i, int64_t next_try_s, int64_t expires_s)
    {
        names.names[i]->authority = plan.authority;
        names.names[i]->next_try_s = next_try_s;
        names.names[i]->expires_s = expires_s;
        names.names[i]->chain.len = expires_s > 0;
        names.names[i]->failures = expires_s == 0;
    }
    std::vector<int64_t> due()
    {
        acme_due d = acme_setting_due(&plan, &setting);
        return {d.at_s, d.at_s + ACME_URGENCIES};
    }

    arena memory;
    acme_plan plan;
    Pb__AcmeNames names = PB__ACME_NAMES__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    bool changed = false;
};

TEST_F(AcmeDomain, a_name_that_is_not_wanted_any_more_keeps_its_certificate_until_renewal)
{
    configure("mail imap,mail");
    EXPECT_EQ((Names{"mail.xn--kln-sna.test", "imap.xn--kln-sna.test"}), applied(kNow));
    EXPECT_TRUE(changed);
    tried(0, kNow + 60, kNow + 90);
    tried(1, kNow + 60, 0);
    configure("@");
    EXPECT_EQ((Names{"mail.xn--kln-sna.test", "xn--kln-sna.test"}), applied(kNow));
    applied(kNow + 59);
    EXPECT_FALSE(changed);
    EXPECT_EQ(Names{"xn--kln-sna.test"}, applied(kNow + 60));
    EXPECT_TRUE(changed);
}

TEST_F(AcmeDomain, renewals_are_the_most_urgent_and_a_new_authority_makes_all_due)
{
    configure("mail, imap");
    EXPECT_EQ((std::vector<int64_t>{INT64_MAX, 0, INT64_MAX}), due());
    applied(kNow);
    tried(0, kNow + 60, kNow + 90);
    tried(1, kNow + 5, 0);
    EXPECT_EQ((std::vector<int64_t>{kNow + 60, INT64_MAX, kNow + 5}), due());
    configure("mail, imap", "https://b.test/");
    EXPECT_EQ((std::vector<int64_t>{0, INT64_MAX, 0}), due());
}

TEST_F(AcmeDomain, a_certificate_that_comes_nearly_expired_is_not_renewed_at_once)
{
    configure("");
    EXPECT_EQ(kNow + 60 * ACME_DAY_S, acme_renewal_s(&plan, kNow, kNow + 90 * ACME_DAY_S, kNow));
    EXPECT_EQ(kNow + 300, acme_renewal_s(&plan, kNow - 90 * ACME_DAY_S, kNow + 1000, kNow));
}

TEST_F(AcmeDomain, a_renewal_moves_into_the_window_but_not_beyond_the_expiry_and_not_to_now)
{
    configure("");
    Pb__AcmeName name = PB__ACME_NAME__INIT;
    name.next_try_s = kNow + 6000;
    name.expires_s = kNow + 9000;
    auto within = [&](int64_t start_s, int64_t end_s) {
        return acme_renewal_within_s(&plan, &name, {kNow + start_s, kNow + end_s}, 1234, kNow) - kNow;
    };
    EXPECT_EQ(1234, within(1000, 2000));
    EXPECT_EQ(6000, within(5000, 7000));
    EXPECT_EQ(8234, within(8000, 20000));
    EXPECT_EQ(6000, within(9000, 20000));
    EXPECT_EQ(300, within(-2000, -1000));
    name.next_try_s = kNow + 100;
    EXPECT_EQ(100, within(-2000, -1000)); /* asking again does not put it off */
}

} // namespace
