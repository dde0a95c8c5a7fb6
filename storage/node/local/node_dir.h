/* This module manages the small files in a node's data directory. The directory is created with mode 0700 if it is
 * missing. The text file `node.id` identifies its owner:
 *
 *     pillarbox-data 1
 *     cluster 0123456789abcdef0123456789abcdef
 *     node 1
 *     shards 64
 *     made yes
 *     level 2
 *
 * The line `made` is added once the store has all its initial replicas. The line `level` records the cluster's
 * feature level (proto/cluster/level.h) once that is above the first level. The format number is then 2, so that
 * programs that predate levels refuse the directory. A directory that is waiting to join a cluster has the file
 * `node.claim`, with the token by which it claims its row of the node table:
 *
 *     pillarbox-claim 1
 *     token 0123456789abcdef0123456789abcdef
 *
 * Guarantees: Each file that has content is written under a temporary name, flushed and then renamed or linked, so a
 * crash never leaves it partly written.
 *
 * Threads: The functions block on disk I/O and take no lock. Only one process at a time may use a directory, and
 * only one thread at a time may write a given file. As an exception, node_dir_found may race with a node that is
 * waiting to join, and the first one to create `node.id` wins.
 *
 * Failures: A directory with an unknown format or level is refused. So is a directory that has `made` but no store,
 * because the node's Raft votes were lost with the store. Functions that have a `why` parameter describe the error
 * there. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"

#define NODE_DIR_FORMAT 1
/* Format version in the first line of the file `node.id` if the file records the cluster's feature level. */
#define NODE_DIR_FORMAT_LEVEL 2

struct node_identity {
    struct u128 cluster;
    struct node_id node;
    uint32_t shards;
    bool made;     /* True once the node has created all its initial replicas in the store. */
    uint8_t level; /* The highest feature level of the cluster that this node has seen. */
};

/* Reads the node's identity from the file `node.id`. If there is none, creates the data directory and a new
 * identity: node 1 of a new cluster with `shards` shards. Returns ERR_CORRUPT if `node.id` is damaged, if there is a
 * store but no `node.id`, or if `node.id` says that there should be a store and it is missing. Returns
 * ERR_UNSUPPORTED if the directory needs a newer version of Pillarbox, ERR_LIMIT if `shards` is too high for a new
 * cluster, and ERR_IO if a system call fails. */
MUST_CHECK enum err node_dir_open(const char *path, uint32_t shards, struct node_identity *out, struct buf *why);
/* Reads the identity from `node.id` without creating anything. Returns ERR_NOTFOUND if the file does not exist. */
MUST_CHECK enum err node_dir_read(const char *path, struct node_identity *out, struct buf *why);
/* Creates the directory and the identity of node 1 of a new cluster, at an operator's request. Returns ERR_EXISTS if
 * the directory already has an identity. */
MUST_CHECK enum err node_dir_found(const char *path, uint32_t shards, struct node_identity *out, struct buf *why);
/* Stores in *out the token with which this node claims its row of the node table when it joins a cluster. The first
 * call creates the data directory and the token, and flushes them to disk. Returns ERR_CORRUPT if the token's file
 * `node.claim` is damaged, and ERR_IO if a system call fails. */
MUST_CHECK enum err node_dir_claim_token(const char *path, struct u128 *out, struct buf *why);
/* Writes the identity `id` into a directory whose store was restored from a backup (storage/backup). Returns
 * ERR_EXISTS if the directory already has an identity. */
MUST_CHECK enum err node_dir_restored(const char *path, const struct node_identity *id, struct buf *why);
/* Replaces the directory's identity with `id`. `ctl cluster recover` uses it to create a new cluster from the data
 * in this directory. */
MUST_CHECK enum err node_dir_recovered(const char *path, const struct node_identity *id, struct buf *why);
/* Records in the data directory that the node has joined a cluster with the identity `id`. Succeeds if the directory
 * already has that identity. Returns ERR_EXISTS if it has a different one. */
MUST_CHECK enum err node_dir_adopt(const char *path, const struct node_identity *id, struct buf *why);
/* Records in the file `node.id` that the node has created all its initial replicas (the line `made yes`), and sets
 * io_id->made on success. */
MUST_CHECK enum err node_dir_made(const char *path, struct node_identity *io_id, struct buf *why);
/* Saves the cluster's feature level in `node.id`, and sets io_id->level on success. */
MUST_CHECK enum err node_dir_level(const char *path, uint8_t level, struct node_identity *io_id, struct buf *why);
/* Reads the file `node.tables` (gossip/tables_file.h) into `out`. Returns ERR_NOTFOUND if the file does not exist,
 * ERR_IO if it cannot be read, or the buffer's error if it does not fit. */
