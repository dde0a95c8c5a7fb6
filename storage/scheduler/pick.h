/* Which of a shard's parcels for one site go next. Priorities and retries are served by weighted round robin.
 * Within a priority the senders are served round robin, alternately from their oldest and their newest message. */
#pragma once

#include "storage/queue/queue_index.h"

/* One for each priority, and the last for retries. */
#define PICK_SOURCES (PARCEL_PRIORITIES + 1)
#define PICK_HELD_MAX 64

/* The position in the round robin. Begins zeroed, and is kept from one pick to the next. */
struct pick_state {
    uint64_t account[PARCEL_PRIORITIES]; /* the next sender has this number or a higher one */
    bool newest[PARCEL_PRIORITIES];      /* this round of the senders takes their newest messages */
    int16_t current_weight[PICK_SOURCES];
};

struct pick_request {
    uint64_t site;
    uint64_t wall_ms;
    uint32_t parcels; /* 1 to QUEUE_BATCH_MAX */
};

struct picked {
    uint32_t n;
    struct parcel_id parcels[QUEUE_BATCH_MAX];
    /* Due retries of held accounts. OpQueueBegin makes them ready instead of leasing them, and from then on one seek
     * passes all of an account. */
    uint32_t n_held;
    struct parcel_id held[PICK_HELD_MAX];
    bool more;        /* further parcels are due */
    uint64_t next_ms; /* otherwise: when to look again, by the wall clock; UINT64_MAX: not before an event */
};

MUST_CHECK enum err pick_parcels(const struct store *s, const struct pick_request *request, struct pick_state *state,
                                 struct picked *out);
