/* Sessions whose mail needs the queue, up to the SEND that they make. */
#include "tests/unit/frontend/smtp/fake_session.hh"

#include <gtest/gtest.h>

#include <memory>

extern "C" {
#include "frontend/smtp/session/smtp_session.h"
#include "frontend/smtp/smtp.h"
#include "frontend/verify/verdict.h"
#include "proto/base/log.h"
#include "proto/cluster/level.h"
#include "proto/mail/flags.h"
#include "proto/mail/queue.h"
}

namespace
{

using std::string;

const string HEAD = "From: alice@example.test\r\nDate: d\r\nMessage-ID: <m@d>\r\n";
const string MESSAGE = HEAD + "\r\nbody\r\n";

struct Sent {
    uint32_t shard;
    uint64_t account;
    string body;
    std::shared_ptr<Pb__OpSend> op;
};

string prefix_of(const Pb__QueueMail *m)
{
    return string(m->message->prefix.data, m->message->prefix.data + m->message->prefix.len);
}

/* "a@x b@x | c@y | " */
string parcels_of(const Pb__QueueMail *m)
{
    string s;
    for (size_t i = 0; i < m->n_parcels; i++) {
        for (size_t k = 0; k < m->parcels[i]->n_rcpts; k++) {
            s += string(m->parcels[i]->rcpts[k]->address) + " ";
        }
        s += "| ";
    }
    return s;
}

class SmtpSend : public testing::Test
{
  protected:
    SmtpSend()
    {
        log_set_level(LOG_LEVEL_ERROR);
        fake() = fake_backend();
        fake().level = LEVEL_NOW;
        fake().directory["alice@example.test"] = {{1, 10, "alice@example.test", "", ""}};
        fake().directory["bob@example.test"] = {{2, 20, "bob@example.test", "", ""}};
        fake().directory["away@example.test"] = {{0, 0, "", "", "x@far.test", "away@example.test"}};
        fake().directory["keep@example.test"] = {{3, 20, "", "", ""},
                                                 {0, 20, "", "", "k@far.test", "keep@example.test", 3}};
        fake().call = [this](const backend_request &r, string *meta, string *) { return storage(r, meta); };
        srs_keys.keys = &srs_key;
        srs_keys.n_keys = 1;
        setting.srs = &srs_keys;
        fake().settings[PB__SETTING_KIND__SETTING_SRS] = &setting;
        smtp_server_config_init(&cfg);
        cfg.error_delay_ms = 0;
        cfg.auth = reinterpret_cast<auth *>(this);
        cfg.submit.signer = reinterpret_cast<dkim_signer *>(this);
        cfg.submit.limits.recipients_hour = 500;
        cfg.errors_hard = 10000;
    }
    ~SmtpSend() override
    {
        s.reset();
        EXPECT_EQ(fake().uploads_open, 0);
        log_set_level(LOG_LEVEL_INFO);
    }
    err storage(const backend_request &r, string *meta)
    {
        deliveries += r.call.method == METHOD_DELIVER;
        if (r.call.method != METHOD_SEND) {
            return OK;
        }
        string packed = pack(*reinterpret_cast<const Pb__OpSend *>(r.call.request));
        EXPECT_LE(packed.size(), size_t{90} * 1024) << "the room of an entry beside a body and its record";
        Pb__OpSend *op = pb__op_send__unpack(nullptr, packed.size(), reinterpret_cast<const uint8_t *>(packed.data()));
        auto release = [](Pb__OpSend *p) { pb__op_send__free_unpacked(p, nullptr); };
        sent.push_back({r.shard.v, r.account.v, string(r.attach.p, r.attach.p + r.attach.n), {op, release}});
        *meta = pack(result);
        return send_error;
    }
    /* Returns the reply to the greeting. */
    string connect(const struct conn_proto &proto = submission_proto)
    {
        s = std::make_unique<Session>(proto, &cfg);
        s->c.tls = true;
        s->open();
        string offers = s->send(&proto == &lmtp_proto ? "LHLO c\r\n" : "EHLO c\r\n");
        if (&proto == &submission_proto) {
            EXPECT_EQ(ask("AUTH PLAIN AGFsaWNlQGV4YW1wbGUudGVzdABzZWNyZXQ="), "235 2.7.0");
        }
        return offers;
    }
    string ask(const string &line)
    {
        return s->send(line + "\r\n").substr(0, 9);
    }
    void begin(const std::vector<string> &to, const string &from = "<alice@example.test>")
    {
        ASSERT_EQ(ask("MAIL FROM:" + from), "250 2.1.0");
        for (const string &address : to) {
            ASSERT_EQ(ask("RCPT TO:" + address), "250 2.1.5") << address;
        }
    }
    /* The codes of the first reply; all of it is in `reply`. */
    string data(const string &text = MESSAGE, size_t split = 0)
    {
        EXPECT_EQ(ask("DATA"), "354 end d");
        reply = s->talk({text.substr(0, split), text.substr(split) + ".\r\n"});
        return reply.substr(0, 9);
    }
    string write_as(const string &author)
    {
        begin({"x@far.test"});
        return data("From: " + author + "\r\n\r\n");
    }
    const Sent &last()
    {
        return sent.at(sent.size() - 1);
    }
    const Pb__QueueMail *mail(size_t i = 0)
    {
        ASSERT(i < last().op->n_mails);
        return last().op->mails[i];
    }
    /* Behind our trace fields. */
    string content()
    {
        return last().body.substr(last().body.find("+0000\r\n") + 7);
    }

