/* Which servers have asked us to slow down, and whose mail pauses as a result. Pure: times are passed in, as monotonic
 * milliseconds.
 *
 * The sender whose message got the reply always pauses. All mail for the server pauses if the reply is about our
 * address. Replies without a stated cause pause a domain once several of its senders have got one, and all mail once
 * several customers have got one. Each delivery restarts those counts. */
#pragma once

#include "frontend/relay/limits/relay_cause.h"
#include "frontend/relay/limits/relay_rate.h"
#include "frontend/relay/client/relay_reply.h"
#include "proto/base/hmap.h"
#include "proto/base/list.h"

#define RELAY_THROTTLE_RUN 5     /* deferrals without a delivery between them that count as a 421 */
#define RELAY_THROTTLE_SEVERAL 3 /* So many senders pause their domain, and so many customers pause all mail. */
#define RELAY_THROTTLE_ENTRIES_MAX 16384
#define RELAY_THROTTLE_FORGET_MS 600000 /* after the last reply and the last pause */

/* Hashes of the names. */
struct relay_throttle_key {
    uint64_t server, sender, domain;
};

/* Whose mail a pause delays, from the narrowest to the widest. */
enum relay_scope { RELAY_SCOPE_NONE, RELAY_SCOPE_SENDER, RELAY_SCOPE_DOMAIN, RELAY_SCOPE_ALL, RELAY_SCOPES };

/* A reply that asks us to slow down. */
struct relay_throttle_reply {
    enum relay_signal signal;
    enum relay_cause cause;
    const char *status;
    uint64_t customer; /* Identifies the sender's customer. It is needed only with RELAY_CAUSE_UNKNOWN. */
};

struct relay_pause {
    uint64_t began_ms, until_ms;
    char status[sizeof("4.123.123")];
    struct relay_rate requeues; /* when the next parcel that it defers should come again */
};

struct relay_throttle {
    uint64_t first_ms, max_ms; /* of a pause; each one without a delivery before it is twice as long */
    struct hmap entries;
    struct list by_use;
};

void relay_throttle_init(struct relay_throttle *t, uint64_t first_ms, uint64_t max_ms);
void relay_throttle_fini(struct relay_throttle *t);
/* Call it once for each transaction that has delivered nothing. Returns the widest scope in which a pause has begun.
 * Without memory nothing is noted. */
enum relay_scope relay_throttle_note(struct relay_throttle *t, struct relay_throttle_key key,
                                     const struct relay_throttle_reply *reply, uint64_t now_ms);
/* The server has taken a message. A pause that has begun still runs to its end. */
void relay_throttle_delivered(struct relay_throttle *t, struct relay_throttle_key key, uint64_t now_ms);
/* Of the pauses that hold this mail up, the one that ends last; NULL: none. Valid until the next note or tick. */
struct relay_pause *relay_throttle_find(struct relay_throttle *t, struct relay_throttle_key key, uint64_t now_ms);
/* Frees what is forgotten. */
void relay_throttle_tick(struct relay_throttle *t, uint64_t now_ms);
