extern "C" {
#include "deploy/admin/readers/maildir/courier.h"
}

#include "tests/unit/deploy/admin/readers/maildir/home.hh"

namespace
{

using namespace std::string_literals;

class SideFile : public Home
{
  protected:
    void SetUp() override
    {
        Home::SetUp();
        put("cur/a:2,Sa", "first", 10);
        put("cur/b c:2,", "second", 20);
    }

    /* Of each message, by UID. */
    template <typename Field> static std::string all(const Account &a, Field Message::*field)
    {
        std::ostringstream out;
        for (const auto &[uid, m] : a.folders.at("INBOX").messages) {
            out << m.*field << ";";
        }
        return out.str();
    }
};

TEST_F(SideFile, NoneKeepsMailFromBeingReadAndEachIsNamed)
{
    const std::map<std::string, std::string> whole = {{"dovecot-uidlist", "3 V7 N9\n3 :a\n5 :b c\n"},
                                                      {"dovecot-keywords", "0 work\n"},
                                                      {"subscriptions", "V\t2\n\nINBOX\n"},
                                                      {"courierimapuiddb", "1 7 9\n3 a\n5 b c\n"},
                                                      {"courierimapsubscribed", "INBOX\n"},
                                                      {"courierimapkeywords/:list", "work\n\na:0\n"},
                                                      {"courierimapkeywords/a", "work\n"},
                                                      {"courierpop3dsizelist", "/3 9 5\na:2, 1 1:5:0\nb c 1 2:5:0\n"}};
    put("courierimapuiddb", whole.at("courierimapuiddb"));
    for (const auto &[name, text] : whole) {
        put(name, text);
        EXPECT_FALSE(has(read().notes, name));
        put(name, text + " \n\n");
        EXPECT_FALSE(has(read().notes, name + " is damaged"));
        for (const std::string &bad : {text.substr(0, text.size() - 3), "\xff\xfe\0\x01\n\x80"s, text + "\0\0\0\0"s}) {
            put(name, bad);
            const Account a = read();
            EXPECT_EQ(all(a, &Message::body), "first;second;") << name;
            EXPECT_TRUE(has(a.notes, name + " is damaged or cut off in line"));
            EXPECT_EQ(a.problems, "");
            EXPECT_EQ(a.folders.at("INBOX").damaged, !has(name, "subscri")) << name;
        }
        fs::remove(at(name));
        fs::create_directory(at(name));
        const Account a = read();
        EXPECT_EQ(all(a, &Message::body), "first;second;") << name;
        EXPECT_TRUE(has(a.problems, name + ": it is not a regular file; "));
        fs::remove(at(name));
        put("courierimapuiddb", whole.at("courierimapuiddb"));
    }
    fs::remove(at("courierimapkeywords"));
    put("courierimapkeywords", "");
    EXPECT_EQ(all(read(), &Message::body), "first;second;");
    EXPECT_TRUE(has(read().problems, "may lack keywords"));
}

TEST_F(SideFile, AUidlistThatHasLostAUidGivesNoneUnderItsUidvalidity)
{
    for (const std::string &text :
         {""s, "3 V0 N1\n"s, "3 V4294967296 N1\n"s, "4 V7 N9\n3 :a\n5 :b c\n"s, "3 V7 N1\n3 :a\n3 :b c\n"s,
          "3 V7 N1\n3 :a\n4294967295 :b c\n"s, "3 V7 N1\n3 :a\n5 W5\n"s, "3 V7 N1\n3 :a\n5 :../b c\n"s,
          "3 V7 N4294967295\n3 :a\n"s}) {
        put("dovecot-uidlist", text);
        const Account a = read();
        EXPECT_EQ(all(a, &Message::body), "first;second;") << text;
        EXPECT_EQ(a.folders.at("INBOX").uidvalidity, 0u);
        EXPECT_EQ(a.folders.at("INBOX").uidnext, 3u);
        EXPECT_TRUE(has(a.notes, "get new UIDs"));
    }
    EXPECT_EQ(all(read(), &Message::uidl), "0000000300000007;;");
}

TEST_F(SideFile, ADamagedUidlistThatHasAllUidsKeepsThem)
{
    put("dovecot-uidlist", "3 V7 N1\n3 P" + std::string(9000, 'p') + " :a\nnoise\n5 :b c\n8 :cu");
    const Account a = read();
    const Folder &f = a.folders.at("INBOX");
    EXPECT_EQ(f.uidvalidity, 7u);
    EXPECT_EQ(f.uidnext, 9u);
    EXPECT_EQ(f.messages.at(3).body + f.messages.at(5).body, "firstsecond");
    EXPECT_TRUE(has(a.notes, "in line 3"));
    EXPECT_TRUE(has(a.notes, "they are kept"));
}

TEST_F(SideFile, AChosenUidvalidityStaysOnlyWhileTheUidsMeanTheSameFiles)
{
    put("dovecot-uidlist", "?\n");
    const uint32_t chosen = inbox().chosen_uidvalidity;
    EXPECT_GE(chosen, READER_CHOSEN_UIDVALIDITY_MIN);
    fs::rename(at("cur/a:2,Sa"), at("cur/a:2,F"));
    EXPECT_EQ(inbox().chosen_uidvalidity, chosen);
    fs::rename(at("cur/a:2,F"), at("cur/z:2,F"));
    EXPECT_NE(inbox().chosen_uidvalidity, chosen);
}

TEST_F(SideFile, AFileWithTwoNamesIsOneMessageWithoutAUidlistToo)
{
    put("dovecot-uidlist", "?\n");
    put("cur/a1:2,", "between", 10);
    const uint32_t chosen = inbox().chosen_uidvalidity;
    fs::create_directory(at("new"));
    fs::create_hard_link(at("cur/a:2,Sa"), at("new/a"));
    EXPECT_EQ(all(read(), &Message::body), "first;between;second;");
    EXPECT_EQ(inbox().messages.at(1).flags, FLAG_SEEN);
    fs::remove(at("cur/a:2,Sa"));
    EXPECT_EQ(inbox().chosen_uidvalidity, chosen);
    fs::create_hard_link(at("new/a"), at("new/a0"));
    EXPECT_EQ(all(read(), &Message::body), "first;first;between;second;");
}

TEST_F(SideFile, LinesThatSayNothingCostNoMemory)
{
    const std::string lines(1 << 18, '\n');
    SCOPED_ARENA(arena, 1 << 21);
    struct uidlist list = {};
    ASSERT_EQ(uidlist_parse(slice_str(("3 V7 N1" + lines + "3 :a\n").c_str()), &arena, &list), OK);
    EXPECT_EQ(list.n, 1u);
    struct listed_file *slot = nullptr;
    struct file_list no_files = {};
    no_files.arena = &arena;
    no_files.slots = &slot;
    size_t bad_line;
    EXPECT_EQ(courier_keywords_parse(slice_str(lines.c_str()), &no_files, &bad_line), OK);
}

TEST_F(SideFile, AnUnreadableUpdateLeavesTheKeywordsOfCouriersList)
{
    put("courierimapuiddb", "1 7 9\n3 a\n5 b c\n");
    put("courierimapkeywords/:list", "work\n\nb c:0\n");
    fs::create_directory(at("courierimapkeywords/b c"));
    EXPECT_EQ(inbox().messages.at(5).keywords, "work");
}

TEST_F(SideFile, EachVersionOfCouriersPop3ListGivesItsUidls)
{
    put("courierimapuiddb", "1 7 9\n3 a\n5 b c\n");
    for (const auto &[text, uidls] : std::map<std::string, std::string>{
             {"b c:2, 6\na:2, 5\n", "a;b+20c;"},
             {"/1 9\nb c:2, 6 7\na:2, 5 0\n", "a;UID7;"},
             {"/2 9 55\nb c:2, 6 7:54\na:2, 5 8:55\n", "UID8-55;UID7-54;"},
             {"/3 9 55\nb c:2, 6 7:54:1\ngone 1 2:55:0\na:2, 5 8:55:0\n", "UID8-55;UID7-54;"}}) {
        put("courierpop3dsizelist", text);
        const Account a = read();
        EXPECT_EQ(all(a, &Message::uidl), uidls);
        EXPECT_EQ(all(a, &Message::place), "2;1;");
        EXPECT_FALSE(has(a.notes, "courierpop3dsizelist"));
    }
    for (const auto &[text, uidls] :
         std::map<std::string, std::string>{{"", ";;"},
                                            {"/4 9 55\na:2, 5 8:55:0:x\nb c:2, 6 seven\n", "UID8-55;;"},
                                            {"/3 9 55\na:2, 5 8:55:0\nb c:2, 6 7:5", "UID8-55;;"}}) {
        put("courierpop3dsizelist", text);
        const Account a = read();
        EXPECT_EQ(all(a, &Message::uidl), uidls);
        EXPECT_TRUE(has(a.notes, "POP3 clients then fetch those messages again"));
    }
}

TEST_F(SideFile, OnlyAnAclThatGivesMoreThanCouriersOwnIsNoted)
{
    put("courierimapacl", "owner aceilrstwx\nadministrators aceilrstwx\n");
    EXPECT_FALSE(has(read().notes, "courierimapacl"));
    put("courierimapacl", "owner aceilrstwx\nuser=bob lr\n");
    EXPECT_TRUE(has(read().notes, "courierimapacl, but the rights"));
}

} // namespace
