/* The aliases and forwards that have a user among their targets, for the user's removal. Only those count that are in
 * the caller's view, and whose domain has the same owner as the user's. Both functions reset the arena. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* Takes the address off them, also if its user is removed already. An alias that loses its last target is removed, and
 * taken off the others in turn. *out_changed: how many were changed. */
MUST_CHECK enum err verb_memberships_end(struct verb *v, const char *address, size_t *out_changed);
/* Tells the operator which of them still name the address. */
void verb_memberships_advise(struct verb *v, const char *address);
