/* What the verbs that change a user's grants share. */
#pragma once

#include "deploy/admin/verbs/directory/setting.h"

/* USER ADDRESS|@DOMAIN... */
extern const struct verb_param verb_identity_params[];

/* `at` is the address's place among the grants, or their number if it is not there; the list has room for it. After an
 * error nothing is stored. */
typedef enum err (*verb_identity_edit)(struct verb *v, Pb__Identities *identities, char *address, size_t at);
/* Runs a verb that has these parameters: the edit for each address, and then stores the result. */
MUST_CHECK enum err verb_identity_change(struct verb *v, verb_identity_edit edit);
/* The grants of a user, whose name is as it is stored, that are in the caller's view. In the arena. */
MUST_CHECK enum err verb_identity_grants(struct verb *v, const char *user, struct verb_texts *out);
/* Gives the fields "user" and "grants", and their version. */
extern const struct verb_cell verb_identity_fields[];
MUST_CHECK enum err verb_identity_give(struct verb *v, const char *user);
/* Replaces those grants by the values of a parameter, and gives the result. Nothing is written if they are the same. */
MUST_CHECK enum err verb_identity_replace(struct verb *v, const char *address, const char *param);

/* One grant of a user, whose name is as it is stored. Nothing is written if it is so already. */
MUST_CHECK enum err verb_identity_grant(struct verb *v, const char *user, const char *address);
/* Fails with ERR_LIMIT if granting the address would make the user's sender identities too large. */
MUST_CHECK enum err verb_identity_room_check(struct verb *v, const char *user, const char *address);
/* Takes away the user's grants for all addresses that lead only to the account, and counts them. After a rename the
 * user has one for the old address too. */
MUST_CHECK enum err verb_identity_revoke(struct verb *v, const char *user, struct account_id account,
                                         size_t *io_revoked);
/* Waits until no frontend has a revoked grant in its cache. */
void verb_identity_await(size_t revoked);
