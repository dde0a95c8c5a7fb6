/* What the verbs that give an alias new targets share: they check where its mail would go, and say so. */
#pragma once

#include "deploy/admin/verbs/aliases/alias.h"

/* ADDRESS TARGET... [--forward] */
extern const struct verb_param verb_alias_targets_params[];
extern const struct verb_cell verb_alias_targets_fields[];

/* Fills `made` from the old targets and those that were given. */
typedef enum err (*verb_targets_edit)(struct verb *v, const struct verb_targets *old, const struct verb_targets *given,
                                      struct verb_targets *made);
/* Runs a verb that has these parameters and fields. out_address: as it is stored. */
MUST_CHECK enum err verb_alias_targets_change(struct verb *v, verb_targets_edit edit, const char **out_address,
                                              struct verb_targets *out_old);

/* Before targets are taken away. ERR_NOTFOUND: there are none. It reports a precondition that fails, and an alias
 * domain that the caller may not change. */
MUST_CHECK enum err verb_alias_removable(struct verb *v, const struct verb_targets *old);
