#include <gtest/gtest.h>

#include <set>

extern "C" {
#include "deploy/admin/account_files/property.h"
#include "deploy/admin/verbs/apply/state.h"
#include "proto/settings/setting_kind.h"
}

TEST(ApplyState, TheDocumentHasAListForExactlyTheKindsWhoseDescriptorsSaySo)
{
    std::set<Pb__SettingKind> listed;
    for (int kind = 0; kind < STATE_KINDS; kind++) {
        listed.insert(verb_state_def(static_cast<enum state_kind>(kind))->setting);
    }
    SETTING_KINDS_FOREACH (k) {
        EXPECT_EQ(k->apply == SETTING_APPLY_LIST, listed.contains(k->id)) << k->title;
    }
}

TEST(ApplyState, AnOrdinaryPropertyIsAMemberOfItsUser)
{
    PROPERTY_FOREACH (p, PROPERTIES_ORDINARY & ~PROPERTIES_IN_ACCOUNT) {
        EXPECT_EQ(SETTING_APPLY_MEMBER, setting_kind_of(p->setting)->apply) << p->name;
    }
}
