/* tests/e2e/maildir_e2e.py compares the values of codes with those of a real Dovecot. */
extern "C" {
#include "deploy/admin/readers/maildir/format/pattern.h"
}

#include "tests/unit/deploy/admin/readers/maildir/home.hh"

namespace
{

/* The path, with "|" behind the part whose links are the operator's if there is a personal one. Or the reason. */
std::string path_of(const char *pattern)
{
    SCOPED_ARENA(arena, 1 << 20);
    SCOPED_BUF(why, 4096);
    struct pattern_path path = {};
    if (pattern_path(pattern, "ann.lee@example.test", &arena, &path, &why) != OK) {
        return "refused: " + text_of(why);
    }
    return std::string(path.text).insert(path.operator_bytes, path.personal ? "|" : "");
}

TEST(Pattern, OnlyAWholeNameEndsTheOperatorsPartOfAPath)
{
    EXPECT_EQ(path_of("/v/%{user | domain}/%{ user|username | lower }/M"), "/v/example.test/ann.lee/|M");
    EXPECT_EQ(path_of("/v/%{user | substr(0, 1)}/%{user}/M"), "/v/a/ann.lee@example.test/|M");
    EXPECT_EQ(path_of("/v/%{user | md5 | substr(0, 8) % 256 | hex(2)}/%2.256Nu/%1Mu/%n/M"), "/v/c8/c8/0/ann.lee/|M");
    EXPECT_EQ(path_of("/v/%{user | md5}/M"), "/v/00dfbf9d5c5a73c8a0c6abe69124da28/|M");
    EXPECT_EQ(path_of("/v/%{user | domain}/%{user | username | truncate(30)}/M"), "/v/example.test/ann.lee/M");
}

TEST(Pattern, RefusesWhatItCannotComputeAsDovecotDoes)
{
    for (const char *code :
         {"%{home}", "%{user | nothing}", "%{user | substr}", "%{user | substr(1, 2, 3)}", "%{user | substr(1}",
          "%{user | substr(1) x}", "%{user | lower(1)}", "%{user | hex}", "%{user | md5(rounds=2)}",
          "%{user | hash('md4')}", "%{user | md5 % 0}", "%{user % 2}", "%{user | lfill(9, 'ab')}",
          "%{user | lfill(-1)}", "%{user | rfill(99999)}", "%09999u", "%{user | domain", "%{}", "%"}) {
        EXPECT_TRUE(has(path_of(code), "is not supported")) << code;
    }
    EXPECT_TRUE(has(path_of("/v/%{user | substr(99)}/M"), "not the name of a file"));
}

} // namespace