    smtp_server_config cfg;
    std::unique_ptr<Session> s;
    std::vector<Sent> sent;
    int deliveries = 0;
    string reply;
    Pb__OpSendResult result = PB__OP_SEND_RESULT__INIT;
    err send_error = OK;
    uint8_t secret[32] = {1};
    ProtobufCBinaryData srs_key = {sizeof(secret), secret};
    Pb__SrsKeys srs_keys = PB__SRS_KEYS__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
};

} // namespace

TEST_F(SmtpSend, OneEntryInTheSendersShardHasLocalCopiesAndParcels)
{
    connect();
    begin({"bob@example.test", "a@far.test", "b@k\xc3\xb6ln.test", "C@FAR.test", "a@Far.Test", "b@xn--kln-sna.test"},
          "<alice@example.test> SMTPUTF8");
    data();
    EXPECT_EQ(reply, "250 2.0.0 queued, id " + string(mail()->message->id) + "\r\n");
    EXPECT_EQ(last().shard, 10u);
    EXPECT_EQ(last().account, 1u);
    ASSERT_EQ(last().op->n_handoffs, 1u);
    EXPECT_EQ(last().op->handoffs[0]->shard, 20u);
    EXPECT_EQ(parcels_of(mail()), "a@far.test C@far.test | b@xn--kln-sna.test | ");
    EXPECT_EQ(mail()->message->flags, 0u);
    EXPECT_EQ(last().body.find("Received: by"), mail()->message->skip);
    EXPECT_EQ(prefix_of(mail()),
              "Signed: example.test " + std::to_string(last().body.size() - mail()->message->skip) + "\r\n");
    EXPECT_EQ(std::count(fake().resolved.begin(), fake().resolved.end(), "a@far.test"), 0) << "it would miss the cache";
}

TEST_F(SmtpSend, TheHeaderOfAFileIsFoundBehindAByteOrderMarkOrAnMboxLine)
{
    const string mark = "\xef\xbb\xbf", line = "From me Mon Sep 17 00:00:00 2001\r\n";
    const std::pair<string, string> rows[] = {{mark, "\r\nTo: x\r\nSubject: s\r\n"},
                                              {line, "\r\nX-Mailbox-Line: " + line + "To: x\r\nSubject: s\r\n"},
                                              {mark + line, line + "To: x\r\nSubject: s\r\n"},
                                              {"\xef\xbb", "\r\n\r\n\xef\xbbTo: x\r\n"}};
    connect();
    for (const auto &[start, kept] : rows) {
        for (size_t split = 0; split <= start.size(); split++) {
            begin({"a@far.test"});
            data(start + "To: x\r\nBcc: secret\r\nSubject: s\r\n\r\n", split);
            ASSERT_NE(last().body.find(kept), string::npos) << last().body;
        }
    }
}

TEST_F(SmtpSend, LocalMailNeedsTheQueueOnlyForDsnHoldAndSentCopy)
{
    connect();
    begin({"bob@example.test"}, "<alice@example.test> MT-PRIORITY=-3 REQUIRETLS");
    data();
    EXPECT_TRUE(sent.empty());
    begin({"alice@example.test NOTIFY=SUCCESS ORCPT=rfc822;o@p"});
    data();
    EXPECT_EQ(last().op->recipients[0]->notify, QUEUE_NOTIFY_SUCCESS);
    EXPECT_STREQ(last().op->recipients[0]->orcpt, "rfc822;o@p");
    EXPECT_EQ(prefix_of(mail()), "");
    begin({"bob@example.test"}, "<alice@example.test> HOLDFOR=60");
    data();
    EXPECT_GT(mail()->release_ms, 0u);
    cfg.sent_copy = true;
    begin({"bob@example.test"});
    data();
    ASSERT_EQ(last().op->n_recipients, 1u);
    EXPECT_EQ(last().op->recipients[0]->flags, FLAG_SEEN);
    EXPECT_EQ(deliveries, 1);
}

