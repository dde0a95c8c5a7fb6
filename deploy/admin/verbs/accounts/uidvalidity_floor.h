/* A mail program takes equal UIDVALIDITY values and POP3 UIDLs at one address for the same mail. So a user who leaves
 * an address leaves a mark (directory/alias_mark.h) with a floor, and the next user's folders get higher values. The
 * mark lasts for a year, and at least until the clock has passed the floor.
 *
 * Below LEVEL_UIDVALIDITY_FLOOR there are no marks. The functions leave the caller's arena alone. */
#pragma once

#include "deploy/admin/verbs/verb.h"

#define VERB_FLOORS_MAX 500

/* Call this before the account is removed or renamed. `row` is its current state, and has the address that it leaves.
 */
MUST_CHECK enum err verb_uidvalidity_floor_put(struct verb *v, struct account_id account,
                                               const Pb__ReadAccountResult *row);
/* Sets *out to the floor for an account that gets the address. It is 0 if the address has had no user, or if this
 * account was its last user. */
MUST_CHECK enum err verb_uidvalidity_floor_get(struct verb *v, const char *address, struct account_id account,
                                               uint32_t *out);
/* Sets the floors in at most VERB_FLOORS_MAX requests. It needs one call if none of the addresses has had a user. */
MUST_CHECK enum err verb_uidvalidity_floors_fill(struct verb *v, Pb__OpAccountCreate *io_requests, size_t n);
