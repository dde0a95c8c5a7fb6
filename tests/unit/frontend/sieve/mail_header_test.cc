// The tests that look at fields and at the envelope.
extern "C" {
#include "frontend/sieve/mail/mail_address.h"
}

#include "tests/unit/frontend/sieve/mail_checks.h"

TEST(SieveHeader, ValuesAreUnfoldedDecodedAndTrimmed)
{
    SieveRig rig;
    rig.message = "Subject:  =?iso-8859-1?q?Gr=FC?=\n =?utf-8?b?w59l?= aus\n\tKöln \nX-Old : gap\nX-Empty:\n"
                  "X-Latin: caf\xe9 noir\nno field\n\nX-Body: no\n";
    expect_true(rig, {"header :is \"SUBJECT\" \"Grüße aus Köln\"", R"(header :is "x-old" "gap")",
                      R"(header :is "x-empty" "")", "header :is \"x-latin\" \"caf\xef\xbf\xbd noir\"",
                      R"(exists ["x-empty", "subject"])"});
    expect_false(rig, {R"(header :contains "x-none" "")", R"(header :contains "subject:" "")", R"(exists "")",
                       R"(exists "x-body")", R"(exists ["subject", "x-none"])", R"(exists "no field")"});
}

TEST(SieveHeader, OnlyATabAtAFoldBecomesASpace)
{
    SieveRig rig;
    rig.message = "Subject: a\tb\n\tc\n\t\td\n =?utf-8?q?=0A=09e?=\n\n";
    EXPECT_EQ(rig.value_after(R"(if header :matches "subject" "*" {})", "${1}"), "a\tb c \td \n\te");
}

TEST(SieveHeader, ValuesAreComparedAsTheyAreReadButAddressesAreNot)
{
    SieveRig rig;
    rig.message = "Subject: Bu\u0308ro  \n   report\u00a0no. 1\nX-Composed: Büro\nFrom: bo\u200bss@example.org\n\n";
    expect_true(rig, {R"(header :is "subject" "Büro report no. 1")", R"(header :contains "subject" "ro  report")",
                      R"(header :is "x-composed" "Bu${unicode:308}ro")", R"(header :regex "subject" "^Büro rep")",
                      R"(header :contains "subject" "     ")"});
    expect_false(rig, {R"(header :comparator "i;octet" :contains "subject" "Büro")",
                       R"(header :contains "subject" "      ")", R"(address "from" "boss@example.org")"});
    EXPECT_EQ(rig.value_after(R"(if header :matches "subject" "Büro * no. ?" {})", "${1}${2}"), "report1");
}

TEST(SieveHeader, TheBudgetGrowsWithTheHeader)
{
    SieveRig rig;
    rig.message = "To: " + std::string(900000, 'x') + "\n\n";
    rig.limits.steps = 5000000;
    EXPECT_EQ(rig.run(times(3, R"(if header :contains "to" "y" {})")), "implicit keep");
}

TEST(SieveHeader, AnIndexCountsThroughTheNamesInTheirOrder)
{
    SieveRig rig;
    rig.message = "B: b1\nA: a1\nB: b2\nA: a2\n\n";
    auto chosen = [&](const std::string &index) {
        return rig.value_after("if header :matches " + index + R"( ["a", "none", "b"] "*" {})", "${1}");
    };
    std::string forwards, backwards;
    for (const char *n : {"1", "2", "3", "4", "5", "4G"}) {
        forwards += chosen(std::string(":index ") + n) + ",";
        backwards += chosen(std::string(":last :index ") + n) + ",";
    }
    EXPECT_EQ(forwards, "a1,a2,b1,b2,,,");
    EXPECT_EQ(backwards, "b2,b1,a2,a1,,,");
    expect_true(rig, {R"(header :count "eq" ["a", "b"] "4")", R"(header :count "eq" :index 2 ["a", "b"] "1")"});
    expect_refused(R"(if header :index 0 "a" "" {})", "counted from 1");
    expect_refused(R"(if header :last "a" "" {})", "index");
}

TEST(SieveHeader, SizeIsNeitherOverNorUnderItself)
{
    SieveRig rig;
    rig.message = "A: b\n\nc\n";
    expect_true(rig, {"size :over 10", "size :under 12"});
    expect_false(rig, {"size :over 11", "size :under 11"});
    rig.message = "A: b\n";
    expect_true(rig, {"size :over 5", "size :under 7"});
    expect_refused("if size 5 {}", ":over or :under");
}

