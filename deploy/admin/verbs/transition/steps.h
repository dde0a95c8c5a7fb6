/* The steps from which transition.c builds each transition. They may reset the arena. */
#pragma once

#include "deploy/admin/verbs/transition/transition.h"

/* --- guards.c --- */

/* These functions fail if the caller may not free the user's address, or the addresses of all users of the domain. */
MUST_CHECK enum err guard_user_leaves(struct verb *v, const char *param, const char *address);
MUST_CHECK enum err guard_users_leave(struct verb *v, const char *domain);
/* Fails if a customer would lose a rule of the provider together with the domain. */
MUST_CHECK enum err guard_domain_leaves(struct verb *v, const char *domain);
/* Fails if a customer would free users from a rule of the provider by moving them between the two domains. */
MUST_CHECK enum err guard_users_move(struct verb *v, const char *from, const char *to);
/* Fails if the rename of a user or a domain would move the caller into a domain whose restrictions lock them out. */
MUST_CHECK enum err guard_caller_moves(struct verb *v, const struct verb_transition *t);

/* --- carried.c --- */

/* Gives the new domain of a rename the old one's settings. */
MUST_CHECK enum err carried_copy(struct verb *v, struct verb_transition *t);
/* Ends the settings that the renamed user cannot keep under a new tenant. */
MUST_CHECK enum err carried_end_of_user(struct verb *v, const struct verb_transition *t);
/* The first function notes the domain's settings before storage ends some of them. The second reports those, and ends
 * the settings of the domain's users. */
MUST_CHECK enum err carried_note(struct verb *v, struct verb_transition *t);
MUST_CHECK enum err carried_end_of_domain(struct verb *v, const struct verb_transition *t);
/* Ends the user's settings that have this decision for a new holder. */
MUST_CHECK enum err carried_end_for_holder(struct verb *v, const char *user, enum setting_on_new_holder decision);
/* Reads the user's forward and the settings that a removal saves, into the arena. It does not reset the arena. */
MUST_CHECK enum err carried_save(struct verb *v, const char *user, Pb__UserDirectory *io);
/* Records whom the addresses in the saved forward and identities mean. It does not reset the arena. */
MUST_CHECK enum err carried_pin(struct verb *v, Pb__UserDirectory *io);
/* Gives the restored user the saved settings and the forward. It does not reset the arena. */
MUST_CHECK enum err carried_restore(struct verb *v, const struct verb_transition *t, const Pb__UserDirectory *saved);
