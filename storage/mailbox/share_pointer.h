/* A guest's pointers to the owners who may share something with it. A pointer gives no right: it only tells LIST whom
 * to ask. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/rights.pb-c.h"
#include "storage/mailbox/key.h"

#define SHARE_POINTER_HEAD_BYTES 8 /* the generation, before the address */

struct share_pointers {
    Pb__AccountPointer **list;
    size_t n;
};

/* In the arena, as what the next function gives. */
MUST_CHECK enum err account_pointer_new(struct arena *arena, uint64_t account, struct slice address,
                                        Pb__AccountPointer **out);
MUST_CHECK enum err share_pointers_get(const struct store *s, struct account_id guest, struct arena *arena,
                                       struct share_pointers *out);
MUST_CHECK enum err share_pointers_exist(const struct store *s, struct account_id guest, bool *out);
/* The caller has checked the address and the bound. */
MUST_CHECK enum err share_pointer_put(const struct store *s, struct account_id guest, const Pb__AccountPointer *p);
MUST_CHECK enum err share_pointer_del(const struct store *s, struct account_id guest, uint64_t owner);
/* rest: a row's key behind the table. */
bool share_pointer_is_valid(struct slice rest, struct slice value);
