/* Moves an account to another shard (deploy/docs/adr/0010), without threads and sockets. From a snapshot of the source,
 * and what the destination answered last, a mover makes the next request. The caller sends that request and reports the
 * answer. Several requests may be out at a time, in order. A mover can be lost: a new one asks the destination how far
 * it is. One thread at a time. */
#pragma once

#include "proto/base/buf.h"
#include "proto/rpc/method.h"
#include "storage/mailbox/moving.h"

/* How long the fence waits for uploads to end. */
#define MOVER_UPLOADS_MS_MAX 10000u

struct mover {
    struct shard_id from;
    struct account_id account;
    uint32_t shards; /* of the cluster, with the directory; a move to a shard that does not exist is given up. 0: not
                        known */
    /* The move that is driven. The fields below are about it. */
    uint8_t id[MOVE_ID_BYTES];
    bool begun;      /* the destination has answered how far it is */
    bool alone;      /* a request is out that nothing may follow */
    uint32_t out;    /* requests that are not answered */
    uint64_t email;  /* the last one sent */
    bool kept;       /* the destination has dropped the emails that the source dropped */
    uint64_t keep;   /* this is done for emails below this number */
    uint64_t emails; /* of the source, counted on the way */
    bool all_rows;   /* sent, as far as `cursor` */
    uint32_t cursor_bytes;
    uint8_t cursor[KV_KEY_BYTES_MAX];
    bool counted; /* rows and crc count what is up to the cursor */
    uint64_t rows;
    uint32_t crc;
    bool ready;
    bool activated;
    bool named;
    bool cancelled;
    uint32_t arrival_shard; /* These two are the destination's reply to the last OpArriveEnd, or 0. */
    uint64_t arrival_index;
    uint64_t locked_ms; /* since when the fence waits for uploads; 0: it does not */
    uint64_t staged_index;
    uint64_t staged_email;  /* whose body the reservation is for */
    uint64_t staged;        /* octets of it */
    uint64_t loaded_email;  /* The emails up to this one were brought into memory (mover_load.h), */
    uint64_t loaded_staged; /* and the pieces of staged_email up to this offset. */
};

struct mover_request {
    struct shard_id shard;
    enum method method;
    bool own_id; /* use request_id, so that the request is done only once */
    struct u128 request_id;
    struct buf op;         /* the packed request */
    struct buf body;       /* its attachment */
    uint64_t staged_index; /* != 0: a chunk */
    uint64_t staged_offset;
    uint32_t staged_raw_bytes; /* != 0: the chunk is a blob of so many octets */
    bool alone;                /* nothing may be sent before it is answered */
    uint32_t how;              /* of OpArriveEnd */
    uint8_t of[MOVE_ID_BYTES];
};

enum mover_next {
    MOVER_SEND,
    MOVER_WAIT, /* for the answers that are out; when there are none, for a moment */
    MOVER_OVER, /* the move has ended */
};

void mover_init(struct mover *m, struct shard_id from, struct account_id account, uint32_t shards);
void mover_request_init(struct mover_request *r);
void mover_request_fini(struct mover_request *r);

/* The source as it is in the snapshot; now_ms: wall clock. out is overwritten. */
MUST_CHECK enum err mover_next(struct mover *m, const struct store *source, uint64_t now_ms, struct mover_request *out,
                               enum mover_next *out_next);
/* Reports the answer to a request; answers come in the order of the requests. status: the transport's or the
 * operation's. result: the operation's result message. True: it was taken. False: wait a moment before the next one. */
bool mover_answered(struct mover *m, const struct mover_request *r, enum err status, struct slice result,
                    uint64_t now_ms);
