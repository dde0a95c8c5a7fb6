/* DKIM and ARC by the public vectors, by dkimpy, and by signatures that are made here. */
#include <gtest/gtest.h>
#include <openssl/bn.h>
#include <openssl/curve25519.h>
#include <openssl/err.h>
#include <openssl/mem.h>
#include <openssl/nid.h>
#include <openssl/rsa.h>
#include <yaml.h>

#include <fstream>
#include <random>
#include <sstream>

extern "C" {
#include "frontend/verify/dkim/arc_sets.h"
#include "proto/base/b64.h"
#include "proto/base/mem.h"
}

#include "tests/unit/frontend/verify/signatures_fixture.hh"

using namespace signed_mail;
using std::string;

namespace
{

string file(const string &name)
{
    std::ostringstream text;
    text << std::ifstream(PB_TEST_DATA "/auth/" + name, std::ios::binary).rdbuf();
    return text.str();
}

string replaced(string text, const string &from, const string &to)
{
    for (size_t at = 0; (at = text.find(from, at)) != string::npos; at += to.size()) {
        text.replace(at, from.size(), to);
    }
    return text;
}

string times(size_t n, const string &text)
{
    string all;
    while (n-- > 0) {
        all += text;
    }
    return all;
}

string base64(struct slice bytes)
{
    SCOPED_BUF(text, 4096);
    ASSERT(b64_encode(&text, bytes) == OK);
    return {buf_slice(&text).p, buf_slice(&text).p + text.len};
}

/* --- bodies --- */

TEST(DkimBody, any_octets_hash_as_the_model_says_at_every_split)
{
    const string pieces[] = {"\r", "\n", "\r\n", "\r\n", " ", " ", "\t", "x", {'\0'}, "\xff", "some plain words"};
    std::mt19937 random(1);
    for (int round = 0; round < 300; round++) {
        string body = round == 0 ? times(40, "\r\n") + "x" : "";
        for (size_t n = random() % 24; n > 0; n--) {
            body += pieces[random() % std::size(pieces)];
        }
        const string lines = replaced(replaced(replaced(body, "\r\n", "\n"), "\r", "\n"), "\n", "\r\n");
        for (enum dkim_form form : {DKIM_SIMPLE, DKIM_RELAXED}) {
            const string octets = sha256(model_body(body, form)), sent = sha256(model_body(lines, form));
            ASSERT_EQ(octets, body_hash(body, form, 0, 1)) << testing::PrintToString(body);
            for (size_t cut = 0; cut <= body.size(); cut++) {
                ASSERT_EQ(octets, body_hash(body, form, cut)) << testing::PrintToString(body) << cut;
                ASSERT_EQ(sent, body_hash(body, form, cut, WHOLE, DKIM_LINES_ANY)) << testing::PrintToString(body);
            }
        }
    }
}

/* --- public vectors --- */

Keys rfc_keys()
{
    return Keys({{"brisbane._domainkey.football.example.com", {ED25519_RECORD}},
                 {"test._domainkey.football.example.com", {RSA_RECORD}},
                 {"brisbane._domainkey.example.com",
                  {"v=DKIM1; p=MIGfMA0GCSqGSIb3DQEBAQUAA4GNADCBiQKBgQDwIRP/UC3SBsEmGqZ9ZJW3/DkMoGeLnQg1fWn7/zYtIxN2SnF"
                   "CjxOCKG9v3b4jYfcTNh5ijSsq631uBItLa7od+v/RtdC2UzJ1lWT947qR+Rcac2gbto/NMqJ0fzfVjH4OuKhitdY9tf6mcwGj"
                   "aNBcWToIMmPSPDdQPNUYckcQ2QIDAQAB"}}});
}

TEST(DkimVectors, the_examples_of_the_rfcs_pass_at_every_split_and_fail_when_changed)
{
    const string old = file("dkim_rfc/rfc6376.eml"), both = file("dkim_rfc/rfc8463.eml");
    Keys keys = rfc_keys();
    for (size_t cut = 0; cut < 60; cut++) {
        ASSERT_EQ("pass", check(old, keys, cut).dkim);
        ASSERT_EQ("pass, pass", check(both, keys, cut).dkim);
    }
    EXPECT_EQ("football.example.com brisbane /gCrinpc, football.example.com test F45dVWDf", check(both, keys).names);
    EXPECT_EQ("fail: signature does not match", check(replaced(old, "Subject: ", "Subject:  "), keys).dkim);
    EXPECT_EQ("pass, pass", check(replaced(both, "Subject: ", "SUBJECT\t:\r\n  "), keys).dkim);
    EXPECT_EQ("fail: body has changed, fail: body has changed", check(both + "P.S.\r\n", keys).dkim);
    EXPECT_EQ(string::npos, check("From: eve@evil.test\r\n" + both, keys).dkim.find("pass"));
}

TEST(DkimVectors, real_messages_have_the_hashes_that_their_signers_saw)
{
    Keys keys(
        {{"arc-20160816._domainkey.google.com",
          {"k=rsa; p=MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEA1Lztpxs7yUxQEsbDFhjMc9kZVZu5P/COYEUIX4B39IL4SXAb"
           "v4viIlT9E6F6iZmTh1go7+9WQLywwgwjXMJx/Dz0RgMoPeyp5NRy4l320DPYibNqVMWa5iQ2WiImQC0en1O9uhLLvzaSZJ03fvGm"
           "Co9jMo0GwKzLNe14xMgn/px2L5N/3IKlKX4bqUAJTUt8L993ZlWzvgMnSFSt8B+euSKSrtAiopdy4r1yO4eN5goBASrGW0eLQc1l"
           "YouNvCrcTQpos4/GEAqiGzpqueJLmBfOO4clNvVvpPkvQs2BHw9I9LmIjaMxTNGxkGBRaP3utDiKXXqu1K+LRzl0HCNSdQIDAQAB"}}});
    for (const char *name : {"dkim/authtest.eml", "dkim/message2.eml", "dkim/message4.eml"}) {
        EXPECT_EQ("permerror: no key", check(file(name), keys).dkim) << name << ": the key is asked for last";
    }
    EXPECT_EQ("google.com", check(file("dkim/authtest.eml"), keys).sealer);
    const string message = replaced(file("dkim/message1.eml"), "\n", "\r\n");
    const string body = message.substr(message.find("\r\n\r\n") + 4);
    EXPECT_EQ("D2H5TEwtUgM2u8Ew0gG6vnt/Na6L+Zep7apmSmfy8IQ=", base64(of(body_hash(body, DKIM_RELAXED))));
    EXPECT_EQ("GjyEkbey2OupCW5AKJv4dzTPsPHSaZjRDMqUSmhpTyQ=", base64(of(body_hash(body, DKIM_SIMPLE))));
}

struct ArcCase {
    string name, message, cv;
};

string text_of(const yaml_node_t *node)
{
    return {node->data.scalar.value, node->data.scalar.value + node->data.scalar.length};
}

/* Names may occur twice, so a mapping is a list. */
std::vector<std::pair<string, yaml_node_t *>> members(yaml_document_t *doc, const yaml_node_t *map)
{
    std::vector<std::pair<string, yaml_node_t *>> all;
    for (const yaml_node_pair_t *p = map->data.mapping.pairs.start; p < map->data.mapping.pairs.top; p++) {
        all.emplace_back(text_of(yaml_document_get_node(doc, p->key)), yaml_document_get_node(doc, p->value));
    }
    return all;
}

yaml_node_t *member(yaml_document_t *doc, const yaml_node_t *map, const string &name)
{
    const auto all = members(doc, map);
    return std::find_if(all.begin(), all.end(), [&](auto &m) { return m.first == name; })->second;
}

/* No two groups of cases give one name different keys. */
std::vector<ArcCase> arc_suite(Keys &keys)
{
    const string text = file("arc/arc-draft-validation-tests.yml");
    std::vector<ArcCase> cases;
    SCOPED(yaml_parser_delete) yaml_parser_t parser = {};
    yaml_parser_initialize(&parser);
    yaml_parser_set_input_string(&parser, of(text).p, text.size());
    for (;;) {
        SCOPED(yaml_document_delete) yaml_document_t doc = {};
        ASSERT(yaml_parser_load(&parser, &doc));
        const yaml_node_t *group = yaml_document_get_root_node(&doc);
        if (group == nullptr) {
            return cases;
        }
        for (const auto &[name, record] : members(&doc, member(&doc, group, "txt-records"))) {
            keys.records[name] = {text_of(record)};
        }
        for (const auto &[name, c] : members(&doc, member(&doc, group, "tests"))) {
            const string message = replaced(text_of(member(&doc, c, "message")), "\n", "\r\n");
            cases.push_back({name, message, text_of(member(&doc, c, "cv"))});
        }
    }
}

class ArcSuite : public testing::Test
{
  protected:
    string message(const string &name)
    {
        return std::find_if(cases.begin(), cases.end(), [&](auto &c) { return c.name == name; })->message;
    }
    Keys keys;
    const std::vector<ArcCase> cases = arc_suite(keys);
};

TEST_F(ArcSuite, every_case_has_its_result)
{
    EXPECT_EQ(175u, cases.size());
    for (const ArcCase &c : cases) {
        const Checked got = check(c.message, keys);
        EXPECT_STRCASEEQ(c.cv.empty() ? "fail" : c.cv.c_str(), verdict_name(got.chain.verdict))
            << c.name << ", " << got.arc;
        EXPECT_TRUE(got == check(c.message, keys, 0, 1)) << c.name;
        EXPECT_EQ(got.chain.verdict == VERDICT_PASS, got.chain.chain != nullptr) << c.name;
    }
}

TEST_F(ArcSuite, a_chain_may_go_on_unless_it_has_ended_or_is_full)
{
    const Checked five = check(message("cv_pass_i5_1"), keys);
    EXPECT_EQ(5u, five.chain.instances);
    EXPECT_EQ("example.org", five.sealer);
    EXPECT_TRUE(five.chain.sealable);
    EXPECT_TRUE(check(message("cv_base1"), keys).chain.sealable);
    EXPECT_TRUE(check(message("cv_fail_i2_as1_fail"), keys).chain.sealable);
    EXPECT_FALSE(check(message("cv_fail_i2_as2_fail"), keys).chain.sealable);
    EXPECT_TRUE(check("ARC-Seal: i=49; cv=pass\r\n", keys).chain.sealable);
    for (const string i : {"50", "51", "4294967296"}) {
        const Checked full = check("ARC-Seal: i=" + i + "; cv=pass\r\n", keys);
        EXPECT_TRUE(full.chain.verdict == VERDICT_FAIL && !full.chain.sealable) << i;
    }
}

TEST_F(ArcSuite, dmarc_counts_as_passed_only_in_a_chain_that_holds_and_covers_the_author)
{
    EXPECT_TRUE(check(message("cv_pass_i1_1"), keys).chain.dmarc_passed);
    EXPECT_FALSE(check(message("cv_fail_i1_as_invalid"), keys).chain.dmarc_passed);
    EXPECT_FALSE(check(message("ams_fields_h_empty"), keys).chain.dmarc_passed);
    struct slice author = {};
    EXPECT_TRUE(arc_results_dmarc_passed(slice_str("i=1; a.test;\r\n (why) DMARC = Pass (p=none)"), &author));
    EXPECT_EQ(0u, author.n);
    for (const string named : {"b.test; dkim=pass header.from=c.test", "\"b.test\"", "user@b.test (why)"}) {
        const string value = "i=1; a; dmarc=pass (header.from=c.test) reason=\";\" action=none header.from=" + named;
        EXPECT_TRUE(arc_results_dmarc_passed(of(value), &author) && slice_eq_str(author, "b.test")) << named;
    }
    for (const char *value :
         {"i=1; a; dmarc=fail; dmarc=pass", "i=1; a; spf=pass (; dmarc=pass)", "i=1; a; dmarc=passe",
          "i=1; a; spf=pass smtp.mailfrom=\"x\\\"; dmarc=pass \"@b", "i=1; a; x.dmarc=pass", ""}) {
        EXPECT_FALSE(arc_results_dmarc_passed(slice_str(value), &author)) << value;
    }
}

TEST_F(ArcSuite, a_forged_chain_makes_few_questions_and_silent_dns_fails_a_good_one)
{
    string forged;
    for (int i = 1; i <= ARC_SETS_MAX; i++) {
        forged +=
            replaced("ARC-Seal: i=#; a=rsa-sha256; d=d#.test; s=s; b=AAAA; cv=" + string(i > 1 ? "pass" : "none") +
                         "\r\nARC-Message-Signature: i=#; a=rsa-sha256; d=d#.test; s=s; b=AAAA; h=from; bh=AAAA"
                         "\r\nARC-Authentication-Results: i=#; d#.test; none\r\n",
                     "#", std::to_string(i));
    }
    EXPECT_EQ("fail: body has changed", check(forged, keys).arc);
    EXPECT_EQ(5u, keys.prefetched + keys.asked);
    keys.failure = ERR_TIMEOUT;
    EXPECT_EQ("fail: no answer from DNS", check(message("cv_pass_i1_1"), keys).arc);
}

TEST_F(ArcSuite, without_memory_no_signature_is_called_bad)
{
    keys.records.merge(rfc_keys().records);
    const string rfc = file("dkim_rfc/rfc8463.eml"), chain = message("cv_pass_i2_1");
    bool fired = true;
    for (uint64_t nth = 1; fired; nth++) {
        ASSERT_LT(nth, 200u);
        mem_fail_nth(nth);
        const Checked dkim = check(rfc, keys), arc = check(chain, keys);
        fired = mem_fail_fired();
        mem_fail_nth(0);
        EXPECT_TRUE(dkim.begun == ERR_NOMEM || dkim.dkim == "pass, pass" ||
                    dkim.dkim.find("temperror") != string::npos);
        EXPECT_TRUE(arc.begun == ERR_NOMEM || arc.arc == "pass" || arc.arc == "fail: out of memory" ||
                    arc.arc == "fail: no answer from DNS");
    }
}

/* --- dkimpy --- */

TEST(DkimPeer, what_dkimpy_signs_and_seals_passes_here_exactly_if_it_passes_there)
{
    string output;
    FILE *peer = popen("/usr/bin/python3 -I tests/support/dkim_cases.py 1 150", "r");
    ASSERT_NE(nullptr, peer);
    for (int c; (c = fgetc(peer)) != EOF;) {
        output += static_cast<char>(c);
    }
    ASSERT_EQ(0, pclose(peer)) << "it needs python3-dkim, python3-nacl and python3-authres";
    std::istringstream cases(output);
    Keys keys({{"rsa._domainkey.a.test", {""}}, {"ed._domainkey.a.test", {""}}});
    std::getline(cases, keys.records["rsa._domainkey.a.test"][0]);
    std::getline(cases, keys.records["ed._domainkey.a.test"][0]);
    std::map<string, int> seen;
    string dkim, arc;
    for (size_t bytes; cases >> dkim >> arc >> bytes && cases.get() == '\n';) {
        string message(bytes, '\0');
        cases.read(message.data(), static_cast<long>(bytes));
        const Checked got = check(message, keys, bytes % 50, 1 + bytes % 97);
        ASSERT_EQ(dkim, got.dkim.substr(0, 4)) << got.dkim << testing::PrintToString(message);
        ASSERT_EQ(arc, got.arc.substr(0, 4)) << got.arc << testing::PrintToString(message);
        seen["dkim " + dkim]++;
        seen["arc " + arc]++;
    }
    for (const char *kind : {"dkim pass", "dkim fail", "arc pass", "arc fail", "arc none"}) {
        EXPECT_GT(seen[kind], 10) << kind;
    }
}

/* --- tags and records --- */

/* Signs simple/simple with Ed25519, unless there is an RSA key. */
class DkimTags : public testing::Test
{
  protected:
    DkimTags()
    {
        uint8_t seed[32] = {1}, key[ED25519_PUBLIC_KEY_LEN];
        ED25519_keypair_from_seed(key, secret, seed);
        p = "p=" + base64(slice_make(key, sizeof(key)));
        keys.records["*"] = {"k=ed25519; " + p};
    }
    string signature(const string &tags, const string &covered = "From: a@a.test\r\n")
    {
        const string field =
            "DKIM-Signature: " + tags + "; bh=" + base64(of(sha256(model_body(body, DKIM_SIMPLE)))) + "; b=";
        const string hash = sha256(covered + field);
        uint8_t b[512];
        unsigned n = ED25519_SIGNATURE_LEN;
        ASSERT(rsa ? RSA_sign(NID_sha256, of(hash).p, 32, b, &n, rsa.get()) : ED25519_sign(b, of(hash).p, 32, secret));
        return field + base64(slice_make(b, n)) + "\r\n";
    }
    Checked with(const string &fields)
    {
        return check(fields + "From: a@a.test\r\n\r\n" + body, keys);
    }
    string verdict(const string &tags)
    {
        return with(signature(tags)).dkim;
    }
    void use_rsa(int bits)
    {
        bssl::UniquePtr<BIGNUM> e(BN_new());
        uint8_t *der;
        size_t n;
        rsa.reset(RSA_new());
        ASSERT(BN_set_word(e.get(), RSA_F4) && RSA_generate_key_ex(rsa.get(), bits, e.get(), nullptr));
        ASSERT(RSA_public_key_to_bytes(&der, &n, rsa.get()));
        keys.records["*"] = {"p=" + base64(slice_make(der, n))};
        OPENSSL_free(der);
    }

