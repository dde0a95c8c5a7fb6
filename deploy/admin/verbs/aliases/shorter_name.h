/* An address can be a shorter name with a detail, as anna-maria is anna's if "-" is a delimiter. So a verb that removes
 * or adds a name can move mail from one person to another, and warns of that here, after its write. The change is done
 * by then, so nothing here fails. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/message/detail.h"

/* For an address that has lost its user, alias or place on a list. True: a shorter name gets its mail. */
bool verb_freed_address_warn(struct verb *v, const char *address);
/* The same for one of many. It leaves nothing in the arena, and asks only about an address with one of the delimiters.
 */
void verb_freed_address_warn_with(struct verb *v, const struct detail_delimiters *d, const char *address);
/* For an address that has got a user or an alias: warns if a shorter name loses its mail. */
void verb_taken_address_warn(struct verb *v, const char *address);