TEST_F(SmtpSend, ParcelsAndTheEntryStayWithinTheirBounds)
{
    connect();
    for (size_t length : {1u, 250u}) {
        size_t taken = 0;
        begin({});
        while (taken < 2000 && ask("RCPT TO:" + string(length, 'a') + std::to_string(taken) + "@far.test")[0] == '2') {
            taken++;
        }
        EXPECT_GE(taken, length == 1 ? 1000u : 100u);
        ASSERT_EQ(data(), "250 2.0.0");
        for (size_t i = 0; i < mail()->n_parcels; i++) {
            size_t n = mail()->parcels[i]->n_rcpts;
            EXPECT_LE(n, size_t{QUEUE_PARCEL_RCPTS_MAX});
            EXPECT_LE(n * (length + 22), size_t{QUEUE_PARCEL_BYTES_MAX});
            taken -= n;
        }
        EXPECT_EQ(taken, 0u);
    }
}

TEST_F(SmtpSend, ARefusedRemoteLeavesTheTransactionLocal)
{
    fake().directory["odd@example.test"] = {{0, 0, "", "", "x@far.test>\r\nDATA", "odd@example.test"}};
    connect();
    begin({"bob@example.test"});
    EXPECT_EQ(ask("RCPT TO:<odd@example.test>"), "550 5.1.3");
    EXPECT_EQ(data(), "250 2.0.0");
    EXPECT_TRUE(sent.empty());
}

TEST_F(SmtpSend, AnOldClusterDefersAtOnceAndANewOneIsWaitedFor)
{
    for (int level : {LEVEL_QUEUE - 1, LEVEL_FIRST}) {
        fake().level = static_cast<uint8_t>(level);
        EXPECT_EQ(connect().find("250-DSN") != string::npos, level == LEVEL_FIRST);
        begin({"bob@example.test", "keep@example.test"});
        EXPECT_EQ(ask("RCPT TO:<x@far.test>"), "451 4.3.5");
        EXPECT_EQ(fake().slept_ms.empty(), level != LEVEL_FIRST);
        EXPECT_EQ(data(), "250 2.0.0");
    }
    EXPECT_TRUE(sent.empty());
}

TEST_F(SmtpSend, TheReasonForAHoldStaysOneLine)
{
    string why = "a\r\n250 b" + string(600, 'x');
    result.held = why.data();
    connect();
    begin({"x@far.test"});
    data();
    EXPECT_NE(reply.find(" but held: a??250 bx"), string::npos);
    EXPECT_LE(reply.size(), 512u);
}

TEST_F(SmtpSend, OnlyARefusalOfTheWholeEntryReachesTheClient)
{
    Pb__DeliverStatus full = PB__DELIVER_STATUS__INIT;
    Pb__DeliverStatus *statuses[] = {&full};
    full.err = ERR_QUOTA;
    result.recipients = statuses;
    result.n_recipients = 1;
    connect();
    begin({"alice@example.test", "x@far.test"});
    EXPECT_EQ(data(), "250 2.0.0");
    send_error = ERR_FULL;
    begin({"x@far.test"});
    EXPECT_EQ(data(), "452 4.3.1");
}

TEST_F(SmtpSend, BlindCopiesGoAndFlagsAreFoundAtEverySplit)
{
    const string rest = "TLS-Required:\r\n no\r\n\r\nBcc: \xc3\xa9\r\n";
    const string text = "bcc : \xc3\xa9@b,\r\n c@d\r\n" + HEAD + "Resent-Bcc: e@f\r\n" + rest;
    connect();
    for (size_t split = 0; split <= text.size(); split++) {
        begin({"x@far.test"}, "<alice@example.test> SMTPUTF8");
        ASSERT_EQ(data(text, split), "250 2.0.0");
        ASSERT_EQ(content(), HEAD + rest);
        ASSERT_EQ(mail()->message->flags, QUEUE_FLAG_8BIT | QUEUE_FLAG_TLS_OPTIONAL);
    }
    begin({"x@far.test"}, "<alice@example.test> SMTPUTF8 REQUIRETLS");
    data("Subject: \xc3\xa9\r\n" + text);
    EXPECT_EQ(mail()->message->flags, QUEUE_FLAG_8BIT | QUEUE_FLAG_UTF8 | QUEUE_FLAG_REQUIRETLS);
}

