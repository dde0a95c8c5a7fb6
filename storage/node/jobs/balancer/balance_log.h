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
    unsigned obstacles; /* A bit for each kind of obstacle that has been logged and still exists. */
    bool moves;         /* True if there have been moves since the end of balancing was last logged. */
};

/* Resets the state and the gauges. Call it when this node starts a new planner or stops running one. */
void balance_log_reset(struct balance_log *l);
/* Logs and counts the moves that the round `r` has begun. Call it after the round's change has been committed. */
void balance_log_moves(const struct round *r);
/* Logs new obstacles and the end of balancing, and updates the gauges. Call it after each round. */
void balance_log_state(struct balance_log *l, const Pb__ReadBalanceResult *overview);
