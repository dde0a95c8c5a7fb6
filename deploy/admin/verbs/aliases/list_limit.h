/* Checks planned changes of aliases against the limits of a list's size. A list's members are the distinct addresses
 * that it reaches through aliases, and that are not aliases themselves. Users' forwards are not followed.
 *
 * The check comes before the writes. Two commands that extend different inner lists at the same moment can therefore
 * pass the limit together, which is why the resolver accepts more. */
#pragma once

#include "deploy/admin/verbs/aliases/targets.h"

struct verb_list_change {
    const char *name;
    struct verb_targets targets; /* None if the alias is removed. */
    bool is_forward;
    bool grows;                   /* The alias gets a target that it has not had. */
    size_t index;                 /* For the caller. */
    const struct phrase *refusal; /* Result, in the verb's arena. NULL if the change is allowed. */
};

/* Considers all changes together. A change that adds a target is refused if its own list, or a list of the same
 * customer that contains it, would be too large. */
MUST_CHECK enum err verb_list_limits_check(struct verb *v, struct verb_list_change *changes, size_t n);
