extern "C" {
#include "proto/base/phrase.h"
}

#include <gtest/gtest.h>

#include <cinttypes>
#include <string>

namespace
{

std::string str(struct slice s)
{
    return std::string(reinterpret_cast<const char *>(s.p), s.n);
}

/* Gives "code(name=value,)", or the text of a phrase that has no code. */
std::string outline(const struct phrase *p)
{
    if (phrase_code(p).n == 0) {
        return phrase_text(p);
    }
    std::string out = str(phrase_code(p)) + "(";
    for (struct phrase_args arg = phrase_args_of(p); phrase_args_next(&arg);) {
        out += str(arg.name) + "=" + outline(arg.value) + ",";
    }
    return out + ")";
}

} // namespace

TEST(Phrase, HasTheTextOfPrintfAndEachConvertedArgument)
{
    struct phrase_buf b;
    const struct phrase *p = phrase_format(&b, CODED("all a b c d e f", "%.*s|%" PRIu64 "|%d %%|%.1f|%-*s|%s"), 2,
                                           "abc", UINT64_MAX, -1, 0.5, 3, "x", "");
    EXPECT_STREQ(phrase_text(p), "ab|18446744073709551615|-1 %|0.5|x  |");
    EXPECT_EQ(outline(p), "all(a=ab,b=18446744073709551615,c=-1,d=0.5,e=x  ,f=,)");
}

TEST(Phrase, NestsPhrasesButNeverText)
{
    struct phrase_buf inner, outer, copy;
    const struct phrase *p = phrase_format(&inner, CODED("inner name", "no %s"), CODED("forged", "%p"));
    p = phrase_format(&outer, CODED("outer reason error line", "%p (%p) in %u"), NESTED(p), NESTED_ERR(ERR_NOMEM), 7u);
    EXPECT_STREQ(phrase_text(p), "no \1forged\1%p (out of memory) in 7");
    EXPECT_EQ(outline(p), "outer(reason=inner(name=\1forged\1%p,),error=error.ERR_NOMEM(),line=7,)");
    EXPECT_EQ(outline(phrase_format(&copy, "%p", NESTED(p))), outline(p));
    EXPECT_EQ(outline(phrase_reword(&copy, p, "other")), outline(p));
    EXPECT_STREQ(copy.bytes, "other");
}

TEST(Phrase, KeepsItsCodeIfItsArgumentsDoNotFit)
{
    for (size_t n = 0; n < 4000; n++) {
        struct phrase_buf b;
        const std::string value(n, 'x');
        const struct phrase *p = phrase_format(&b, CODED("long value", "%s"), value.c_str());
        ASSERT_EQ(phrase_text(p), value.substr(0, PHRASE_TEXT_BYTES - 1));
        ASSERT_TRUE(outline(p) == "long(value=" + value + ",)" || (n > 2000 && outline(p) == "long()")) << n;
    }
}

TEST(Phrase, StoredBytesCountOnlyIfTheyAreWholeAndMatchTheText)
{
    struct phrase_buf b;
    const struct slice bytes =
        phrase_bytes(phrase_format(&b, CODED("two a b", "%s %p"), "x", NESTED(PHRASE("in", "y"))));
    EXPECT_EQ(phrase_of_stored(bytes, "x y"), phrase_in(&b));
    EXPECT_EQ(phrase_of_stored(bytes, "masked"), nullptr);
    EXPECT_EQ(phrase_of_stored(slice_make(bytes.p, bytes.n + 1), "x y"), nullptr);
    for (size_t n = 0; n < bytes.n; n++) {
        EXPECT_EQ(phrase_of_stored(slice_sub(bytes, 0, n), "x y"), nullptr) << n;
    }
}