TEST_F(SmtpSend, AnAuthorInOurDomainsMustBeAnIdentity)
{
    connect();
    for (const char *author : {"bob@example.test", "nobody@EXAMPLE.test", "x@sub.example.test", "\"bob\"@example.test",
                               "alice@example.test <bob@example.test>", "alice@example.test, bob@example.test",
                               "Team: bob@example.test;", "alice@example.test\r\nfrom : bob@example.test",
                               "bob (x) @\r\n example . test", "bob@example\xe3\x80\x82test"}) {
        EXPECT_EQ(write_as(author), "550 5.7.1") << author;
    }
    for (const char *author :
         {"<alice@example.test> <bob@example.test>", "bob@example.test x", "bob@example.test.",
          "bob@example.test@far.test", "\"x <bob@example.test>", "(<bob@example.test>", "<bob@example.test",
          "@example.test", "bob@example.test: x@far.test;", "\"bob@example.test\"",
          "=?utf-8?q?bob=40example.test?=", "bob@example.test\xe3\x80\x82"}) {
        EXPECT_EQ(write_as(author), "550 5.6.0") << author;
    }
    EXPECT_TRUE(sent.empty());
    for (const char *author : {"Doe, A. <alice+x@example.test> (a (b))", "\"A \\\" <b@c>\" <alice@example.test>",
                               "x@notexample.test", "Sales @ Acme <alice@example.test>", "root (Cron Daemon)"}) {
        EXPECT_EQ(write_as(author), "250 2.0.0") << author;
    }
}

TEST_F(SmtpSend, NoAuthorHidesInALongHeader)
{
    const string padding(70000, ' ');
    connect();
    EXPECT_EQ(write_as("alice@example.test," + padding + "bob@example.test"), "550 5.6.0");
    EXPECT_EQ(write_as("alice@example.test\r\nSender: x\r\nX:" + padding + "\r\nFrom: bob@example.test"), "550 5.7.1");
    EXPECT_EQ(write_as("alice@example.test\r\nFrom" + string(1000, ' ') + ": bob@example.test"), "250 2.0.0");
    EXPECT_LT(content().find("\r\n\r\n"), content().find("bob@")) << "that line is no field";
}

TEST_F(SmtpSend, GrantsAreIdentitiesAndChooseTheSigningDomain)
{
    const char *grants[] = {"boss@other.test", "@gmail.test"};
    Pb__Identities identities = PB__IDENTITIES__INIT;
    identities.grants = const_cast<char **>(grants);
    identities.n_grants = 2;
    setting.identities = &identities;
    fake().settings[PB__SETTING_KIND__SETTING_IDENTITIES] = &setting;
    fake().directory["postmaster@other.test"] = fake().directory["bob@example.test"];
    connect();
    EXPECT_EQ(write_as("Boss+x@other.test"), "250 2.0.0");
    EXPECT_EQ(prefix_of(mail()).find("Signed: other.test "), 0u);
    EXPECT_EQ(write_as("a@gmail.test"), "250 2.0.0");
    EXPECT_EQ(prefix_of(mail()).find("Signed: example.test "), 0u);
    EXPECT_EQ(write_as("bossy@other.test"), "550 5.7.1");
    EXPECT_EQ(write_as("bos@other.test"), "550 5.7.1");
}

TEST_F(SmtpSend, ChunksMayEndAnywhereAndArriveInAnyPieces)
{
    const string text = HEAD + "\r\n.\r\n..a\nQUIT\r\nend";
    connect();
    for (size_t cut = 0; cut <= text.size(); cut++) {
        string wire = "BDAT " + std::to_string(cut) + "\r\n" + text.substr(0, cut) + "bdat " +
                      std::to_string(text.size() - cut) + " last\r\n" + text.substr(cut);
        for (size_t split = 0; split < wire.size(); split++) {
            sent.clear();
            begin({"x@far.test"});
            ASSERT_EQ(s->talk({wire.substr(0, split), wire.substr(split)})
                          .find("250 2.0.0 chunk received\r\n250 2.0.0 queued"),
                      0u);
            ASSERT_EQ(content(), HEAD + "\r\n.\r\n..a\r\nQUIT\r\nend\r\n");
        }
    }
}

