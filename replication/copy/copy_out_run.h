/* Inside the source of a copy (copy.h). Shared by copy_out.c, which schedules the copies, and copy_rows.c, which makes
 * their batches. */
#pragma once

#include "proto/base/hmap.h"
#include "replication/copy/copy.h"
#include "replication/copy/copy_load.h"

#define COPY_BATCHES_OPEN 8 /* sent and not known to be durable */

/* A key that was written behind the cursor. */
struct dirty {
    struct hmap_node node;
    struct list list; /* in copy.dirty_list, or in a batch's */
    uint16_t n;
    uint8_t key[];
};

/* How far a copy has come: first the walk, then the bodies of entries that were applied since it began. */
struct copy_place {
    struct key_rest cursor; /* everything before it was sent */
    bool compares;          /* the receiver may have rows from the cursor on (copy_ranges.h) */
    bool walked;
    struct key_rest later; /* the later bodies before it were sent */
    bool ended;            /* the last batch was sent */
};

/* A batch that may have to be sent again. */
struct batch {
    struct copy_place from;
    struct list keys;
};

struct copy_out {
    struct group_copy copy;   /* first: what the group sees of it */
    struct list in_scheduler; /* in copy_scheduler.ready or .waiting; else alone */
    struct copy_scheduler *scheduler;
    struct group *group;
    struct node_id to;        /* a server's node; 0: a backup's, which pulls by struct volume_pull */
    struct list backup;       /* in copy_scheduler.backups; else alone */
    struct volume_pull *pull; /* a backup's that waits for its batch; NULL = none */
    uint64_t id;
    bool resumable; /* not during a restore, which may begin afresh with other bodies under the same keys */
    uint16_t attempt;
    uint64_t done;
    uint64_t next; /* sequence of the next batch */
    uint64_t upto; /* batches that the receiver takes */
    bool begun;
    bool sending;         /* counted in copy_scheduler */
    uint64_t bodies_upto; /* of the walk: what was applied when it began */
    struct copy_place at;
    struct buf ranges;   /* that the receiver has listed */
    uint64_t ranges_for; /* the batch that answers them */
    struct batch batches[COPY_BATCHES_OPEN];
    struct hmap dirty;
    struct list dirty_list;
    size_t n_dirty;
    bool overflow;
    uint64_t heard_ms;
    struct buf rows;   /* being built, */
    size_t n_rows;     /* and the rows that were looked at for it */
    uint32_t left_out; /* of them, because they are damaged */
    uint64_t retry_ms; /* it has met damage, which is being repaired; 0: it has not */
    struct prefetch_gate gate;
    copy_load_fn *load; /* the last dry run */
    uint64_t loaded;    /* The batches before this one have their pages in memory, */
    uint64_t loading;   /* and so will those before this one, when the gate's job has ended. */
};

/* Whether there is no batch c->next: the last one is sent, or it needs ranges that the receiver has not listed yet. */
bool copy_rows_wait(const struct copy_out *c);
/* False: the pages of batch c->next are being read. */
bool copy_rows_in_memory(struct copy_out *c);
/* Builds batch c->next and moves on to the one after it, also when it fails. *m gets sequence and rows, which last
 * until the next call; m->last with what belongs to it. */
MUST_CHECK enum err copy_rows_build(const struct group *g, struct copy_out *c, struct kv_txn *t,
                                    struct repl_message *m);
/* Forgets batch c->next - 1: it will be built again, maybe with other rows. */
void copy_rows_undo(struct copy_out *c);
/* Batch `sequence` has arrived. */
void copy_rows_arrived(struct copy_out *c, uint64_t sequence);
void copy_rows_init(struct copy_out *c);
void copy_rows_fini(struct copy_out *c);