TEST(SieveHeader, QuestionsAboutFieldsDoNotReadTheBody)
{
    SieveRig rig;
    rig.host_error = ERR_IO;
    expect_true(rig, {R"(allof(header :mime :contains "subject" "lunch", address :domain "from" "example.org",
                               exists :mime "to", size :over 1, not date "date" "year" "2020"))"});
    EXPECT_EQ(rig.run(R"(require "body"; if body :contains "x" {})"), "ERR_IO");
    EXPECT_EQ(rig.run(R"(require "mime"; if exists :mime :anychild "x" {})"), "ERR_IO");
}

TEST(SieveHeader, FiveThousandTestsOnAThousandFieldsTakeLittleOfTheBudget)
{
    SieveRig rig;
    std::string script;
    rig.message = "From: =?utf-8?q?Ann?= <ann@example.org>\n";
    for (int i = 0; i < 1000; i++) {
        rig.message += "X-Field-" + std::to_string(i) + ": =?utf-8?q?value?= " + std::to_string(i) + "\n";
    }
    for (int i = 0; i < 2500; i++) {
        script += "if header :contains \"x-field-" + std::to_string(i) + "\" \"other\" { stop; }\n";
        script += "if address \"from\" \"a" + std::to_string(i) + "@example.org\" { stop; }\n";
    }
    rig.limits.steps /= 20;
    rig.arena_bytes /= 20;
    EXPECT_EQ(rig.run(script + R"(if header "x-field-999" "value 999" { discard; })"), "discard");
}

TEST(SieveHeader, WalkingOverManyFieldsIsCharged)
{
    SieveRig rig;
    rig.message = times(5000, "A: b\n");
    rig.limits.steps = 2000000;
    std::string test = R"(if header :index 1 :last "a" "c" {})";
    EXPECT_EQ(rig.run("require \"index\";" + test), "implicit keep");
    expect_has(rig.run("require \"index\";" + times(100, test)), "takes too long");
}

TEST(SieveHeader, EachChangeOfTheConverterIsCharged)
{
    SieveRig rig;
    rig.limits.steps = 2000000;
    const char *script = R"(if header :contains "subject" "aa" { discard; })";
    rig.message = "Subject: " + times(200, "=?koi8-r?q?a?=") + "\n\n";
    EXPECT_EQ(rig.run(script), "discard");
    rig.message = "Subject: " + times(100, "=?koi8-r?q?a?==?big5?q?a?=") + "\n\n";
    expect_has(rig.run(script), "takes too long");
}

TEST(SieveHeader, AFloodOfCharsetsStaysEncodedAndEndsNoScript)
{
    SieveRig rig;
    const std::string words = "=?koi8-r?q?a?==?big5?q?a?=";
    for (const std::string &flood :
         {"Subject: " + times(7000, words) + "\n", times(7000, "Subject: " + words + "\n")}) {
        rig.message = flood + "Subject: =?utf-8?q?l=61st?=\n\n";
        expect_true(rig, {R"(header :is "subject" "last")", R"(header :contains "subject" "=?big5?")"});
    }
}

TEST(SieveHeader, AFloodOfLinesEndsNoScriptAndStaysInTheHeader)
{
    SieveRig rig;
    rig.message = "A: first\n" + times(340000, "x\n") + "B: last\n\n";
    EXPECT_EQ(
        rig.run(R"(require "editheader"; if not address "to" "x" { deleteheader "a"; addheader :last "C" "d"; })"),
        "implicit keep");
    EXPECT_TRUE(SieveRig::text(rig.result.actions[0].header) == times(340000, "x\r\n") + "B: last\r\nC: d\r\n");
}

TEST(SieveAddress, OnlyAddressesCountAndNotTheirNames)
{
    SieveRig rig;
    rig.message = "To: \"Doe, Jo\" <jo(x)@A.example>, team: al@b.example (Al),\n \"b c\"@c.example;, nobody:;\n"
                  "Cc: =?utf-8?q?boss=40d.example=2C?= <@route.example:\"eve\"@e.example>, jörg@köln.example\n\n";
    expect_true(rig, {R"(address :comparator "i;octet" "to" "jo@A.example")", R"(address :domain "to" "b.example")",
                      R"(address "to" "\"b c\"@c.example")", R"(address :localpart "to" "b c")",
                      R"(address "cc" "eve@e.example")", R"(address :count "eq" ["to", "cc"] "5")",
                      R"(address :localpart "cc" "jörg")", R"(address :index 2 ["to", "cc"] "eve@e.example")"});
    expect_false(rig, {R"(address :contains ["to", "cc"] ["Doe", "team", "nobody", "boss", "route", "("])"});
    expect_refused(R"(if address ["to", "Subject"] "" {})", "holds no addresses");
}