TEST_F(SmtpSend, ARefusedChunkIsNeverTakenForCommands)
{
    cfg.message_bytes_max = 10;
    connect();
    EXPECT_EQ(s->talk({"BDAT 6\r\nQU", "IT\r\nNOOP\r\n"}), "503 5.5.1 MAIL and RCPT first\r\n250 2.0.0 ok\r\n");
    begin({"x@far.test"});
    EXPECT_EQ(ask("BDAT 12 LAST\r\nQUIT\r\nQUIT"), "552 5.3.4");
    begin({"x@far.test"});
    EXPECT_EQ(ask("BDAT 6\r\nQUIT"), "250 2.0.0");
    EXPECT_EQ(ask("RCPT TO:<y@far.test>"), "503 5.5.1");
    EXPECT_EQ(ask("DATA"), "503 5.5.1");
    EXPECT_EQ(ask("RSET"), "250 2.0.0");
    EXPECT_EQ(fake().uploads_open, 0);
    EXPECT_EQ(ask("BDAT 0 LAST"), "503 5.5.1");
    for (const char *line : {"BDAT -1", "BDAT 5 FIRST", "BDAT 21", "BDAT 99999999999999999999999", "BDAT"}) {
        connect();
        EXPECT_EQ(ask(line)[0], '5');
        EXPECT_EQ(s->c.closed, strlen(line) > 4) << line;
    }
    EXPECT_TRUE(sent.empty());
}

/* Mail from servers, on the MX and by LMTP. */
class SmtpServers : public SmtpSend
{
  protected:
    /* Sends the wire in two pieces at every split. Nothing but its own replies may come, and then that to NOOP. */
    void expect_at_every_split(const string &from, const string &wire, const string &replies, const string &stored)
    {
        for (size_t split = 0; split <= wire.size(); split++) {
            sent.clear();
            begin({"away@example.test"}, from);
            if (wire.compare(0, 4, "BDAT") != 0) {
                ASSERT_EQ(ask("DATA"), "354 end d");
            }
            string said = s->talk({wire.substr(0, split), wire.substr(split) + "NOOP\r\n"});
            string codes;
            for (size_t at = 0; at < said.size(); at = said.find('\n', at) + 1) {
                codes += said.substr(at, 4);
            }
            ASSERT_EQ(codes, replies + "250 ") << testing::PrintToString(wire) << split;
            ASSERT_EQ(sent.empty() ? "" : content(), stored) << testing::PrintToString(wire) << split;
        }
    }
    static string chunks(const string &text, size_t cut)
    {
        return "BDAT " + std::to_string(cut) + "\r\n" + text.substr(0, cut) + "BDAT " +
               std::to_string(text.size() - cut) + " LAST\r\n" + text.substr(cut);
    }
    /* Begins a transaction on the MX whose sender has this verdict. */
    void begin_with_spf(verdict v, const string &parameters)
    {
        cfg.verify_dns = reinterpret_cast<dns *>(this);
        connect(smtp_proto);
        begin({}, "<s@far.test> " + parameters);
        spf.verdict = v;
        s->state<smtp_session>()->envelope.spf = &spf;
    }
    spf_result spf = {};
};

TEST_F(SmtpServers, NothingInAChunkEndsTheMessageAndNothingButItsDotEndsData)
{
    struct End {
        string sent, by_data, by_bdat; /* as LMTP stores it */
    };
    const End ends[] = {{"\n.\n", "\r\n.\r\n", "\r\n.\r\n"},  {"\n.\r\n", "\r\n.\r\n", "\r\n.\r\n"},
                        {"\r\n.\n", "\r\n\r\n", "\r\n.\r\n"}, {"\r.\r", "\r.\r", "\r.\r"},
                        {"\r.\r\n", "\r.\r\n", "\r.\r\n"},    {"\r\n.\r", "\r\n\r", "\r\n.\r"}};
    const string front = "A: b\r\n\r\nc", back = "RSET\r\n";
    cfg.error_delay_ms = 0;
    cfg.bare_mx_chunks = SMTP_BARE_REJECT;
    for (const struct conn_proto *proto : {&smtp_proto, &lmtp_proto}) {
        const bool mx = proto == &smtp_proto;
        connect(*proto);
        for (const End &end : ends) {
            const string text = front + end.sent + back;
            expect_at_every_split("<>", text + ".\r\n", mx ? "550 " : "250 ", mx ? "" : front + end.by_data + back);
            for (size_t cut = front.size(); cut <= front.size() + end.sent.size(); cut++) {
                expect_at_every_split("<>", chunks(text, cut), mx ? "250 550 " : "250 250 ",
                                      mx ? "" : front + end.by_bdat + back);
            }
            expect_at_every_split("<> BODY=BINARYMIME", chunks(text, front.size() + 1), mx ? "250 550 " : "250 250 ",
                                  mx ? "" : front + end.by_bdat + back);
        }
        const string dotted = front + "\r\n.\r\n..\r\nBDAT 0 LAST\r\n";
        expect_at_every_split("<>", chunks(dotted, front.size() + 3), "250 250 ", dotted);
    }
}

