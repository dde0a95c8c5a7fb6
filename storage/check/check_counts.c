/* Counters by a pair of numbers. */
#include "proto/base/hash.h"
#include "storage/check/check_internal.h"

void counts_init(struct counts *c)
{
    c->part = (struct counts_part){.n = 0};
    hmap_init(&c->map);
    arena_init(&c->arena, SIZE_MAX / 2);
}

void counts_fini(struct counts *c)
{
    hmap_fini(&c->map);
    arena_fini(&c->arena);
}

static uint64_t name_hash(uint64_t a, uint64_t b)
{
    uint64_t name[2] = {a, b};
    return hash_stable(name, sizeof(name));
}

/* The map uses the low bits of the hash. */
bool counts_covers(const struct counts *c, uint64_t a, uint64_t b)
{
    return c->part.n == 0 || (name_hash(a, b) >> 32) % c->part.n == c->part.nth;
}

struct counted *counts_find(const struct counts *c, uint64_t a, uint64_t b)
{
    for (struct hmap_node *n = hmap_first(&c->map, name_hash(a, b)); n != NULL; n = hmap_next(n)) {
        struct counted *x = HMAP_ENTRY(n, struct counted, node);
        if (x->a == a && x->b == b) {
            return x;
        }
    }
    return NULL;
}

struct counted *counts_get(struct counts *c, uint64_t a, uint64_t b)
{
    if (!counts_covers(c, a, b)) {
        c->ignored = (struct counted){.a = a, .b = b};
        return &c->ignored;
    }
    struct counted *x = counts_find(c, a, b);
    if (x != NULL) {
        return x;
    }
    x = arena_zalloc(&c->arena, sizeof(*x));
    if (x == NULL) {
        return NULL;
    }
    x->a = a;
    x->b = b;
    if (hmap_insert(&c->map, &x->node, name_hash(a, b)) != OK) {
        return NULL;
    }
    return x;
}