TEST(SieveAddress, ABrokenOneHasNoParts)
{
    SieveRig rig;
    rig.message =
        "From: just words\nTo: half@, <@half.example>, a@b@c.example, good@example.org\nCc:\nReturn-Path: <>\n\n";
    expect_true(rig, {R"(address "from" "just words")", R"(address "to" "half@")", R"(address "cc" "")",
                      R"(address "return-path" "")", R"(address :count "eq" "cc" "0")",
                      R"(address :domain :count "eq" "to" "1")", R"(address :localpart "to" "good")"});
    expect_false(rig,
                 {R"(address :localpart :contains ["from", "cc"] "")", R"(address :localpart "to" ["half", "a"])"});
}

TEST(SieveAddress, ADetailBeginsBehindTheFirstPlus)
{
    SieveRig rig;
    rig.message = "From: ann@a+b.example\nTo: bob+lists+c@example.com\nCc: eve+@example.com\n\n";
    rig.facts.to = "bob+shop@example.com";
    expect_true(rig, {R"(address :user "to" "bob")", R"(address :detail "to" "lists+c")", R"(address :detail "cc" "")",
                      R"(address :user "from" "ann")", R"(envelope :detail "to" "shop")"});
    expect_false(rig, {R"(address :detail :contains "from" "")", R"(envelope :detail :contains "from" "")"});
}

TEST(SieveEnvelope, HasThePathsAndTheLogin)
{
    SieveRig rig;
    rig.facts.to = "\"b@b\"@[192.0.2.1]";
    expect_true(rig, {R"(envelope "FROM" "ann@example.org")", R"(envelope :localpart "to" "b@b")",
                      R"(envelope :domain "to" "[192.0.2.1]")", R"(envelope :count "eq" ["from", "to", "auth"] "2")"});
    rig.facts.from = "";
    rig.facts.to = "postmaster";
    rig.facts.login = "eve@example.com";
    expect_true(rig, {R"(envelope :domain "from" "")", R"(envelope :count "eq" "from" "0")",
                      R"(envelope "to" "postmaster")", R"(envelope :localpart "auth" "eve")"});
    expect_refused(R"(if envelope "cc" "" {})", "not an envelope part");
    expect_has(rig.value_after(R"(set "p" "cc"; if envelope "${p}" "" {})", ""), "not an envelope part");
    rig.facts.occasion = SIEVE_AT_IMAP_FILTER;
    expect_true(rig, {R"(envelope "to" "postmaster")"});
    rig.facts.occasion = SIEVE_AT_IMAP_EVENT;
    expect_has(rig.run(R"(require "envelope"; if envelope "to" "" {})"), "IMAP event");
}

static std::string given_address(const std::string &text)
{
    struct arena arena;
    arena_init(&arena, SIEVE_ARENA_BYTES);
    sieve_given_address given;
    enum err err = sieve_given_address_parse(slice_make(text.data(), text.size()), &arena, &given);
    std::string words = err == OK ? SieveRig::text(given.name) + "|" + given.address : err_name(err);
    arena_fini(&arena);
    return words;
}

TEST(SieveGivenAddress, IsSpelledOneWay)
{
    const char *const rows[][2] = {
        {" a@b.example ", "|a@b.example"},
        {"<a@B.example>", "|a@B.example"},
        {"J. \"Q, R\"  Doe (boss) <\"j.d\" @ b.example> (x)", "J. Q, R Doe|j.d@b.example"},
        {"\"a \\\"b\\\"\"@b.example", "|\"a \\\"b\\\"\"@b.example"},
        {"Jörg <jörg@köln.example>", "Jörg|jörg@köln.example"},
        {"a@[IPv6:2001:db8::1]", "|a@[IPv6:2001:db8::1]"},
    };
    for (const auto &row : rows) {
        EXPECT_EQ(given_address(row[0]), row[1]);
    }
}

