/* A list of targets in memory. Addresses are compared without regard to case, in either spelling of their domain. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* Without targets there is no alias. */
struct verb_targets {
    char **list;
    size_t n;
    struct verb_targets_index *index; /* Only verb_targets_add sets it. Without it a search reads the whole list. */
};

/* The domain to which an alias domain with these targets leads; NULL: they are addresses. */
const char *verb_targets_domain(const struct verb_targets *t);
/* The place of an address among them; t->n if it is not there. */
size_t verb_targets_find(struct verb *v, const struct verb_targets *t, const char *address);
/* Appends an address that is not there yet. The address is not copied. */
MUST_CHECK enum err verb_targets_add(struct verb *v, struct verb_targets *t, const char *address);
MUST_CHECK enum err verb_targets_add_all(struct verb *v, struct verb_targets *t, const struct verb_targets *more);
/* Returns the targets of `t` that `other` lacks. */
MUST_CHECK enum err verb_targets_minus(struct verb *v, const struct verb_targets *t, const struct verb_targets *other,
                                       struct verb_targets *out);
/* With spaces between them; NULL without memory. */
const char *verb_targets_text(struct verb *v, const struct verb_targets *t);
