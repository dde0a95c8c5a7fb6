#include "imap_fixture.h"
#include "search_model.hh"

#include <random>

extern "C" {
#include "frontend/imap/search/imap_esearch.h"
#include "frontend/imap_syntax/imap_mailbox_filter.h"
#include "proto/mail/flags.h"
}

namespace
{

class ImapSearch : public ImapTest
{
  protected:
    void SetUp() override
    {
        ImapTest::SetUp();
        imap_view_init(&v);
        Uids u({{10, 14}, {20, 20}});
        ASSERT_EQ(OK, view_add(&v, &u.set, 14));
    }
    void TearDown() override
    {
        imap_view_fini(&v);
        ImapTest::TearDown();
    }
    std::string show(const Pb__SearchKey *k)
    {
        static const char *const names[] = {
            "ALL",  "AND",   "OR",     "NOT",  "UIDS", "FLAGS",  "KEYWORD",       "LARGER",  "SMALLER", "INTERNAL",
            "SENT", "SAVED", "HEADER", "BODY", "TEXT", "MODSEQ", "NEW_SINCE_UID", "ADDRESS", "EMAILID", "THREADID"};
        std::string s = names[k->op];
        if (k->n_children > 0) {
            s += "(";
            for (size_t i = 0; i < k->n_children; i++) {
                s += (i > 0 ? " " : "") + show(k->children[i]);
            }
            return s + ")";
        }
        if (k->op == PB__SEARCH_KEY__OP__UIDS) {
            Uids u;
            EXPECT_EQ(OK, uidset_decode(&u.set, slice_make(k->uids.data, k->uids.len), 100));
            s += "=" + u.text();
        }
        if (k->flags_set != 0) {
            s += "+" + std::to_string(k->flags_set);
        }
        if (k->flags_clear != 0) {
            s += "-" + std::to_string(k->flags_clear);
        }
        if (k->name != nullptr && k->name[0] != 0) {
            s += ":" + std::string(k->name);
        }
        if (k->text.data != nullptr) {
            s += "<" + std::string(reinterpret_cast<char *>(k->text.data), k->text.len) + ">";
        }
        if (k->number != 0) {
            s += "#" + std::to_string(k->number);
        }
        if (k->from_s != 0 || k->to_s != 0) {
            s += "[" + (k->from_s == INT64_MIN ? "" : std::to_string(k->from_s)) + "," +
                 (k->to_s == INT64_MAX ? "" : std::to_string(k->to_s)) + ")";
        }
        return s;
    }
    std::string compile(const std::string &text)
    {
        search = {};
        imap_cursor c = cursor(" " + text);
        c.enabled = enabled;
        if (!imap_parse_search(&c, &search)) {
            return std::string("bad: ") + c.reason;
        }
        enum err e = imap_search_resolve(&search, &v, 1000, &arena);
        return e == OK ? show(search.key) : err_name(e);
    }
    std::string format(bool uid, const std::vector<std::pair<uint32_t, uint32_t>> &ranges, uint64_t modseq = 0)
    {
        Uids u(ranges);
        imap_matches m = {};
        m.uids = &u.set;
        m.n = uidset_count(&u.set);
        m.modseq = modseq;
        return write(uid, m);
    }
    std::string sorted(bool uid, const std::vector<uint32_t> &uids)
    {
        imap_matches m = {};
        m.sorted = uids.data();
        m.n = static_cast<uint32_t>(uids.size());
        return write(uid, m);
    }
    std::string write(bool uid, imap_matches m)
    {
        m.view = uid ? nullptr : &v;
        imap_esearch_write(&o.out, slice_str("a1"), &search.returns, &m);
        return o.take();
    }
    /* "$" after the command has found these UIDs, as SORT and as SEARCH would. */
    std::string saved(const std::string &options, const std::vector<uint32_t> &uids, bool sort)
    {
        imap_session s = {};
        imap_command cmd = {};
        s.view = &v;
        s.out.err = ERR_CLOSED;
        EXPECT_EQ("ALL", compile("RETURN (" + options + ") ALL"));
        Uids found;
        for (uint32_t uid : uids) {
            EXPECT_EQ(OK, uidset_add(&found.set, uid));
        }
        EXPECT_EQ(OK, sort ? imap_esearch_sorted(&s, &cmd, &search, uids.data(), uids.size(), 0)
                           : imap_esearch_found(&s, &cmd, &search, &found.set, 0));
        imap_set dollar = {nullptr, 0, false, true};
        Uids out;
        EXPECT_EQ(OK, imap_view_resolve(&v, &dollar, false, &out.set));
        return out.text();
    }
    unsigned enabled = 0;
    imap_view v;
    imap_search search;
    Out o;
};

TEST_F(ImapSearch, KeysThatStandSideBySideAreAnd)
{
    EXPECT_EQ("ALL", compile("ALL"));
    EXPECT_EQ("AND(FLAGS+8 FLAGS-2)", compile("SEEN UNFLAGGED"));
    EXPECT_EQ("AND(FLAGS+4 FLAGS+8 ALL)", compile("(DELETED (SEEN) ALL)"));
    EXPECT_EQ("OR(FLAGS+4 NOT(FLAGS+8))", compile("or deleted not seen"));
    EXPECT_EQ("OR(ALL ALL AND(ALL ALL))", compile("OR OR ALL ALL (ALL ALL)"));
}

TEST_F(ImapSearch, SetsAreResolvedInTheView)
{
    EXPECT_EQ("UIDS=11:12", compile("2:3"));
    EXPECT_EQ("UIDS=14:20", compile("5:*"));
    EXPECT_EQ("UIDS=20", compile("*"));
    EXPECT_EQ("UIDS=14:20", compile("UID 14:25"));
    EXPECT_EQ("UIDS=", compile("UID 15:19"));
    EXPECT_EQ("NOT(UIDS=10)", compile("NOT 1"));
    EXPECT_EQ("UIDS=", compile("7"));
    EXPECT_EQ("UIDS=12:20", compile("3:100"));
}

TEST_F(ImapSearch, RecentIsOfThisSession)
{
    EXPECT_EQ("UIDS=14:20", compile("RECENT"));
    EXPECT_EQ("NOT(UIDS=14:20)", compile("OLD"));
    EXPECT_EQ("AND(UIDS=14:20 FLAGS-8)", compile("NEW"));
}

TEST_F(ImapSearch, StringsAndHeaders)
{
    EXPECT_EQ("ADDRESS:From<a b>", compile("FROM \"a b\""));
    EXPECT_EQ("HEADER:Subject<x>", compile("SUBJECT x"));
    EXPECT_EQ("HEADER:X-Y<>", compile("HEADER X-Y \"\""));
    EXPECT_EQ("BODY<lit>", compile("BODY {3}\r\nlit"));
    EXPECT_EQ("TEXT<t>", compile("TEXT t"));
    EXPECT_EQ("KEYWORD:$Junk", compile("KEYWORD $Junk"));
    EXPECT_EQ("NOT(KEYWORD:a)", compile("UNKEYWORD a"));
}

TEST_F(ImapSearch, DatesAreRangesOfDays)
{
    EXPECT_EQ("INTERNAL[,760060800)", compile("BEFORE 1-Feb-1994"));
    EXPECT_EQ("INTERNAL[760060800,760147200)", compile("ON 1-Feb-1994"));
    EXPECT_EQ("INTERNAL[760060800,)", compile("SINCE 1-Feb-1994"));
    EXPECT_EQ("SENT[760060800,)", compile("SENTSINCE \"1-Feb-1994\""));
    EXPECT_EQ("SAVED[,760060800)", compile("SAVEDBEFORE 1-Feb-1994"));
}

TEST_F(ImapSearch, NumbersAndModseq)
{
    EXPECT_EQ("LARGER#100", compile("LARGER 100"));
    EXPECT_EQ("SMALLER#100", compile("SMALLER 100"));
    EXPECT_FALSE(search.has_modseq);
    EXPECT_EQ("MODSEQ#5", compile("MODSEQ 5"));
    EXPECT_TRUE(search.has_modseq);
    EXPECT_EQ("MODSEQ#6", compile("MODSEQ \"/flags/\\\\draft\" all 6"));
}

TEST_F(ImapSearch, CharsetsAreConverted)
{
    EXPECT_EQ("TEXT<\xc3\xa4>", compile("CHARSET iso-8859-1 TEXT {1}\r\n\xe4"));
    EXPECT_FALSE(search.bad_charset);
    EXPECT_EQ("TEXT<\xc3\xa4>", compile("CHARSET UTF-8 TEXT {2}\r\n\xc3\xa4"));
    (void)compile("CHARSET x-unknown TEXT a");
    EXPECT_TRUE(search.bad_charset);
}

TEST_F(ImapSearch, BadKeysAreRefused)
{
    for (const char *text : {"",
                             "FOO",
                             "NOT",
                             "OR ALL",
                             "(ALL",
                             "ALL)",
                             "FROM",
                             "LARGER x",
                             "BEFORE 1994",
                             "UID",
                             "UID x",
                             "()",
                             "KEYWORD",
                             "MODSEQ",
                             "CHARSET",
                             "CHARSET utf-8",
                             "RETURN (FOO) ALL",
                             "RETURN ALL",
                             "HEADER a",
                             "\"ALL\"",
                             "1,,",
                             "$,1",
                             "1,$",
                             "$Junk",
                             "OLDER 0",
                             "YOUNGER",
                             "YOUNGER 4294967296",
                             "RETURN (PARTIAL) ALL",
                             "RETURN (PARTIAL 1) ALL",
                             "RETURN (PARTIAL 0:5) ALL",
                             "RETURN (PARTIAL 1:*) ALL",
                             "RETURN (PARTIAL -1:5) ALL",
                             "RETURN (PARTIAL 1:-5) ALL",
                             "RETURN (PARTIAL 1:5 ALL) ALL",
                             "RETURN (PARTIAL 1:5 PARTIAL 6:7) ALL",
                             "MODSEQ \"a\" x 5"}) {
        EXPECT_EQ("bad: ", compile(text).substr(0, 5)) << text;
    }
}

TEST_F(ImapSearch, NestedKeysOfOneKindBecomeOneList)
{
    for (const char *text : {"OR 1 OR 2 OR 3 4", "OR OR OR 1 2 3 4", "OR (1) (OR (2) ((OR (3) (4))))"}) {
        EXPECT_EQ("OR(UIDS=10 UIDS=11 UIDS=12 UIDS=13)", compile(text)) << text;
    }
    EXPECT_EQ("AND(UIDS=10 UIDS=11 UIDS=12 UIDS=13)", compile("(1 2) (3 (4))"));
    EXPECT_EQ("AND(OR(UIDS=10 UIDS=11) OR(UIDS=12 UIDS=13))", compile("(OR 1 2 OR 3 4)"));
    EXPECT_EQ("NOT(AND(UIDS=10 UIDS=11))", compile("NOT NOT NOT (1 2)"));
    EXPECT_EQ("UIDS=10", compile(std::string(30000, '(') + "1" + std::string(30000, ')')));
}

/* A search program, and the messages of SearchModel that match it. */
struct Program {
    std::string text;
    uint64_t matches;
};

Program random_key(std::mt19937 &rng)
{
    const unsigned uid = 1 + static_cast<unsigned>(rng() % 62);
    return {"(LARGER " + std::to_string(uid - 1) + " SMALLER " + std::to_string(uid + 1) + ")", UINT64_C(1) << uid};
}

/* Of AND and OR it prefers the one whose result depends on more of both operands. */
Program random_join(const Program &a, const Program &b, std::mt19937 &rng)
{
    const int matches = __builtin_popcountll(a.matches) + __builtin_popcountll(b.matches);
    Program p = matches < 64 ? Program{"OR " + a.text + " " + b.text, a.matches | b.matches}
                             : Program{"(" + a.text + " " + b.text + ")", a.matches & b.matches};
    return rng() % 3 == 0 ? Program{"NOT " + p.text, ~p.matches} : p;
}

/* With `lopsided`, most operators have a single key as one of their operands. */
Program random_program(size_t keys, bool lopsided, std::mt19937 &rng)
{
    if (keys == 1) {
        return random_key(rng);
    }
    const size_t few = lopsided && rng() % 200 != 0 ? 1 : 1 + rng() % (keys - 1);
    const Program a = random_program(few, lopsided, rng);
    const Program b = random_program(keys - few, lopsided, rng);
    return rng() % 2 == 0 ? random_join(a, b, rng) : random_join(b, a, rng);
}

TEST_F(ImapSearch, LargeAndDeepProgramsAreSplitIntoRequestsThatStorageAccepts)
{
    std::mt19937 rng(135);
    arena.limit_bytes = IMAP_ARENA_BYTES_MAX;
    for (int round = 0; round < 60; round++) {
        const Program p = random_program(1 + rng() % 1500, round % 2 == 0, rng);
        SearchModel model;
        uint64_t found = 0;
        uint64_t modseq = 0;
        model.existing &= ~(UINT64_C(1) << rng() % 64);
        search = {};
        arena_reset(&arena);
        imap_cursor c = cursor(" " + p.text);
        ASSERT_TRUE(imap_parse_search(&c, &search)) << c.reason;
        ASSERT_EQ(OK, model.search(search.key, &found, &modseq)) << round;
        ASSERT_EQ(p.matches & model.existing, found) << round;
        EXPECT_EQ(found == 0 ? 0 : 63 - __builtin_clzll(found), static_cast<int>(modseq)) << round;
    }
}

TEST_F(ImapSearch, ManyAlternativesCostFewRequests)
{
    arena.limit_bytes = IMAP_ARENA_BYTES_MAX;
    for (const auto &[alternatives, requests] : {std::pair<size_t, size_t>{900, 1}, {5000, 7}}) {
        std::string text = " ";
        for (size_t i = 1; i < alternatives; i++) {
            text += "OR LARGER 70 ";
        }
        SearchModel model;
        uint64_t found = 0;
        uint64_t modseq = 0;
        search = {};
        imap_cursor c = cursor(text + "SMALLER 3");
        ASSERT_TRUE(imap_parse_search(&c, &search));
        ASSERT_EQ(OK, model.search(search.key, &found, &modseq));
        EXPECT_EQ(6u, found);
        EXPECT_EQ(requests, model.requests);
        EXPECT_LT(model.keys_sent, alternatives + 5 * requests);
    }
}

TEST_F(ImapSearch, ASetThatIsLargerThanARequestIsApplied)
{
    Uids odd;
    for (uint32_t uid = 1; uid < 300000; uid += 2) {
        ASSERT_EQ(OK, uidset_add(&odd.set, uid));
    }
    Pb__SearchKey set = PB__SEARCH_KEY__INIT;
    Pb__SearchKey negation = PB__SEARCH_KEY__INIT;
    Pb__SearchKey *children[] = {&set};
    set.op = PB__SEARCH_KEY__OP__UIDS;
    ASSERT_EQ(OK, imap_put_uids(&odd.set, &arena, &set.uids));
    ASSERT_GT(set.uids.len, size_t{RPC_FRAME_BYTES_MAX});
    negation.op = PB__SEARCH_KEY__OP__NOT;
    negation.children = children;
    negation.n_children = 1;
    SearchModel model;
    uint64_t found = 0;
    uint64_t modseq = 0;
    ASSERT_EQ(OK, model.search(&set, &found, &modseq));
    EXPECT_EQ(UINT64_C(0xaaaaaaaaaaaaaaaa), found);
    ASSERT_EQ(OK, model.search(&negation, &found, &modseq));
    EXPECT_EQ(UINT64_C(0x5555555555555554), found);
    EXPECT_EQ(62u, modseq);
}

TEST_F(ImapSearch, PlainResultsListEveryNumber)
{
    (void)compile("ALL");
    EXPECT_EQ("* SEARCH 2 3 4 6\r\n", format(false, {{11, 13}, {20, 20}}));
    EXPECT_EQ("* SEARCH\r\n", format(false, {}));
    EXPECT_EQ("* SEARCH 11 (MODSEQ 7)\r\n", format(true, {{11, 11}}, 7));
    EXPECT_EQ("* SEARCH 4294967294 4294967295\r\n", format(true, {{UINT32_MAX - 1, UINT32_MAX}}));
    EXPECT_EQ("* SORT 6 1 2\r\n", sorted(false, {20, 10, 11}));
    EXPECT_EQ("* SORT\r\n", sorted(true, {}));
}

TEST_F(ImapSearch, ExtendedResultsGiveWhatWasAskedFor)
{
    (void)compile("RETURN () ALL");
    EXPECT_EQ("* ESEARCH (TAG \"a1\") ALL 2,4:6\r\n", format(false, {{11, 11}, {13, 14}, {20, 20}}));
    EXPECT_EQ("* ESEARCH (TAG \"a1\")\r\n", format(false, {}));
    (void)compile("RETURN (MIN MAX COUNT) MODSEQ 1");
    EXPECT_EQ("* ESEARCH (TAG \"a1\") UID MIN 2 MAX 9 COUNT 4 MODSEQ 8\r\n", format(true, {{2, 4}, {9, 9}}, 8));
    EXPECT_EQ("* ESEARCH (TAG \"a1\") UID COUNT 0\r\n", format(true, {}));
    (void)compile("RETURN (SAVE) ALL");
    EXPECT_EQ("", format(true, {{2, 4}}));
}

TEST_F(ImapSearch, SortedResultsKeepTheirOrder)
{
    (void)compile("RETURN (MIN MAX ALL) ALL");
    EXPECT_EQ("* ESEARCH (TAG \"a1\") UID MIN 14 MAX 10 ALL 14,20,12:13,11,10\r\n",
              sorted(true, {14, 20, 12, 13, 11, 10}));
    EXPECT_EQ("* ESEARCH (TAG \"a1\") MIN 5 MAX 1 ALL 5:6,3:4,2,1\r\n", sorted(false, {14, 20, 12, 13, 11, 10}));
    (void)compile("RETURN (PARTIAL 2:4) ALL");
    EXPECT_EQ("* ESEARCH (TAG \"a1\") UID PARTIAL (2:4 20,12:13)\r\n", sorted(true, {14, 20, 12, 13, 11, 10}));
}

TEST_F(ImapSearch, PartialCountsFromEitherEnd)
{
    const std::pair<std::string, std::string> cases[] = {
        {"1:2", "2:3"}, {"4:2", "3:4,9"},   {"3:4294967295", "4,9"},   {"5:9", "NIL"},
        {"-1:-1", "9"}, {"-3:-1", "3:4,9"}, {"-3:-4294967295", "2:3"}, {"-5:-9", "NIL"},
    };
    for (const auto &[range, set] : cases) {
        (void)compile("RETURN (COUNT PARTIAL " + range + ") ALL");
        EXPECT_EQ("* ESEARCH (TAG \"a1\") UID PARTIAL (" + range + " " + set + ") COUNT 4\r\n",
                  format(true, {{2, 4}, {9, 9}}));
        EXPECT_EQ("* ESEARCH (TAG \"a1\") UID PARTIAL (" + range + " NIL) COUNT 0\r\n", format(true, {}));
    }
}

/* A set goes by runs and a sorted list by single UIDs. In the order of the mailbox both must give the same text. */
TEST_F(ImapSearch, RunsAndListsGiveTheSameResponse)
{
    std::mt19937 rng(9394);
    Uids more;
    for (uint32_t uid = 21; uid < 80; uid += 1 + (rng() % 4 == 0)) {
        ASSERT_EQ(OK, uidset_add(&more.set, uid));
    }
    ASSERT_EQ(OK, imap_view_add(&v, &more.set));
    for (int round = 0; round < 300; round++) {
        std::vector<uint32_t> list;
        std::vector<std::pair<uint32_t, uint32_t>> ranges;
        for (uint32_t uid = 0; (uid = uidset_next(&v.uids, uid)) != 0;) {
            if (rng() % 3 != 0) {
                list.push_back(uid);
                ranges.emplace_back(uid, uid);
            }
        }
        std::string sign = round % 2 == 0 ? "-" : "";
        std::string range = sign + std::to_string(1 + rng() % 50) + ":" + sign + std::to_string(1 + rng() % 50);
        (void)compile("RETURN (MIN MAX PARTIAL " + range + ") ALL");
        EXPECT_EQ(sorted(round % 3 == 0, list), format(round % 3 == 0, ranges)) << range;
    }
}

/* The tables of RFC 5182, 2.4 and RFC 9394, 3.2. */
TEST_F(ImapSearch, SaveKeepsWhatTheOptionsName)
{
    const char *const cases[][3] = {
        /* options, after SEARCH, after SORT */
        {"SAVE", "10,12:14,20", "10,12:14,20"},
        {"SAVE MIN", "10", "13"},
        {"SAVE MAX", "20", "12"},
        {"SAVE MIN MAX", "10,20", "12:13"},
        {"SAVE MIN COUNT", "10,12:14,20", "10,12:14,20"},
        {"SAVE MAX ALL", "10,12:14,20", "10,12:14,20"},
        {"SAVE PARTIAL 2:3", "12:13", "10,20"},
        {"SAVE PARTIAL -2:-2 MIN", "10,14", "13:14"},
        {"SAVE PARTIAL 2:3 COUNT", "10,12:14,20", "10,12:14,20"},
        {"SAVE PARTIAL 6:7", "", ""},
    };
    for (const auto &c : cases) {
        EXPECT_EQ(c[1], saved(c[0], {13, 20, 10, 14, 12}, false)) << c[0];
        EXPECT_EQ(c[2], saved(c[0], {13, 20, 10, 14, 12}, true)) << c[0];
    }
    EXPECT_EQ("", saved("SAVE MIN MAX", {}, true));
}

TEST_F(ImapSearch, TheSavedResultIsAKeyAndLosesExpungedMessages)
{
    EXPECT_EQ("UIDS=", compile("$"));
    EXPECT_EQ("11,13", saved("SAVE", {11, 13}, false));
    EXPECT_EQ("11,13", saved("COUNT", {10}, false));
    EXPECT_EQ("OR(UIDS=11,13 NOT(UIDS=11,13))", compile("OR $ NOT UID $"));
    Uids gone({{11, 11}});
    ASSERT_EQ(OK, imap_view_vanish(&v, &gone.set));
    ASSERT_EQ(OK, imap_view_drop_gone(&v));
    EXPECT_EQ("UIDS=13", compile("($)"));
}

TEST_F(ImapSearch, AgesIncludeTheirLimit)
{
    EXPECT_EQ("INTERNAL[,941)", compile("OLDER 60"));
    EXPECT_EQ("INTERNAL[940,)", compile("YOUNGER 60"));
    EXPECT_EQ("INTERNAL[-4294966295,)", compile("YOUNGER 4294967295"));
}

TEST_F(ImapSearch, Utf8ExcludesOtherCharsets)
{
    enabled = IMAP_ENABLED_UTF8;
    EXPECT_EQ("TEXT<\xc3\xa4>", compile("TEXT \"\xc3\xa4\""));
    EXPECT_EQ("TEXT<\xc3\xa4>", compile("CHARSET utf-8 TEXT \"\xc3\xa4\""));
    EXPECT_EQ("TEXT<\xc3\xa4>", compile("CHARSET US-ASCII TEXT \"\xc3\xa4\""));
    EXPECT_EQ("bad: Invalid UTF-8 in a quoted string", compile("TEXT \"\xe4\""));
    EXPECT_EQ("bad: The charset is UTF-8 after ENABLE UTF8=ACCEPT", compile("CHARSET iso-8859-1 TEXT a"));
    enabled = IMAP_ENABLED_REV2;
    EXPECT_EQ("TEXT<\xc3\xa4>", compile("CHARSET iso-8859-1 TEXT {1}\r\n\xe4"));
}

TEST_F(ImapSearch, MailboxFiltersGoByWholeLevels)
{
    const std::pair<const char *, const char *> cases[] = {
        {"mailboxes (a inbox)", "INBOX a "},
        {"SUBTREE a", "a a/b a/b/c "},
        {"subtree-one a/", "a a/b "},
        {"subtree (\"Bu&Awg-ro\" \"a%\")", "B\xc3\xbcro/x "},
        {"selected", ""},
    };
    for (const auto &[text, want] : cases) {
        imap_mailbox_filter f;
        imap_cursor c = cursor(text);
        ASSERT_TRUE(imap_parse_mailbox_filter(&c, &f) && imap_parse_end(&c)) << text;
        std::string got;
        for (const char *name : {"INBOX", "a", "ab", "a/b", "a/b/c", "B\xc3\xbcro/x"}) {
            got += imap_mailbox_filter_has(&f, name, true, true) ? std::string(name) + " " : "";
        }
        EXPECT_EQ(want, got) << text;
    }
    for (const char *text : {"", "subtree", "subtree ()", "mailboxes (a", "all"}) {
        imap_mailbox_filter f;
        imap_cursor c = cursor(text);
        EXPECT_FALSE(imap_parse_mailbox_filter(&c, &f)) << text;
    }
}

} // namespace