TEST_F(SmtpServers, TheMxRepairsBareLineEndsInChunksByDefault)
{
    const string binary = "<> BODY=BINARYMIME";
    connect(smtp_proto);
    expect_at_every_split("<>", chunks("A: b\r\n\r\nc\n.\nRSET\r\n", 10), "250 250 ", "A: b\r\n\r\nc\r\n.\r\nRSET\r\n");
    expect_at_every_split("<>", chunks("A: b\r\n\r\nc\r.\rRSET\r\n", 10), "250 250 ", "A: b\r\n\r\nc . RSET\r\n");
    expect_at_every_split(binary, chunks("A: b\nC: d\r\n\r\ne\r\n", 5), "250 250 ", "A: b\r\nC: d\r\n\r\ne\r\n");
    expect_at_every_split(binary, chunks("A: b\r\n\r\nopen\r", 7), "250 250 ", "A: b\r\n\r\nopen\r\n");
}

TEST_F(SmtpServers, ABinaryMessageNeedsBdatAndIsStoredAsLines)
{
    const string from = "<> BODY=BINARYMIME", field = "Content-Transfer-Encoding: ";
    cfg.error_delay_ms = 0;
    cfg.bare_mx_chunks = SMTP_BARE_REJECT;
    connect(smtp_proto);
    begin({"away@example.test"}, from);
    EXPECT_EQ(ask("DATA"), "503 5.5.1");
    EXPECT_EQ(ask("RSET"), "250 2.0.0");
    expect_at_every_split(from, chunks("A: b\nC: d\r\n\r\n", 0), "250 550 ", "");
    expect_at_every_split(from, chunks("A: b\r\n\r\ntext\r\nopen", 7), "250 250 ", "A: b\r\n\r\ntext\r\nopen\r\n");
    expect_at_every_split(from, chunks("A: b\r\n\r\nopen\r", 7), "250 550 ", "");
    expect_at_every_split(from, chunks(field + "binary\r\n\r\n\xff\n.\r", 7), "250 250 ",
                          field + "base64\r\n\r\n/wouDQ==\r\n");
    EXPECT_EQ(mail()->message->flags & QUEUE_FLAG_8BIT, 0u);
    begin({"away@example.test"}, from);
    EXPECT_NE(s->send(chunks("A: " + string(300000, 'b') + "\r\n\r\n", 0)).find("\n554 5.6.5 "), string::npos);
    connect(lmtp_proto);
    expect_at_every_split(from, chunks(field + "binary\n\nc\n", 5), "250 250 ", field + "base64\r\n\r\nYwo=\r\n");
    connect();
    EXPECT_EQ(ask("MAIL FROM:" + from), "501 5.5.4");
}

TEST_F(SmtpServers, LmtpAnswersTheLastChunkForEachRecipient)
{
    connect(lmtp_proto);
    begin({"alice@example.test", "bob@example.test"});
    reply = s->send(chunks(MESSAGE, 3));
    EXPECT_EQ(std::count(reply.begin(), reply.end(), '\n'), 3);
    begin({});
    EXPECT_EQ(ask("BDAT 2 LAST\r\n"), "503 5.5.1");
}

TEST_F(SmtpServers, DsnIsOfferedOnlyIfNoticesCanBeSent)
{
    auto offered = [this](const struct conn_proto &proto) { return connect(proto).find("250-DSN") != string::npos; };
    EXPECT_TRUE(offered(lmtp_proto));
    EXPECT_FALSE(offered(smtp_proto)) << "without SPF no sender is proven";
    cfg.relay_accept = false;
    EXPECT_FALSE(offered(lmtp_proto));
    cfg.relay_accept = true;
    fake().level = LEVEL_INCOMING - 1;
    EXPECT_FALSE(offered(lmtp_proto)) << "the cluster may still go back to relays that cannot send them";
}

