extern "C" {
#include "frontend/backend/share_spelling.h"
}

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace
{

std::string escaped(const std::string &name, const char *prefix = "S")
{
    struct buf room;
    const char *out = "";
    buf_init(&room, 1024);
    EXPECT_EQ(OK, share_spelling_escape(prefix, name.c_str(), &room, &out));
    std::string result = out;
    buf_fini(&room);
    return result;
}

std::string plain(std::string name)
{
    share_spelling_unescape("S", name.data());
    return name.c_str();
}

TEST(ShareSpelling, only_the_address_and_what_follows_it_change)
{
    EXPECT_EQ("S/a^b@x^test/v1^2", escaped("S/a.b@x.test/v1.2"));
    EXPECT_EQ("S/a.b/c@x^test", escaped("S/a.b/c@x.test"));
    for (const char *name : {"S", "S/v1.2", "S/v1^2", "T/a@x.test", "INBOX/S/a@x^test", "Sa@x.test"}) {
        EXPECT_EQ(name, escaped(name));
        EXPECT_EQ(name, plain(name));
        EXPECT_FALSE(share_spelling_is_plain("S", name));
    }
    EXPECT_EQ("S/a@x.test", escaped("S/a@x.test", nullptr));
}

TEST(ShareSpelling, every_name_comes_back_from_both_spellings)
{
    std::vector<std::string> words = {""};
    for (size_t i = 0; words[i].size() < 5; i++) {
        for (char c : std::string("a.^-")) {
            words.push_back(words[i] + c);
        }
    }
    for (const std::string &word : words) {
        const std::string name = std::string("S/").append(word).append("@x.test/").append(word);
        ASSERT_EQ(std::string::npos, escaped(name).find('.'));
        ASSERT_EQ(name, plain(escaped(name)));
        ASSERT_EQ(name, plain(name));
        ASSERT_TRUE(share_spelling_is_plain("S", name.c_str()));
        ASSERT_FALSE(share_spelling_is_plain("S", escaped(name).c_str()));
    }
}

} // namespace
