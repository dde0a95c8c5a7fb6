/* What the scrub keeps over a restart, and the text of `node.scrub` that holds it. Pure.
 *
 *     pillarbox-scrub 1
 *     since COMPLETE_MS SINCE_MS
 *     last STARTED_MS ENDED_MS BYTES FOUND
 *     pass STARTED_MS SHARD BYTES FOUND SKIPPED
 *     damaged SHARD
 *
 * The last line comes once for each such shard. Times are Unix milliseconds.
 *
 * The position within a replica has a file of its own, `node.scrub.position`, because older programs refuse a
 * `node.scrub` with further lines. It applies only while `node.scrub` names the same pass and shard.
 *
 *     pillarbox-scrub-position 1
 *     replica STARTED_MS SHARD BYTES FOUND
 *     KEY_IN_HEX */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/base/kv.h"

#define SCRUB_FILE_BYTES_MAX ((size_t)(SHARDS_MAX + 1) * 16 + 1024)

/* One reading of all replicas. */
struct scrub_pass {
    uint64_t started_ms; /* 0: there is no such pass */
    uint64_t ended_ms;
    uint64_t bytes;
    uint64_t found; /* damaged rows and bodies, and states that are not what was written */
};

struct scrub_state {
    uint64_t complete_ms; /* the end of the last pass that skipped nothing, or else the first start with a scrub */
    uint64_t since_ms;    /* the interval to the next pass counts from here */
    struct scrub_pass last;
    struct scrub_pass pass; /* is under way, */
    struct shard_id shard;  /* and has read the replicas before this one, */
    bool skipped;           /* but not each to its end */
};

/* `damaged` has SHARDS_MAX + 1 elements in both. */
MUST_CHECK enum err scrub_file_encode(const struct scrub_state *state, const bool *damaged, struct buf *out);
/* ERR_CORRUPT: `out` is untouched, but some of `out_damaged` may be set. */
MUST_CHECK enum err scrub_file_decode(struct slice text, struct scrub_state *out, bool *out_damaged);

/* How far the pass that began at started_ms has read the replica of `shard`. */
struct scrub_position {
    uint64_t started_ms;
    struct shard_id shard;
    uint64_t bytes;
    uint64_t found;
    size_t key_n; /* 0: there is no position */
    uint8_t key[KV_KEY_BYTES_MAX];
};

MUST_CHECK enum err scrub_position_encode(const struct scrub_position *position, struct buf *out);
/* ERR_CORRUPT. */
MUST_CHECK enum err scrub_position_decode(struct slice text, struct scrub_position *out);
