#include "deploy/admin/verbs/aliases/targets.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"
#include "storage/directory/directory.h"

#define SCRATCH_BYTES (64 * 1024)

struct target_slot {
    uint32_t hash;
    uint32_t place; /* The place in the list plus 1, or 0 if the slot is free. */
};

/* A hash table with linear probing. It has twice as many slots as the list can have targets. */
struct verb_targets_index {
    size_t capacity;
    size_t n;
    struct target_slot slots[];
};

static uint32_t caseless_hash(struct slice text)
{
    uint8_t lower[DIR_ADDRESS_BYTES_MAX] = {0};
    text = slice_sub(text, 0, sizeof(lower));
    for (size_t i = 0; i < text.n; i++) {
        lower[i] = ascii_lower(text.p[i]);
    }
    return (uint32_t)hash_table_key(lower, text.n);
}

static uint32_t target_hash(const char *address)
{
    struct mail_address parts = mail_address_split_str(address);
    struct slice ascii;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    if (!utf8_is_ascii(parts.domain) && idn_to_ascii(&scratch, parts.domain, &ascii) == OK) {
        parts.domain = ascii;
    }
    return caseless_hash(parts.local) * 31 + caseless_hash(parts.domain);
}

/* Returns the slot of the address, or the free slot where it belongs. */
static struct target_slot *slot_find(struct verb *v, const struct verb_targets *t, const char *address, uint32_t hash)
{
    for (size_t i = hash;; i++) {
        struct target_slot *slot = &t->index->slots[i % (2 * t->index->capacity)];
        if (slot->place == 0 || (slot->hash == hash && mail_address_same(&v->arena, slice_str(t->list[slot->place - 1]),
                                                                         slice_str(address)))) {
            return slot;
        }
    }
}

/* A copy of the struct shares the index, which may have grown since. */
static bool is_indexed(const struct verb_targets *t)
{
    return t->index != NULL && t->index->n == t->n;
}

/* The list must have capacity for the address. */
static void target_insert(struct verb *v, struct verb_targets *t, const char *address)
{
    const uint32_t hash = target_hash(address);
    struct target_slot *slot = slot_find(v, t, address, hash);
    if (slot->place == 0) {
        t->list[t->n++] = (char *)(uintptr_t)address;
        t->index->n = t->n;
        *slot = (struct target_slot){hash, (uint32_t)t->n};
    }
}

static enum err targets_reserve(struct verb *v, struct verb_targets *t, size_t more)
{
    if (is_indexed(t) && t->n + more <= t->index->capacity) {
        return OK;
    }
    const size_t capacity = 2 * t->n + more + 8;
    struct verb_targets grown = {.list = arena_calloc(&v->arena, capacity, sizeof(*grown.list))};
    grown.index = arena_zalloc(&v->arena, sizeof(*grown.index) + 2 * capacity * sizeof(struct target_slot));
    TRY_ALLOC(grown.list);
    TRY_ALLOC(grown.index);
    grown.index->capacity = capacity;
    for (size_t i = 0; i < t->n; i++) {
        target_insert(v, &grown, t->list[i]);
    }
    *t = grown;
    return OK;
}

const char *verb_targets_domain(const struct verb_targets *t)
{
    if (t->n == 0 || !mail_address_is_whole_domain(t->list[0])) {
        return NULL;
    }
    return t->list[0] + 1;
}

size_t verb_targets_find(struct verb *v, const struct verb_targets *t, const char *address)
{
    if (is_indexed(t)) {
        const struct target_slot *slot = slot_find(v, t, address, target_hash(address));
        return slot->place == 0 ? t->n : slot->place - 1;
    }
    size_t i = 0;
    while (i < t->n && !mail_address_same(&v->arena, slice_str(t->list[i]), slice_str(address))) {
        i++;
    }
    return i;
}

enum err verb_targets_add(struct verb *v, struct verb_targets *t, const char *address)
{
    TRY(targets_reserve(v, t, 1));
    target_insert(v, t, address);
    return OK;
}

enum err verb_targets_add_all(struct verb *v, struct verb_targets *t, const struct verb_targets *more)
{
    TRY(targets_reserve(v, t, more->n));
    for (size_t i = 0; i < more->n; i++) {
        target_insert(v, t, more->list[i]);
    }
    return OK;
}

enum err verb_targets_minus(struct verb *v, const struct verb_targets *t, const struct verb_targets *other,
                            struct verb_targets *out)
{
    struct verb_targets indexed = *other;
    struct verb_targets rest = {.n = 0};
    TRY(targets_reserve(v, &indexed, 0));
    for (size_t i = 0; i < t->n; i++) {
        if (verb_targets_find(v, &indexed, t->list[i]) == indexed.n) {
            TRY(verb_targets_add(v, &rest, t->list[i]));
        }
    }
    *out = rest;
    return OK;
}

const char *verb_targets_text(struct verb *v, const struct verb_targets *t)
{
    SCOPED_BUF(text, SIZE_MAX / 2);
    for (size_t i = 0; i < t->n; i++) {
        if (buf_printf(&text, " %s", t->list[i]) != OK) {
            return NULL;
        }
    }
    return arena_slice_str(&v->arena, slice_sub(buf_slice(&text), 1, text.len));
}
