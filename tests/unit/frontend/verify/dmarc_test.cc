extern "C" {
#include "frontend/verify/dmarc/dmarc.h"
}

#include <gtest/gtest.h>
#include <random>

extern "C" {
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/message/address.h"
}

#include "tests/unit/frontend/verify/published.hh"

using namespace std::string_literals;

namespace
{

struct Signed {
    const char *domain;
    verdict result = VERDICT_PASS;
};
const Signed kNobody = {"", VERDICT_NONE};

class Dmarc : public ::testing::Test
{
  protected:
    ~Dmarc() override
    {
        arena_fini(&memory);
    }
    void publish(const std::string &domain, const std::string &tags)
    {
        dns.add("_dmarc." + domain, DNS_TXT, "v=DMARC1; " + tags);
    }
    /* The verdict, and the policy if there is one. */
    std::string evaluate(const std::string &author, Signed spf = kNobody, std::vector<Signed> dkim = {})
    {
        std::string header = "From: <a@" + author + ">\r\n";
        arena_reset(&memory);
        v = {};
        v.spf.verdict = spf.result;
        v.spf.domain = spf.domain;
        for (const Signed &s : dkim) {
            v.dkim.list[v.dkim.n].verdict = s.result;
            v.dkim.list[v.dkim.n++].domain = s.domain;
        }
        dmarc_begin(&dns, slice_str(header.c_str()), true, &memory, &v.dmarc);
        dmarc_finish(&dns, &memory, &v);
        std::string said = verdict_name(v.dmarc.verdict);
        bool asks = v.dmarc.verdict != VERDICT_PASS && v.dmarc.policy != DMARC_POLICY_NONE;
        return asks ? said + " " + dmarc_policy_name(v.dmarc.policy) : said;
    }
    std::string organisation(const char *domain)
    {
        const char *found = "";
        EXPECT_EQ(OK, dmarc_organisation(&dns, domain, &found));
        return found;
    }
    Published dns;
    arena memory = {nullptr, 0, 4096};
    verdicts v;
};

TEST_F(Dmarc, a_record_is_read_by_its_valid_tags)
{
    const std::pair<const char *, const char *> cases[] = {
        {"v=DMARC1;p=reject", "fail reject"},
        {"V = DMARC1 ;\tP = Quarantine ; ", "fail quarantine"},
        {"v=DMARC1; junk; adkim=x; future=1; p=reject; p=none", "fail reject"},
        {"v=dmarc1; p=reject", "none"},
        {"v=DMARC10; p=reject", "none"},
        {"p=reject; v=DMARC1", "none"},
        {"v=DMARC1", "permerror"},
        {"v=DMARC1; p=block; rua=nobody", "permerror"},
        {"v=DMARC1; p=reject; sp=", "permerror"},
        {"v=DMARC1; rua=mailto:r@d.test", "fail"},
        {"v=DMARC1; p=reject; np=x; rua=mailto:r@d.test", "fail"},
        {"v=DMARC1; p=reject; t=y", "fail quarantine"},
        {"v=DMARC1; p=quarantine; t=y", "fail"},
        {"v=DMARC1; p=none; t=y", "fail"},
        {"v=DMARC1; p=reject; pct=0", "fail quarantine"},
        {"v=DMARC1; p=reject; pct=0; t=n", "fail reject"},
        {"v=DMARC1; p=reject; pct=5", "fail reject"},
    };
    for (auto [text, expected] : cases) {
        dns = Published();
        dns.add("_dmarc.d.test", DNS_TXT, text);
        dns.add("_dmarc.d.test", DNS_TXT, "v=spf1 -all");
        EXPECT_EQ(expected, evaluate("d.test")) << text;
    }
}

TEST_F(Dmarc, only_uris_are_kept_for_reports)
{
    publish("d.test", "p=none; rua= mailto:a@d.test!10m , b@d.test,mailto:c\r\nBcc: x@d.test, mailto:" +
                          std::string(3000, 'x') + ",https://d.test/r");
    evaluate("sub.d.test");
    EXPECT_STREQ("mailto:a@d.test!10m,https://d.test/r", v.dmarc.record.rua);
    EXPECT_STREQ("d.test", v.dmarc.record.domain);
}

TEST_F(Dmarc, the_record_is_the_authors_else_the_organisations_else_the_public_suffixs)
{
    publish("bank.test", "p=none; sp=reject; psd=y");
    publish("big.bank.test", "p=none; sp=quarantine");
    publish("own.big.bank.test", "p=reject; sp=none");
    publish("deep.small.bank.test", "p=none");
    publish("twice.big.bank.test", "p=reject");
    publish("twice.big.bank.test", "p=reject");
    EXPECT_EQ("fail reject", evaluate("own.big.bank.test"));
    EXPECT_EQ("fail quarantine", evaluate("x.own.big.bank.test")) << "a record in between does not count";
    EXPECT_EQ("fail quarantine", evaluate("twice.big.bank.test"));
    EXPECT_EQ("fail", evaluate("big.bank.test"));
    EXPECT_EQ("fail reject", evaluate("small.bank.test"));
    EXPECT_EQ("fail reject", evaluate("x.deep.small.bank.test"));
    EXPECT_EQ("fail", evaluate("bank.test"));
    EXPECT_EQ("none", evaluate("other.test", {"other.test"}));
}

TEST_F(Dmarc, the_organisation_is_the_highest_record_unless_psd_says_otherwise)
{
    publish("d.test", "p=none");
    publish("mail.d.test", "p=none");
    publish("unit.d.test", "p=none; psd=n");
    publish("users.d.test", "p=none; psd=y");
    EXPECT_EQ("d.test", organisation("a.mail.d.test"));
    EXPECT_EQ("unit.d.test", organisation("a.b.unit.d.test"));
    EXPECT_EQ("unit.d.test", organisation("unit.d.test"));
    EXPECT_EQ("b.users.d.test", organisation("a.b.users.d.test"));
    EXPECT_EQ("users.d.test", organisation("users.d.test"));
    EXPECT_EQ("a.other.test", organisation("a.other.test"));
}

TEST_F(Dmarc, a_walk_has_eight_questions_at_most_and_they_go_out_together)
{
    publish("d.test", "p=reject");
    EXPECT_EQ("fail reject", evaluate("12.11.10.9.8.7.6.5.4.3.d.test"));
    EXPECT_EQ(8u, dns.asked.size());
    EXPECT_EQ(1u, dns.asked.count("_dmarc.7.6.5.4.3.d.test"));
    EXPECT_EQ(2u, dns.round_trips);
    std::string label(61, 'x');
    EXPECT_EQ("fail reject", evaluate(label + "." + label + "." + label + "." + label.substr(1) + ".d.test"))
        << "a name without room for _dmarc";
}

TEST_F(Dmarc, np_is_for_names_that_do_not_exist)
{
    publish("d.test", "p=none; sp=quarantine; np=reject");
    dns.add("text.d.test", DNS_TXT, "no address");
    dns.add("alias.d.test", DNS_CNAME, "gone.test");
    dns.silence("silent.d.test");
    EXPECT_EQ("fail", evaluate("d.test"));
    EXPECT_EQ("fail reject", evaluate("gone.d.test"));
    EXPECT_EQ("fail quarantine", evaluate("text.d.test"));
    EXPECT_EQ("fail quarantine", evaluate("alias.d.test"));
    EXPECT_EQ("temperror reject", evaluate("silent.d.test"));
    EXPECT_EQ("pass", evaluate("silent.d.test", {"d.test"}));
}

TEST_F(Dmarc, relaxed_alignment_needs_the_same_organisation)
{
    publish("d.test", "p=reject");
    publish("unit.d.test", "p=reject; psd=n");
    EXPECT_EQ("pass", evaluate("d.test", {"bounce.d.test"}, {{"other.test"}}));
    EXPECT_TRUE(v.dmarc.spf_aligned && !v.dmarc.dkim_aligned);
    EXPECT_EQ("pass", evaluate("a.d.test", {"d.test", VERDICT_SOFTFAIL}, {{"test"}, {"b.d.test"}, {"other.test"}}));
    EXPECT_TRUE(!v.dmarc.spf_aligned && v.dmarc.dkim_aligned);
    EXPECT_EQ("fail reject",
              evaluate("d.test", {"bad.test"}, {{"d.test", VERDICT_FAIL}, {"d.test.x"}, {"unit.d.test"}}));
    EXPECT_EQ("fail reject", evaluate("unit.d.test", {"d.test"}));
}

TEST_F(Dmarc, strict_alignment_needs_the_same_name)
{
    publish("spf.test", "p=reject; aspf=s");
    publish("dkim.test", "p=reject; adkim=s");
    EXPECT_EQ("fail reject", evaluate("spf.test", {"a.spf.test"}));
    EXPECT_EQ("pass", evaluate("spf.test", kNobody, {{"a.spf.test"}}));
    EXPECT_EQ("fail reject", evaluate("a.dkim.test", kNobody, {{"dkim.test"}}));
    EXPECT_EQ("pass", evaluate("a.dkim.test", kNobody, {{"a.dkim.test"}}));
}

TEST_F(Dmarc, ordinary_mail_takes_one_question)
{
    publish("d.test", "p=reject");
    EXPECT_EQ("pass", evaluate("D.Test", {"sender.example"}, {{"d.test"}}));
    EXPECT_EQ(std::set<std::string>{"_dmarc.d.test"}, dns.asked);
}

TEST_F(Dmarc, an_error_is_temporary_only_if_it_could_hide_a_pass)
{
    publish("d.test", "p=reject");
    dns.silence("_dmarc.silent.d.test");
    dns.silence("_dmarc.forger.test");
    EXPECT_EQ("temperror", evaluate("silent.d.test"));
    EXPECT_EQ("temperror reject", evaluate("d.test", {"a.d.test", VERDICT_TEMPERROR}));
    EXPECT_EQ("temperror reject", evaluate("d.test", kNobody, {{"d.test", VERDICT_TEMPERROR}}));
    EXPECT_EQ("temperror reject", evaluate("d.test", {"silent.d.test"}));
    EXPECT_EQ("pass", evaluate("d.test", {"d.test", VERDICT_TEMPERROR}, {{"silent.d.test"}, {"a.d.test"}}));
    EXPECT_EQ("fail reject", evaluate("d.test", {"forger.test", VERDICT_TEMPERROR}, {{"forger.test"}}));
    EXPECT_EQ(0u, dns.asked.count("_dmarc.forger.test"));
}

TEST_F(Dmarc, lack_of_memory_is_a_temporary_error_and_never_a_fail)
{
    publish("d.test", "p=none; rua=mailto:r@d.test");
    bool failed = true;
    for (uint64_t n = 1; failed; n++) {
        mem_fail_nth(n);
        std::string verdict = evaluate("a.d.test", {"b.d.test"});
        failed = mem_fail_fired();
        mem_fail_nth(0);
        EXPECT_EQ(failed ? "temperror" : "pass", verdict) << n;
    }
}

/* --- the author --- */

/* The domain, "" for none, or "?" for an ambiguous one. bank.test protects itself, and SPF passes for d.test. */
std::string author(const std::string &header, bool whole = true, std::set<std::string> *out_others = nullptr)
{
    SCOPED_ARENA(memory, 4096);
    Published dns;
    dns.add("_dmarc.bank.test", DNS_TXT, "v=DMARC1; p=reject");
    verdicts v = {};
    v.spf.verdict = VERDICT_PASS;
    v.spf.domain = "d.test";
    const dmarc_result &r = v.dmarc;
    dmarc_begin(&dns, slice_make(header.data(), header.size()), whole, &memory, &v.dmarc);
    EXPECT_EQ(r.ambiguous ? VERDICT_PERMERROR : VERDICT_NONE, r.verdict);
    if (out_others != nullptr) {
        *out_others = {r.others.list, r.others.list + r.others.n};
    } else {
        dmarc_finish(&dns, &memory, &v);
    }
    return r.domain + std::string(r.ambiguous ? "?" : "");
}

std::string from(const std::string &value)
{
    return author("To: b@to.test\r\nFrom: " + value + "\r\nSubject: s\r\n");
}

TEST(DmarcAuthor, the_header_has_one_from_that_every_program_finds)
{
    for (const char *header :
         {"fROM:a@d.test\r\n", "From:\r\n a@d.test\r\nX-From: a@bank.test\r\n",
          "Subject: s\r\n From: a@bank.test\r\nFrom: a@d.test\r\n", "From: a@d.test\r\nSubject: badly\r\nfolded\r\n"}) {
        EXPECT_EQ("d.test", author(header)) << header;
    }
    for (const std::string &header : {
             ""s,
             "Sender: a@bank.test\r\n"s,
             "From: a@d.test\r\nFrom: a@d.test\r\n"s,
             "From:\r\nfrom: a@bank.test\r\n"s,
             "From : a@d.test\r\n"s,
             "From: a@d.test\r\nFrom\t: a@bank.test\r\n"s,
             "From: a@d.test\r\nTo: b\r\nFrom\r\n : a@bank.test\r\n"s,
             "From: a@d.test\r\nTo: b\r\nFrom\v: a@bank.test\r\n"s,
             "From: a@d.test\r\nTo: b\r\n\uFEFFFrom: a@bank.test\r\n"s,
             " From: a@bank.test\r\nFrom: a@d.test\r\n"s,
             "Sender: a@bank.test\r\nno field\r\nFrom: a@d.test\r\n"s,
             "From: a@d.test\r\n<a@bank.test>\r\n"s,
             "X: x\rFrom: a@bank.test\r\nFrom: a@d.test\r\n"s,
             "X: x\nFrom: a@d.test\r\n"s,
             "X: \0\r\nFrom: a@d.test\r\n"s,
         }) {
        EXPECT_EQ("?", author(header)) << header;
    }
    EXPECT_EQ("?", author("From: a@d.test\r\n", false));
}

TEST(DmarcAuthor, what_real_senders_write_has_an_author)
{
    for (const char *value : {
             "a@D.Test",
             "a@d.test.",
             "Ann B. Cole <a@d.test>",
             "Cole, Ann <a@d.test>",
             "Ann\r\n\tCole\r\n <a@d.test> ",
             "[News] Shop: O\\'Neil <a@d.test>",
             "Ann < a@d.test >",
             "Ann <a@d.test",
             "a@d.test <a@d.test>",
             "'a@d.test' <a@d.test>",
             "Ann @ Home <a@d.test>",
             "a@d.test (Ann B. Cole)",
             "a@d.test (for b@other.test)",
             "Ann (b@other.test) <a@d.test>",
             "\"b@other.test\" <a@d.test>",
             "\"\\\"Bo\\\" <b@other.test> via List\" <a@d.test>",
             "=?utf-8?q?M=C3=BCller?=, Ann <a@d.test>",
             "=?utf-8?q?b=40other=2Etest?= <a@d.test>",
             "=?utf-8?q?J=C3=B6?= (b@other.test) <a@d.test>",
             "Jörg <jörg@d.test>",
             "J\xf6rg <a@d.test>",
             "\"a b\"@d.test",
             "Ann (x\\)) <a(her box)@d.test(her host)>",
             "a@d.test (A.), Bo <b@D.test>",
             "Team: a@d.test, b@d.test;",
             "Events @ St. Mary's <a@d.test>",
             "Events @ St. Mary's, London <a@d.test>",
             "Team @ Home, London <a@d.test>",
             "Jobs@Bank.Test Careers <a@d.test>",
             "Caf\u00e9 @ M\u00fcller & S\u00f6hne (Bonn) <a@d.test>",
             "3 for 2 @ 9.99! <a@d.test>",
             "b@other.test <a@d.test>",
             "Bo <b@other.test> via List <a@d.test>",
             "news@mail.d.test <a@d.test>",
             "\"Shop <a@d.test>",
             "Shop :( <a@d.test>",
             "=?utf-8?q?Bo_=3Cb=40other.test=3E?= <a@d.test>",
             "=?utf-8?q?Bo_=3Cb=40bank.test=3E_via_List?= <a@d.test>",
         }) {
        EXPECT_EQ("d.test", from(value)) << value;
    }
    EXPECT_EQ("xn--kln-sna.test", from("a@Köln.test"));
    EXPECT_EQ("bank.test", from("\"Bank <a@bank.test>"));
    EXPECT_EQ("bank.test", from("<b@d.test> <a@bank.test>"));
    EXPECT_EQ("bank.test", from("a@ｂank。test")) << "what it looks like";
}

TEST(DmarcAuthor, some_fields_plainly_have_no_domain)
{
    for (const char *value : {"", "MAILER-DAEMON", "Mail System <>", "root (Cron Daemon)", "Automatic mail:;",
                              "a@[192.0.2.1]", "<a@[IPv6:2001:db8::1]>"}) {
        EXPECT_EQ("", from(value)) << value;
    }
}

TEST(DmarcAuthor, a_field_in_which_a_program_could_find_another_domain_is_ambiguous)
{
    for (const char *value : {
             "a@bank.test, b@d.test",
             "Team: a@d.test, b@bank.test;",
             "a@d.test; b@bank.test",
             "a@bank.test b@d.test",
             "a@bank.test <b@d.test>",
             "a @ bank.test <b@d.test>",
             "a@bank(<).test <b@d.test>",
             "a@ba nk.test <b@d.test>",
             "a@bank.test ! <b@d.test>",
             "a@bank.test . <b@d.test>",
             "a@bank.test \u200b <b@d.test>",
             "a@bank.test\u200b <b@d.test>",
             "a@\uff42ank\u3002test <b@d.test>",
             "a@news.bank.test <b@d.test>",
             "a@bank\\.test <b@d.test>",
             "\"a@bank.test <b@d.test>",
             "Bank <a@bank.test> via List <b@d.test>",
             "a@1.test a@2.test, a@3.test, a@4.test, a@5.test, a@6.test, <b@d.test>",
             "<b@d.test> a@bank.test",
             "<a@bank.test> <b@d.test>",
             "<a@bank.test <b@d.test>>",
             "\"a@bank.test\", <b@d.test>",
             "\"a@bank.test\": b@d.test;",
             "\"a@bank.test\":;",
             "\"a@bank.test\" <>",
             "\"a@bank.test\"",
             "(a@bank.test)",
             "a@<bank.test>",
             "\\\"<a@bank.test>\\\" <b@d.test>",
             "<b@d.test> (a@bank.test) x",
             "\"a@bank.test\"@d.test",
             "a@bank.test@d.test",
             "a\\@bank.test@d.test",
             "<a(@bank.test)@d.test>",
             "<@bank.test:a@d.test>",
             "<@d.test:a@bank.test>",
             "a@bank.test .d.test",
             "a@bank.test(x).d.test",
             "a@bank.test\"\".d.test",
             "=?utf-8?q?a=40bank.test?=",
             "=?utf-8?q?a=40bank.test?=, <b@d.test>",
             "=?utf-7?q?a+AEA-bank.test?=@d.test",
             "a@=?utf-8?q?bank.test?=",
             "=?utf-8?q?a=40bank.test=00?= <b@d.test>",
             "=?utf-8?q?a=40bank.test=0A?= <b@d.test>",
             "=?utf-8?q?=3Ca=40bank.test=3E?= <b@d.test>",
             "=?utf-8?q?\"?= <a@bank.test> \" <b@d.test>",
             "a@[bank.test]",
             "a@",
             "a@bank..test",
             "a@bank.test..",
             "a@bank.test\x01",
             "a@b\xe4nk.test",
         }) {
        EXPECT_EQ("?", from(value)) << value;
    }
    EXPECT_EQ("?", from(std::string(600, 'a') + "@d.test"));
    EXPECT_EQ("?", from(std::string(3000, ' ') + "a@d.test"));
}

/* The hosts of the list that IMAP's ENVELOPE has for the field, without a final dot. */
std::set<std::string> envelope_hosts(const std::string &value)
{
    uint8_t texts[MSG_ADDRESS_TEXTS * 1024];
    msg_address scratch;
    msg_address_list list;
    SCOPED_BUF(written, 65536);
    msg_out out = msg_out_make(&written);
    msg_address_init(&scratch, texts, 1024);
    msg_address_list_begin(&list, &out, &scratch, 65536);
    msg_address_list_add(&list, slice_make(value.data(), value.size()));
    msg_address_list_end(&list);
    std::string text(buf_slice(&written).p, buf_slice(&written).p + written.len), last;
    std::set<std::string> hosts;
    for (size_t i = 0; i < text.size(); i++) {
        if (text[i] == '"') {
            for (last.clear(); text[++i] != '"'; last += text[i]) {
                i += text[i] == '\\';
            }
            if (text[i + 1] == ')' && last != MSG_MISSING_HOST) {
                hosts.insert(last.substr(0, last.find_last_not_of('.') + 1));
            }
        }
    }
    return hosts;
}

TEST(DmarcAuthor, each_domain_of_the_envelope_is_checked)
{
    const char *pieces[] = {"a@d.test", "<a@d.test>", "b@bank.test", "<b@bank.test>",
                            "ann",      "@",          "<",           ">",
                            "\"",       "(",          ")",           ",",
                            ";",        ":",          ".",           " ",
                            "\r\n ",    "\\",         "=?utf-8?q?",  "?=",
                            "=40"};
    std::mt19937 random(1);
    size_t with_author = 0;
    for (int round = 0; round < 20000; round++) {
        std::string value;
        for (size_t n = 1 + random() % 7; n > 0; n--) {
            value += pieces[random() % std::size(pieces)];
        }
        std::set<std::string> checked;
        std::string domain = author("From: " + value + "\r\n", true, &checked);
        if (domain == "?") {
            continue;
        }
        checked.insert(domain);
        for (const std::string &host : envelope_hosts(value)) {
            ASSERT_TRUE(checked.count(host) > 0 || (host != "bank.test" && host != "d.test")) << value;
        }
        with_author += !domain.empty();
    }
    EXPECT_GT(with_author, 2000u);
}

} // namespace
