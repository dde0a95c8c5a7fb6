/* The log's time index, which says how old its entries are. Log rows have no times. A timestamp has the wall clock's
 * time at which an entry was appended here, and stands for all entries up to the next timestamp. Pure functions of a
 * transaction. */
#pragma once

#include "proto/base/kv.h"

struct log_time {
    uint64_t index;
    uint64_t wall_ms;
};

MUST_CHECK enum err log_time_put(struct kv_txn *t, uint32_t replica, struct log_time timestamp);
/* The first timestamp at or after `index`. ERR_NOTFOUND. A damaged one has the time 0. */
MUST_CHECK enum err log_time_from(struct kv_txn *t, uint32_t replica, uint64_t index, struct log_time *out);
/* Deletes the timestamps whose entries all lie before log_first. */
MUST_CHECK enum err log_times_trim(struct kv_txn *t, uint32_t replica, uint64_t log_first);
