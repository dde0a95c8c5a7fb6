/* Limits the concurrency of script runs in a process. A run may take tens of megabytes and a second of work, and
 * senders decide how many run at once. So each run needs a slot, which allows little memory and work. A run that needs
 * more waits for one of a few large slots. An account gets a share of each kind. Only on a fiber. */
#pragma once

#include "frontend/net/fiber.h"
#include "frontend/sieve/sieve.h"
#include "proto/base/id.h"
#include "proto/base/list.h"

/* An IMAP client decides how long its command lasts, so it takes nothing from deliveries. */
enum script_pool { SCRIPT_POOL_DELIVERY, SCRIPT_POOL_IMAP, SCRIPT_POOLS };

struct script_slot { /* zeroed: it has not begun */
    struct list node;
    struct fiber *fiber;
    enum script_pool pool;
    uint32_t account; /* its counters */
    bool large;
    bool refused; /* a large slot has not come in time */
    size_t expected_bytes;
    uint32_t pauses;   /* of the run */
    struct arena *run; /* NULL between runs */
};

/* The fiber has no other slot. ERR_OVERLOAD: the slot has not come in time. */
MUST_CHECK enum err script_slot_begin(struct script_slot *t, enum script_pool pool, struct account_id account);
/* Also for one that has not begun. */
void script_slot_end(struct script_slot *t);

/* The fiber's slot, if it has one, is about to keep so many more bytes. ERR_OVERLOAD: they have not come in time. */
MUST_CHECK enum err script_slot_expect(size_t bytes);
/* sieve_run within the fiber's slot; the job's host pauses by script_slot_pause. Also ERR_OVERLOAD. */
MUST_CHECK enum err script_slot_run(const struct sieve_job *job, struct arena *arena, struct sieve_result *out);
/* Yields, and waits for a large slot if the run has outgrown its own. */
void script_slot_pause(void);
