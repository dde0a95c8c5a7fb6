#include <gtest/gtest.h>

extern "C" {
#include "frontend/backend/report_counter.h"
#include "frontend/report/dmarc_row.h"
#include "frontend/report/report_mail.h"
#include "frontend/report/report_to.h"
#include "proto/base/scope.h"
}

#include "tests/unit/frontend/verify/published.hh"

namespace
{

char *text(const char *literal)
{
    return const_cast<char *>(literal);
}

/* Without the line ends and the indentation. */
std::string squeezed(const buf &document)
{
    std::string out;
    for (size_t i = 0; i < document.len; i++) {
        if (document.base[i] != '\n') {
            out += char(document.base[i]);
        }
        for (bool at_start = document.base[i] == '\n';
             at_start && i + 1 < document.len && document.base[i + 1] == ' ';) {
            i++;
        }
    }
    return out;
}

#define EXPECT_HAS(whole, part) EXPECT_PRED_FORMAT2(::testing::IsSubstring, part, whole)

class Report : public ::testing::Test
{
  protected:
    Report()
    {
        arena_init(&memory, 1 << 20);
        head.day = 20000;
        head.domain = text("a.test");
        v.spf.verdict = VERDICT_SOFTFAIL;
        v.spf.domain = "bounce.b.test";
        v.dmarc.verdict = VERDICT_FAIL;
        v.dmarc.domain = "news.a.test";
        v.dmarc.policy = DMARC_POLICY_QUARANTINE;
        v.dmarc.record = {"a.test", DMARC_POLICY_REJECT, DMARC_POLICY_QUARANTINE, DMARC_POLICY_NONE, true, false,
                          false,    "mailto:r@a.test"};
    }
    ~Report() override
    {
        arena_fini(&memory);
    }

    void sign(verdict result, const char *domain, const char *selector)
    {
        v.dkim.list[v.dkim.n++] = {result, domain, selector, "", ""};
    }

    std::string written(const report &r)
    {
        SCOPED_BUF(out, 1 << 20);
        EXPECT_EQ(OK, report_write(&r, &author, &out));
        return squeezed(out);
    }

    std::string xml()
    {
        dmarc_row made;
        dmarc_row_make(&event, head.day, &made);
        EXPECT_LE(pb__dmarc_count__get_packed_size(&made.count), size_t{REPORT_COUNTER_COUNT_BYTES_MAX});
        Pb__DmarcRow *rows[] = {&made.row};
        made.row.messages = 7;
        head.policy = &made.policy;
        return written({&head, rows, 1, nullptr, 0});
    }

    std::string listed(const report_addresses &to)
    {
        std::string all;
        for (size_t i = 0; i < to.n; i++) {
            all += to.list[i] + std::string(" ");
        }
        return all;
    }

    std::string parsed(const std::string &uris)
    {
        report_addresses to = {};
        EXPECT_EQ(OK, report_addresses_parse(slice_make(uris.data(), uris.size()), &memory, &to));
        return listed(to);
    }

    /* The addresses, and how many are refused and unknown. */
    std::string found()
    {
        report_to to;
        if (report_to_find(&dns, &head, &memory, &to) != OK) {
            return "later";
        }
        return listed(to.addresses) + std::to_string(to.refused) + "/" + std::to_string(to.unknown);
    }

