/* Relayed domains and their lists (storage/directory/relayed.h). Domains are as they are stored, and names are folded
 * local parts. Results lie in the arena. Nothing here prints; errors are those of verb_setting_change. */
#pragma once

#include "deploy/admin/verbs/directory/set.h"

enum verb_relayed { VERB_RELAYED_NO, VERB_RELAYED_ALL, VERB_RELAYED_LISTED };

/* "no", "all", "listed". */
const char *verb_relayed_name(enum verb_relayed how);
MUST_CHECK enum err verb_relayed_get(struct verb *v, const char *domain, enum verb_relayed *out);
/* Leaves the list as it is. This write takes the words of verb_audit. */
MUST_CHECK enum err verb_relayed_set(struct verb *v, const char *domain, enum verb_relayed how);

MUST_CHECK enum err verb_relayed_list(struct verb *v, const char *domain, struct verb_set *out);
/* Changes the list part by part, each by compare-and-set. A name that stays is on the list all the while. `edit` gets a
 * part and the given names that belong into it: verb_set_add, verb_set_remove or verb_relayed_replace. */
typedef enum err (*verb_relayed_edit)(struct verb *v, struct verb_set *io, const struct verb_set *given);
MUST_CHECK enum err verb_relayed_replace(struct verb *v, struct verb_set *io, const struct verb_set *given);
MUST_CHECK enum err verb_relayed_list_change(struct verb *v, const char *domain, verb_relayed_edit edit,
                                             const struct verb_set *names);
