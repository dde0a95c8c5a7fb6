/* The keys of one domain over time. A key is published before it signs, and for as long afterwards as mail that it
 * signed may be on its way. One key of each algorithm signs at a time. Pure. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/setting.pb-c.h"

#define DKIM_RING_KEYS_MAX 16

enum dkim_state {
    DKIM_PENDING, /* belongs in DNS, and does not sign yet */
    DKIM_SIGNING,
    DKIM_RETIRED, /* signs no more, and still belongs in DNS */
    DKIM_EXPIRED
};

enum dkim_state dkim_state_of(const Pb__DkimKey *key, int64_t now_s);
const char *dkim_state_name(enum dkim_state state);

/* How many keys are in the state. */
size_t dkim_ring_count(const Pb__DkimKeys *ring, enum dkim_state state, int64_t now_s);
/* NULL when there is none. Selectors are compared without case. */
Pb__DkimKey *dkim_ring_find(const Pb__DkimKeys *ring, const char *selector);
/* Adds the key as a pending one; the ring points to it afterwards. If the ring is full, an expired key makes room.
 * ERR_EXISTS (its selector), ERR_LIMIT. */
MUST_CHECK enum err dkim_ring_add(Pb__DkimKeys *ring, Pb__DkimKey *key, int64_t now_s, struct arena *arena);
/* Lets a key of the ring sign. The one of its algorithm that signed until now is retired for overlap_s. */
void dkim_ring_activate(Pb__DkimKeys *ring, Pb__DkimKey *key, int64_t now_s, int64_t overlap_s);
void dkim_ring_remove(Pb__DkimKeys *ring, const Pb__DkimKey *key);
