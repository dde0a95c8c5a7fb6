/* The aliases and forwards that have a user among their targets, for the user's removal. Only those count that are in
 * the caller's view, and whose domain has the same owner as the user's. The functions reset the arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* Takes the address off them, also if its user is removed already. An alias that loses its last target is removed, and
 * taken off the others in turn. *out_changed: how many were changed. */
MUST_CHECK enum err verb_memberships_end(struct verb *v, const char *address, size_t *out_changed);

/* A leaver's own aliases, which lead only to that user, and the other aliases that name the user or an own alias. */
struct verb_memberships;
/* Finds them, and changes nothing. Close *out after a failure too. */
MUST_CHECK enum err verb_memberships_open(struct verb *v, const char *address, struct verb_memberships **out);
void verb_memberships_close(struct verb_memberships **io);
/* Reports whether the address stands for the user or an own alias. It does not reset the arena. */
MUST_CHECK enum err verb_memberships_is_own(struct verb *v, const struct verb_memberships *s, const char *address,
                                            bool *out);

struct verb_memberships_leave {
    bool address_stays; /* The user's own aliases are kept. */
    bool mailbox_stays; /* A catch-all that has no other target is kept. */
    bool dry_run;
};
extern const struct verb_cell verb_membership_cells[];
/* Warns of addresses that lose their last reader, and changes nothing. */
MUST_CHECK enum err verb_memberships_warn(struct verb *v, struct verb_memberships *s,
                                          struct verb_memberships_leave how);
/* Calls verb_memberships_warn. Then takes the user off lists, catch-alls and other people's forwards, and gives a row
 * for each alias. */
MUST_CHECK enum err verb_memberships_leave(struct verb *v, struct verb_memberships *s,
                                           struct verb_memberships_leave how);

/* Tells the operator which of them still name the address. */
void verb_memberships_advise(struct verb *v, const char *address);
