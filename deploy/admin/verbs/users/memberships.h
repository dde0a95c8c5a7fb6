/* The aliases and forwards that have a user among their targets, for the user's removal. Only those count that are in
 * the caller's view, and whose domain has the same owner as the user's. The functions reset the arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* Takes the address off them, also if its user is removed already. An alias that loses its last target is removed, and
 * taken off the others in turn. *out_changed: how many were changed. */
MUST_CHECK enum err verb_memberships_end(struct verb *v, const char *address, size_t *out_changed);

struct verb_memberships_leave {
    bool address_stays; /* so an alias or a forward that has no other target keeps it */
    bool dry_run;
};
extern const struct verb_cell verb_membership_cells[];
/* The same for a user who leaves, with a row for each alias. */
MUST_CHECK enum err verb_memberships_leave(struct verb *v, const char *address, struct verb_memberships_leave how);

/* Tells the operator which of them still name the address. */
void verb_memberships_advise(struct verb *v, const char *address);
