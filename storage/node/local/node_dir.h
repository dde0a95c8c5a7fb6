/* The data directory: made when missing (mode 0700), with `node.id`, a small text file that says whose it is:
 *
 *     pillarbox-data 1
 *     cluster 0123456789abcdef0123456789abcdef
 *     node 1
 *     shards 64
 *     made yes
 *     level 2
 *
 * `made` is added once the store has a replica of every shard: from then on a store that is missing, or has fewer, has
 * lost the node's votes and is refused. `level` is the cluster's (proto/cluster/level.h) once that is above the first;
 * the format is 2 then, so that a program older than levels refuses the directory, and a later one does so if it does
 * not know the level. A directory of another format version is refused. Files are written under a new name, flushed and
 * renamed, so that they are whole or absent.
 *
 * A directory that waits to join a cluster has `node.claim`, the token by which it claims its row of the node table:
 *
 *     pillarbox-claim 1
 *     token 0123456789abcdef0123456789abcdef
 *
 * One process at a time, but node_dir_found may meet a node that waits: node.id is then one's or the other's. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"

#define NODE_DIR_FORMAT 1
#define NODE_DIR_FORMAT_LEVEL 2 /* with a level */

struct node_identity {
    struct u128 cluster;
    struct node_id node;
    uint32_t shards;
    bool made;     /* the store has had all its replicas */
    uint8_t level; /* of the cluster, as far as this node has seen */
};

/* Reads the identity, or makes the directory and a fresh one (new cluster, node 1, `shards`). ERR_IO, ERR_CORRUPT (also
 * a store without identity, or an identity whose store is gone), ERR_UNSUPPORTED (a newer format), with the reason in
 * why. */
MUST_CHECK enum err node_dir_open(const char *path, uint32_t shards, struct node_identity *out, struct buf *why);
/* Only reads: ERR_NOTFOUND when there is none. */
MUST_CHECK enum err node_dir_read(const char *path, struct node_identity *out, struct buf *why);
/* For an operator: makes the directory and a fresh identity. ERR_EXISTS when it has one. */
MUST_CHECK enum err node_dir_found(const char *path, uint32_t shards, struct node_identity *out, struct buf *why);
/* The token of a directory that waits to join: read, or made (with the directory) and flushed. ERR_IO, ERR_CORRUPT. */
MUST_CHECK enum err node_dir_claim_token(const char *path, struct u128 *out, struct buf *why);
/* The store that was made in it (storage/backup) is that node's. ERR_EXISTS when it has an identity. */
MUST_CHECK enum err node_dir_restored(const char *path, const struct node_identity *id, struct buf *why);
/* It is another node from now on, of a cluster made of what it has (`ctl cluster recover`). */
MUST_CHECK enum err node_dir_recovered(const char *path, const struct node_identity *id, struct buf *why);
/* The directory has joined a cluster as that node. ERR_EXISTS when it has another identity. */
MUST_CHECK enum err node_dir_adopt(const char *path, const struct node_identity *id, struct buf *why);
/* Adds `made yes`, also to io_id. */
MUST_CHECK enum err node_dir_made(const char *path, struct node_identity *io_id, struct buf *why);
/* Saves the cluster's level, also in io_id. */
MUST_CHECK enum err node_dir_level(const char *path, uint8_t level, struct node_identity *io_id, struct buf *why);
/* The bytes of `node.tables` (gossip/tables_file.h). ERR_NOTFOUND, ERR_IO, and the buffer's errors. */
MUST_CHECK enum err node_dir_tables_get(const char *path, struct buf *out);
MUST_CHECK enum err node_dir_tables_put(const char *path, struct slice bytes);
/* The same for `node.scrub` (scrub/scrub_file.h). */
MUST_CHECK enum err node_dir_scrub_get(const char *path, struct buf *out);
MUST_CHECK enum err node_dir_scrub_put(const char *path, struct slice bytes);
/* The same for `node.scrub.position`. */
MUST_CHECK enum err node_dir_scrub_position_get(const char *path, struct buf *out);
MUST_CHECK enum err node_dir_scrub_position_put(const char *path, struct slice bytes);
/* The same for `node.stamps` (cluster/stamps.h). */
MUST_CHECK enum err node_dir_stamps_get(const char *path, struct buf *out);
MUST_CHECK enum err node_dir_stamps_put(const char *path, struct slice bytes);
/* The same for `node.relays` (jobs/scheduler/relay_hosts_thread.h). */
MUST_CHECK enum err node_dir_relays_get(const char *path, struct buf *out);
MUST_CHECK enum err node_dir_relays_put(const char *path, struct slice bytes);
/* The empty file `node.hold` says that a backup pinned the logs when the node last ran. A failure to change it is
 * ignored. */
bool node_dir_log_pin_get(const char *path);
void node_dir_log_pin_put(const char *path, bool pinned);
/* Replaces the file of that name, which is whole or as it was after a crash. ERR_IO, ERR_LIMIT. */
MUST_CHECK enum err node_dir_text_put(const char *path, const char *name, const char *text);
/* Whether it has a store, or a restore has begun to make one. */
bool node_dir_is_filled(const char *path);
/* Whether `pillarbox prestop` has begun to take the node out of its cluster. */
bool node_dir_is_leaving(const char *path);
/* Moves the node's files into a new folder `removed-*` within the directory, which then counts as empty. The store is
 * closed. If it is interrupted, node_dir_aside_is_unfinished says so, and another call ends the work. ERR_IO. */
#define NODE_DIR_ASIDE_BYTES_MAX 32
MUST_CHECK enum err node_dir_set_aside(const char *path, uint64_t wall_ms, char out_folder[NODE_DIR_ASIDE_BYTES_MAX],
                                       struct buf *why);
bool node_dir_aside_is_unfinished(const char *path);
/* Saves this start in `node.started`: its time, or more than that of the last start if the clock was set back since.
 * What cannot be saved is only missing after the next such change. */
uint64_t node_dir_start(const char *path, uint64_t wall_ms);
/* Returns the last result of node_dir_start, or 0 if none is stored. */
uint64_t node_dir_last_start(const char *path);
/* Returns whether the node's files were copied into this directory since the last node_dir_copy_settle. `node.started`
 * records the directory's creation time for this. A block-level snapshot cannot be seen, and neither can a copy between
 * file systems without creation times, unless the operator creates `node.snapshot`. Call it before the store is
 * opened. */
bool node_dir_was_copied(const char *path);
/* Returns the time since the last write to a copied store, or since the last start if the copy has lost its
 * modification times. Call it before node_dir_start. */
uint64_t node_dir_age_ms(const char *path, uint64_t wall_ms);
void node_dir_copy_settle(const char *path);
/* Free bytes of the directory's file system for unprivileged users. */
uint64_t node_dir_free_bytes(const char *path);
