/* Finds the *main address* of one of our addresses: the stored name of the user or the alias that it stands for, after
 * following alias domains and dropping a detail. If example.org is an alias domain of example.test, the main address of
 * Anna+shop@example.org is anna@example.test. */
#pragma once

#include "frontend/backend/backend.h"

/* Returns a string that is stored in the answer. Returns NULL if the address is not ours, is unknown, or reaches only a
 * catch-all. */
const char *main_address_of(const Pb__ReadResolveResult *r);
/* Looks the address up on behalf of a user, for whom another customer's pending domain is not ours. *out is stored in
 * the arena, or is NULL as above. Blocks the fiber, and fails as backend_call does. */
MUST_CHECK enum err main_address_find(struct backend *b, const char *user, struct slice address, struct arena *arena,
                                      const char **out);
/* Whether one of the addresses has `name` as its main address. Only those with its local part are looked up. */
MUST_CHECK enum err main_address_is_among(struct backend *b, const char *user, const char *name, char *const *addresses,
                                          size_t n, bool *out);
