/* Brings rows into memory before a bulk read uses them. A store on a disk requests many pages at once and then waits
 * for all of them, instead of waiting for each page when its row is reached.
 *
 * A load is only advice. It changes no result and reports no error, not even damage. It blocks until the pages are in
 * memory, so the writer's thread must not call it. Its limits may count rows that the latest commits have deleted. */
#pragma once

#include "proto/base/kv.h"

/* The keys from `from` on that are less than `end`. */
struct kv_range {
    struct slice from;
    struct slice end;
};

/* Which large values of a range are needed. Small values share a page with their keys. */
enum kv_load_what { KV_LOAD_VALUES, KV_LOAD_FIRST_VALUE, KV_LOAD_KEYS };

struct kv_load {
    const struct kv_range *ranges; /* in any order */
    size_t n_ranges;
    size_t rows_max;  /* Only so many rows of each range are needed; 0: any number. */
    size_t bytes_max; /* The same for the bytes of their keys and values. */
    enum kv_load_what what;
};

static inline void kv_load(struct kv_txn *t, const struct kv_load *load)
{
    if (t->ops->load != NULL) {
        t->ops->load(t, load);
    }
}
