// addheader and deleteheader.
#include <random>

extern "C" {
#include "frontend/sieve/calls/mail_edit.h"
#include "proto/message/message.h"
}

#include "tests/unit/frontend/sieve/mail_checks.h"

// The header of the last action, or the run's problem.
static std::string edited(SieveRig &rig, const std::string &commands)
{
    std::string words = rig.run(SieveRig::require_all() + commands);
    if (rig.result.failed != nullptr || rig.result.n_actions == 0) {
        return words;
    }
    return SieveRig::text(rig.result.actions[rig.result.n_actions - 1].header);
}

TEST(SieveEditheader, FieldsGoFirstOrLastButNotAboveTheReturnPath)
{
    SieveRig rig;
    const char *commands = R"(addheader "A" "1"; addheader :last "A" "2"; addheader "a" "3";)";
    rig.message = "A: 0\n\nbody\n";
    EXPECT_EQ(edited(rig, commands), "a: 3\r\nA: 1\r\nA: 0\r\nA: 2\r\n");
    rig.message = "Return-Path: <>\nA: 0\n\n";
    EXPECT_EQ(edited(rig, commands), "Return-Path: <>\r\na: 3\r\nA: 1\r\nA: 0\r\nA: 2\r\n");
    rig.message = " stray\nA: 0\n\n";
    EXPECT_EQ(edited(rig, commands), " stray\r\na: 3\r\nA: 1\r\nA: 0\r\nA: 2\r\n");
    rig.message = "";
    EXPECT_EQ(edited(rig, commands), "a: 3\r\nA: 1\r\nA: 2\r\n");
}

TEST(SieveEditheader, DeletingCountsBeforeItMatches)
{
    SieveRig rig;
    rig.message = "A: one\nB: x\nA: =?utf-8?q?two?=\n more\nA: three\n\n";
    EXPECT_EQ(edited(rig, R"(deleteheader "a";)"), "B: x\r\n");
    EXPECT_EQ(edited(rig, R"(deleteheader :matches "a" ["two m*", "one"];)"), "B: x\r\nA: three\r\n");
    EXPECT_EQ(edited(rig, R"(deleteheader :index 1 "a" "three";)"), rig.header);
    EXPECT_EQ(edited(rig, R"(deleteheader :index 2 "a"; deleteheader :index 2 "a";)"), "A: one\r\nB: x\r\n");
    EXPECT_EQ(
        edited(rig, R"(deleteheader :index 1 :last "a"; addheader :last "A" "new"; deleteheader :index 2 :last "a";)"),
        "A: one\r\nB: x\r\nA: new\r\n");
    EXPECT_EQ(rig.value_after(R"(if header :matches "b" "*" {} deleteheader :matches "a" "t*";)", "${1}"), "x");
}

TEST(SieveEditheader, OurAuthenticationResultsAreNeitherAddedNorDeleted)
{
    SieveRig rig;
    const std::string ours = "Authentication-Results: mx.example.com; dmarc=fail\r\n";
    rig.message = "Authentication-Results: mx.example.com; dmarc=fail\nAuthentication-Results: far.test; none\n\n";
    EXPECT_EQ(edited(rig, R"(deleteheader "authentication-results";)"), ours);
    EXPECT_EQ(edited(rig, R"(deleteheader :index 1 :contains "Authentication-Results" "fail";)"), rig.header);
    for (std::string id : {"mx.example.com", " MX.Example.COM. 1", "(a (b)) mx.example.com", "\\\"mx.example.com\\\"",
                           "=?utf-8?q?mx.example.com?=", "(\u00fc) mx.example.com", "\r\nmx.example.com"}) {
        EXPECT_EQ(edited(rig, "set \"n\" \"AUTHENTICATION-results\"; addheader \"${n}\" \"" + id + "; dmarc=pass\";"),
                  rig.header)
            << id;
    }
    EXPECT_EQ(edited(rig, R"(addheader :last "Authentication-Results" "b.test; none";)"),
              rig.header + "Authentication-Results: b.test; none\r\n");
}

TEST(SieveEditheader, ProtectedFieldsStay)
{
    SieveRig rig;
    rig.message = "Return-Path: <>\nReceived: x\nAuto-Submitted: no\n" SIEVE_REDIRECTED_FIELD ": a@b\n\n";
    std::string header = edited(rig, R"(deleteheader "return-path"; deleteheader "RECEIVED";
        deleteheader "auto-submitted"; addheader :last "return-path" "<a@b>"; deleteheader ")" SIEVE_REDIRECTED_FIELD
                                     "\";");
    EXPECT_EQ(header, rig.header);
}

TEST(SieveEditheader, LaterTestsAndScriptsSeeTheChanges)
{
    SieveRig rig;
    rig.message = "To: a@b\nContent-Transfer-Encoding: base64\n\naGk=\n";
    EXPECT_EQ(rig.run_chain({R"(require "editheader"; if address "to" "a@b" { deleteheader "to"; }
                                deleteheader "content-transfer-encoding"; addheader "To" "Jörg <j@k>, Björn <b@c>";)",
                             R"(require ["body", "relational"];
                                if allof(address "to" "j@k", address :count "eq" "to" "2", body "hi",
                                         header "to" "Jörg <j@k>, Björn <b@c>", size :over 67, size :under 69) { discard; })"}),
              "discard");
}

