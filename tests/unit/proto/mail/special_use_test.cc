extern "C" {
#include "proto/mail/special_use.h"
}

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace
{

struct Folder {
    const char *path;
    uint32_t use = SPECIAL_USE_NONE;
    bool noselect = false;
};

std::string chosen(uint32_t use, const std::vector<Folder> &tree)
{
    special_choice c = {};
    std::string best;
    c.use = use;
    for (const Folder &f : tree) {
        best = special_choice_offer(&c, {slice_str(f.path), f.use, f.noselect}) ? f.path : best;
    }
    return best;
}

constexpr uint32_t kJunk = SPECIAL_USE_JUNK;
constexpr uint32_t kTrash = SPECIAL_USE_TRASH;

TEST(SpecialUse, a_name_counts_at_the_top_and_directly_below_inbox)
{
    for (const char *name : {"Junk", "spam", "INBOX/Spam", "INBOX.Junk E-mail", "INDÉSIRABLES"}) {
        EXPECT_EQ(kJunk, special_use_of_name(slice_str(name))) << name;
    }
    for (const char *name : {"", "INBOX", "INBOX/", "Old/Junk", "INBOX/a/Junk", "Junk/a", "Junky", "Indèsirables"}) {
        EXPECT_EQ(SPECIAL_USE_NONE, special_use_of_name(slice_str(name))) << name;
    }
    for (const char *name : {"Gelöschte Objekte", "éléments supprimés", "Elementos eliminados", "Posta eliminata"}) {
        EXPECT_EQ(kTrash, special_use_of_name(slice_str(name))) << name;
    }
    EXPECT_EQ(nullptr, special_use_name(SPECIAL_USE_ALL, 0));
    EXPECT_EQ(nullptr, special_use_name(UINT32_MAX, 0));
}

TEST(SpecialUse, the_use_goes_before_a_name_and_the_usual_name_before_others)
{
    EXPECT_EQ("Trash", chosen(kTrash, {{"A", kTrash}, {"Deleted Messages", kTrash}, {"Trash", kTrash}, {"Z", kTrash}}));
    EXPECT_EQ("A", chosen(kJunk, {{"A", kJunk}, {"B", kJunk}, {"Junk"}}));
    EXPECT_EQ("Werbung", chosen(kJunk, {{"Junk"}, {"Werbung", kJunk}}));
    EXPECT_EQ("Junk", chosen(kJunk, {{"INBOX"}, {"INBOX/Junk"}, {"JUNK"}, {"Junk"}, {"Spam"}}));
    EXPECT_EQ("", chosen(kJunk, {{"Junk", SPECIAL_USE_NONE, true}, {"Spam", SPECIAL_USE_ARCHIVE}}));
    EXPECT_EQ("", chosen(SPECIAL_USE_NONE, {{"INBOX"}, {"Junk", kJunk}}));
}

TEST(SpecialUse, nothing_below_trash_is_chosen)
{
    EXPECT_EQ("", chosen(kJunk, {{"Kosz", kTrash}, {"Kosz/a"}, {"Kosz/a/Junk", kJunk}, {"Kosz/b", kJunk}}));
    EXPECT_EQ("", chosen(kJunk, {{"Trash", SPECIAL_USE_NONE, true}, {"Trash/Junk", kJunk}}));
    EXPECT_EQ("Z/Junk", chosen(kJunk, {{"Trash", kTrash}, {"Trash/Junk", kJunk}, {"Z"}, {"Z/Junk", kJunk}}));
}

} // namespace
