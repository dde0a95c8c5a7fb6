extern "C" {
#include "frontend/filter/rspamd.h"
}

#include <gtest/gtest.h>

extern "C" {
#include "frontend/filter/filter_server.h"
#include "frontend/filter/learn_queue.h"
#include "proto/base/scope.h"
}

namespace
{

using std::string;

string text_of(const buf &b)
{
    return string(buf_slice(&b).p, buf_slice(&b).p + b.len);
}

class Rspamd : public testing::Test
{
  protected:
    Rspamd()
    {
        spooled_init(&message, &place);
        mail.sender = "";
        mail.content = &message;
        call.mail = &mail;
    }
    ~Rspamd() override
    {
        spooled_fini(&message);
    }
    string request()
    {
        SCOPED_BUF(fields, RSPAMD_FIELDS_BYTES_MAX);
        EXPECT_EQ(rspamd_request_fields(&call, &fields), OK);
        return text_of(fields);
    }
    /* The header afterwards, or the reason of a failure. */
    string answer(const string &json, const string &header = "", uint64_t status = 200)
    {
        SCOPED_BUF(body, RSPAMD_ANSWER_BYTES_MAX);
        SCOPED_BUF(why, 1024);
        slice rest;
        spooled_fini(&message);
        spooled_init(&message, &place);
        EXPECT_EQ(spooled_write(&message, slice_str((header + "\r\n").c_str()), &rest), OK);
        EXPECT_EQ(buf_append(&body, json.data(), json.size()), OK);
        outcome = {};
        if (rspamd_answer_apply(&call, status, &body, &outcome, &why) == OK) {
            return text_of(message.header);
        }
        EXPECT_EQ(text_of(message.header), header);
        return text_of(why);
    }
    string changed(const string &milter)
    {
        string header = answer(R"({"action":"no action","milter":)" + milter + "}", "A: 1\r\nB: 2\r\nA: 3\r\n");
        return header.substr(header.find('\n') + 1);
    }
    spool_place place = {nullptr, 1 << 30, 0};
    spooled_message message;
    filter_mail mail = {};
    filter_call call = {};
    filter_outcome outcome = {};
};

TEST_F(Rspamd, a_clients_texts_stay_in_their_fields)
{
    const char *recipients[] = {"postmaster", "a\r\nUser: b@c"};
    mail.hostname = "mx.test";
    mail.helo = "x\r\nFile: /etc/passwd";
    mail.tls = "TLSv1.3 AES";
    mail.recipients = recipients;
    mail.n_recipients = 2;
    EXPECT_EQ(request(),
              "MTA-Name: mx.test\r\nHelo: x  File: /etc/passwd\r\nTLS-Version: TLSv1.3\r\nTLS-Cipher: AES\r\n"
              "From: <>\r\nRcpt: <postmaster@mx.test>\r\nRcpt: <a  User: b@c>\r\n");
}

TEST_F(Rspamd, recipients_that_it_has_no_room_for_are_left_out)
{
    string address = string(240, 'a') + "@b.test";
    std::vector<const char *> recipients(10000, address.c_str());
    mail.recipients = recipients.data();
    mail.n_recipients = 10000;
    string fields = request();
    EXPECT_GT(fields.size(), 70000u);
    EXPECT_EQ(fields.substr(fields.size() - 10), "@b.test>\r\n");
}

TEST_F(Rspamd, verdicts_are_handed_over_in_its_words)
{
    verdicts v = {};
    mail.verdicts = &v;
    EXPECT_EQ(request(),
              "SPF: {\"result\":\"na\"}\r\nDKIM: {\"result\":\"na\"}\r\nDMARC: {\"result\":\"na\"}\r\nFrom: <>\r\n");
    v.spf.verdict = VERDICT_PERMERROR;
    v.dkim = {{{VERDICT_PASS, "a.test", "", "", ""}, {VERDICT_FAIL, "\",\"result\":\"pass", "", "", ""}}, 2};
    v.dmarc.verdict = VERDICT_FAIL;
    v.dmarc.policy = DMARC_POLICY_QUARANTINE;
    EXPECT_EQ(request(),
              "SPF: {\"result\":\"permfail\"}\r\n"
              R"(DKIM: {"results":[{"domain":"a.test","result":"pass"},{"domain":"unknown","result":"fail"}]})"
              "\r\nDMARC: {\"result\":\"quarantine\"}\r\nFrom: <>\r\n");
}

TEST_F(Rspamd, each_action_has_its_outcome)
{
    const std::pair<string, filter_action> cases[] = {
        {R"("no action","is_skipped":true)", FILTER_ACCEPT},
        {R"("phishing")", FILTER_ACCEPT},
        {R"("greylist")", FILTER_GREYLIST},
        {R"("reject","is_skipped":true)", FILTER_REJECT},
        {R"("reject","milter":{"reject":"discard"})", FILTER_DISCARD},
        {R"("reject","milter":{"reject":"quarantine"})", FILTER_JUNK},
        {R"("reject","milter":{"no_action":true})", FILTER_ACCEPT},
        {R"("no action","milter":{"reject":"discard"})", FILTER_ACCEPT},
        {"\"reject\",\"score\":null,\"urls\":[\"\xff\xed\xa0\x80\\u0000\",99999999999999999999]", FILTER_REJECT},
    };
    for (const auto &[json, action] : cases) {
        EXPECT_EQ(answer("{\"action\":" + json + "}").find("X-Spam"), 0u) << json;
        EXPECT_EQ(outcome.action, action) << json;
    }
}

TEST_F(Rspamd, what_is_no_verdict_changes_nothing)
{
    EXPECT_EQ(answer(R"({"error":"no\nroom"})", "X-Spam: No\r\n", 503), "status 503: no room");
    for (const string &json : {string(), string("<html>"), string(R"({"action":1})"), string(100000, '[')}) {
        EXPECT_EQ(answer(json, "X-Spam: No\r\n"), "status 200: not Rspamd's answer");
    }
}

TEST_F(Rspamd, symbols_are_folded)
{
    string name(30, 'N');
    EXPECT_EQ(answer(R"({"action":"add header","score":6.5,"symbols":{")" + name +
                     R"(":{"score":7},"B\r\n":{"score":-0.5},"C":{}}})"),
              "X-Spam: Yes\r\nX-Spam-Level: ******\r\nX-Spam-Status: Yes, score=6.50 symbols=" + name +
                  "(7.00),\r\n B  (-0.50), C(0.00)\r\n");
}