TEST(SieveGivenAddress, IsRefusedUnlessItIsOneWholeAddress)
{
    for (const char *text : {"",
                             "a",
                             "a@",
                             "@b",
                             "a@b, c@d",
                             "g: a@b;",
                             "<@r:a@b>",
                             "<a@b",
                             "a@b>",
                             "a b@c",
                             "a@b c",
                             "a@b..c",
                             "a@b.",
                             "a@-b",
                             "a@[1.2.3]",
                             "a@[",
                             "\"a@b",
                             "\"\"@b",
                             "a@b\r\nBcc: c@d",
                             "\"a\tb\"@c",
                             "\xff@b",
                             "a@\xff",
                             "\"\x01\" <a@b>",
                             "a@b/c",
                             "<a@b> x"}) {
        EXPECT_EQ(given_address(text), "ERR_INVAL") << text;
    }
    EXPECT_EQ(given_address(std::string("a\0b@c", 5)), "ERR_INVAL");
    EXPECT_EQ(given_address(times(255, "a") + "@b"), "|" + times(255, "a") + "@b");
    EXPECT_EQ(given_address(times(256, "a") + "@b"), "ERR_INVAL");
    EXPECT_EQ(given_address("a@" + times(64, "b")), "ERR_INVAL");
}

static std::string date_parts(SieveRig &rig, const std::string &test)
{
    std::string commands = "set \"all\" \"\";";
    for (const char *part : {"YEAR", "month", "day", "date", "julian", "hour", "minute", "second", "time", "iso8601",
                             "std11", "zone", "weekday"}) {
        commands += "if " + test + " \"" + part + R"(" "*" { set "all" "${all}${1}|"; })";
    }
    return rig.value_after(commands, "${all}");
}

TEST(SieveDate, HasEveryPartInEveryZone)
{
    SieveRig rig;
    rig.message = "Date: Sun, 1 Jan 2017 00:59:60 +0100 (a; b)\n\n";
    rig.facts.zone_min = -210;
    EXPECT_EQ(date_parts(rig, R"(date :matches :originalzone "date")"),
              "2017|01|01|2017-01-01|57754|00|59|60|00:59:60|2017-01-01T00:59:60+01:00|"
              "Sun, 01 Jan 2017 00:59:60 +0100|+0100|0|");
    EXPECT_EQ(date_parts(rig, R"(date :matches :zone "-0000" "date")"),
              "2016|12|31|2016-12-31|57753|23|59|60|23:59:60|2016-12-31T23:59:60Z|"
              "Sat, 31 Dec 2016 23:59:60 +0000|+0000|6|");
    EXPECT_EQ(date_parts(rig, "currentdate :matches"),
              "2023|11|14|2023-11-14|60262|18|43|20|18:43:20|"
              "2023-11-14T18:43:20-03:30|Tue, 14 Nov 2023 18:43:20 -0330|-0330|2|");
    expect_true(rig, {R"(date "date" "time" "20:29:60")", R"(currentdate :zone "+1400" "day" "15")"});
}

TEST(SieveDate, IsTheEndOfTheFirstFieldIfThatDayExists)
{
    SieveRig rig;
    rig.message =
        "Received: by 10.1.2.3 id 4; for x;\n 3 Mar 1969 10:00 GMT\nReceived: x; 29 Feb 2024 10:00 +0000\n"
        "A: 29 Feb 2023 10:00 +0000\nB: 32 Jan 2023 10:00 +0000\nC: 3 Jan 2023\nD: 1 Jan 2023 24:00 +0000\n\n";
    expect_true(rig, {R"(date "received" "date" "1969-03-03")", R"(date "received" "weekday" "1")",
                      R"(date :index 1 :last "received" "day" "29")", R"(date :count "eq" "received" "day" "1")",
                      R"(date :count "eq" "a" "day" "0")"});
    expect_false(rig, {R"(date "received" "year" "2024")", R"(date :contains "a" "day" "")",
                       R"(date :contains "b" "day" "")", R"(date :contains "c" "day" "")",
                       R"(date :contains "d" "day" "")", R"(date :contains "none" "day" "")"});
    expect_refused(R"(if currentdate "week" "" {})", "not a date part");
    expect_refused(R"(if currentdate :zone "+0160" "day" "" {})", "not a time zone");
    expect_refused(R"(if date :zone "+0100" :originalzone "date" "day" "" {})", "time zone");
    expect_has(rig.value_after(R"(set "z" "CET"; if currentdate :zone "${z}" "day" "" {})", ""), "not a time zone");
}

