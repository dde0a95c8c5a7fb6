/* A forward or a right to send names other users by their addresses. While it is out of effect, such an address may be
 * renamed or get a new holder. A pin records whom the address meant. Only users of one tenant are pinned, so that
 * nothing is revealed about another customer's addresses. Results are allocated in the arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* Fills the pin. Its `account` is 0 unless the address is that of a user of the tenant, perhaps with a detail or in an
 * alias domain. The address is not copied. */
MUST_CHECK enum err verb_colleague_pin(struct verb *v, uint64_t tenant, const char *address, Pb__AccountPointer *out);
/* Sets *out to the current form of the pinned address. It is NULL if the pinned user is gone or has another tenant, or
 * if a user has taken an address that was nobody's. */
MUST_CHECK enum err verb_colleague_find(struct verb *v, uint64_t tenant, const Pb__AccountPointer *pin,
                                        const char **out);
/* Sets *out to the account's present address, or to NULL if it does not exist. */
MUST_CHECK enum err verb_account_locate(struct verb *v, const Pb__AccountPointer *account, const char **out);
