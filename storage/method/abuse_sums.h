/* What frontends have counted of clients, in a leader's memory only. A fixed table: when a key's row is full, the
 * smallest count in it is forgotten. Thread-safe. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

#define ABUSE_SUMS_ROW_SLOTS 64 /* so many frontends can have a count of one key */

struct abuse_sums;

struct guard_count {
    uint64_t key;
    uint64_t frontend;
    uint64_t until_ms; /* monotonic */
    uint32_t value;
};

MUST_CHECK enum err abuse_sums_new(size_t rows, struct abuse_sums **out);
/* NULL is fine. */
void abuse_sums_free(struct abuse_sums *s);
/* The count replaces its frontend's earlier one. Returns the sum of the other frontends' counts of the key. */
uint32_t abuse_sums_update(struct abuse_sums *s, const struct guard_count *count, uint64_t now_ms);
