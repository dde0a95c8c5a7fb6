/* The result of a delivery attempt: a status for each recipient. Pure. */
#pragma once

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/queue.pb-c.h"

#define RELAY_DEFERRED PB__QUEUE_OUTCOME__RESULT__DEFERRED
#define RELAY_DELIVERED PB__QUEUE_OUTCOME__RESULT__DELIVERED
#define RELAY_FAILED PB__QUEUE_OUTCOME__RESULT__FAILED

struct relay_rcpt_status {
    Pb__QueueOutcome__Result result;
    Pb__QueueReply *reply; /* NULL: the recipient was not tried */
    bool final;            /* no further server is tried */
    bool passed_dsn;       /* the server has taken over the duty to send DSNs */
    bool ipv6;             /* the reply came over IPv6 */
    bool own_block;        /* A refusal concerns this server, and says nothing about the recipient. */
};

/* The caller sets the first three members, and zeroes the statuses and the rest. */
struct relay_statuses {
    struct arena *arena; /* for the replies */
    struct relay_rcpt_status *rcpts;
    size_t n;
    bool delivered;          /* to at least one recipient */
    bool long_lines_refused; /* a server has refused the message, so it is sent downgraded from now on */
    bool smtputf8_missing;   /* a server could not be offered the message, because it lacks SMTPUTF8 */
    bool ipv6_refused;       /* a server has refused our IPv6 address, so only IPv4 addresses are tried from now on */
    char *tls;               /* protocol and cipher of the last session that was used; NULL: there was none */
};

/* A copy in the arena, cleaned and cut to length. Without memory it returns a static reply that says so. */
Pb__QueueReply *relay_status_reply(struct arena *arena, const char *status, const char *text, const char *host,
                                   bool remote);
/* Replaces the recipient's status, unless that is final or more informative. */
void relay_status_set(struct relay_statuses *all, size_t rcpt, struct relay_rcpt_status status);
/* Does so for all recipients, with a status that is not final. Class 5 is a failure, any other class a deferral. */
void relay_status_set_all(struct relay_statuses *all, const char *status, const char *text, const char *host,
                          bool remote);
size_t relay_status_count_final(const struct relay_statuses *all);
/* Prepares for another attempt, after one that has delivered nothing. */
void relay_status_clear(struct relay_statuses *all);
