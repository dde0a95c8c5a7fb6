// vacation, notify and the notices, through scripts.
#include <gtest/gtest.h>

#include <random>

extern "C" {
#include "frontend/sieve/sieve_notice.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
}

#include "tests/unit/frontend/sieve/sieve_rig.h"

namespace
{

const std::string kReplied = "vacation ann@example.org; implicit keep";

struct slice bytes_of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

bool has(const std::string &text, const std::string &part)
{
    return text.find(part) != std::string::npos;
}

// The decoded values of the fields with this name, with "|" between them. Without a name, the names of all.
std::string fields_of(struct slice generated, const char *wanted)
{
    std::string found;
    struct slice name, value, line;
    while (msg_header_next(&generated, &name, &value, &line)) {
        SCOPED_BUF(decoded, 1 << 20);
        EXPECT_EQ(OK, msg_header_decode(wanted == nullptr ? name : slice_trim(value), &decoded));
        if (wanted == nullptr || slice_ieq_str(name, wanted)) {
            found += (found.empty() ? "" : "|") + SieveRig::text(buf_slice(&decoded));
        }
    }
    return found;
}

void expect_seven_bit(const std::string &text)
{
    size_t column = 0;
    for (size_t i = 0; i < text.size(); i++) {
        bool is_end = text.compare(i, 2, "\r\n") == 0;
        ASSERT_TRUE(is_end || text[i] == '\t' || (text[i] >= ' ' && text[i] < 0x7f)) << text;
        column = is_end ? 0 : column + 1;
        i += is_end;
        ASSERT_GE(998u, column);
    }
    EXPECT_EQ(0u, column);
}

class Generated : public testing::Test, public SieveRig
{
  protected:
    std::string go(const std::string &commands)
    {
        return run(require_all() + commands);
    }

    static std::string refusal_of(const std::string &commands)
    {
        return problem_of(require_all() + commands);
    }

    const sieve_generated &generated(uint32_t action = 0) const
    {
        return result.actions[action].generated;
    }

    std::string field(const char *name, uint32_t action = 0) const
    {
        return fields_of(generated(action).text, name);
    }

    std::string generated_body() const
    {
        std::string all = text(generated().text);
        return all.substr(all.find("\r\n\r\n") + 4);
    }

    // What the trace says of a vacation that does not reply.
    std::string why_not(const std::string &tags = "")
    {
        tracing = true;
        std::string actions = go("vacation " + tags + " \"Away\";");
        size_t at = trace.find("no reply: ");
        if (at == std::string::npos) {
            return actions;
        }
        EXPECT_EQ("implicit keep", actions);
        return trace.substr(at + 10, trace.find('\n', at) - at - 10);
    }