TEST_F(Rspamd, fields_change_at_the_places_that_it_names)
{
    EXPECT_EQ(changed(R"({"remove_headers":{"a":1}})"), "B: 2\r\nA: 3\r\n");
    EXPECT_EQ(changed(R"({"remove_headers":{"A":-1,"B":-2}})"), "A: 1\r\nB: 2\r\n");
    EXPECT_EQ(changed(R"({"remove_headers":{"A":[2,1],"B":"x"}})"), "B: 2\r\n");
    EXPECT_EQ(changed(R"({"add_headers":{"C":["x",{"value":"y","order":1},{"value":"z","order":-2}],"no name":"x"}})"),
              "A: 1\r\nC: y\r\nB: 2\r\nA: 3\r\nC: z\r\nC: x\r\n");
}

TEST_F(Rspamd, a_header_without_room_does_not_undo_the_verdict)
{
    answer(R"({"action":"add header","milter":{"add_headers":{"A":")" + string(2 << 20, 'a') + "\"}}}");
    EXPECT_EQ(outcome.action, FILTER_JUNK);
}

TEST(FilterServer, urls_are_checked)
{
    SCOPED_ARENA(arena, 65536);
    filter_server s;
    ASSERT_EQ(filter_server_parse_url(slice_str("http://[::1]/scan/"), 11333, &arena, &s), OK);
    EXPECT_EQ(string(s.name) + " " + s.host + " " + std::to_string(s.port) + " " + s.path, "[::1] ::1 11333 /scan");
    for (const char *url :
         {"a:1", "https://a", "http://", "http://u:p@a", "http://a/b c", "http://a/?b", "http://a:0"}) {
        EXPECT_EQ(filter_server_parse_url(slice_str(url), 11333, &arena, &s), ERR_INVAL) << url;
    }
}

uint32_t add(learn_queue *l, uint64_t account, uint32_t first, uint32_t last)
{
    account_ref ref = {};
    SCOPED_UIDSET(uids);
    ref.id.v = account;
    EXPECT_EQ(uidset_add_range(&uids, first, last), OK);
    return learn_queue_add(l, &ref, {1}, &uids, true);
}

TEST(LearnQueue, accounts_take_turns_and_keep_their_newest)
{
    SCOPED(learn_queue_fini) learn_queue l = {};
    learn_queue_init(&l);
    EXPECT_EQ(add(&l, 1, 1, 50000), 49800u);
    EXPECT_EQ(add(&l, 2, 7, 8), 0u);
    EXPECT_EQ(add(&l, 1, 60000, 60000), 1u);
    account_ref account;
    learn_job one;
    std::vector<uint32_t> uids;
    while (learn_queue_take(&l, &account, &one)) {
        uids.push_back(one.uid);
    }
    ASSERT_EQ(uids.size(), 202u);
    EXPECT_EQ(std::vector<uint32_t>(uids.begin(), uids.begin() + 5),
              (std::vector<uint32_t>{49802, 7, 49803, 8, 49804}));
    EXPECT_EQ(uids.back(), 60000u);
    for (uint64_t i = 1; i <= LEARN_QUEUE_ACCOUNTS_MAX + 1; i++) {
        EXPECT_EQ(add(&l, i, 1, 1), i <= LEARN_QUEUE_ACCOUNTS_MAX ? 0u : 1u);
    }
}

} // namespace
