#include <gtest/gtest.h>

extern "C" {
#include "proto/base/mem.h"
}

#include "tests/unit/frontend/managesieve/transcript.hh"

namespace
{

using namespace std::string_literals;

std::string cut(const std::string &in, size_t a, size_t b)
{
    Transcript t;
    slice all = slice_make(in.data(), in.size());
    for (slice piece : {slice_sub(all, 0, a), slice_sub(all, a, b), slice_sub(all, b, all.n)}) {
        EXPECT_EQ(t.feed(piece), OK);
    }
    return t.text;
}

/* At every two cuts; a long stream at every cut near its end. */
void expect(const std::string &in, const std::string &want)
{
    bool small = in.size() < 200;
    for (size_t a = 0; a <= (small ? in.size() : 0); a++) {
        for (size_t b = small ? a : in.size() - 100; b <= in.size(); b++) {
            ASSERT_EQ(cut(in, a, b), want) << testing::PrintToString(in) << " cut at " << a << ", " << b;
        }
    }
}

} // namespace

TEST(ManagesieveParse, WordsAreAtomsQuotedStringsAndLiterals)
{
    expect("LOGOUT\r\n", "LOGOUT;");
    expect("HaveSpace \"a b\" 435\r\n", "HaveSpace <a b> 435;");
    expect("NOOP \"\\\"\\\\\xc3\xa4{1}\"\r\n", "NOOP <\"\\\xc3\xa4{1}>;");
    expect("SETACTIVE \"\"\r\n\"*\"\r\n", "SETACTIVE <>;<*>;");
    expect("PUTSCRIPT {1+}\r\na {7}\r\nkeep;\r\n\r\nNOOP\r\n", "PUTSCRIPT <a> <keep;\r\n>;NOOP;");
    expect("{0+}\r\n\r\n", "<>;");
}

TEST(ManagesieveParse, ALiteralMayHoldAnything)
{
    expect("X {9+}\r\n\0\"\n{3+}\r\n\r\nY\r\n"s, "X <\0\"\n{3+}\r\n>;Y;"s);
    expect("X {3+}\r\n{1}\r\nY\r\n", "X <{1}>;Y;");
    expect("X {1+}\r\n\r\nY\r\n", "X <\r>;Y;");
}

TEST(ManagesieveParse, BareLineFeedsAndSpareSpacesPass)
{
    expect(" X  {1+}\na \n\r\n\nY\n", "X <a>;;;Y;");
}

TEST(ManagesieveParse, AnUnfinishedCommandIsNotReported)
{
    expect("X\r\nY \"a\"\r", "X;");
    expect("X {5+}\r\nab\r\n", "");
}

TEST(ManagesieveParse, AMistakeCostsOneCommand)
{
    for (const std::string &wrong : {"X \"a"s,
                                     "X \"a\\"s,
                                     "X \"\\n\""s,
                                     "X \"a\0\""s,
                                     "X \"a\rb\""s,
                                     "X\"a\""s,
                                     "X \"a\"b"s,
                                     "X a b c"s,
                                     "X (a)"s,
                                     "X \xc3\xa4"s,
                                     "X\ta"s,
                                     "X\rY"s,
                                     "X\0"s,
                                     "X {}"s,
                                     "X {+}"s,
                                     "X {-1}"s,
                                     "X {1++}"s,
                                     "X {1} "s,
                                     "X {1}\r"s,
                                     "X {1"s,
                                     "X {1+}\r\nab"s,
                                     "X \"open {6+}\r\nSTOP\r\n"s,
                                     "X a b {6+}\r\nSTOP\r\n"s}) {
        expect(wrong + "\r\nY\r\n", "!;Y;");
    }
}

TEST(ManagesieveParse, ARefusedCommandIsSkippedWithAllItsLiterals)
{
    std::string most(Transcript::LITERAL_BYTES_MAX, '\n');
    expect("X {100+}\r\n" + most + "\r\n", "X <" + most + ">;");
    expect("X {101+}\r\n" + most + "a {6+}\r\nSTOP\r\n\r\nY\r\n", "large;Y;");
    expect("X {1+}\r\na {100+}\r\n" + most + "\r\nY\r\n", "large;Y;");
}

TEST(ManagesieveParse, AHugeSizeDoesNotWrap)
{
    expect("X {4294967297+}\r\na\r\nY\r\n", "large");
    expect("X {18446744073709551617+}\r\na\r\nY\r\n", "large");
}

TEST(ManagesieveParse, ALineHasALimit)
{
    std::string most(MANAGESIEVE_LINE_BYTES_MAX - 2, 'a');
    expect(most + "\r\nY\r\n", most + ";Y;");
    expect(most + "a\r\nY\r\n", "long;Y;");
    expect(most.substr(2) + " {6+}\r\nSTOP\r\n\r\nY\r\n", "long;Y;");
}

TEST(ManagesieveParse, EmptyLiteralsDoNotMakeACommandEndless)
{
    std::string in = "X";
    while (in.size() <= MANAGESIEVE_LINE_BYTES_MAX) {
        in += " {0+}\r\n";
    }
    expect(in + "\r\nY\r\n", "long;Y;");
}

TEST(ManagesieveParse, AFailedAllocationIsAnErrorAndNoShorterCommand)
{
    std::string script(Transcript::LITERAL_BYTES_MAX, 'a');
    std::string in = "X {100+}\r\n" + script + "\r\n";
    uint64_t nth = 1;
    for (;; nth++) {
        Transcript t;
        mem_fail_nth(nth);
        err e = t.feed(slice_make(in.data(), in.size()));
        bool fired = mem_fail_fired() != 0;
        mem_fail_nth(0);
        EXPECT_EQ(e, fired ? ERR_NOMEM : OK);
        EXPECT_EQ(t.text, fired ? "" : "X <" + script + ">;");
        if (!fired) {
            break;
        }
    }
    EXPECT_GT(nth, 2u);
}
