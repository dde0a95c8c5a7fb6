#include <fnmatch.h>

extern "C" {
#include "proto/base/mem.h"
}

#include "tests/unit/frontend/sieve/match/match_rig.h"

namespace
{

Trial trial(sieve_match_type type, const Texts &keys, sieve_comparator comparator = SIEVE_ASCII_CASEMAP,
            sieve_relation relation = SIEVE_EQ)
{
    return Trial{{type, comparator, relation}, keys};
}

TEST(Match, FindsComparatorsAndRelationsByName)
{
    sieve_comparator comparator;
    sieve_relation relation;
    ASSERT_EQ(sieve_comparator_find(slice_str("I;Octet"), &comparator), OK);
    EXPECT_EQ(comparator, SIEVE_OCTET);
    EXPECT_EQ(sieve_comparator_find(slice_str("i;basic"), &comparator), ERR_NOTFOUND);
    ASSERT_EQ(sieve_relation_find(slice_str("GE"), &relation), OK);
    EXPECT_EQ(relation, SIEVE_GE);
    EXPECT_EQ(sieve_relation_find(slice_str(""), &relation), ERR_NOTFOUND);
}

TEST(Match, NumbersHaveNoSubstrings)
{
    for (sieve_match_type type : {SIEVE_MATCH_CONTAINS, SIEVE_MATCH_MATCHES, SIEVE_MATCH_REGEX}) {
        Verdict v = trial(type, {"1"}, SIEVE_ASCII_NUMERIC).on({"1"});
        EXPECT_EQ(v.error, ERR_INVAL);
        EXPECT_NE(v.why.find("i;ascii-numeric"), std::string::npos);
    }
    EXPECT_EQ(trial(SIEVE_MATCH_TYPES, {"1"}).on({"1"}).error, ERR_INVAL);
}

TEST(Match, OrdersAsTheComparatorSaysAtEverySplit)
{
    const struct {
        sieve_comparator comparator;
        const char *value;
        int order;
        const char *key;
    } cases[] = {
        {SIEVE_OCTET, "a", 1, "A"},
        {SIEVE_OCTET, "", 0, ""},
        {SIEVE_OCTET, "abcdef", 1, "ab"},
        {SIEVE_OCTET, "ab", -1, "abc"},
        {SIEVE_ASCII_CASEMAP, "aBc", 0, "AbC"},
        {SIEVE_ASCII_CASEMAP, "a", -1, "_"}, // letters are compared as capitals
        {SIEVE_ASCII_CASEMAP, "ä", 1, "Ä"},
        {SIEVE_UNICODE_CASEMAP, "Привет ä", 0, "пРИВЕТ A\u0308"},
        {SIEVE_UNICODE_CASEMAP, "ä", -1, "B"},
        {SIEVE_ASCII_NUMERIC, "0007 days 9", 0, "7.5"},
        {SIEVE_ASCII_NUMERIC, "000", 0, "0"},
        {SIEVE_ASCII_NUMERIC, "9", -1, "010"},
        {SIEVE_ASCII_NUMERIC, "100000", 1, "99"},
        {SIEVE_ASCII_NUMERIC, "18446744073709551617", 1, "18446744073709551616"},
        {SIEVE_ASCII_NUMERIC, "-1", 1, "99999"},
        {SIEVE_ASCII_NUMERIC, "0", -1, ""},
        {SIEVE_ASCII_NUMERIC, "x1", 0, "y"},
    };
    for (const auto &c : cases) {
        const bool expected[] = {c.order == 0, c.order != 0, c.order<0, c.order <= 0, c.order> 0, c.order >= 0};
        for (size_t piece = 0; piece < 5; piece++) {
            for (int relation = 0; relation < SIEVE_RELATIONS; relation++) {
                Trial t = trial(SIEVE_MATCH_VALUE, {c.key}, c.comparator, (sieve_relation)relation);
                t.piece_bytes = piece;
                EXPECT_EQ(t.matches(c.value), expected[relation]) << c.value << " " << relation << " " << c.key;
            }
        }
        EXPECT_EQ(trial(SIEVE_MATCH_IS, {c.key}, c.comparator).matches(c.value), c.order == 0) << c.value;
    }
}

TEST(Match, CountComparesTheNumberOfValues)
{
    EXPECT_TRUE(trial(SIEVE_MATCH_COUNT, {"0"}, SIEVE_ASCII_NUMERIC).on({}).matched);
    EXPECT_TRUE(trial(SIEVE_MATCH_COUNT, {"1", "03"}, SIEVE_ASCII_NUMERIC).on({"1", "", "b"}).matched);
    EXPECT_FALSE(trial(SIEVE_MATCH_COUNT, {"1"}, SIEVE_ASCII_NUMERIC).on({"1", "1"}).matched);
    EXPECT_TRUE(trial(SIEVE_MATCH_COUNT, {"10"}, SIEVE_ASCII_CASEMAP, SIEVE_GT).on({"a", "b"}).matched);
}

TEST(Match, NoMatchReachesFromOneValueIntoTheNext)
{
    for (sieve_match_type type : {SIEVE_MATCH_IS, SIEVE_MATCH_CONTAINS, SIEVE_MATCH_MATCHES, SIEVE_MATCH_REGEX}) {
        EXPECT_FALSE(trial(type, {"ab"}).on({"a", "b"}).matched);
        EXPECT_TRUE(trial(type, {"x", "ab"}).on({"a", "ab", "c"}).matched);
        EXPECT_FALSE(trial(type, {}).on({"a"}).matched);
        EXPECT_FALSE(trial(type, {""}).on({}).matched);
        EXPECT_TRUE(trial(type, {""}).on({""}).matched);
    }
}

TEST(Match, ContainsAgreesWithFind)
{
    Dice dice{1};
    for (int round = 0; round < 3000; round++) {
        std::string value = dice.text({"a", "b", "c"}, 20);
        Trial t = trial(SIEVE_MATCH_CONTAINS, {}, SIEVE_OCTET);
        bool expected = false;
        for (size_t n = 1 + dice.below(4); n > 0; n--) {
            t.keys.push_back(dice.pick({"aa", "ab", "ba", "cab"}) + dice.text({"a", "b", "c"}, 5));
            expected |= value.find(t.keys.back()) != std::string::npos;
        }
        t.piece_bytes = dice.below(4);
        ASSERT_EQ(t.matches(value), expected) << round;
    }
}

TEST(Match, WildcardsAgreeWithFnmatch)
{
    Dice dice{2};
    for (int round = 0; round < 3000; round++) {
        std::string key = dice.text({"a", "B", "*", "*", "?", "\\*", "\\?", "\\\\"}, 6);
        std::string value = dice.text({"A", "a", "b", "b", "*", "?", "\\", "\n"}, 6);
        Trial t = trial(SIEVE_MATCH_MATCHES, {key});
        t.piece_bytes = dice.below(3);
        ASSERT_EQ(t.matches(value), fnmatch(key.c_str(), value.c_str(), FNM_CASEFOLD) == 0) << key << " " << value;
    }
}

TEST(Match, WildcardsTakeAsLittleAsTheyCan)
{
    EXPECT_EQ(trial(SIEVE_MATCH_MATCHES, {"[*] *"}).on({"[a] [b] Text"}).captures,
              (Texts{"[a] [b] Text", "a", "[b] Text"}));
    EXPECT_EQ(trial(SIEVE_MATCH_MATCHES, {"no", "**?x*", "*"}).on({"abXcx"}).captures,
              (Texts{"abXcx", "", "a", "b", "cx"}));
    EXPECT_EQ(trial(SIEVE_MATCH_MATCHES, {"a*"}).on({"b", "ab", "ac"}).captures, (Texts{"ab", "b"}));
    EXPECT_EQ(trial(SIEVE_MATCH_MATCHES, {std::string(40, '?')}).on({std::string(40, 'x')}).captures.size(),
              (size_t)SIEVE_CAPTURES_MAX);
    EXPECT_EQ(trial(SIEVE_MATCH_CONTAINS, {"a"}).on({"a"}).captures, Texts{});
}

TEST(Match, UnicodeWildcardsTakeWholeCharactersAsTheyWereWritten)
{
    EXPECT_EQ(trial(SIEVE_MATCH_MATCHES, {"GR?*É ??"}, SIEVE_UNICODE_CASEMAP).on({"grüße é 한글"}).captures,
              (Texts{"grüße é 한글", "ü", "ße ", "한", "글"}));
    EXPECT_FALSE(trial(SIEVE_MATCH_MATCHES, {"??"}, SIEVE_UNICODE_CASEMAP).matches("ü"));
    EXPECT_TRUE(trial(SIEVE_MATCH_MATCHES, {"??"}).matches("ü"));
    EXPECT_EQ(trial(SIEVE_MATCH_MATCHES, {"*"}, SIEVE_UNICODE_CASEMAP).on({""}).captures, (Texts{"", ""}));
}

TEST(Match, PiecesMayEndWithinACharacter)
{
    for (sieve_match_type type : {SIEVE_MATCH_IS, SIEVE_MATCH_CONTAINS, SIEVE_MATCH_MATCHES, SIEVE_MATCH_REGEX}) {
        Trial t = trial(type, {"Ж€😀Ä"}, SIEVE_UNICODE_CASEMAP);
        for (t.piece_bytes = 1; t.piece_bytes < 12; t.piece_bytes++) {
            EXPECT_TRUE(t.matches("ж€😀ä"));
            EXPECT_FALSE(t.matches("ж€😀\xc3"));
        }
    }
}

TEST(Match, AHundredKeysAndTenMebibytesFitTheBudget)
{
    Dice dice{3};
    const size_t mebibytes = 1; // the cost grows no faster than the text
    std::string body = dice.words(mebibytes << 20);
    for (sieve_match_type type : {SIEVE_MATCH_CONTAINS, SIEVE_MATCH_MATCHES, SIEVE_MATCH_REGEX}) {
        std::string around(type == SIEVE_MATCH_MATCHES, '*');
        Trial t = trial(type, {});
        for (int i = 0; i < 100; i++) {
            t.keys.push_back(around + dice.words(12) + around);
        }
        t.piece_bytes = SIEVE_PIECE_BYTES;
        Verdict v = t.on({body + t.keys[57]});
        EXPECT_TRUE(v.matched);
        EXPECT_GT(v.steps, body.size());
        EXPECT_LT(v.steps * 10 / mebibytes, sieve_limits_default.steps) << type;
    }
}

TEST(Match, StopsWhenTheBudgetIsUsedUpAndPausesBefore)
{
    static int pauses;
    for (sieve_match_type type : {SIEVE_MATCH_IS, SIEVE_MATCH_CONTAINS, SIEVE_MATCH_MATCHES, SIEVE_MATCH_REGEX}) {
        Trial t = trial(type, {"b"});
        t.steps = 2500 * 1000;
        t.pause = [] { pauses++; };
        pauses = 0;
        EXPECT_EQ(t.on({std::string(2 << 20, 'a')}).error, ERR_LIMIT);
        EXPECT_EQ(pauses, 2);
    }
}

TEST(Match, RefusesKeysThatAreTooLarge)
{
    for (const Trial &t :
         {trial(SIEVE_MATCH_CONTAINS, {std::string((1 << 20) + 1, 'a')}),
          trial(SIEVE_MATCH_MATCHES, {std::string(70000, 'a')}), trial(SIEVE_MATCH_REGEX, Texts(20, "a{30000}"))}) {
        Verdict v = t.on({"a"});
        EXPECT_EQ(v.error, ERR_INVAL);
        EXPECT_EQ(v.why, "the keys of this test are too large");
    }
}

TEST(Match, SurvivesEveryFailedAllocation)
{
    std::string value = std::string(500, 'x') + "äb";
    for (const Trial &t :
         {trial(SIEVE_MATCH_IS, {value}), trial(SIEVE_MATCH_CONTAINS, {"Äb"}, SIEVE_UNICODE_CASEMAP),
          trial(SIEVE_MATCH_MATCHES, {"*Ä?"}, SIEVE_UNICODE_CASEMAP), trial(SIEVE_MATCH_REGEX, {"(x|[yz])+..b"})}) {
        bool fired = true;
        for (uint64_t nth = 1; fired; nth++) {
            mem_fail_nth(nth);
            Verdict v = t.on({value});
            fired = mem_fail_fired();
            mem_fail_nth(0);
            ASSERT_EQ(v.error, fired ? ERR_NOMEM : OK);
            ASSERT_EQ(v.matched, !fired);
        }
    }
}

} // namespace