TEST_F(SmtpServers, AnEnvidOrOrcptThatCannotBeKeptCostsNoMail)
{
    connect(lmtp_proto);
    for (const string &bad : {string(600, 'x'), string("j+C3+B6rg@b"), string("a+0D+0Ab")}) {
        begin({"away@example.test NOTIFY=FAILURE ORCPT=rfc822;" + bad}, "<s@far.test> ENVID=" + bad);
        ASSERT_EQ(data(), "250 2.0.0");
        EXPECT_STREQ(mail()->message->envid, "");
        EXPECT_STREQ(mail()->parcels[0]->rcpts[0]->orcpt, "");
    }
}

TEST_F(SmtpServers, OnlyTheWishForANoticeOfSuccessNeedsTheQueue)
{
    connect(lmtp_proto);
    begin({"alice@example.test ORCPT=rfc822;a@b", "bob@example.test NOTIFY=FAILURE,DELAY"}, "<s@far.test> ENVID=e");
    EXPECT_STREQ(s->state<smtp_session>()->envelope.targets[0].dsn.orcpt, "");
    EXPECT_EQ(data(), "250 2.0.0");
    EXPECT_TRUE(sent.empty());
    begin({"away@example.test ORCPT=rfc822;a@b"}, "<s@far.test>");
    data();
    EXPECT_EQ(mail()->message->flags, QUEUE_FLAG_FORWARDED | QUEUE_FLAG_NO_DSN) << "it has not asked";
    EXPECT_STREQ(mail()->parcels[0]->rcpts[0]->orcpt, "rfc822;a@b");
}

TEST_F(SmtpServers, OnlyASenderWhoPassesSpfIsTold)
{
    for (verdict v : {VERDICT_NONE, VERDICT_SOFTFAIL, VERDICT_TEMPERROR, VERDICT_PASS}) {
        begin_with_spf(v, "");
        EXPECT_EQ(ask("RCPT TO:<away@example.test> NOTIFY=SUCCESS,FAILURE"), "250 2.1.5");
        data();
        EXPECT_EQ(mail()->message->flags & ~QUEUE_FLAG_FORWARDED,
                  v == VERDICT_PASS ? QUEUE_FLAG_DSN_LEAVES : QUEUE_FLAG_NO_DSN);
        EXPECT_EQ(mail()->parcels[0]->rcpts[0]->notify & QUEUE_NOTIFY_SUCCESS, v == VERDICT_PASS ? 2u : 0u);
    }
    begin_with_spf(VERDICT_PASS, "");
    EXPECT_EQ(ask("RCPT TO:<alice@example.test>"), "250 2.1.5");
    EXPECT_EQ(ask("RCPT TO:<alice@example.test> NOTIFY=SUCCESS"), "250 2.1.5");
    data();
    EXPECT_EQ(mail()->n_parcels, 0u);
    EXPECT_NE(last().op->recipients[0]->notify & QUEUE_NOTIFY_SUCCESS, 0u) << "the second RCPT has asked";
}

TEST_F(SmtpServers, AForwardThatMayFailUntoldIsRefused)
{
    const std::pair<verdict, string> rows[] = {{VERDICT_NONE, "55"}, {VERDICT_TEMPERROR, "45"}, {VERDICT_PASS, "25"}};
    for (const auto &[v, code] : rows) {
        begin_with_spf(v, "REQUIRETLS");
        EXPECT_EQ(ask("RCPT TO:<away@example.test>").substr(0, 2), code);
        EXPECT_EQ(ask("RCPT TO:<keep@example.test>"), "250 2.1.5");
    }
}

TEST_F(SmtpServers, AsManyMailboxesAsLimitsSaysAreTakenWhereverTheyAre)
{
    for (const struct conn_proto *proto : {&smtp_proto, &lmtp_proto}) {
        for (uint32_t spread : {0, 1}) {
            const string offers = connect(*proto);
            const uint32_t limit = static_cast<uint32_t>(std::stoul(offers.substr(offers.find("RCPTMAX=") + 8)));
            cfg.verify_dns = reinterpret_cast<dns *>(this);
            begin({});
            for (uint32_t i = 1; i <= limit; i++) {
                const string address = string(200, 'u') + std::to_string(i) + "@example.test";
                fake().directory[address] = {{i, 1 + i * spread, "", "", ""}};
                ASSERT_EQ(ask("RCPT TO:<" + address + "> ORCPT=rfc822;" + address), "250 2.1.5") << i;
            }
        }
    }
}

