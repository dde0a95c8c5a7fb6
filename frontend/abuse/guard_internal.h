/* The guard's parts among themselves. */
#ifndef FRONTEND_ABUSE_GUARD_INTERNAL_H
#define FRONTEND_ABUSE_GUARD_INTERNAL_H

#include "frontend/abuse/guard.h"
#include "frontend/abuse/notes_sync.h"
#include "frontend/limits/counters_share.h"
#include "frontend/net/rounds.h"

#define GUARD_RECHECKS_MAX 256

struct guard {
    struct guard_config cfg;
    struct counters *counters;
    struct counters_share *share;
    struct client_limits *limits;
    struct notes *notes;
    struct notes_sync *sync;
    struct dns *dns; /* NULL: nothing needs it */
    struct rounds rechecker;
    pthread_mutex_t lock; /* of what follows */
    struct network_address rechecks[GUARD_RECHECKS_MAX];
    size_t n_rechecks;
};

/* Counts an event on this frontend alone, and returns how many there were within the window. */
uint32_t guard_tick(struct guard *g, enum guard_topic topic, struct slice name, uint32_t window_ms);
uint32_t guard_ticks(struct guard *g, enum guard_topic topic, struct slice name);
/* The address is not known good any more. */
void guard_withdraw(struct guard *g, const struct network_address *a, const char *why);
/* A round of the rechecker; user: the guard. */
void guard_recheck_round(void *user);

#endif /* FRONTEND_ABUSE_GUARD_INTERNAL_H */
