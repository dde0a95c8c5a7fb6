/* What the leader asks about a write request before it proposes an entry. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv.h"
#include "storage/apply/context/entry.h"

/* Whether the method's requests are refused above the disk watermark. True for a number that no operation has. */
bool storage_op_grows(unsigned method);
/* The cluster's level that a request needs (proto/cluster/level.h). The packed request may be of any origin. */
uint8_t storage_op_level(unsigned method, struct slice request);

/* Refuses, on a read snapshot, what apply would refuse now. A request that was applied before (a retry) is answered
 * from its dedupe record: then *out_done is true and result holds the reply. Refusals are not recorded, so only
 * requests whose late duplicate does no harm may be checked (deploy/docs/adr/0005): those that fill staged bodies. */
MUST_CHECK enum err storage_precheck(struct kv_txn *t, const uint8_t prefix[5], const struct entry_head *h,
                                     struct slice op, uint32_t attach_bytes, bool *out_done, struct buf *result);
/* Whether a request that was issued then may be written now: the clocks of its client and the leader may differ by five
 * minutes (deploy/docs/ARCHITECTURE.md, section 6). storage_precheck refuses others with ERR_EXPIRED. */
bool storage_issue_ok(uint64_t issue_ms, uint64_t now_ms);
