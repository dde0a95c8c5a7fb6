/* Shared by the files of frontend/abuse only. */
#pragma once

#include "frontend/abuse/abuse.h"
#include "frontend/abuse/client_records_sync.h"
#include "frontend/limits/counters_share.h"
#include "proto/base/job.h"

#define ABUSE_RECHECKS_MAX 256

struct abuse {
    struct abuse_config cfg;
    struct counters *counters;
    struct counters_share *share;
    struct client_limits *limits;
    struct client_records *records;
    struct client_records_sync *sync;
    struct dns *dns; /* NULL: nothing needs it */
    struct job rechecker;
    pthread_mutex_t lock; /* of what follows */
    struct network_address rechecks[ABUSE_RECHECKS_MAX];
    size_t n_rechecks;
};

/* Counts an event on this frontend alone, and returns how many there were within the window. */
uint32_t abuse_count_event(struct abuse *g, enum abuse_topic topic, struct slice name, uint32_t window_ms);
uint32_t abuse_event_count(struct abuse *g, enum abuse_topic topic, struct slice name);
/* Removes the address from the allowlist. */
void abuse_allowlist_remove(struct abuse *g, const struct network_address *a, const char *why);
/* A round of the rechecker. */
void abuse_recheck_round(struct abuse *g);
