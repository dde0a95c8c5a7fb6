/* This module recognizes busy accounts: those whose clients send one request after another as fast as they can.
 *
 * An account has a level for each kind of work. The time from the arrival of a request to its reply raises the level,
 * and the level sinks by a tenth of the time that passes. So an account becomes busy if it has a request outstanding
 * for much more than a tenth of the time, and it stops being busy at most three seconds after its last request. A
 * single slow request, as during a failover, does not make an account busy.
 *
 * Guarantees: The table has a fixed size. When it is full, it forgets the accounts with the lowest levels.
 *
 * Threads: The table is not thread-safe.
 *
 * Failures: No function can fail. */
#pragma once

#include "proto/rpc/transport/frame.h"

#define BUSY_ACCOUNTS_SETS 1024
#define BUSY_ACCOUNTS_WAYS 4

enum busy_work { BUSY_SEARCH, BUSY_READ, BUSY_WRITE, BUSY_WORKS };

struct busy_account {
    struct account_id account; /* 0 marks an unused entry. */
    struct shard_id shard;     /* An account that is being moved has a separate entry for its new shard. */
    uint32_t staged_us;        /* Time spent on chunks since the last APPEND. */
    uint64_t drained_ms;
    uint64_t last_turn[BUSY_WORKS]; /* The caller numbers the turns of delayed requests. */
    uint32_t level_us[BUSY_WORKS];
    uint32_t waiting[BUSY_WORKS]; /* Number of delayed requests. The caller counts them. They keep the account busy. */
};

/* Initialize it to all zeros. */
struct busy_accounts {
    struct busy_account entries[BUSY_ACCOUNTS_SETS][BUSY_ACCOUNTS_WAYS];
};

/* Returns the entry of a request's account, or NULL if it has none. */
struct busy_account *busy_accounts_find(struct busy_accounts *all, const struct rpc_head *request, uint64_t now_ms);
/* Records that a request of this kind of work has taken took_us. All chunks of an APPEND count together with it, as one
 * request, so that a single large message does not make its account busy. Returns the account's entry, or NULL if there
 * is no room. */
const struct busy_account *busy_accounts_count(struct busy_accounts *all, const struct rpc_head *request,
                                               enum busy_work work, uint64_t took_us, uint64_t now_ms);
/* Both functions return false for NULL. */
bool busy_account_is_busy(const struct busy_account *a, enum busy_work work);
bool busy_account_is_busy_with_any(const struct busy_account *a);
