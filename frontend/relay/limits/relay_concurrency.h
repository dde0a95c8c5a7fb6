/* The concurrency limit of a site: how many connections it gets at a time. As in Postfix's queue manager, the limit
 * starts low, rises with each delivery and falls with each failure, and a site that keeps failing is declared dead for
 * a while. Pure: times are passed in, as monotonic milliseconds. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define RELAY_CONCURRENCY_FIRST 5
#define RELAY_CONCURRENCY_DEAD_FAILURES 5

struct relay_concurrency {
    double limit;
    uint32_t failures;          /* in a row */
    uint64_t hold_off_until_ms; /* after a failure, no second connection is opened before this time */
    uint64_t halved_until_ms;   /* the limit does not rise before this time */
    uint64_t dead_until_ms;
    uint64_t dead_ms; /* how long the site was dead last time */
};

void relay_concurrency_init(struct relay_concurrency *c);
/* Whether a connection may be opened beside those that are open. */
bool relay_concurrency_allows(const struct relay_concurrency *c, uint32_t open, uint64_t now_ms);
/* A server has dealt with a parcel, whatever it answered: the site is alive. */
void relay_concurrency_answered(struct relay_concurrency *c);
/* It has taken the message, too: the limit N rises by 1/N. `open` includes this connection, here and below. */
void relay_concurrency_succeeded(struct relay_concurrency *c, uint32_t open, uint64_t now_ms);
/* No session could be opened: the limit falls by 1/N, and no further connection is opened for a second. After
 * RELAY_CONCURRENCY_DEAD_FAILURES the site is dead. One probe follows, and each probe that fails doubles the time. */
void relay_concurrency_failed(struct relay_concurrency *c, uint32_t open, uint64_t dead_ms_max, uint64_t now_ms);
/* A server has asked us to slow down: the limit is halved, and does not rise for a second. */
void relay_concurrency_halve(struct relay_concurrency *c, uint64_t now_ms);
bool relay_concurrency_is_dead(const struct relay_concurrency *c, uint64_t now_ms);
