/* This module defines the state that the scrub keeps across restarts, and encodes it as the text of the file
 * `node.scrub`:
 *
 *     pillarbox-scrub 1
 *     since COMPLETE_MS SINCE_MS
 *     last STARTED_MS ENDED_MS BYTES FOUND
 *     pass STARTED_MS SHARD BYTES FOUND SKIPPED
 *     damaged SHARD
 *
 * There is one `damaged` line for each shard whose replica is damaged. Times are Unix milliseconds. The position
 * within a replica is stored in a separate file, `node.scrub.position`, because older programs refuse a `node.scrub`
 * with additional lines. The position is valid only while `node.scrub` names the same pass and shard.
 *
 *     pillarbox-scrub-position 1
 *     replica STARTED_MS SHARD BYTES FOUND
 *     KEY_IN_HEX
 *
 * Guarantees: Decoding checks the format number, the syntax of every line and the range of shard numbers. The files
 * have no checksum.
 *
 * Threads: The functions do no I/O, keep no state and take no locks.
 *
 * Failures: Decoding returns ERR_CORRUPT for malformed text. Encoding fails only if the buffer cannot grow. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/base/kv.h"

#define SCRUB_FILE_BYTES_MAX ((size_t)(SHARDS_MAX + 1) * 16 + 1024)

/* The statistics of one scrub pass, which reads all replicas once. */
struct scrub_pass {
    uint64_t started_ms; /* When the pass began. 0 means that there is no such pass. */
    uint64_t ended_ms;
    uint64_t bytes;
    /* Number of problems that the pass found: damaged rows, damaged mail bodies, and replicas whose contents differ
     * from what was written or could not be read. */
    uint64_t found;
};

struct scrub_state {
    /* When the last complete scrub pass ended, that is, the last one that skipped no data. If there has been no such
     * pass, when the node first started with a scrub. */
    uint64_t complete_ms;
    uint64_t since_ms; /* The time from which the interval until the next scrub pass is measured. */
    struct scrub_pass last;
    struct scrub_pass pass; /* The scrub pass that is in progress. */
    /* The shard that the current scrub pass is reading. The pass has finished all shards with a lower number. */
    struct shard_id shard;
    bool skipped; /* True if the current pass could not read some replica to its end. */
};

/* Appends the text of `node.scrub` to `out`. `damaged` is indexed by shard, and has SHARDS_MAX + 1 elements. */
MUST_CHECK enum err scrub_file_encode(const struct scrub_state *state, const bool *damaged, struct buf *out);
/* Parses the text of `node.scrub`, and sets out_damaged[shard] for each damaged shard. That array has SHARDS_MAX + 1
 * elements. Returns ERR_CORRUPT if the text is malformed. `out` is then unchanged, but some elements of out_damaged
 * may have been set. */
MUST_CHECK enum err scrub_file_decode(struct slice text, struct scrub_state *out, bool *out_damaged);

/* The position that the scrub has reached in the replica of `shard`, during the pass that began at started_ms. */
struct scrub_position {
    uint64_t started_ms;
    struct shard_id shard;
    uint64_t bytes;
    uint64_t found;
    size_t key_n; /* Length of `key`. 0 means that no position is stored. */
    uint8_t key[KV_KEY_BYTES_MAX];
};

MUST_CHECK enum err scrub_position_encode(const struct scrub_position *position, struct buf *out);
/* Parses the text of `node.scrub.position`. Returns ERR_CORRUPT, and leaves `out` unchanged, if the text is
 * malformed. */
MUST_CHECK enum err scrub_position_decode(struct slice text, struct scrub_position *out);
