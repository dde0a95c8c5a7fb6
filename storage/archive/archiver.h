/* What the steps of a leader's work on the archive share. They block, and hold no snapshot while they do. A node gives
 * them a thread, and the simulator runs its cluster inside the host's calls. Any step may be cut off at any point. */
#pragma once

#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/cluster/node_origin.h"
#include "proto/pack/encoder.h"
#include "proto/rpc/method_call.h"
#include "storage/archive/archive_config.h"
#include "storage/archive/archive_window.h"

struct archive_write {
    struct shard_id shard;
    struct account_id account;
    enum method method;
    struct slice op;       /* packed; empty for a chunk */
    struct slice body;     /* its attachment */
    uint64_t staged_index; /* not 0: the body is a chunk, and a blob */
    uint32_t staged_offset;
    uint32_t staged_raw_bytes;
};

/* Reads at any shard's leader. */
struct archive_cluster {
    void *ctx;
    uint32_t (*shards)(void *ctx); /* without the directory */
    enum err (*read)(void *ctx, struct shard_id shard, struct method_call call, struct arena *arena);
};

/* All its calls get cluster.ctx. */
struct archive_host {
    struct archive_cluster cluster;
    struct u128 cluster_id;
    struct node_origin *origin;
    struct clock *clock;
    struct rng *rng;
    /* Of a shard that this node leads. The caller aborts the transaction. ERR_NOT_LEADER, also while the node doubts
     * its clock. ERR_SHUTDOWN. */
    enum err (*snapshot)(void *ctx, struct shard_id shard, struct store *out);
    /* Proposes, and waits for the answer. result may be NULL. */
    enum err (*write)(void *ctx, const struct archive_write *w, struct buf *result);
    /* Whether a quarter of this node's disk is free. */
    bool (*has_room)(void *ctx);
};

#define ARCHIVE_REASONS_BYTES 2048

/* As in ReadArchiveOrderResult. */
struct archive_report {
    uint64_t failures, packs, messages, deleted, missing, damaged, repaired;
    char reasons[ARCHIVE_REASONS_BYTES];
};

/* Lines that do not fit are left out. */
void archive_report_add(struct archive_report *to, const struct archive_report *from);

/* What a node has found out about the ownership of its buckets. From ARCHIVE_OWNED on, a later value takes precedence
 * over an earlier one. Only a node with ARCHIVE_OWNED stores or deletes packs. */
enum archive_verdict {
    ARCHIVE_UNKNOWN,     /* The directory has not answered. */
    ARCHIVE_UNREACHABLE, /* A bucket has not answered, or has refused a request. */
    ARCHIVE_READ_ONLY,   /* The archiver has `reads_only` set. */
    ARCHIVE_OWNED,
    ARCHIVE_BUCKETS_CHANGED, /* The node lacks one of the recorded buckets, or none is recorded yet. */
    ARCHIVE_WRONG_BUCKETS,   /* The node has a bucket that the cluster no longer uses. */
    ARCHIVE_UNCLAIMED,       /* A bucket has no object `owner`. */
    ARCHIVE_COPIED,          /* The cluster's data directories were copied after the last heartbeat. */
    ARCHIVE_FORKED,          /* Another copy of this cluster has written a heartbeat. */
    ARCHIVE_OTHER_OWNER,     /* Another cluster has claimed a bucket, or another copy has forced a claim. */
};

static inline bool archive_buckets_differ(enum archive_verdict verdict)
{
    return verdict == ARCHIVE_BUCKETS_CHANGED || verdict == ARCHIVE_WRONG_BUCKETS;
}

#define ARCHIVE_DISPUTE_TEXT                                                                                           \
    "two copies of this cluster have used the archive, so no pack is deleted. Run `pillarbox ctl archive claim "       \
    "--force` on the one that serves your users, and stop the other one or set cluster.copy on it"

/* It must stay where it is. */
struct archiver {
    struct archive_host host;
    struct archive_config cfg;
    struct archive_buckets buckets;
    bool reads_only;  /* the cluster is a standby site, a drill or a declared copy, or is being restored or upgraded */
    bool has_records; /* The cluster has reached LEVEL_OWNERSHIP. */
    bool has_beaten;  /* This process has created a heartbeat. */
    /* What a step is about. */
    struct shard_id shard;
    struct account_id account;
    /* The result of the last archiver_claim_check. */
    enum err claim_status;
    enum archive_verdict verdict;
    bool is_disputed; /* No pack may be deleted, even if claim_status is OK. */
    struct archive_claim claim;
    /* What the step has done. */
    struct archive_report report;
    uint64_t moved_bytes; /* for archive.rate, besides the window's */
    struct buf why;       /* of the error that is being returned; it may be empty */
    struct archive_window window;
    struct pack_encoder *encoder;
};

/* Its `buckets` are set, and what follows them is zero. After ERR_NOMEM it needs archiver_fini too. */
MUST_CHECK enum err archiver_init(struct archiver *x);
void archiver_fini(struct archiver *x);

/* Moves `why` into the report, as a line. */
void archiver_note(struct archiver *x);
/* Reports a failure. */
void archiver_fail(struct archiver *x, enum err e);
/* An error that concerns only one email is reported, and gives OK. */
MUST_CHECK enum err archiver_tolerate(struct archiver *x, enum err e);
/* Checks that this cluster owns the buckets, and writes a heartbeat or a dispute if one is due. Call it directly before
 * each change of a bucket, and before local bytes are dropped. ERR_AUTHZ: the node may only read the buckets. */
MUST_CHECK enum err archiver_claim_check(struct archiver *x);
/* The same, after it has claimed the buckets. */
MUST_CHECK enum err archiver_claim(struct archiver *x, const Pb__ReadArchiveOrder *how);

void archiver_snapshot_end(struct store *s);
/* Leaves the function if there is none. */
#define ARCHIVER_SNAPSHOT(x, s)                                                                                        \
    SCOPED(archiver_snapshot_end) struct store s = {.t = NULL};                                                        \
    TRY((x)->host.snapshot((x)->host.cluster.ctx, (x)->shard, &(s)))

/* archive_pack_next in a snapshot of its own. */
MUST_CHECK enum err archiver_pack_next(struct archiver *x, enum archive_table table, struct archive_name from,
                                       struct archive_pack *out);
/* Appends octets of one of the account's emails, wherever they lie. ERR_EXPUNGED, ERR_COLD. */
MUST_CHECK enum err archiver_read(struct archiver *x, uint64_t email, struct archive_octets want, struct buf *out);
/* Gives `visit` the account's locations from *io_email on. After an error that is the email at which it stopped. */
MUST_CHECK enum err archiver_locations_walk(struct archiver *x, uint64_t *io_email, void *ctx,
                                            enum err (*visit)(void *ctx, const struct store *s,
                                                              const Pb__ArchiveLocation *l));

/* Sets the shard and the op of `w`. */
MUST_CHECK enum err archiver_write(struct archiver *x, struct archive_write w, const ProtobufCMessage *op,
                                   struct buf *result);
/* Any step but OPEN, with the pack's `copies`. */
MUST_CHECK enum err archiver_pack_write(struct archiver *x, const struct archive_pack *pack,
                                        Pb__OpArchivePack__Step step);
