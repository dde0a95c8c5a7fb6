/* What the log and /metrics say of the planner. The balancer's thread. */
#pragma once

#include "storage/node/balance/round.h"

struct balance_log {
    unsigned obstacles; /* a bit for each kind that was logged, and is still there */
    bool moves;         /* there were some */
};

/* No planner runs here, or a new one. */
void balance_log_reset(struct balance_log *l);
/* The round's change is committed. */
void balance_log_moves(const struct round *r);
/* After each round. */
void balance_log_state(struct balance_log *l, const Pb__ReadBalanceResult *overview);
