#include "storage/node/jobs/handoff_receipts.h"

#include "proto/base/kv_scope.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "storage/node/jobs/propose_wait.h"

#define REST_MS 600000
#define PAGES_MAX 20
#define PAGE_BYTES_MAX (64 * 1024)

METRIC_COUNTER(metric_released, "pillarbox_handoff_receipts_released_total",
               "Receipts of handoffs that were deleted, since their handoffs had ended");

static enum err page_read(const struct worker *by, struct shard_id shard, struct handoff_receipt_place *io,
                          struct buf *names)
{
    struct store s;
    SCOPED_TXN(t);
    TRY(worker_led_prefix(by, shard, s.prefix));
    TRY(kv_begin(by->node->kv, false, &t));
    s.t = t;
    return handoff_receipts_next(&s, io, names);
}

static enum err page_release(const struct worker *by, struct shard_id shard, struct shard_id from,
                             const Pb__ReadHandoffsEndedResult *ended)
{
    Pb__OpHandoffRelease op = PB__OP_HANDOFF_RELEASE__INIT;
    SCOPED_BUF(packed, PAGE_BYTES_MAX);
    if (ended->handoffs.len == 0) {
        return OK;
    }
    op.from = from.v;
    op.handoffs = ended->handoffs;
    op.last_end = ended->last_end;
    TRY(pb_pack(&op.base, &packed));
    struct proposal_spec spec = {.shard = shard, .method = METHOD_HANDOFF_RELEASE, .op = buf_slice(&packed)};
    TRY(propose_and_wait(by, &spec, NULL));
    metric_add(&metric_released, (int64_t)(op.handoffs.len / HANDOFF_NAME_BYTES));
    return OK;
}

/* When the clock is set back, the difference wraps and a walk begins. */
enum err handoff_receipts_run(const struct worker *by, struct shard_id shard, struct handoff_receipts_walk *walk)
{
    const uint64_t now_ms = clock_wall_ms(by->node->clock);
    if (now_ms - walk->ended_wall_ms < REST_MS) {
        return OK;
    }
    walk->ended_wall_ms = 0;
    for (unsigned i = 0; i < PAGES_MAX; i++) {
        Pb__ReadHandoffsEnded question = PB__READ_HANDOFFS_ENDED__INIT;
        ProtobufCMessage *answer;
        SCOPED_BUF(names, PAGE_BYTES_MAX);
        SCOPED_ARENA(arena, 4 * PAGE_BYTES_MAX);
        enum err e = page_read(by, shard, &walk->at, &names);
        if (e == ERR_NOTFOUND) {
            *walk = (struct handoff_receipts_walk){.ended_wall_ms = now_ms};
            return OK;
        }
        TRY(e);
        question.handoffs = pb_bytes(buf_slice(&names));
        if (worker_read(by, walk->at.from, METHOD_HANDOFFS_ENDED, &question.base, &arena, &answer) != OK) {
            walk->at = (struct handoff_receipt_place){.from = {walk->at.from.v + 1}};
            return OK;
        }
        TRY(page_release(by, shard, walk->at.from, (const Pb__ReadHandoffsEndedResult *)answer));
    }
    return OK;
}