    arena memory;
    Published dns;
    report_author author = {"reports@us.test", "us.test", "Us"};
    Pb__Report head = PB__REPORT__INIT;
    verdicts v = {};
    dmarc_event event = {"192.0.2.1", "alice@us.test",   slice_str("To: a\r\nSubject: Hello\r\n"),
                         &v,          DMARC_POLICY_NONE, DMARC_OVERRIDE_LOCAL_POLICY};
};

TEST_F(Report, the_xml_has_all_that_was_counted)
{
    sign(VERDICT_FAIL, "a.test", "s1");
    sign(VERDICT_PASS, "b.test", "s2");
    head.omitted = 5;
    EXPECT_EQ("<?xml version=\"1.0\" encoding=\"UTF-8\"?><feedback xmlns=\"urn:ietf:params:xml:ns:dmarc-2.0\">"
              "<version>1.0</version><report_metadata><org_name>Us</org_name><email>reports@us.test</email>"
              "<report_id>dmarc.2024-10-04.9a82aa305fc93fc4@us.test</report_id>"
              "<date_range><begin>1728000000</begin><end>1728086399</end></date_range>"
              "<error>Too many records: 5 messages are left out.</error>"
              "<generator>Pillarbox " PB_RELEASE "</generator></report_metadata>"
              "<policy_published><domain>a.test</domain><p>reject</p><sp>quarantine</sp><np>none</np><adkim>s</adkim>"
              "<aspf>r</aspf><discovery_method>treewalk</discovery_method><testing>n</testing></policy_published>"
              "<record><row><source_ip>192.0.2.1</source_ip><count>7</count><policy_evaluated>"
              "<disposition>none</disposition><dkim>fail</dkim><spf>fail</spf>"
              "<reason><type>local_policy</type></reason></policy_evaluated></row>"
              "<identifiers><header_from>news.a.test</header_from><envelope_from>bounce.b.test</envelope_from>"
              "</identifiers><auth_results>"
              "<dkim><domain>b.test</domain><selector>s2</selector><result>pass</result></dkim>"
              "<dkim><domain>a.test</domain><selector>s1</selector><result>fail</result></dkim>"
              "<spf><domain>bounce.b.test</domain><scope>mfrom</scope><result>softfail</result></spf>"
              "</auth_results></record></feedback>",
              xml());
}

TEST_F(Report, a_row_says_why_it_was_not_treated_as_asked)
{
    event.override = DMARC_OVERRIDE_TRUSTED_FORWARDER;
    EXPECT_HAS(xml(), "<type>trusted_forwarder</type>");
    event.override = DMARC_OVERRIDE_NONE;
    v.dmarc.verdict = VERDICT_TEMPERROR;
    EXPECT_HAS(xml(), "<type>other</type>");
    v.dmarc.verdict = VERDICT_FAIL;
    event.disposition = DMARC_POLICY_QUARANTINE;
    EXPECT_HAS(xml(), "quarantine</disposition><dkim>fail</dkim><spf>fail</spf></policy_evaluated>");
    v.dmarc.record.testing = true;
    EXPECT_HAS(xml(), "<type>policy_test_mode</type>");
    v.dmarc.verdict = VERDICT_PASS;
    v.dmarc.spf_aligned = v.spf.of_helo = true;
    EXPECT_HAS(xml(), ">pass</disposition><dkim>fail</dkim><spf>pass</spf></policy_evaluated>");
    EXPECT_HAS(xml(), "<envelope_from></envelope_from>");
}

TEST_F(Report, hostile_texts_stay_text_in_xml)
{
    author.organization = "K\xc3\xb6ln & Co";
    sign(VERDICT_FAIL, "</domain>]]>", "\x1b[2J\r\n\xff\xc3 \xef\xbf\xbf\xc2\x9b");
    EXPECT_HAS(xml(), "<org_name>K\xc3\xb6ln &#38; Co</org_name>");
    EXPECT_HAS(xml(), "<domain>&#60;/domain&#62;]]&#62;</domain><selector>?[2J???? ?\?</selector>");
}

TEST_F(Report, long_signatures_do_not_push_out_the_one_that_counts)
{
    const std::string longest(253, 'x');
    for (int i = 1; i < DKIM_SIGNATURES_MAX; i++) {
        sign(VERDICT_PASS, longest.c_str(), longest.c_str());
    }
    sign(VERDICT_PASS, "news.a.test", "own");
    EXPECT_HAS(xml(), "<auth_results><dkim><domain>news.a.test</domain>");
}

TEST_F(Report, reports_and_answers_to_ours_are_not_counted)
{
    EXPECT_TRUE(dmarc_row_wanted(&event, "reports@us.test"));
    EXPECT_FALSE(dmarc_row_wanted(&event, "Alice@us.test"));
    event.header = slice_str("To: a\r\nsubject:\r\n Report domain: us.test Submitter: a.test\r\n");
    EXPECT_TRUE(dmarc_row_wanted(&event, "reports@us.test")) << "it is forged";
    v.dmarc.verdict = VERDICT_PASS;
    EXPECT_FALSE(dmarc_row_wanted(&event, "reports@us.test"));
    event.header = slice_str("");
    EXPECT_TRUE(dmarc_row_wanted(&event, "reports@us.test"));
    v.dmarc.record.rua = "";
    EXPECT_FALSE(dmarc_row_wanted(&event, "reports@us.test"));
}

TEST_F(Report, the_json_has_an_entry_for_each_policy)
{
    Pb__TlsCount good = PB__TLS_COUNT__INIT;
    good.domain = head.domain;
    good.policy = text("sts");
    good.policy_text = text("version: STSv1\r\nmx: *.a.test\r\n\r\nx: \"\xff\x01\\\r\n");
    good.host = text("mx.a.test");
    good.sessions = 4;
    Pb__TlsCount bad = good, dane = good;
    bad.result = text("certificate-expired");
    bad.receiving_ip = text("::1");
    dane.policy = text("tlsa");
    dane.policy_text = text("3 1 1 AB\n");
    Pb__TlsCount *counts[] = {&good, &dane, &bad, &good};
    head.kind = PB__REPORT__KIND__TLS;
    EXPECT_EQ(R"({"organization-name": "Us","date-range": {"start-datetime": "2024-10-04T00:00:00Z",)"
              R"("end-datetime": "2024-10-04T23:59:59Z"},"contact-info": "reports@us.test",)"
              R"("report-id": "tls.2024-10-04.b08e38e9c686c5d0@us.test","policies": [)"
              R"({"policy": {"policy-type": "sts","policy-domain": "a.test",)"
              R"("policy-string": ["version: STSv1","mx: *.a.test","x: \"??\\"],"mx-host": ["*.a.test"]},)"
              R"("summary": {"total-successful-session-count": 8,"total-failure-session-count": 4},)"
              R"("failure-details": [{"result-type": "certificate-expired","failed-session-count": 4,)"
              R"("receiving-mx-hostname": "mx.a.test","receiving-ip": "::1"}]},)"
              R"({"policy": {"policy-type": "tlsa","policy-domain": "a.test","policy-string": ["3 1 1 AB"]},)"
              R"("summary": {"total-successful-session-count": 4,"total-failure-session-count": 0}}]})",
              written({&head, nullptr, 0, counts, 4}));
}