TEST_F(SmtpSend, NeitherAnAliasNorTheNullPathEscapesTheUsersLimits)
{
    connect();
    begin({"keep@example.test"}, "<>");
    data();
    EXPECT_EQ(parcels_of(mail(1)), "k@far.test | ");
    EXPECT_EQ(mail(1)->account, 1u);
    ASSERT_NE(mail(1)->limits, nullptr);
    EXPECT_EQ(mail(1)->limits->recipients_hour, 500u);
    EXPECT_EQ(mail(1)->message->flags, QUEUE_FLAG_NO_DSN);
}

TEST_F(SmtpSend, AUserMayWriteToHundredsWhoForward)
{
    std::vector<string> to;
    for (int i = 0; i < 500; i++) {
        to.push_back(std::to_string(i) + "@example.test");
        fake().directory[to.back()] = {{0, 0, "", "", std::to_string(i) + "@far.test", to.back()}};
    }
    connect();
    begin(to);
    data();
    string all;
    for (size_t i = 0; i < last().op->n_mails; i++) {
        all += parcels_of(mail(i));
    }
    EXPECT_EQ(std::count(all.begin(), all.end(), '@'), 500);
}

TEST_F(SmtpSend, MailFromOutsideIsQueuedForWhoeverForwardsIt)
{
    connect(smtp_proto);
    begin({"alice@example.test", "away@example.test", "keep@example.test"}, "<s@out.test>");
    EXPECT_EQ(ask("RCPT TO:<x@far.test>"), "550 5.7.1");
    data();
    EXPECT_EQ(last().op->n_wait, 1u) << "a full mailbox could not be reported";
    EXPECT_EQ(mail(0)->account + mail(0)->shard, 0u);
    EXPECT_EQ(mail(1)->account, 3u);
    EXPECT_EQ(mail(1)->shard, 20u);
    EXPECT_EQ(mail(1)->limits, nullptr);
    EXPECT_EQ(prefix_of(mail(1)), "Delivered-To: keep@example.test\r\n");
    EXPECT_EQ(mail(1)->message->flags, QUEUE_FLAG_FORWARDED | QUEUE_FLAG_NO_DSN);
    EXPECT_EQ(string(mail(1)->message->reverse_path).substr(0, 5), "SRS0=");
    EXPECT_STREQ(mail(1)->message->sender, "s@out.test");
}

TEST_F(SmtpSend, ALoopCostsOnlyTheForwardThatIsInIt)
{
    const string text = "Delivered-To: x@far.test\r\ndelivered-to:\r\n Away@example.test\r\n\r\n";
    connect(smtp_proto);
    for (size_t split = 0; split <= text.size(); split++) {
        begin({"away@example.test"});
        ASSERT_EQ(data(text, split), "554 5.4.6");
    }
    begin({"away@example.test", "keep@example.test"});
    EXPECT_EQ(data(text), "250 2.0.0");
    EXPECT_EQ(last().op->n_mails, 1u);
    EXPECT_EQ(parcels_of(mail()), "k@far.test | ");
    connect(lmtp_proto);
    begin({"away@example.test", "keep@example.test", "bob@example.test"});
    EXPECT_EQ(data(text), "554 5.4.6");
    EXPECT_EQ(sent.size(), 2u);
    EXPECT_EQ(deliveries, 1) << "bob has an answer of his own";
}

TEST_F(SmtpSend, WithoutMemoryAMessageIsQueuedOrDeferred)
{
    cfg.sent_copy = true;
    for (const struct conn_proto *proto : {&submission_proto, &smtp_proto}) {
        bool fired = true;
        for (uint64_t nth = 1; fired; nth++) {
            ASSERT_LT(nth, 1000u);
            sent.clear();
            connect(*proto);
            begin({"keep@example.test", "away@example.test"}, proto == &smtp_proto ? "<s@out.test>" : "<>");
            ASSERT_EQ(ask("DATA")[0], '3');
            mem_fail_nth(nth);
            string code = ask(MESSAGE + ".");
            fired = mem_fail_fired() != 0;
            mem_fail_nth(0);
            ASSERT_EQ(code[0], sent.empty() ? '4' : '2') << nth << " " << code;
        }
    }
}
