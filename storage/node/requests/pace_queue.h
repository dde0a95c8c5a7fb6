/* This module decides when the requests of busy accounts (busy_accounts.h) may run. All busy accounts of a node share
 * one rate for searches, one for reads, and one for writes. The rates apply only while other accounts use the node.
 *
 * Guarantees: Deliveries and the requests of other accounts are never delayed. A request waits at most
 * PACE_WAIT_MS_MAX. An account's requests of one kind of work run in their order of arrival. Accounts take turns,
 * however many requests each has.
 *
 * Threads: The queue is not thread-safe. The caller supplies the time, and no function blocks.
 *
 * Failures: At most PACE_WAITING_MAX requests wait, because each holds one of the RPC server's contexts. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/local/node_config.h"
#include "storage/node/requests/busy_accounts.h"

#define PACE_WAIT_MS_MAX 3000
#define PACE_WAITING_MAX 256
#define PACE_RESERVED 64             /* These places are only for accounts that have no such request waiting yet. */
#define PACE_OTHERS 4                /* The queue remembers this many other accounts. */
#define PACE_OTHERS_MS 250           /* The rates apply for this long after a request of another account. */
#define PACE_REQUEST_BYTES_MIN 16384 /* A smaller read or write counts as this many bytes. */

struct pace_lane {
    uint64_t rate;      /* Microseconds of searching, or bytes, per second. 0 means no limit. */
    uint64_t mean_cost; /* The moving average for a search or a read, whose cost is known only afterwards. */
    uint64_t next_us;   /* When the next request may run. */
    struct rpc_request *first;
    struct rpc_request *last;
};

/* An account that was not busy when it sent its last request. */
struct other_account {
    struct rpc_head request;
    uint64_t until_ms;
};

struct pace_queue {
    struct busy_accounts accounts;
    struct pace_lane lanes[BUSY_WORKS];
    uint32_t reduced_percent; /* See struct busy_limits. */
    uint32_t waiting;
    uint64_t turns;                           /* The number of requests that have been taken in their account's turn. */
    struct other_account others[PACE_OTHERS]; /* The most recent entry comes first. */
};

enum pace_decision {
    PACE_IGNORE, /* Run the request. Its kind is never delayed. */
    PACE_RUN,    /* Run the request, and call pace_queue_answered at its reply. */
    PACE_WAIT,   /* The queue has taken the request. Call pace_queue_answered at its reply. */
    PACE_REFUSE, /* Too many requests are waiting. */
};

void pace_queue_init(struct pace_queue *q, const struct busy_limits *limits);
/* Sets r->is_background if the rates apply to the request. */
enum pace_decision pace_queue_admit(struct pace_queue *q, struct rpc_request *r, uint64_t now_ms);
/* Removes and returns a request that may run now, or returns NULL. If now_ms is UINT64_MAX, every request may run.
 * Once the request has been passed on, call pace_queue_passed_on with a copy of its head. */
struct rpc_request *pace_queue_take(struct pace_queue *q, uint64_t now_ms);
/* Until this call, later requests of the account wait, so that they cannot overtake the one that was taken. */
void pace_queue_passed_on(struct pace_queue *q, const struct rpc_head *head, uint64_t now_ms);
/* Returns the time at which pace_queue_take returns the next request, or UINT64_MAX if none is waiting. */
uint64_t pace_queue_due_ms(const struct pace_queue *q);
void pace_queue_answered(struct pace_queue *q, const struct rpc_request *r, uint64_t now_ms);
