/* An outbox can report a failed invitation late, and more than once. */
extern "C" {
#include "proto/cluster/level.h"
}

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/setting_op.hh"

using namespace shard_test;

TEST(Invitations, only_the_first_failure_of_the_latest_invitation_is_recorded)
{
    Shard s(0);
    s.level = LEVEL_INVITATIONS;
    const auto apply = [&](enum method m, const auto &op) { return s.apply(m, &op.base, 0).status; };
    Pb__OpDomainSet domain = PB__OP_DOMAIN_SET__INIT;
    domain.name = const_cast<char *>("a.test");
    ASSERT_EQ(OK, apply(METHOD_DOMAIN_SET, domain));
    Pb__OpDirAccountAdd user = PB__OP_DIR_ACCOUNT_ADD__INIT;
    user.name = const_cast<char *>("ann@a.test");
    user.shard = 1;
    ASSERT_EQ(OK, apply(METHOD_DIR_ACCOUNT_ADD, user));
    SettingOp invited(PB__SETTING_KIND__SETTING_RECOVERY, "ann@a.test");
    Pb__Invitation invitation = PB__INVITATION__INIT;
    invitation.mail_id = const_cast<char *>("latest");
    invited.recovery.invitation = &invitation;
    ASSERT_EQ(OK, apply(METHOD_SETTING_SET, invited.op));
    EXPECT_EQ(ERR_INVAL, apply(METHOD_INVITATION_FAIL, InvitationFailOp("ann@a.test", "", "no id").op));
    EXPECT_EQ(OK, apply(METHOD_INVITATION_FAIL, InvitationFailOp("bob@a.test", "latest", "another user").op));
    EXPECT_EQ(OK, apply(METHOD_INVITATION_FAIL, InvitationFailOp("ann@a.test", "earlier", "replaced").op));
    EXPECT_EQ(OK, apply(METHOD_INVITATION_FAIL, InvitationFailOp("ann@a.test", "latest", "550").op));
    EXPECT_EQ(OK, apply(METHOD_INVITATION_FAIL, InvitationFailOp("ann@a.test", "latest", "repeated").op));
    Pb__ReadSettings q = PB__READ_SETTINGS__INIT;
    q.kind = invited.setting.kind;
    auto stored = UNPACK(Pb__ReadSettingsResult, pb__read_settings_result, s.read(METHOD_SETTINGS, &q.base));
    ASSERT_EQ(1u, stored->n_settings);
    EXPECT_STREQ("550", stored->settings[0]->recovery->invitation->failure);
}
