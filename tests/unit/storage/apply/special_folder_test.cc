/* Copies by use: what storage does when the frontend's look-up is out of date, or the account has rows of level 9. */
#include "tests/unit/storage/apply/outcome_rig.h"

using namespace outcome_rig;

namespace
{

class SpecialFolder : public OutcomeRig, public ::testing::WithParamInterface<bool>
{
  protected:
    /* The parameter says whether a script has kept the message. */
    enum err deliver_junk(const std::string &expected = "Junk")
    {
        To to = {kAlice};
        to.mailbox = expected;
        to.special_use = SPECIAL_USE_JUNK;
        if (GetParam()) {
            to.outcome = outcome({{by_use(expected)}});
        }
        return deliver(Delivery{{to}});
    }

    static Copy by_use(const std::string &expected)
    {
        return {expected, false, 0, {}, SPECIAL_USE_JUNK, true};
    }

    std::string marked()
    {
        Pb__ReadMailboxes q = PB__READ_MAILBOXES__INIT;
        q.account = kAlice;
        Result r = at->read(METHOD_MAILBOXES, &q.base);
        auto list = UNPACK(Pb__ReadMailboxesResult, pb__read_mailboxes_result, r);
        std::string text;
        for (size_t i = 0; i < list->n_mailboxes; i++) {
            if (list->mailboxes[i]->special_use == SPECIAL_USE_JUNK) {
                text.append(list->mailboxes[i]->name).append(";");
            }
        }
        return text;
    }

    void raise_level()
    {
        one.level = two.level = LEVEL_SPECIAL_FOLDERS;
    }
};

TEST_P(SpecialFolder, below_the_level_nothing_is_made_or_marked)
{
    one.level = two.level = LEVEL_SPECIAL_FOLDERS - 1;
    ASSERT_EQ(OK, at->remove(kAlice, "Junk").status);
    ASSERT_EQ(OK, deliver_junk());
    ASSERT_EQ(OK, at->create(kAlice, "Junk").status);
    ASSERT_EQ(OK, deliver_junk());
    EXPECT_EQ("INBOX:1 Junk:1", filled());
    EXPECT_EQ("", marked());
    raise_level();
    ASSERT_EQ(OK, deliver_junk());
    EXPECT_EQ("INBOX:1 Junk:2", filled());
    EXPECT_EQ("Junk;", marked());
}

TEST_P(SpecialFolder, a_junk_folder_that_an_older_level_has_left_in_trash_loses_its_use)
{
    ASSERT_EQ(OK, at->rename(kAlice, "Junk", "Trash/Junk").status);
    EXPECT_EQ("Trash/Junk;", marked());
    raise_level();
    ASSERT_EQ(OK, deliver_junk());
    EXPECT_EQ("Junk:1", filled());
    EXPECT_EQ("Junk;", marked());
}

TEST_P(SpecialFolder, a_copy_follows_what_has_happened_since_the_look_up)
{
    raise_level();
    ASSERT_EQ(OK, at->rename(kAlice, "Junk", "Werbung").status);
    ASSERT_EQ(OK, deliver_junk());
    EXPECT_EQ("Werbung:1", filled());
    ASSERT_EQ(OK, at->rename(kAlice, "Werbung", "Trash/Werbung").status);
    ASSERT_EQ(OK, deliver_junk("Trash/Junk"));
    EXPECT_EQ("Junk:1 Trash/Werbung:1", filled());
    EXPECT_EQ("Junk;", marked());
}

TEST_P(SpecialFolder, a_name_that_is_bad_or_has_another_use_is_passed_over)
{
    ASSERT_EQ(OK, at->remove(kAlice, "Junk").status);
    ASSERT_EQ(OK, at->rename(kAlice, "Trash", "Junk").status);
    raise_level();
    ASSERT_EQ(OK, deliver_junk("a//b"));
    EXPECT_EQ("Spam:1", filled());
}

TEST_P(SpecialFolder, two_names_for_a_missing_folder_make_one)
{
    raise_level();
    ASSERT_EQ(OK, at->remove(kAlice, "Junk").status);
    ASSERT_EQ(OK, decide({{by_use("Spam"), by_use("Junk")}}));
    ASSERT_EQ(OK, deliver_junk());
    EXPECT_EQ("Spam:2", filled());
}

TEST_P(SpecialFolder, a_new_folder_with_another_known_name_does_not_take_the_use)
{
    raise_level();
    ASSERT_EQ(OK, at->create(kAlice, "Spam").status);
    EXPECT_EQ("Junk;", marked());
    ASSERT_EQ(OK, deliver_junk());
    EXPECT_EQ("Junk:1", filled());
}

INSTANTIATE_TEST_SUITE_P(Scripted, SpecialFolder, ::testing::Bool());

} // namespace