    std::string dup_record_of(const std::string &commands)
    {
        EXPECT_TRUE(has(go(commands), "vacation "));
        return text(generated().once.key);
    }
};

/* --- vacation --- */

TEST_F(Generated, a_reply_is_automatic_and_in_the_thread_and_cannot_bounce)
{
    message = "Message-ID: <c@x>\nReferences: <a@x>\n <bad id> <b@x>\n" + message;
    ASSERT_EQ(kReplied, go("vacation \"Zurück am 3.\";"));
    EXPECT_STREQ("", generated().reverse_path);
    EXPECT_STREQ("bob@example.com", generated().author);
    EXPECT_EQ(nullptr, generated().fcc);
    EXPECT_EQ("<bob@example.com>", field("From"));
    EXPECT_EQ("\"Ann\" <ann@example.org>", field("To"));
    EXPECT_EQ("Auto: Lunch today", field("Subject"));
    EXPECT_EQ("auto-replied", field("Auto-Submitted"));
    EXPECT_EQ("Tue, 14 Nov 2023 22:13:20 +0000", field("Date"));
    EXPECT_EQ("<c@x>", field("In-Reply-To"));
    EXPECT_EQ("<a@x> <b@x> <c@x>", field("References"));
    EXPECT_EQ("Zur=C3=BCck am 3.\r\n", generated_body());
}

TEST_F(Generated, of_a_long_thread_the_first_id_and_the_last_ones_stay)
{
    std::string ids;
    for (int i = 0; i < 5000; i++) {
        ids += " <" + std::to_string(i) + "@x>\n";
    }
    message = "Message-ID: <new@x>\nReferences:" + ids + message;
    ASSERT_EQ(kReplied, go("vacation \"Away\";"));
    EXPECT_EQ(0u, field("References").find("<0@x> <4981@x> "));
    EXPECT_TRUE(has(field("References"), " <4999@x> <new@x>"));
}

TEST_F(Generated, programs_and_null_senders_get_no_reply)
{
    for (const char *sender : {"MAILER-DAEMON@x.org", "owner-cats@x.org", "cats-request@x.org", "No-Reply@x.org",
                               "noreply+7@x.org", "cats-bounces+bob=example.com@x.org", "bounce-12-bob@x.org",
                               "prvs=0123abcdef=noreply@x.org", "SRS0=hash=TT=x.org=noreply@forwarder.org",
                               "SRS0+hash=TT=x.org=noreply@forwarder.org", "btv1==1a==noreply@x.org"}) {
        facts.from = sender;
        EXPECT_EQ("the sender is the address of a program", why_not()) << sender;
    }
    for (const char *sender : {"", "nobody"}) {
        facts.from = sender;
        EXPECT_EQ("the message has no sender to reply to", why_not());
    }
    for (std::string sender : {"postmaster@x.org", "bouncer@x.org", "homeowner@x.org", "SRS0=h=TT=x.org=ann@f.org"}) {
        facts.from = sender.c_str();
        EXPECT_EQ("vacation " + sender + "; implicit keep", why_not());
    }
}

TEST_F(Generated, lists_automatic_mail_and_junk_get_no_reply)
{
    const std::string personal_mail = message;
    const char *const cases[][2] = {{"List-Id: <cats.x.org>", "mailing list"},
                                    {"list-unsubscribe: <mailto:x@x.org>", "mailing list"},
                                    {"Precedence: Bulk", "Precedence"},
                                    {"Auto-Submitted: auto-generated", "Auto-Submitted"},
                                    {"Auto-Submitted: no\nAuto-Submitted: auto-replied", "Auto-Submitted"},
                                    {"X-Auto-Response-Suppress: DR, OOF", "X-Auto-Response-Suppress"},
                                    {"Auto-Submitted: (a person) No; x=y", "vacation ann"},
                                    {"Precedence: first-class\nX-Auto-Response-Suppress: DR", "vacation ann"}};
    for (const auto &c : cases) {
        message = c[0] + ("\n" + personal_mail);
        EXPECT_TRUE(has(why_not(), c[1])) << c[0];
    }
    facts.junk = true;
    EXPECT_EQ("the message is junk", why_not());
}

TEST_F(Generated, the_owner_gets_no_reply_by_any_address)
{
    identities.insert("chief@example.com");
    for (const char *sender : {"BOB@example.com", "chief@example.com", "bob@home.example"}) {
        facts.from = sender;
        EXPECT_EQ("the sender is the owner", why_not(":addresses \"bob@home.example\"")) << sender;
    }
}

TEST_F(Generated, only_mail_that_names_the_owner_gets_a_reply)
{
    const std::string unnamed = "none of the owner's addresses is in To, Cc or Bcc";
    message = "To: all@example.com\nReply-To: bob@example.com\n\n";
    EXPECT_EQ(unnamed, why_not());
    facts.to = "all@example.com";
    EXPECT_EQ(unnamed, why_not()) << "an alias that the owner may not send from";
    EXPECT_EQ(kReplied, why_not(":addresses [\"\", \"ALL@example.com\"]"));
    EXPECT_EQ("<bob@example.com>", field("From"));
    EXPECT_EQ("Automated reply", field("Subject"));
    identities.insert("all@example.com");
    EXPECT_EQ(kReplied, why_not());
    EXPECT_EQ("<all@example.com>", field("From"));
    message = "To: x@y\nResent-Cc: team: a@b, Bob <Bob@Example.COM>;\n\n";
    EXPECT_EQ(kReplied, why_not());
    message = "To: bob@xn--kln-sna.example\n\n";
    EXPECT_EQ(kReplied, why_not(":addresses \"bob@köln.example\""));
}

TEST_F(Generated, the_host_is_asked_about_the_first_recipients_only)
{
    std::string others;
    for (int i = 0; i < 500; i++) {
        others += "r" + std::to_string(i) + "@example.com,\n ";
    }
    identities.insert("chief@example.com");
    message = "To: " + others + "chief@example.com\n\n";
    EXPECT_TRUE(has(why_not(), "none of the owner's"));
    message = "To: " + others + "bob@example.com\n\n";
    EXPECT_EQ(kReplied, why_not());
}

TEST_F(Generated, a_sender_gets_each_reply_once)
{
    const std::string quoting = "if header :matches \"subject\" \"*\" { vacation :subject \"Re: ${1}\" \"On ${1}\"; }";
    const std::string dup_record = dup_record_of("vacation \"Away\";");
    EXPECT_NE(dup_record, dup_record_of("vacation \"Ill\";"));
    EXPECT_NE(dup_record, dup_record_of("vacation :subject \"\" \"Away\";"));
    EXPECT_NE(dup_record_of("vacation :subject \"a@b\" \"Away\";"), dup_record_of("vacation :from \"a@b\" \"Away\";"));
    EXPECT_EQ(dup_record_of("vacation :handle \"h\" \"Away\";"), dup_record_of("vacation :handle \"h\" \"Ill\";"));
    const std::string before = dup_record_of(quoting);
    message = "To: bob@example.com\nSubject: Dinner\n\n";
    EXPECT_EQ(before, dup_record_of(quoting));
    dup_records.insert(dup_record);
    for (const char *sender :
         {"ann@example.org", "Ann@EXAMPLE.org", "prvs=0123abcdef=ann@example.org", "btv1==123abc==ann@example.org",
          "msprvs1=19abcDEF=ann@example.org", "SRS0=h=TT=example.org=ann@f.org", "srs0+h=TT=example.org=ann@g.org",
          "SRS0-h=TT=example.org=prvs=0123abcdef=ann@f.org", "SRS1=i=f.org==h=TT=example.org=ann@g.org",
          "SRS1+i=f.org=+h=TT=example.org=ann@g.org", "bounces+SRS=h=TT=example.org=ann@f.org"}) {
        facts.from = sender;
        EXPECT_EQ("the sender has had this reply lately", why_not()) << sender;
    }
    EXPECT_TRUE(has(why_not(":seconds 0"), "vacation "));
    facts.from = "carl@example.org";
    EXPECT_EQ("vacation carl@example.org; implicit keep", why_not());
}

TEST_F(Generated, the_period_has_bounds)
{
    const std::pair<const char *, uint32_t> cases[] = {{"", 7 * 86400},          {":days 0", 86400},
                                                       {":days 30", 30 * 86400}, {":days 2G", 365 * 86400},
                                                       {":seconds 90", 90},      {":seconds 0", 0}};
    for (const auto &c : cases) {
        ASSERT_EQ(kReplied, why_not(c.first));
        EXPECT_EQ(c.second, generated().once.seconds) << c.first;
    }
    EXPECT_NE("", refusal_of("vacation :days 1 :seconds 1 \"Away\";"));
    EXPECT_NE("", problem_of("require \"vacation\"; vacation :seconds 1 \"Away\";"));
}

TEST_F(Generated, an_author_whom_the_owner_may_not_use_gives_way_to_the_owner)
{
    ASSERT_EQ(kReplied, why_not(":from \"Bób <chief@example.com>\""));
    EXPECT_EQ("Bób <bob@example.com>", field("From"));
    EXPECT_STREQ("bob@example.com", generated().author);
    identities.insert("chief@example.com");
    ASSERT_EQ(kReplied, why_not(":from \"Bób <chief@example.com>\""));
    EXPECT_EQ("Bób <chief@example.com>", field("From"));
    EXPECT_STREQ("chief@example.com", generated().author);
    EXPECT_TRUE(has(refusal_of("vacation :from \"Bob\" \"Away\";"), ":from is not a mail address"));
    EXPECT_TRUE(has(go("set \"f\" \"Bob\"; vacation :from \"${f}\" \"Away\";"), ":from is not a mail address"));
}

TEST_F(Generated, only_utf8_before_the_at_sign_makes_a_message_8_bit)
{
    facts.from = "ann@köln.example";
    ASSERT_TRUE(has(why_not(), "vacation "));
    EXPECT_EQ("<ann@xn--kln-sna.example>", field("To"));
    facts.from = "änn@example.org";
    ASSERT_TRUE(has(why_not(), "vacation "));
    EXPECT_TRUE(has(text(generated().text), "To: <änn@example.org>\r\n"));
}

TEST_F(Generated, a_mime_entity_gives_only_its_content_fields)
{
    ASSERT_EQ(kReplied, go("vacation :mime \"From: boss@x.org\nContent-Type: text/html;\n charset=utf-8\rBcc: a@b\n"
                           "Content-Transfer-Encoding: 8bit\n\n<b>ä</b>\";"));
    EXPECT_EQ("<bob@example.com>", field("From"));
    EXPECT_EQ("", field("Bcc"));
    EXPECT_EQ("text/html; charset=utf-8", field("Content-Type"));
    EXPECT_EQ("quoted-printable", field("Content-Transfer-Encoding"));
    EXPECT_EQ("<b>=C3=A4</b>\r\n", generated_body());
    ASSERT_EQ(kReplied, go("vacation :mime \"Content-Type: multipart/mixed; boundary=b\n\n--b\n\nä\n--b--\n\";"));
    EXPECT_EQ("8bit", field("Content-Transfer-Encoding"));
    EXPECT_EQ("--b\r\n\r\nä\r\n--b--\r\n", generated_body());
    ASSERT_EQ(kReplied, go("vacation :mime \"Content-Transfer-Encoding: base64\n\nw6Q=\";"));
    EXPECT_EQ("base64", field("Content-Transfer-Encoding"));
    EXPECT_EQ("w6Q=\r\n", generated_body());
}

TEST_F(Generated, a_mime_text_without_fields_is_plain_text)
{
    for (const std::string text : {"I am away.", "Note: I am away."}) {
        ASSERT_EQ(kReplied, go("vacation :mime \"" + text + "\";"));
        std::string generated = SieveRig::text(result.actions[0].generated.text);
        EXPECT_TRUE(has(generated, "Content-Type: text/plain; charset=utf-8\r\n")) << generated;
        EXPECT_TRUE(has(generated, "\r\n\r\n" + text + "\r\n")) << generated;
    }
}

TEST_F(Generated, a_mime_entity_that_smtp_cannot_carry_is_refused)
{
    EXPECT_TRUE(has(refusal_of("vacation :mime \"Content-Description: ä\n\nx\";"), "ASCII"));
    EXPECT_TRUE(
        has(refusal_of("vacation :mime \"Content-Type: multipart/mixed\n\n" + std::string(999, 'x') + "\";"), "998"));
}

TEST_F(Generated, fcc_asks_for_a_copy)
{
    ASSERT_EQ(kReplied, why_not(":fcc \"Sent\" :create :flags \"\\\\Seen\""));
    ASSERT_NE(nullptr, generated().fcc);
    EXPECT_STREQ("Sent", generated().fcc->mailbox);
    EXPECT_STREQ("\\Seen", generated().fcc->flags);
    EXPECT_TRUE(generated().fcc->create);
    mailboxes.push_back({"Gesendet", "", "\\Sent"});
    ASSERT_EQ("notify a@b; implicit keep", go("notify :fcc \"Sent\" :specialuse \"\\\\Sent\" \"mailto:a@b\";"));
    EXPECT_STREQ("Gesendet", generated().fcc->mailbox);
    EXPECT_TRUE(has(refusal_of("vacation :create \"Away\";"), ":create needs :fcc"));
    EXPECT_NE("", problem_of("require \"vacation\"; vacation :fcc \"Sent\" \"Away\";"));
}

TEST_F(Generated, an_error_of_the_host_ends_the_run)
{
    host_error = ERR_UNAVAILABLE;
    EXPECT_EQ("ERR_UNAVAILABLE", go("vacation \"Away\";"));
    EXPECT_EQ("ERR_UNAVAILABLE", go("notify :from \"chief@example.com\" \"mailto:a@b\";"));
}

/* --- notify --- */

TEST_F(Generated, a_notification_follows_its_uri)
{
    ASSERT_EQ("notify a@x b@x c@x d@x; implicit keep",
              go("notify :importance \"1\" "
                 "\"MAILTO:a@x?to=%22B,%20b%22%20%3Cb@x%3E&cc=c@x,a@x&bcc=d@x&subject=Gr%C3%BC%C3%9Fe"
                 "&body=one%0D%0Atwo&X-Tag=7&from=boss@x&auto-submitted=no&received=x&message-id=x\";"));
    EXPECT_EQ("<a@x>, \"B, b\" <b@x>", field("To"));
    EXPECT_EQ("<c@x>", field("Cc"));
    EXPECT_FALSE(has(text(generated().text), "d@x"));
    EXPECT_EQ("Grüße", field("Subject"));
    EXPECT_EQ("7", field("X-Tag"));
    EXPECT_EQ("High", field("Importance"));
    EXPECT_EQ("<bob@example.com>", field("From"));
    EXPECT_EQ("auto-notified; owner-email=\"bob@example.com\"", field("Auto-Submitted"));
    EXPECT_EQ("", field("Received"));
    EXPECT_EQ("one\r\ntwo\r\n", generated_body());
}

TEST_F(Generated, a_notification_tells_of_the_message_unless_the_script_has_a_text)
{
    ASSERT_EQ("notify a@x; implicit keep", go("notify \"mailto:a@x\";"));
    EXPECT_EQ("Lunch today", field("Subject"));
    EXPECT_TRUE(has(generated_body(), "From: Ann <ann@example.org>\r\n"));
    ASSERT_EQ("notify a@x; implicit keep", go("addheader \"Subject\" \"Edited\"; notify \"mailto:a@x\";"));
    EXPECT_EQ("Edited", field("Subject"));
    ASSERT_EQ("notify a@x; implicit keep", go("notify :message \"Look\" \"mailto:a@x?subject=no\";"));
    EXPECT_EQ("Look", field("Subject"));
    EXPECT_FALSE(has(text(generated().text), "Lunch"));
}

TEST_F(Generated, notifications_cannot_loop)
{
    ASSERT_EQ("notify a@x; implicit keep", go("notify \"mailto:a@x\";"));
    EXPECT_STREQ("bob@example.com", generated().reverse_path);
    const std::string notification = text(generated().text);
    facts.from = "";
    ASSERT_EQ("notify a@x; implicit keep", go("notify \"mailto:a@x\";"));
    EXPECT_STREQ("", generated().reverse_path);
    message = notification;
    EXPECT_EQ("implicit keep", go("deleteheader \"Auto-Submitted\"; notify \"mailto:a@x\";"));
}

TEST_F(Generated, an_address_is_notified_once_and_their_number_is_bounded)
{
    ASSERT_EQ("notify a@x; notify b@x; implicit keep",
              go("notify \"mailto:a@x\"; notify \"mailto:A@x\"; notify \"mailto:a@x,b@x\";"));
    EXPECT_NE(field("Message-ID", 0), field("Message-ID", 1));
    EXPECT_EQ("", refusal_of("notify \"mailto:1@x,2@x,3@x,4@x?cc=5@x,6@x,7@x,8@x\";"));
    EXPECT_TRUE(has(refusal_of("notify \"mailto:1@x,2@x,3@x,4@x?cc=5@x,6@x,7@x,8@x&bcc=9@x\";"), "more than 8"));
    limits.notifications = 1;
    EXPECT_TRUE(has(go("notify \"mailto:a@x\"; notify \"mailto:b@x\";"), "too many notifications"));
}

TEST_F(Generated, wrong_arguments_of_notify_are_refused)
{
    for (std::string uri : {"mailto:a", "mailto:a@x?subject", "mailto:a@x?subject=a b", "mailto:a@x?body=%4",
                            "mailto:a@x?a%0Ab=c", "mailto:a%0D%0A.b@x", "mailto:a@x?cc=b"}) {
        EXPECT_TRUE(has(refusal_of("notify \"" + uri + "\";"), "cannot notify")) << uri;
        EXPECT_FALSE(holds("valid_notify_method [\"mailto:a@x\", \"" + uri + "\"]")) << uri;
    }
    EXPECT_TRUE(has(refusal_of("notify \"mailto:\";"), "no recipient"));
    EXPECT_TRUE(has(refusal_of("notify :importance \"4\" \"mailto:a@x\";"), ":importance"));
    EXPECT_TRUE(has(go("set \"i\" \"4\"; notify :importance \"${i}\" \"mailto:a@x\";"), ":importance"));
    EXPECT_TRUE(has(refusal_of("notify :options [\"a.b=c\", \"-d=e\"] \"mailto:a@x\";"), "\"-d=e\""));
}

TEST_F(Generated, a_script_can_ask_which_methods_there_are)
{
    EXPECT_TRUE(holds("valid_notify_method [\"mailto:\", \"mailto:a@x?subject=x\"]"));
    EXPECT_EQ("implicit keep", go("if valid_notify_method \"tel:1\" { notify \"tel:1\"; }"));
    EXPECT_TRUE(has(go("notify \"tel:1\";"), "only \"mailto:\" is supported"));
    EXPECT_TRUE(holds("notify_method_capability \"mailto:a@x\" \"Online\" \"maybe\""));
    EXPECT_TRUE(holds("notify_method_capability \"mailto:a@x\" \"fcc\" \"yes\""));
    EXPECT_FALSE(holds("notify_method_capability :matches \"mailto:a@x\" \"colour\" \"*\""));
    EXPECT_FALSE(holds("notify_method_capability :matches \"tel:1\" \"online\" \"*\""));
}

/* --- notices --- */

class Notices : public Generated
{
  protected:
    sieve_generated notice = {};

