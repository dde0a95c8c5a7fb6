/* This module logs the planner's moves and obstacles, and exports its metrics.
 *
 * Guarantees: At most 16 moves per round are logged individually, and the rest are counted by reason. An obstacle is
 * logged when it appears, and not again while it lasts.
 *
 * Threads: Only the balancer thread calls these functions while the node runs.
 *
 * Failures: No function can fail. */
#pragma once

#include "storage/node/balance/round.h"

struct balance_log {
    /* A bit for each kind of obstacle to balancing that has been logged and still exists. */
    unsigned obstacles;
    /* True if replica moves have been planned or in progress since the last `balance.done` log event. */
    bool moves;
};

/* Resets `l` and the planner's gauges. Call it when this node starts a new planner or stops running one. */
void balance_log_reset(struct balance_log *l);
/* Logs and counts the replica moves that the planning round `r` has begun. Call it after r->change has been
 * committed. */
void balance_log_moves(const struct round *r);
/* Logs any new obstacles to balancing, logs `balance.done` when the last replica move has finished, and updates the
 * gauges. Call it after each planning round. */
void balance_log_state(struct balance_log *l, const Pb__ReadBalanceResult *overview);
