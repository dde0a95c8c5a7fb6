/* Converts the resolver's result into the message that ReadResolve and ReadListMembers return. */
#pragma once

#include "proto/schema/read.pb-c.h"
#include "storage/directory/resolve.h"

/* Fills an initialised message, except for the fields about the domain's owner. ERR_NOMEM. */
MUST_CHECK enum err resolved_fill(struct arena *a, const struct dir_resolved *found, Pb__ReadResolveResult *out);
/* Turns an answer that is too large to send into one that says `list`. */
void resolved_drop_targets(Pb__ReadResolveResult *io);
