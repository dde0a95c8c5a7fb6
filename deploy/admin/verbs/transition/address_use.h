/* Tells whom an address means, and whether anybody has it. The functions do not reset the arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/message/detail.h"

/* Sets *out to whether the target stands for the address: it is that address, perhaps with a detail or in an alias
 * domain. */
MUST_CHECK enum err verb_target_stands_for(struct verb *v, const struct detail_delimiters *delimiters,
                                           const char *target, const char *address, bool *out);

/* Sets *out to whether the address is in a hosted domain and is nobody's, although a catch-all or a shorter name may
 * get its mail. */
MUST_CHECK enum err verb_address_is_unused(struct verb *v, const char *address, bool *out);
/* Does the same, but an address that is a user's or an alias's with a detail counts as theirs. */
MUST_CHECK enum err verb_address_is_nobodys(struct verb *v, const char *address, bool *out);
