/* The log entry of the mail store: a fixed little-endian header, then the bytes of the write RPC's request message
 * (proto/schema/op.proto). The leader gives it its time and random bits; apply is a pure function of (state, entry).
 *
 *   0 u8 version (1)   1 u8 level - 1, bit 7: keep   2 u8 method   3 u8 caller   4 u32 shard   8 u64 account
 *  16 u64 entry_ms   24 u64 issue_ms   32 u8[16] request id   48 u8[32] random   80 op bytes
 *
 * From LEVEL_QUOTA on the last two of the random bytes are the warnings: 78 u8 quota_percent, bit 7: holds   79 u8
 * full_percent
 */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/base/id.h"
#include "proto/base/slice.h"
#include "storage/mailbox/restricted.h"

#define ENTRY_HEAD_BYTES 80

/* What apply answers a proposer: u32 status (enum err), then the op's result message bytes. This is also the dedupe
 * record. */
#define APPLY_RESULT_HEAD_BYTES 4

/* What users are warned of (storage/apply/queue/warning.h). It is the leader's configuration, so apply gets it with the
 * entry. */
struct entry_warnings {
    uint8_t quota_percent; /* up to 100; 0: no such warning */
    uint8_t full_percent;
    bool holds;
};

struct entry_head {
    uint8_t level; /* the cluster's level when the entry was proposed (proto/cluster/level.h): decides what the entry
                      means. 0 counts as 1 */
    uint16_t method;
    bool keep; /* set by the leader: what it expunges can be brought back (storage/apply/account/lazy_expunge.h) */
    struct entry_warnings warnings;
    struct shard_id shard;
    struct account_id account; /* that the request is about; 0: none */
    uint64_t entry_ms;         /* the leader's clock when it proposed the entry */
    uint64_t issue_ms;         /* the frontend's clock when it first sent the request */
    struct u128 request_id;
    uint8_t random[32];
    enum restricted caller; /* from LEVEL_RESTRICTED on */
};

void entry_head_encode(const struct entry_head *h, uint8_t out[ENTRY_HEAD_BYTES]);
MUST_CHECK enum err entry_decode(struct slice data, struct entry_head *out, struct slice *out_op);
