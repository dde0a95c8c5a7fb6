#include "frontend/sign/dkim_ring.h"

#include "proto/base/slice.h"

/* Whether a key signs does not depend on the time, so frontends agree whatever their clocks say. */
enum dkim_state dkim_state_of(const Pb__DkimKey *key, int64_t now_s)
{
    if (key->sign_from_s == 0) {
        return DKIM_PENDING;
    }
    if (key->sign_until_s == 0) {
        return DKIM_SIGNING;
    }
    if (now_s < key->publish_until_s) {
        return DKIM_RETIRED;
    }
    return DKIM_EXPIRED;
}

const char *dkim_state_name(enum dkim_state state)
{
    static const char *const names[] = {
        [DKIM_PENDING] = "pending", [DKIM_SIGNING] = "signing", [DKIM_RETIRED] = "retired", [DKIM_EXPIRED] = "expired"};
    return names[state];
}

size_t dkim_ring_count(const Pb__DkimKeys *ring, enum dkim_state state, int64_t now_s)
{
    size_t n = 0;
    for (size_t i = 0; i < ring->n_keys; i++) {
        n += dkim_state_of(ring->keys[i], now_s) == state;
    }
    return n;
}

Pb__DkimKey *dkim_ring_find(const Pb__DkimKeys *ring, const char *selector)
{
    for (size_t i = 0; i < ring->n_keys; i++) {
        if (slice_ieq_str(slice_str(ring->keys[i]->selector), selector)) {
            return ring->keys[i];
        }
    }
    return NULL;
}

void dkim_ring_remove(Pb__DkimKeys *ring, const Pb__DkimKey *key)
{
    size_t kept = 0;
    for (size_t i = 0; i < ring->n_keys; i++) {
        if (ring->keys[i] != key) {
            ring->keys[kept++] = ring->keys[i];
        }
    }
    ring->n_keys = kept;
}

static enum err drop_oldest_expired(Pb__DkimKeys *ring, int64_t now_s)
{
    for (size_t i = 0; i < ring->n_keys; i++) {
        if (dkim_state_of(ring->keys[i], now_s) == DKIM_EXPIRED) {
            dkim_ring_remove(ring, ring->keys[i]);
            return OK;
        }
    }
    return ERR_LIMIT;
}

enum err dkim_ring_add(Pb__DkimKeys *ring, Pb__DkimKey *key, int64_t now_s, struct arena *arena)
{
    if (dkim_ring_find(ring, key->selector) != NULL) {
        return ERR_EXISTS;
    }
    Pb__DkimKey **keys = arena_calloc(arena, ring->n_keys + 1, sizeof(Pb__DkimKey *));
    TRY_ALLOC(keys);
    if (ring->n_keys >= DKIM_RING_KEYS_MAX) {
        TRY(drop_oldest_expired(ring, now_s));
    }
    for (size_t i = 0; i < ring->n_keys; i++) {
        keys[i] = ring->keys[i];
    }
    key->sign_from_s = 0;
    keys[ring->n_keys++] = key;
    ring->keys = keys;
    return OK;
}

void dkim_ring_activate(Pb__DkimKeys *ring, Pb__DkimKey *key, int64_t now_s, int64_t overlap_s)
{
    for (size_t i = 0; i < ring->n_keys; i++) {
        Pb__DkimKey *old = ring->keys[i];
        if (old->algorithm == key->algorithm && dkim_state_of(old, now_s) == DKIM_SIGNING) {
            old->sign_until_s = now_s;
            old->publish_until_s = now_s + overlap_s;
        }
    }
    key->sign_from_s = now_s;
    key->sign_until_s = 0;
    key->publish_until_s = 0;
}
