#include "deploy/admin/verbs/directory/set.h"

#include <stdlib.h>

#include "proto/base/compare.h"

struct verb_set verb_set_of(char **list, size_t n)
{
    struct verb_set s = {list, 0};
    if (n > 0) {
        qsort(list, n, sizeof(*list), compare_strings);
    }
    for (size_t i = 0; i < n; i++) {
        if (s.n == 0 || strcmp(list[s.n - 1], list[i]) != 0) {
            list[s.n++] = list[i];
        }
    }
    return s;
}

bool verb_set_has(const struct verb_set *s, const char *text)
{
    return s->n > 0 && bsearch(&text, s->list, s->n, sizeof(*s->list), compare_strings) != NULL;
}

bool verb_set_same(const struct verb_set *a, const struct verb_set *b)
{
    bool same = a->n == b->n;
    for (size_t i = 0; i < a->n && same; i++) {
        same = strcmp(a->list[i], b->list[i]) == 0;
    }
    return same;
}

enum err verb_set_add(struct verb *v, struct verb_set *io, const struct verb_set *other)
{
    char **both = arena_calloc(&v->arena, io->n + other->n + 1, sizeof(*both));
    TRY_ALLOC(both);
    for (size_t i = 0; i < io->n; i++) {
        both[i] = io->list[i];
    }
    for (size_t i = 0; i < other->n; i++) {
        both[io->n + i] = other->list[i];
    }
    *io = verb_set_of(both, io->n + other->n);
    return OK;
}

enum err verb_set_remove(struct verb *v, struct verb_set *io, const struct verb_set *other)
{
    struct verb_set left = {.list = arena_calloc(&v->arena, io->n + 1, sizeof(char *))};
    TRY_ALLOC(left.list);
    for (size_t i = 0; i < io->n; i++) {
        if (!verb_set_has(other, io->list[i])) {
            left.list[left.n++] = io->list[i];
        }
    }
    *io = left;
    return OK;
}