    enum err refuse()
    {
        sieve_message seen = {bytes_of(header), 0, true, nullptr, nullptr};
        return sieve_notice_refusal(&facts, &seen, &result.actions[0], &memory, &notice);
    }

    enum err tell_problem()
    {
        sieve_message seen = {bytes_of(header), 0, true, nullptr, nullptr};
        return sieve_notice_problem(&facts, &seen, result.failed, &result.problem, {}, &memory, &notice);
    }
};

TEST_F(Notices, a_refusal_returns_the_reason_and_the_header_as_it_came)
{
    message = "Message-ID: <m@x>\nX-Note: ä\n--=_refusal--\n" + message;
    facts.to = "sales@example.com";
    ASSERT_EQ("reject Nö", go("addheader \"X-Private\" \"1\"; reject \"Nö\";"));
    ASSERT_EQ(OK, refuse());
    const std::string all = text(notice.text);
    expect_seven_bit(all);
    EXPECT_STREQ("", notice.reverse_path);
    ASSERT_EQ(1u, notice.n_to);
    EXPECT_STREQ("ann@example.org", notice.to[0]);
    EXPECT_EQ("<sales@example.com>", fields_of(notice.text, "From"));
    for (const char *part : {"report-type=disposition-notification", "\r\nN=C3=B6\r\n", "\r\nX-Note: =C3=A4\r\n",
                             "\r\nFinal-Recipient: rfc822; sales@example.com\r\nOriginal-Message-ID: <m@x>\r\n"
                             "Disposition: automatic-action/MDN-sent-automatically; deleted\r\n"}) {
        EXPECT_TRUE(has(all, part)) << part;
    }
    EXPECT_FALSE(has(all, "Hello") || has(all, "X-Private"));
    EXPECT_EQ(all.find("--=_refusal--"), all.size() - strlen("--=_refusal--\r\n"));
    facts.from = "";
    EXPECT_EQ(ERR_NOTFOUND, refuse());
}

TEST_F(Notices, a_problem_is_told_once_whatever_the_message_puts_into_its_text)
{
    const std::string script = "if header :matches \"subject\" \"*\" {\nredirect \"${1}\"; }";
    ASSERT_TRUE(has(go(script), "problem 2"));
    ASSERT_EQ(OK, tell_problem());
    const std::string key = text(notice.once.key);
    for (const char *part : {"Script: main\r\n", "Line: 2, column", "Subject: Lunch today\r\n", "was kept"}) {
        EXPECT_TRUE(has(text(notice.text), part)) << part;
    }
    EXPECT_EQ(0u, notice.n_to);
    EXPECT_EQ(nullptr, notice.fcc->mailbox);
    message = "Subject: Dinner\n\n";
    ASSERT_TRUE(has(go(script), "problem 2"));
    ASSERT_EQ(OK, tell_problem());
    EXPECT_EQ(key, text(notice.once.key));
    ASSERT_TRUE(has(go(script + " keep;"), "problem 2"));
    ASSERT_EQ(OK, tell_problem());
    EXPECT_NE(key, text(notice.once.key));
}

/* --- all generated messages --- */

const char kQuotingScript[] =
    "if header :matches \"subject\" \"*\" { set \"s\" \"${1}\"; set :encodeurl \"u\" \"${1}\"; }"
    "vacation :subject \"${s}.\" :from \"Bób <bob@example.com>\" :fcc \"Sent\" \"${s}\";"
    "notify :message \"${s}.\" \"mailto:a@köln.example?x-a=${u}&body=${u}\";";

TEST_F(Notices, no_text_of_a_stranger_makes_a_field)
{
    const char *const pieces[] = {"=0D=0ABcc:_x@y", "=0A", "=0D", "=00", "=FF", "=C3=A4", "_", "=3D=3F", "=22", "word"};
    const std::string program = program_of(require_all() + kQuotingScript);
    std::mt19937 rng(3);
    std::string names[3];
    for (int round = 0; round < 150; round++) {
        std::string evil = "=?utf-8?q?";
        for (size_t n = rng() % (round % 2 == 0 ? 300 : 2) + 1; n > 0; n--) { // short ones are often ASCII
            evil += pieces[rng() % std::size(pieces)];
        }
        evil += "?=";
        message = "From: " + evil + " <ann@example.org>\nTo: bob@example.com\nSubject: " + evil +
                  "\nMessage-ID: <a\rBcc:x> <m@x>\nReferences: <\xff> <" + std::string(2000, 'x') + ">\n\n";
        ASSERT_EQ("vacation ann@example.org; notify a@köln.example; implicit keep", run_programs({program}));
        ASSERT_EQ(OK, refuse());
        const struct slice notifications[] = {generated(0).text, generated(1).text, notice.text};
        for (size_t i = 0; i < std::size(notifications); i++) {
            names[i] = round == 0 ? fields_of(notifications[i], nullptr) : names[i];
            ASSERT_EQ(names[i], fields_of(notifications[i], nullptr));
            ASSERT_FALSE(has(names[i], "Bcc"));
            expect_seven_bit(text(notifications[i]));
        }
    }
}

TEST_F(Notices, without_memory_the_message_is_kept_and_no_message_is_cut_short)
{
    const std::string program = program_of(require_all() + kQuotingScript);
    const std::string whole = run_programs({program});
    ASSERT_EQ(OK, refuse());
    const std::string notifications = text(generated(0).text) + text(generated(1).text) + text(notice.text);
    uint64_t nth = 0;
    for (bool fired = true; fired;) {
        mem_fail_nth(++nth);
        std::string actions = run_programs({program});
        if (actions == whole && refuse() == OK) {
            EXPECT_EQ(notifications, text(generated(0).text) + text(generated(1).text) + text(notice.text)) << nth;
        } else if (actions != whole && actions != "ERR_NOMEM") {
            EXPECT_TRUE(has(actions, "too much memory") && result.n_actions == 1) << nth << ": " << actions;
        }
        fired = mem_fail_fired();
        mem_fail_nth(0);
    }
    EXPECT_LT(20u, nth);
}

} // namespace
