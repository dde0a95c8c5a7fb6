/* Records the memberships and the rights to send that a user's removal ends, and returns them after a restore. */
#pragma once

#include "deploy/admin/verbs/transition/memberships.h"
#include "deploy/admin/verbs/transition/transition.h"

/* Fills `memberships`, `grants` and `incomplete`, with memory from `arena`. The two lists take at most `bytes_max` when
 * they are packed. It resets the verb's arena. */
MUST_CHECK enum err verb_rejoin_record(struct verb *v, const struct verb_memberships *s, size_t bytes_max,
                                       struct arena *arena, Pb__UserDirectory *io);
/* Returns what `saved` has recorded, as far as the aliases and users are still the same ones, and warns of the rest. */
MUST_CHECK enum err verb_rejoin(struct verb *v, const struct verb_transition *t, const Pb__UserDirectory *saved);
/* Returns the links that other restores have postponed until this one. Call it after the user's own forward and
 * identities have been restored. */
MUST_CHECK enum err verb_rejoin_postponed(struct verb *v, const struct verb_transition *t);
/* Sets *out to the restored user's address if the target stood for the user's old address, and otherwise to the target.
 */
MUST_CHECK enum err verb_rejoin_readdress(struct verb *v, const struct verb_transition *t, const char *target,
                                          const char **out);
