#include "deploy/program/ctl/ctl_set.h"

#include <stdlib.h>

static int text_order(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

struct ctl_set ctl_set_of(char **list, size_t n)
{
    struct ctl_set s = {list, 0};
    if (n > 0) {
        qsort(list, n, sizeof(*list), text_order);
    }
    for (size_t i = 0; i < n; i++) {
        if (s.n == 0 || strcmp(list[s.n - 1], list[i]) != 0) {
            list[s.n++] = list[i];
        }
    }
    return s;
}

bool ctl_set_has(const struct ctl_set *s, const char *text)
{
    return s->n > 0 && bsearch(&text, s->list, s->n, sizeof(*s->list), text_order) != NULL;
}

bool ctl_set_same(const struct ctl_set *a, const struct ctl_set *b)
{
    bool same = a->n == b->n;
    for (size_t i = 0; i < a->n && same; i++) {
        same = strcmp(a->list[i], b->list[i]) == 0;
    }
    return same;
}

enum err ctl_set_add(struct ctl *c, struct ctl_set *io, const struct ctl_set *other)
{
    char **both = arena_calloc(&c->arena, io->n + other->n + 1, sizeof(*both));
    if (both == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < io->n; i++) {
        both[i] = io->list[i];
    }
    for (size_t i = 0; i < other->n; i++) {
        both[io->n + i] = other->list[i];
    }
    *io = ctl_set_of(both, io->n + other->n);
    return OK;
}

enum err ctl_set_remove(struct ctl *c, struct ctl_set *io, const struct ctl_set *other)
{
    struct ctl_set left = {.list = arena_calloc(&c->arena, io->n + 1, sizeof(char *))};
    if (left.list == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < io->n; i++) {
        if (!ctl_set_has(other, io->list[i])) {
            left.list[left.n++] = io->list[i];
        }
    }
    *io = left;
    return OK;
}
