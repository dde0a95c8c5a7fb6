/* Declares the state of one outgoing replica copy (copy.h). It is shared by copy_out.c, which schedules the copies,
 * and copy_rows.c, which builds their batches.
 *
 * Guarantees: Each batch that the receiver has not acknowledged remembers where it began and which changed keys it
 * contained, so that it can be rebuilt if it is lost.
 *
 * Threads: Only the volume's thread uses these structs and functions.
 *
 * Failures: If more than 65,536 changed keys are waiting, or memory for them runs out, `overflow` is set and the
 * copy ends. After copy_rows_build fails, the caller must call copy_rows_undo. */
#pragma once

#include "proto/base/hmap.h"
#include "replication/copy/copy.h"
#include "replication/copy/copy_load.h"

/* Maximum number of batches that have been sent, but that the receiver has not yet reported as durable. */
#define COPY_BATCHES_OPEN 8

/* A key that was written after the copy's cursor had passed it, so that its row must be sent again. */
struct dirty {
    struct hmap_node node;
    struct list list; /* Link in copy_out.dirty_list, or in the `keys` of the batch that sent the row. */
    uint16_t n;
    uint8_t key[];
};

/* The progress of an outgoing replica copy. A copy first walks through all rows in key order, and then sends the
 * mail bodies of the log entries that were applied since the copy began. */
struct copy_place {
    struct key_rest cursor; /* All rows before this key have been sent. */
    /* True if the receiver may still have rows at or after the key `cursor` from an interrupted copy. Those rows
     * must be compared with the source's rows (copy_ranges.h). */
    bool compares;
    bool walked;
    /* Position among the mail bodies of the entries that were applied since the copy began. The bodies before this
     * key have been sent. */
    struct key_rest later;
    bool ended; /* True once the last batch has been sent. */
};

/* What the source needs in order to build a batch again if the batch is lost: its starting position, and the keys of
 * the changed rows that it contained. */
struct batch {
    struct copy_place from;
    struct list keys;
};

struct copy_out {
    /* The part of the outgoing copy that struct group needs for log retention. It must be the first member. */
    struct group_copy copy;
    struct list in_scheduler; /* Link in copy_scheduler.ready, .waiting or .stalled, or unlinked. */
    struct copy_scheduler *scheduler;
    struct group *group;
    struct node_id to;        /* The receiving node, or 0 if the receiver is a backup (struct volume_pull). */
    struct list backup;       /* Link in copy_scheduler.backups, or unlinked if the receiver is a server. */
    struct volume_pull *pull; /* The backup's request that is waiting for its batch, or NULL. */
    uint64_t id;
    /* True if a later copy may resume from this copy's rows. It is false while a backup is being restored, because
     * the restore may start over and store different mail bodies under the same keys. */
    bool resumable;
    uint16_t attempt;
    uint64_t done;
    uint64_t next; /* Sequence number of the next batch to send. */
    uint64_t upto; /* Highest sequence number that the receiver has asked for. */
    bool begun;
    bool sending; /* True if this copy is counted in copy_scheduler.sending. */
    /* The source's applied index when the copy began. The initial walk through all rows omits the mail bodies of
     * later entries. */
    uint64_t bodies_upto;
    struct copy_place at;
    /* The key ranges, each with a checksum of its rows, from the receiver's last request (copy_ranges.h). */
    struct buf ranges;
    /* Sequence number of the batch that answers the request in which the receiver sent `ranges`. */
    uint64_t ranges_for;
    struct batch batches[COPY_BATCHES_OPEN];
    struct hmap dirty;
    struct list dirty_list;
    size_t n_dirty;
    bool overflow;
    uint64_t heard_ms;
    struct buf rows;   /* The encoded rows of the batch that is being built. */
    size_t n_rows;     /* Number of rows examined for the current batch. */
    uint32_t left_out; /* Number of rows omitted from the current batch because they are damaged. */
    /* Time at which the copy retries after it has read a damaged row that is being repaired, or 0 if it has read no
     * such row. */
    uint64_t retry_ms;
    struct prefetch_gate gate;
    copy_load_fn *load; /* The function that this copy's most recent prefetch job runs. */
    uint64_t loaded;    /* The batches before this sequence number have their pages in memory. */
    /* The value that the member `loaded` will get when the prefetch job in progress has ended. */
    uint64_t loading;
};

/* Returns true if batch c->next cannot be built yet, because the last batch was already sent, or because the
 * receiver has not sent the key ranges for it. */
bool copy_rows_wait(const struct copy_out *c);
/* Returns true if batch c->next may be built now, and false while its pages are being prefetched. Starts a prefetch
 * job if one is needed. */
bool copy_rows_in_memory(struct copy_out *c);
/* Builds batch c->next, and increments c->next even on failure. Sets m->sequence and m->rows, which is valid until
 * the next call. For the last batch, also sets m->last and the index, term and configuration. */
MUST_CHECK enum err copy_rows_build(const struct group *g, struct copy_out *c, struct kv_txn *t,
                                    struct repl_message *m);
/* Takes back batch c->next - 1, so that it is built again, possibly with different rows. */
void copy_rows_undo(struct copy_out *c);
/* Records that the receiver has acknowledged batch `sequence`, and frees the list of changed keys that was kept in
 * case that batch had to be resent. */
void copy_rows_arrived(struct copy_out *c, uint64_t sequence);
void copy_rows_init(struct copy_out *c);
void copy_rows_fini(struct copy_out *c);
