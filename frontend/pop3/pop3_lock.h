/* The maildrop's exclusive lock: a lease in the memory of the account's shard leader (ARCHITECTURE, section 5). Taken
 * at login, renewed while the session lives; a new leader knows no leases, so a renewal there takes it again. Fibers
 * only. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "frontend/backend/backend.h"

struct pop3_lock {
    struct u128 token;
    /* The shard and the term of the leader that granted the lease. QUIT's deletion names them: another leader, or the
     * shard that the account has moved to, refuses it. */
    struct shard_id shard;
    uint64_t term;
    uint64_t renewed_ms; /* when the last grant was asked for */
    uint64_t lease_ms;
    bool held;
};

/* ERR_LOCKED: another session has it. */
MUST_CHECK enum err pop3_lock_take(struct pop3_lock *l, struct backend *b, struct account_ref *a, uint64_t now_ms);
/* Renews when it is older than age_ms. ERR_LOCKED: lost to another session (held becomes false). A temporary failure is
 * an error only once the lease has run out, or if age_ms is 0. */
MUST_CHECK enum err pop3_lock_keep(struct pop3_lock *l, struct backend *b, struct account_ref *a, uint64_t now_ms,
                                   uint64_t age_ms);
/* Frees it now rather than at the end of its lease; failure is harmless. */
void pop3_lock_release(struct pop3_lock *l, struct backend *b, struct account_ref *a);
/* The same for a session that is being torn down, from its loop's own stack: a fiber of its own does it. */
struct loop;
void pop3_lock_release_later(struct pop3_lock *l, struct backend *b, struct account_ref *a, struct loop *loop);