    const string good = "v=1; a=ed25519-sha256; d=a.test; s=s; h=from";
    string body = "Hello\r\n", p;
    uint8_t secret[ED25519_PRIVATE_KEY_LEN];
    bssl::UniquePtr<RSA> rsa;
    Keys keys;
};

TEST_F(DkimTags, each_tag_of_a_signature_is_checked)
{
    const std::pair<const char *, const char *> added[] = {
        {"z=anything; new_1=", "pass"},
        {"c=simple", "pass"},
        {"c=simple/", "permerror: unknown canonicalisation"},
        {"d=a.test", "permerror: bad list of tags"},
        {"1x=y", "permerror: bad list of tags"},
        {"i=@A.test", "pass"},
        {"i=\"x@y\"@sub.a.test", "pass"},
        {"i=@ba.test", "permerror: identity is outside the domain"},
        {"i=@sub.b.test", "permerror: identity is outside the domain"},
        {"i=a.test", "permerror: identity is outside the domain"},
        {"x=1699999900", "pass"},
        {"x=1699990000", "fail: signature has expired"},
        {"t=1800000001; x=1800000000", "permerror: expires before it was made"},
        {"x=-1", "permerror: bad number"},
        {"l=7", "pass"},
        {"l=6", "policy: part of the body is not signed"},
        {"l=8", "fail: body has changed"},
        {"l=18446744073709551623", "permerror: bad number"},
        {"q=new : dns/txt", "pass"},
        {"q=http", "permerror: unknown way to the key"},
    };
    for (const auto &[tags, expected] : added) {
        EXPECT_EQ(expected, verdict(good + "; " + tags)) << tags;
    }
    EXPECT_EQ("permerror: unknown version", verdict(replaced(good, "v=1", "v=2")));
    EXPECT_EQ("permerror: unknown algorithm", verdict(replaced(good, "sha256", "sha512")));
    EXPECT_EQ("permerror: From is not signed", with(signature(replaced(good, "from", "to"), "")).dkim);
    EXPECT_EQ("pass", verdict(good + ":dkim-signature")) << "a signature does not name itself";
    EXPECT_EQ("pass", with(replaced(signature(good), "==\r\n", "\r\n")).dkim) << "padding may be left out";
}

TEST_F(DkimTags, text_behind_a_signed_length_does_not_pass)
{
    const string field = signature(good + "; l=7");
    body += "Pay here.\r\n";
    EXPECT_EQ("policy: part of the body is not signed", with(field).dkim);
}

TEST_F(DkimTags, each_tag_of_a_key_record_is_checked)
{
    const std::pair<const char *, const char *> records[] = {
        {"v=DKIM1; k=ed25519; h=sha1 : sha256; s=other:email; t=y; n=a note; g=*; P;", "pass"},
        {"v=DKIM2; k=ed25519; P", "permerror: no key"},
        {"k=ed25519; v=DKIM1; P", "permerror: no key"},
        {"k=ed25519; P; P", "permerror: no key"},
        {"k=ed25519; p= ", "permerror: key is revoked"},
        {"P", "permerror: key is for another algorithm"},
        {"k=ed25519; h=sha1; P", "permerror: key is for another algorithm"},
        {"k=ed25519; s=tlsrpt; P", "permerror: key is not for mail"},
        {"k=ed25519; t=y:s; P", "permerror: key is not for subdomains"},
        {"k=ed25519; p=AAAA", "permerror: bad key"},
        {"k=ed25519; p=!", "permerror: bad key"},
    };
    for (const auto &[record, expected] : records) {
        keys.records["*"] = {"v=spf1 -all", replaced(record, "P", p)};
        EXPECT_EQ(expected, verdict(good + "; i=@sub.a.test")) << record;
    }
    keys.records["*"] = {"k=ed25519; t=s; " + p};
    EXPECT_EQ("pass", verdict(good + "; i=@a.test"));
    keys.failure = ERR_UNAVAILABLE;
    EXPECT_EQ("temperror: no answer from DNS", verdict(good));
}

TEST_F(DkimTags, weak_and_huge_rsa_never_passes)
{
    const string tags = replaced(good, "ed25519", "rsa");
    use_rsa(896);
    EXPECT_EQ("policy: key is too short", verdict(tags));
    use_rsa(1024);
    EXPECT_EQ("pass", verdict(tags));
    EXPECT_EQ("policy: SHA-1 is too weak", verdict(replaced(tags, "sha256", "sha1")));
    const string der =
        string("\x30\x82\x04\x0a\x02\x82\x04\x01") + string(1025, '\x7f') + string("\x02\x03\x01\0\x01", 5);
    keys.records["*"] = {"p=" + base64(of(der))};
    EXPECT_EQ("permerror: bad key", verdict(tags));
    EXPECT_EQ(0u, ERR_peek_error());
}

TEST_F(DkimTags, names_in_results_are_harmless_and_as_dns_spells_them)
{
    keys.records = {{"s._domainkey.xn--kln-sna.test", keys.records["*"]}};
    const Checked idn = with(signature(replaced(good, "a.test", "Köln.TEST") + "; i=@köln.test"));
    EXPECT_EQ("pass", idn.dkim);
    EXPECT_EQ(0u, idn.names.find("xn--kln-sna.test s "));
    keys.asked = keys.prefetched = 0;
    const Checked bad = with("DKIM-Signature: v=1; a=rsa-sha256; d=a.test\r\n dkim=pass; s=\x1b[0m; b=a\"(\r\n b\r\n");
    EXPECT_EQ("permerror: bad domain or selector", bad.dkim);
    EXPECT_EQ("  ab", bad.names);
    EXPECT_EQ(0u, keys.asked + keys.prefetched);
}

TEST_F(DkimTags, added_signatures_do_not_hide_the_authors)
{
    const string others = times(20, signature(replaced(good, "a.test", "aa.test")));
    for (const string domain : {"a.test", "mail.a.test"}) {
        keys.asked = 0;
        const Checked c = with(others + signature(replaced(good, "a.test", domain)) + others);
        EXPECT_EQ(0u, c.names.find(domain + " s "));
        EXPECT_EQ("pass" + times(DKIM_SIGNATURES_MAX - 1, ", pass"), c.dkim);
        EXPECT_EQ(size_t{DKIM_SIGNATURES_MAX}, keys.asked);
    }
    const string forged = times(20, "DKIM-Signature: d=a.test\r\n");
    EXPECT_NE(string::npos, with(forged + signature(good)).dkim.find("pass"));
}

/* If each name searched the header, this would take minutes. */
TEST_F(DkimTags, many_names_of_many_fields_take_little_time_and_none_of_the_arena)
{
    string names, fields;
    for (int i = 0; i < 30000; i++) {
        names += ":x" + std::to_string(i) + ":y:no";
        fields += "X" + std::to_string(i) + ":\r\ny:\r\n";
    }
    const Checked c = with(signature(good + names, "From: a@a.test\r\n" + fields) + fields);
    EXPECT_EQ("pass", c.dkim);
    EXPECT_LT(c.arena_bytes, 2048u);
}

} // namespace