MUST_CHECK enum err node_dir_tables_get(const char *path, struct buf *out);
/* Atomically and durably replaces the file `node.tables` with `bytes`. Returns ERR_IO if a system call fails. */
MUST_CHECK enum err node_dir_tables_put(const char *path, struct slice bytes);
/* Reads the file `node.scrub` (scrub/scrub_file.h) into `out`. Returns ERR_NOTFOUND if the file does not exist. */
MUST_CHECK enum err node_dir_scrub_get(const char *path, struct buf *out);
/* Atomically and durably replaces the file `node.scrub` with `bytes`. */
MUST_CHECK enum err node_dir_scrub_put(const char *path, struct slice bytes);
/* Reads the file `node.scrub.position` into `out`. Returns ERR_NOTFOUND if the file does not exist. */
MUST_CHECK enum err node_dir_scrub_position_get(const char *path, struct buf *out);
/* Atomically and durably replaces the file `node.scrub.position` with `bytes`. */
MUST_CHECK enum err node_dir_scrub_position_put(const char *path, struct slice bytes);
/* Reads the file `node.stamps` (cluster/stamps.h) into `out`. Returns ERR_NOTFOUND if the file does not exist. */
MUST_CHECK enum err node_dir_stamps_get(const char *path, struct buf *out);
/* Atomically and durably replaces the file `node.stamps` with `bytes`. */
MUST_CHECK enum err node_dir_stamps_put(const char *path, struct slice bytes);
/* Reads the file `node.relays` (jobs/scheduler/relay_hosts_thread.h) into `out`. Returns ERR_NOTFOUND if the file
 * does not exist. */
MUST_CHECK enum err node_dir_relays_get(const char *path, struct buf *out);
/* Atomically and durably replaces the file `node.relays` with `bytes`. */
MUST_CHECK enum err node_dir_relays_put(const char *path, struct slice bytes);
/* Returns whether the empty file `node.hold` exists, which means that a backup was keeping the Raft logs from being
 * trimmed when the node last ran. */
bool node_dir_log_pin_get(const char *path);
/* Creates the marker file `node.hold` if `pinned` is true, and deletes it otherwise. The file records that a backup
 * is keeping the Raft logs from being trimmed. Failures are ignored. */
void node_dir_log_pin_put(const char *path, bool pinned);
/* Atomically and durably replaces the file `name` in the directory `path` with `text`. Returns ERR_IO if a system
 * call fails, and ERR_LIMIT if the path is too long. */
MUST_CHECK enum err node_dir_text_put(const char *path, const char *name, const char *text);
/* Returns whether the directory contains a store, or an unfinished restore that has begun to create one. */
bool node_dir_is_filled(const char *path);
/* Returns whether `pillarbox prestop` has begun to remove the node from its cluster. */
bool node_dir_is_leaving(const char *path);
/* Size of the buffer that receives the folder name from node_dir_set_aside. */
#define NODE_DIR_ASIDE_BYTES_MAX 32
/* Moves the node's files into a new subfolder `removed-<wall_ms>`, whose name is returned in out_folder. The
 * directory then counts as empty. The store must be closed. If the move is interrupted, another call completes it.
 * Returns ERR_IO if a system call fails. */
MUST_CHECK enum err node_dir_set_aside(const char *path, uint64_t wall_ms, char out_folder[NODE_DIR_ASIDE_BYTES_MAX],
                                       struct buf *why);
/* Returns whether a call to node_dir_set_aside was interrupted and must be repeated. */
bool node_dir_aside_is_unfinished(const char *path);
/* Saves a timestamp for this start of the node in the file `node.started`, and returns it. The timestamp is wall_ms,
 * or the previous start's timestamp plus 1 if the clock has been set back since that start. A failure to save the
 * timestamp is ignored, and matters only if the clock is set back before the next start. */
uint64_t node_dir_start(const char *path, uint64_t wall_ms);
/* Returns the last result of node_dir_start, or 0 if none is stored. */
uint64_t node_dir_last_start(const char *path);
/* Returns whether the node's files were copied into this directory since the last node_dir_copy_settle. It compares
 * the directory's creation time with the one recorded in `node.started`. It cannot detect a block-level snapshot, or
 * a copy between file systems without creation times, unless the operator creates the file `node.snapshot`. Call it
 * before the store is opened. */
bool node_dir_was_copied(const char *path);
/* Returns the age of a copied data directory, which is the time since the last write to its store. If copying did
 * not preserve the files' modification times, returns the time since the node's last start instead. Call it before
 * node_dir_start. */
uint64_t node_dir_age_ms(const char *path, uint64_t wall_ms);
/* Records that the cluster has finished handling the fact that this data directory was copied, so that
 * node_dir_was_copied returns false from now on. */
void node_dir_copy_settle(const char *path);
/* Returns the number of bytes that unprivileged users can still allocate on the directory's file system, or
 * UINT64_MAX if that cannot be determined. */
uint64_t node_dir_free_bytes(const char *path);
