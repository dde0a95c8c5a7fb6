/* Reports what becomes of the aliases and forwards that have a leaving user among their targets. The functions reset
 * the arena. */
#pragma once

#include "deploy/admin/verbs/transition/memberships.h"

struct verb_memberships_leave {
    bool address_stays; /* The user's own aliases are kept. */
    bool mailbox_stays; /* A catch-all that has no other target is kept. */
    bool dry_run;
};
extern const struct verb_cell verb_membership_cells[];
/* Warns of addresses that lose their last reader, and changes nothing. */
MUST_CHECK enum err verb_memberships_warn(struct verb *v, const struct verb_memberships *s,
                                          struct verb_memberships_leave how);
/* Calls verb_memberships_warn. Then takes the user off lists, catch-alls and other people's forwards, and gives a row
 * for each alias. */
MUST_CHECK enum err verb_memberships_leave(struct verb *v, const struct verb_memberships *s,
                                           struct verb_memberships_leave how);