// Delivers once: true if the test holds. The marks of the run are remembered.
static bool delivered(SieveRig &rig, const std::string &test)
{
    bool holds = rig.holds(test);
    for (uint32_t i = 0; i < rig.result.n_dup_records; i++) {
        rig.dup_records.insert(SieveRig::text(rig.result.dup_records[i].key));
    }
    return holds;
}

TEST(SieveDuplicate, IsWhatAnEarlierRunHasSeenUnderTheSameHandle)
{
    SieveRig rig;
    rig.message = "Message-ID:\n <1@a>\nMessage-ID: <2@a>\nX-Id: <1@a>\n\n";
    EXPECT_FALSE(delivered(rig, "anyof(duplicate, duplicate)"));
    EXPECT_EQ(rig.result.n_dup_records, 1u);
    expect_true(rig, {"duplicate", R"(duplicate :header "x-id")", R"(duplicate :uniqueid "<1@a>")"});
    expect_false(rig, {R"(duplicate :uniqueid "<1@A>")", R"(duplicate :uniqueid "<2@a>")", R"(duplicate :handle "")",
                       "duplicate :seconds 0"});
    EXPECT_FALSE(delivered(rig, R"(duplicate :handle "a:" :uniqueid "b")"));
    EXPECT_FALSE(delivered(rig, R"(duplicate :handle "a" :uniqueid ":b")"));
    EXPECT_TRUE(delivered(rig, R"(duplicate :handle "a" :uniqueid ":b")"));
}

TEST(SieveDuplicate, MarksLastAWeekAndAtMostThirtyDays)
{
    SieveRig rig;
    rig.message = "Message-ID: <1@a>\n\n";
    auto dup_record_of = [&](const char *test) {
        delivered(rig, test);
        const sieve_dup_record *m = rig.result.dup_records;
        return rig.result.n_dup_records == 0 ? "none" : std::to_string(m->seconds) + (m->renew ? " renew" : "");
    };
    EXPECT_EQ(dup_record_of("duplicate"), "604800");
    EXPECT_EQ(dup_record_of("duplicate"), "none");
    EXPECT_EQ(dup_record_of("duplicate :last :seconds 60"), "60 renew");
    EXPECT_EQ(dup_record_of("duplicate :last :seconds 4G"), "2592000 renew");
}

TEST(SieveDuplicate, NeverHoldsByMistake)
{
    SieveRig rig;
    for (const char *message : {"A: b\n\n", "A: b\n\n", "Message-ID:\n\n", "Message-ID:\n\n",
                                "Message-ID: <\xe4@a>\n\n", "Message-ID: <\xf6@a>\n\n"}) {
        rig.message = message;
        EXPECT_FALSE(delivered(rig, "duplicate")) << message;
    }
    EXPECT_TRUE(delivered(rig, "duplicate"));
    rig.facts.occasion = SIEVE_AT_IMAP_FILTER;
    EXPECT_EQ(rig.run(R"(require "duplicate"; if duplicate :last { discard; })"), "implicit keep");
    EXPECT_EQ(rig.result.n_dup_records, 0u);
    rig.facts.occasion = SIEVE_AT_IMAP_EVENT;
    expect_has(rig.run(R"(require "duplicate"; if duplicate { discard; })"), "IMAP event");
    rig.facts.occasion = SIEVE_AT_DELIVERY;
    rig.host_error = ERR_UNAVAILABLE;
    EXPECT_EQ(rig.run(R"(require "duplicate"; if duplicate { discard; })"), "ERR_UNAVAILABLE");
}

TEST(SieveDuplicate, TooManyIdsFailTheScriptAndLeaveNoMark)
{
    SieveRig rig;
    std::string script = "require \"duplicate\";";
    for (int i = 0; i < 32; i++) {
        script += "if duplicate :uniqueid \"" + std::to_string(i) + "\" {}";
    }
    EXPECT_EQ(rig.run(script), "implicit keep");
    EXPECT_EQ(rig.result.n_dup_records, 32u);
    expect_has(rig.run(script + R"(if duplicate :uniqueid "more" {})"), "at most 32");
    EXPECT_EQ(rig.result.n_dup_records, 0u);
}
