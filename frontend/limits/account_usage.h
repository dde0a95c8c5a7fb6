/* Counts how much of a resource of the process each account holds, for example bytes of memory. Any thread may call. */
#pragma once

#include <pthread.h>
#include <stddef.h>

#include "proto/base/err.h"
#include "proto/base/hmap.h"
#include "proto/base/id.h"

/* Initialise it with {.lock = PTHREAD_MUTEX_INITIALIZER}. */
struct account_usage {
    pthread_mutex_t lock;
    struct hmap holders;
    size_t total;
};

struct account_usage_limits {
    size_t account_max;
    size_t total_max; /* of all accounts together */
};

/* Adds a positive amount to the account's usage. Returns ERR_OVERLOAD if that would exceed a limit, or ERR_NOMEM. */
MUST_CHECK enum err account_usage_charge(struct account_usage *u, struct account_id account, size_t amount,
                                         struct account_usage_limits limits);
/* Subtracts an amount that was charged to the account. The amount may be 0. */
void account_usage_refund(struct account_usage *u, struct account_id account, size_t amount);
