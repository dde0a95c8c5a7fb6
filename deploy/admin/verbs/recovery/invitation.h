/* The state of a user's latest invitation. */
#pragma once

#include "deploy/admin/verbs/recovery/recovery.h"

#define VERB_INVITATION_HELP                                                                                           \
    "State of the user's latest invitation: `invited`, `not_delivered` or `ended`. Has no value once the user has a "  \
    "password."

/* Returns "invited", "not_delivered", "ended", or NULL if the user is not waiting for a password. The text is static.
 */
const char *verb_invitation_state(const struct verb_recovery_user *u);
/* Returns the address to which the invitation was mailed, or NULL. */
const char *verb_invitation_recipient(const struct verb_recovery_user *u);
/* Returns the reason why the invitation was not delivered, or NULL. */
const char *verb_invitation_failure(const struct verb_recovery_user *u);

/* Finds verb_invitation_state for each of the stored addresses. Only users with an invitation cost calls of their own.
 * *out is allocated in the arena. */
MUST_CHECK enum err verb_invitation_states(struct verb *v, struct verb_texts users, const char ***out);

/* Warns that the open invitations of this administrator will end. Call it before the user's password is replaced, or
 * the user is disabled. */
void verb_invitations_end_warn(struct verb *v, const char *administrator);
