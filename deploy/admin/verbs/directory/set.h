/* Sets of texts: sorted arrays without doubles. Results lie in the arena, and share the texts. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

struct verb_set {
    char **list;
    size_t n;
};

/* Sorts the array in place. */
struct verb_set verb_set_of(char **list, size_t n);
bool verb_set_has(const struct verb_set *s, const char *text);
bool verb_set_same(const struct verb_set *a, const struct verb_set *b);
MUST_CHECK enum err verb_set_add(struct verb *v, struct verb_set *io, const struct verb_set *other);
MUST_CHECK enum err verb_set_remove(struct verb *v, struct verb_set *io, const struct verb_set *other);
