/* The bearer tokens that a person has created (storage/directory/token_creator.h). These functions leave the caller's
 * arena as it is. */
#pragma once

#include "deploy/admin/verbs/tokens/token.h"

/* Suspends every bearer token that the account has created, also indirectly and outside the caller's scope, with the
 * sign-in links, sessions and invitations that descend from it. A token stays suspended until an administrator makes it
 * independent or removes it. Below LEVEL_TOKEN_CREATORS, the tokens are removed instead.
 * End the account's sessions first, or they may create more. Adds the number of newly suspended tokens to *io_count. */
MUST_CHECK enum err verb_tokens_suspend_created(struct verb *v, struct account_id creator, size_t *io_count);

/* Each of the following functions warns once for each affected token. `user` is an address as it is stored. A failed
 * read becomes a warning too, so that it never prevents the change. */

/* Call it before the user is disabled or removed. */
void verb_tokens_user_end_warn(struct verb *v, const char *user);
/* Call it before the user's role is removed. */
void verb_tokens_role_end_warn(struct verb *v, const char *user);
/* Call it after the user's role was set. `had_role` is false if the user was no administrator before. */
void verb_tokens_role_change_warn(struct verb *v, const char *user, bool had_role);