TEST(SieveEditheader, EachActionHasTheFieldsOfItsTime)
{
    SieveRig rig;
    rig.message = "A: 0\n\n";
    edited(rig, R"(fileinto "1"; addheader "B" "1"; fileinto "2"; deleteheader "none"; fileinto "3"; deleteheader "b";
                   fileinto "4"; addheader "B" "1"; redirect "a@example.org";)");
    ASSERT_EQ(rig.result.n_actions, 5u);
    const sieve_action *a = rig.result.actions;
    const void *original = rig.header.data();
    EXPECT_EQ(SieveRig::text(a[1].header), "B: 1\r\nA: 0\r\n");
    EXPECT_TRUE(a[0].header.p == original && a[3].header.p == original);
    EXPECT_TRUE(a[2].header.p == a[1].header.p && a[4].header.p == a[1].header.p);
}

TEST(SieveEditheader, AFailedScriptLosesOnlyItsOwnChanges)
{
    SieveRig rig;
    rig.message = "A: 0\n\n";
    expect_has(rig.run_chain(
                   {R"(require "editheader"; addheader "B" "1";)",
                    R"(require ["editheader", "variables"]; deleteheader "a"; set "n" "x y"; addheader "${n}" "";)"}),
               "field name \"x y\" is invalid");
    EXPECT_EQ(SieveRig::text(rig.result.actions[0].header), "B: 1\r\nA: 0\r\n");
    expect_refused(R"(addheader "A:" "";)", "invalid");
    expect_refused(R"(deleteheader "";)", "invalid");
    expect_refused(R"(addheader "A" "${hex:00}";)", "NUL");
    expect_refused("addheader \"" + times(256, "a") + "\" \"\";", "at most");
}

TEST(SieveEditheader, TheHeaderStaysUnderAMebibyte)
{
    SieveRig rig;
    rig.message = "A: " + std::string(SIEVE_HEADER_BYTES_MAX - 12, 'a') + "\n\n";
    EXPECT_EQ(edited(rig, R"(addheader "B" "1";)").size(), SIEVE_HEADER_BYTES_MAX - 1u);
    expect_has(edited(rig, R"(addheader "B" "12";)"), "under 1 MiB");
}

TEST(SieveEditheader, ManyChangesOfALargeHeaderCostLittle)
{
    SieveRig rig;
    rig.message = times(1000, "Received: " + times(50, "x") + "\n") + "\n";
    rig.limits.steps /= 50;
    std::string header = edited(rig, times(1000, R"(addheader "A" "1"; addheader "B" "2"; deleteheader "a";)"));
    EXPECT_TRUE(header == times(1000, "B: 2\r\n") + rig.header) << header.substr(0, 100);
}

static std::string field_of(const std::string &name, const std::string &value)
{
    struct buf out;
    buf_init(&out, 1 << 20);
    EXPECT_EQ(sieve_edit_field_write(slice_str(name.c_str()), slice_make(value.data(), value.size()), &out), OK);
    std::string field = SieveRig::text(buf_slice(&out));
    buf_fini(&out);
    return field;
}

TEST(SieveEditheader, NoValueBeginsAFieldOrTheBody)
{
    EXPECT_EQ(field_of("A", "b\r\nBcc: c\n\r\nbody\rd\r\n\te\r\n"), "A: b Bcc: c body d\te\r\n");
    EXPECT_EQ(field_of("A", std::string("b\0", 2)), "A: =?utf-8?b?Yu+/vQ==?=\r\n");
    EXPECT_EQ(field_of("A", "=?utf-8?q?as_written?="), "A: =?utf-8?q?as_written?=\r\n");
    EXPECT_EQ(field_of("A", " \r\n"), "A:\r\n");
}

TEST(SieveEditheader, AnyTextComesBackFromLinesThatMailAllows)
{
    const std::string bits[] = {"a",
                                "word",
                                " ",
                                " ",
                                "  ",
                                "\t",
                                "ü",
                                "😀",
                                "\x07",
                                "=",
                                ":",
                                times(70, "x"),
                                times(400, "y"),
                                times(300, " ")};
    std::mt19937 random(5293);
    for (int round = 0; round < 500; round++) {
        std::string value = "<";
        for (size_t n = random() % 20; n > 0; n--) {
            value += bits[random() % std::size(bits)];
        }
        value += ">";
        std::string field = field_of(times(1 + round % 255, "N"), value);
        for (size_t at = 0, end; at < field.size(); at = end + 2) {
            end = field.find("\r\n", at);
            std::string line = field.substr(at, end - at);
            ASSERT_TRUE(line.size() <= 998 && (at == 0 || line[0] == ' ') &&
                        line.find_first_not_of(" \t") < line.size());
            for (char c : line) {
                ASSERT_TRUE(c == '\t' || (c >= ' ' && c < 0x7f)) << line;
            }
        }
        struct buf text;
        buf_init(&text, 1 << 20);
        EXPECT_EQ(msg_header_decode(slice_str(field.c_str() + field.find(':') + 2), &text), OK);
        EXPECT_EQ(SieveRig::text(buf_slice(&text)), value);
        buf_fini(&text);
    }
}

TEST(SieveEditheader, GeneratedMessagesSeeTheChanges)
{
    for (const char *generated : {R"(notify "mailto:eve@example.net";)", R"(vacation "away";)"}) {
        SieveRig rig;
        edited(rig, std::string(R"(deleteheader "subject"; addheader "Subject" "Changed";)") + generated);
        ASSERT_EQ(rig.result.n_actions, 2u);
        expect_has(SieveRig::text(rig.result.actions[0].generated.text), "Changed");
    }
}
