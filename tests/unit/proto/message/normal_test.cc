extern "C" {
#include "proto/message/normal.h"
}

#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "proto/message/utf8.h"
}

static std::string stable(const std::string &text, enum normal_form form)
{
    struct arena arena;
    struct slice out;
    arena_init(&arena, SIZE_MAX / 2);
    enum err e = normal_stable(&arena, slice_make(text.data(), text.size()), form, &out);
    std::string made = e == OK ? std::string(reinterpret_cast<const char *>(out.p), out.n) : "refused";
    arena_fini(&arena);
    return made;
}

TEST(NormalStable, ComposesAndDecomposesAroundCharactersThatItLeaves)
{
    EXPECT_EQ("\U0001F4C1 Caf\u00e9 \u304c\U0001D15E",
              stable("\U0001F4C1 Cafe\u0301 \u304b\u3099\U0001D15E", NORMAL_NFC));
    EXPECT_EQ("\U0001D15Es\u0323\u0307", stable("\U0001D15E\u1e61\u0323", NORMAL_NFD));
    EXPECT_EQ("refused", stable("a\xff", NORMAL_NFC));
}

/* Replicas would differ if a version of the library gave other forms. The hashes are those of Unicode 14's forms. Each
 * character stands between two marks, which would change places with a new mark. */
TEST(NormalStable, NoVersionOfTheLibraryChangesTheForms)
{
    std::string all;
    for (uint32_t c = 1; c < 0x10000; c++) {
        uint8_t bytes[3];
        if (c < 0xD800 || c > 0xDFFF) {
            all += "a\u0345" + std::string(reinterpret_cast<char *>(bytes), utf8_put(bytes, c)) + "\u0334";
        }
    }
    auto hash = [](const std::string &text) {
        uint32_t h = 2166136261u; /* FNV-1a */
        for (unsigned char byte : text) {
            h = (h ^ byte) * 16777619u;
        }
        return h;
    };
    EXPECT_EQ(0x413ff69bu, hash(stable(all, NORMAL_NFC)));
    EXPECT_EQ(0x98d91a57u, hash(stable(all, NORMAL_NFD)));
}
