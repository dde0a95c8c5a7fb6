#include "storage/node/jobs/handoff/handoff_receipts.h"

#include <string.h>

#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "storage/node/jobs/propose_wait.h"

#define REST_MS 600000
#define REPLICAS_WAIT_MS 5000 /* a leader tells of its group as it was within the last second */
#define PAGES_MAX 20
#define PAGE_BYTES_MAX (64 * 1024)

METRIC_COUNTER(metric_released, "pillarbox_handoff_receipts_released_total",
               "Number of receipts deleted because their mail delivery between shards (handoff) had finished. A "
               "receipt lets a shard recognise a repeated delivery.");
METRIC_COUNTER(metric_postponed, "pillarbox_handoff_receipts_postponed_total",
               "Number of receipts for mail deliveries between shards (handoffs) whose deletion was postponed, because "
               "a replica had not yet recorded the end of the delivery.");

/* A source's answer. */
struct ended_page {
    struct ended_page *next;
    struct shard_id from;
    uint64_t last_end;
    size_t names_bytes;
    uint8_t names[];
};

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

static enum err page_keep(struct handoff_receipts_walk *walk, const Pb__ReadHandoffsEndedResult *ended)
{
    if (ended->handoffs.len == 0) {
        return OK;
    }
    struct ended_page *page = mem_alloc(sizeof(*page) + ended->handoffs.len);
    TRY_ALLOC(page);
    *page = (struct ended_page){walk->waiting, walk->at.from, ended->last_end, ended->handoffs.len};
    memcpy(page->names, ended->handoffs.data, ended->handoffs.len);
    walk->waiting = page;
    return OK;
}

static void source_skip(struct handoff_receipts_walk *walk, struct shard_id from)
{
    if (walk->at.from.v == from.v) {
        walk->at = (struct handoff_receipt_place){.from = {from.v + 1}};
    }
}

static enum err pages_ask(const struct worker *by, struct shard_id shard, struct handoff_receipts_walk *walk)
{
    for (unsigned i = 0; i < PAGES_MAX; i++) {
        Pb__ReadHandoffsEnded question = PB__READ_HANDOFFS_ENDED__INIT;
        const Pb__ReadHandoffsEndedResult *answer = NULL;
        SCOPED_BUF(names, PAGE_BYTES_MAX);
        SCOPED_ARENA(arena, 4 * PAGE_BYTES_MAX);
        TRY(page_read(by, shard, &walk->at, &names));
        question.handoffs = pb_bytes(buf_slice(&names));
        if (worker_read(by, walk->at.from, rpc_handoffs_ended(&question, &answer), &arena) != OK) {
            source_skip(walk, walk->at.from);
            return OK;
        }
        TRY(page_keep(walk, answer));
    }
    return OK;
}

/* OK: all replicas of the source have the page's ends in their logs. ERR_STALE: not yet. Others: not for some time. */
static enum err replicas_check(const struct worker *by, const struct ended_page *page)
{
    Pb__ReadShard question = PB__READ_SHARD__INIT;
    const Pb__ReadShardResult *group = NULL;
    SCOPED_ARENA(arena, PAGE_BYTES_MAX);
    question.shard = page->from.v;
    TRY(worker_read(by, page->from, rpc_shard(&question, &group), &arena));
    for (size_t i = 0; i < group->n_servers; i++) {
        const Pb__ShardServer *server = group->servers[i];
        if (server->node != group->leader && group->log_last < page->last_end + server->behind) {
            return server->down ? ERR_UNAVAILABLE : ERR_STALE;
        }
    }
    return OK;
}

static enum err page_release(const struct worker *by, struct shard_id shard, const struct ended_page *page)
{
    Pb__OpHandoffRelease op = PB__OP_HANDOFF_RELEASE__INIT;
    SCOPED_BUF(packed, PAGE_BYTES_MAX);
    op.from = page->from.v;
    op.handoffs = pb_bytes((struct slice){page->names, page->names_bytes});
    op.last_end = page->last_end;
    TRY(pb_pack(&op.base, &packed));
    struct proposal_spec spec = {.shard = shard, .method = METHOD_HANDOFF_RELEASE, .op = buf_slice(&packed)};
    TRY(propose_and_wait(by, &spec, NULL));
    metric_add(&metric_released, (int64_t)(page->names_bytes / HANDOFF_NAME_BYTES));
    return OK;
}

static enum err pages_release(const struct worker *by, struct shard_id shard, struct handoff_receipts_walk *walk)
{
    for (struct ended_page **link = &walk->waiting; *link != NULL;) {
        struct ended_page *page = *link;
        const enum err e = replicas_check(by, page);
        if (e == ERR_STALE && clock_mono_ms(by->node->clock) < walk->asked_ms + REPLICAS_WAIT_MS) {
            link = &page->next;
            continue;
        }
        if (e == OK) {
            TRY(page_release(by, shard, page));
        } else {
            metric_add(&metric_postponed, (int64_t)(page->names_bytes / HANDOFF_NAME_BYTES));
            source_skip(walk, page->from);
        }
        *link = page->next;
        mem_free(page);
    }
    return OK;
}

/* When the clock is set back, the difference wraps and a walk begins. */
enum err handoff_receipts_run(const struct worker *by, struct shard_id shard, struct handoff_receipts_walk *walk)
{
    const uint64_t now_ms = clock_wall_ms(by->node->clock);
    TRY(pages_release(by, shard, walk));
    if (walk->waiting != NULL || now_ms - walk->ended_wall_ms < REST_MS) {
        return OK;
    }
    walk->ended_wall_ms = 0;
    const enum err e = pages_ask(by, shard, walk);
    walk->asked_ms = clock_mono_ms(by->node->clock);
    if (e == ERR_NOTFOUND) {
        walk->at = (struct handoff_receipt_place){0};
        walk->ended_wall_ms = now_ms;
    }
    return store_optional(e);
}

void handoff_receipts_walk_fini(struct handoff_receipts_walk *walk)
{
    while (walk->waiting != NULL) {
        struct ended_page *page = walk->waiting;
        walk->waiting = page->next;
        mem_free(page);
    }
}
