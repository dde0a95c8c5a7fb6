/* Sets of texts: sorted arrays without doubles. Results lie in the arena, and share the texts. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_SET_H
#define DEPLOY_PROGRAM_CTL_CTL_SET_H

#include "deploy/program/ctl/ctl.h"

struct ctl_set {
    char **list;
    size_t n;
};

/* Sorts the array in place. */
struct ctl_set ctl_set_of(char **list, size_t n);
bool ctl_set_has(const struct ctl_set *s, const char *text);
bool ctl_set_same(const struct ctl_set *a, const struct ctl_set *b);
MUST_CHECK enum err ctl_set_add(struct ctl *c, struct ctl_set *io, const struct ctl_set *other);
MUST_CHECK enum err ctl_set_remove(struct ctl *c, struct ctl_set *io, const struct ctl_set *other);

#endif /* DEPLOY_PROGRAM_CTL_CTL_SET_H */