TEST_F(Report, only_plain_mailto_addresses_are_taken)
{
    EXPECT_EQ("R@a.test x+y@b.test z@xn--kln-sna.test ",
              parsed("https://a.test/r, MAILTO:R@A.test!10m ,mailto:r@a.test,mailto:x%2By@b.test?cc=c@c.test,,"
                     "mailto:z@k%C3%B6ln.test"));
    for (const char *bad :
         {"r@a.test", "mailto:", "mailto:r", "mailto:@a.test", "mailto:r@localhost", "mailto:r@a..test",
          "mailto:r@[127.0.0.1]", "mailto:r@a.test@b.test", "mailto:r%0D%0ABcc:x@a.test", "mailto:r@a.test%0A",
          "mailto:r%00@a.test", "mailto:r@a.test%", "mailto:r%3E@a.test", "mailto:r@a.test%2Cs@a.test"}) {
        EXPECT_EQ("", parsed(bad)) << bad;
    }
    EXPECT_EQ("", parsed("mailto:" + std::string(2000, 'r') + "@a.test"));
    EXPECT_EQ("1@a.b 2@a.b 3@a.b 4@a.b 5@a.b ",
              parsed("mailto:1@a.b,mailto:2@a.b,mailto:3@a.b,mailto:4@a.b,mailto:5@a.b,mailto:6@a.b"));
}

TEST_F(Report, another_organisation_has_to_agree)
{
    dns.add("_dmarc.a.test", DNS_TXT,
            "v=DMARC1; p=none; rua=mailto:r@in.a.test,mailto:r@yes.test,mailto:r@no.test,mailto:r@moved.test,"
            "mailto:r@astray.test");
    dns.add("a.test._report._dmarc.yes.test", DNS_TXT, "v=DMARC1");
    dns.add("a.test._report._dmarc.no.test", DNS_TXT, "v=spf1 -all");
    dns.add("a.test._report._dmarc.moved.test", DNS_TXT, "v=DMARC1; rua=mailto:new@moved.test");
    dns.add("a.test._report._dmarc.astray.test", DNS_TXT, "v=DMARC1; rua=mailto:s@astray.test,mailto:r@no.test");
    EXPECT_EQ("r@in.a.test r@yes.test new@moved.test 2/0", found());
}

TEST_F(Report, a_domain_that_is_no_host_name_gets_none)
{
    v.dmarc.record.domain = head.domain = text("a\"b.test");
    dns.add("_smtp._tls.a\"b.test", DNS_TXT, "v=TLSRPTv1; rua=mailto:r@a.test");
    head.kind = PB__REPORT__KIND__TLS;
    EXPECT_EQ("0/0", found());
    EXPECT_FALSE(dmarc_row_wanted(&event, "reports@us.test"));
}

TEST_F(Report, silence_in_dns_is_no_refusal)
{
    dns.add("_dmarc.a.test", DNS_TXT, "v=DMARC1; p=none; rua=mailto:r@mute.test,mailto:r@a.test");
    dns.silence("a.test._report._dmarc.mute.test");
    EXPECT_EQ("r@a.test 0/1", found());
    head.domain = text("withdrawn.a.test");
    EXPECT_EQ("0/0", found());
    dns.silence("_dmarc.withdrawn.a.test");
    EXPECT_EQ("later", found());
}

} // namespace
