/* Drives one cross copy from its source (deploy/docs/adr/0018), without threads and sockets. From a snapshot of the
 * source and the answers so far it makes a batch of requests, which may arrive in any order. The caller sends them and
 * reports all answers before it asks for the next batch. A driver can be lost, and two can run at once: a new one
 * begins again, and the receipt takes each step once. One thread at a time. */
#pragma once

#include "storage/apply/copy/cross_copy.h"

struct archive_reader;
struct pack_encoder;

#define CROSS_BATCH_MAX 64
#define CROSS_BATCH_BYTES (512u * 1024) /* and one request more */
/* A cross copy that gets no further for so long is cancelled, before a frontend's call gives up and says NO. A new
 * driver counts from the start. */
#define CROSS_STALL_MS 20000u

/* Its account is the source's for METHOD_CROSS_COPY_FINISH, else the target's. */
struct cross_request {
    struct shard_id shard;
    struct account_id account;
    enum method method;
    bool own_id;           /* its request id is the cross copy's id */
    struct buf op;         /* packed */
    struct buf body;       /* its attachment */
    uint64_t staged_index; /* != 0: a chunk */
    uint64_t staged_offset;
    uint32_t staged_raw_bytes;
};

struct cross_driver {
    struct shard_id from;
    struct cross_key name;
    struct archive_reader *archive; /* the owner sets it; NULL: no archived attachment can be read */
    struct pack_encoder *encoder;   /* for those; it is made when it is needed */
    struct shard_id to;             /* where the target has moved; 0: it is where the row says */
    bool target_unknown;            /* the last shard that was asked knows nothing of it */
    uint32_t searched;              /* it has been looked for in the shards up to this one */
    uint64_t search_ms;             /* when that began; wall time */
    uint64_t progress_ms;           /* wall time of the last batch that succeeded; 0: none has */
    uint32_t added;                 /* the target has the emails of the UIDs up to this one */
    uint32_t adding;                /* the same once the batch has succeeded */
    uint32_t staged_uid;            /* whose body the reservation is for */
    uint64_t staged_body;           /* the index that this body had at first */
    uint64_t staged_index;
    uint64_t staged;     /* octets of it */
    enum err refusal;    /* the target is to be asked to cancel */
    struct buf decision; /* the packed OpCrossCopyEndResult; empty: none is known */
    bool finished;       /* as of the last snapshot */
    bool released;
    bool failed; /* a request of the batch has */
    size_t n;
    struct cross_request batch[CROSS_BATCH_MAX];
};

void cross_driver_init(struct cross_driver *d, struct shard_id from, const struct cross_key *name);
void cross_driver_fini(struct cross_driver *d);

/* Fills d->batch with d->n requests. shards: the cluster's account shards. now_ms: wall clock. ERR_NOTFOUND: the cross
 * copy is over, or its account is moving or has moved to another shard, whose leader goes on. ERR_COLD: ask again
 * when what d->archive has missed is there. */
MUST_CHECK enum err cross_driver_next(struct cross_driver *d, const struct store *source, uint32_t shards,
                                      uint64_t now_ms);
/* status: the transport's or the operation's. result: the result message, or with ERR_MOVED the shard as le32. */
void cross_driver_answered(struct cross_driver *d, const struct cross_request *r, enum err status, struct slice result);
/* After the last answer. False: wait a moment before the next batch. */
bool cross_driver_batch_end(struct cross_driver *d, uint64_t now_ms);
