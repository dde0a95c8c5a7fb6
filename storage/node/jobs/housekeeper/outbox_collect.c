#include "storage/node/jobs/housekeeper/outbox_collect.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/audit.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/jobs/propose_wait.h"

#define OUTBOX_MS (10 * 60 * 1000)  /* more than lies between the cuts of a backup */
#define OUTBOX_SLACK_MS (60 * 1000) /* so that rows are dropped many at a time */
#define RETENTION_SLACK_DIVISOR 4096
#define BATCHES_MAX 50 /* of each kind and pass, a tick */
#define BATCH_BYTES (128 * 1024)
#define DIRECTORY_WAIT_MS 2000

enum outbox_pass {
    PASS_NEW, /* rows that this leader has not sent */
    PASS_OLD, /* rows that are sent for the last time, and dropped */
};

/* Rows of one kind from several shards, for one entry of the directory. */
struct outbox_batch {
    const struct worker *by;
    struct outbox_sent *sent;
    enum outbox_kind kind;
    enum outbox_pass pass;
    struct shard_id shard; /* the next to look at */
    struct buf *request;
    size_t n_rows;
    size_t n_parts;
    struct {
        struct shard_id shard;
        uint64_t end; /* the position behind its last row */
    } parts[OUTBOX_BATCH_ROWS_MAX];
};

static bool outbox_batch_is_full(const struct outbox_batch *b)
{
    return b->n_rows == OUTBOX_BATCH_ROWS_MAX || b->request->len >= BATCH_BYTES;
}

static uint64_t position_ago(const struct outbox_batch *b, uint64_t ms)
{
    return outbox_position(u64_minus(clock_wall_ms(b->by->node->clock), ms));
}

/* ERR_NOTFOUND at the end of the outbox. */
static enum err outbox_take(struct outbox_batch *b, const struct store *s)
{
    uint64_t from = b->sent[b->shard.v].positions[b->kind];
    uint64_t before = UINT64_MAX;
    uint64_t position;
    struct slice value;
    if (b->pass == PASS_OLD) {
        from = 0;
        before = position_ago(b, OUTBOX_MS + OUTBOX_SLACK_MS);
    }
    for (bool first = true; !outbox_batch_is_full(b); first = false) {
        TRY(outbox_next(s, b->kind, from, &position, &value));
        if (position >= before) {
            return ERR_NOTFOUND;
        }
        TRY(outbox_row_check(b->kind, value));
        TRY(outbox_request_append(b->request, value));
        b->n_rows++;
        from = position + 1;
        b->n_parts += first;
        b->parts[b->n_parts - 1].shard = b->shard;
        b->parts[b->n_parts - 1].end = from;
        if (b->pass == PASS_OLD) {
            before = position_ago(b, OUTBOX_MS);
        }
    }
    return OK;
}

/* A damaged outbox waits for its repair. */
static enum err outbox_batch_fill(struct outbox_batch *b)
{
    SCOPED_TXN(t);
    TRY(kv_begin(b->by->node->kv, false, &t));
    for (; b->shard.v < node_n_shards(b->by->node); b->shard.v++) {
        struct store s = {.t = t};
        const uint64_t term = worker_term(b->by, b->shard);
        if (worker_led_prefix(b->by, b->shard, s.prefix) != OK) {
            continue;
        }
        if (b->sent[b->shard.v].term != term) {
            b->sent[b->shard.v] = (struct outbox_sent){.term = term};
        }
        enum err e = outbox_take(b, &s);
        if (e != ERR_NOTFOUND && e != ERR_CORRUPT) {
            return e;
        }
    }
    return OK;
}

static enum err outbox_batch_send(const struct outbox_batch *b)
{
    if (b->kind == OUTBOX_AUDIT) {
        Pb__OpAuditAdd add = PB__OP_AUDIT_ADD__INIT;
        add.keep_bytes = b->by->node->audit_bytes;
        TRY(pb_pack(&add.base, b->request));
    }
    struct proposal_spec spec = {
        .method = outbox_defs[b->kind].add, .op = buf_slice(b->request), .remote_ms = DIRECTORY_WAIT_MS};
    return propose_and_wait(b->by, &spec, NULL);
}

static enum err outbox_batch_settle(const struct outbox_batch *b)
{
    for (size_t i = 0; i < b->n_parts; i++) {
        struct proposal_spec spec = {.shard = b->parts[i].shard, .method = METHOD_AUDIT_DROP};
        Pb__OpAuditDrop drop = PB__OP_AUDIT_DROP__INIT;
        drop.kind = b->kind;
        drop.before_position = b->parts[i].end;
        if (b->pass == PASS_OLD) {
            TRY(propose_op_and_wait(b->by, &spec, &drop.base));
        } else {
            b->sent[spec.shard.v].positions[b->kind] = b->parts[i].end;
        }
    }
    return OK;
}

static enum err outbox_pass_run(const struct worker *by, struct outbox_sent *sent, enum outbox_kind kind,
                                enum outbox_pass pass, const bool *stop)
{
    struct shard_id shard = {1};
    for (unsigned i = 0; i < BATCHES_MAX && shard.v < node_n_shards(by->node); i++) {
        SCOPED_BUF(request, RPC_FRAME_BYTES_MAX);
        struct outbox_batch b = {
            .by = by, .sent = sent, .kind = kind, .pass = pass, .shard = shard, .request = &request};
        TRY(outbox_batch_fill(&b));
        if (b.n_rows == 0 || __atomic_load_n(stop, __ATOMIC_RELAXED)) {
            break;
        }
        TRY(outbox_batch_send(&b));
        TRY(outbox_batch_settle(&b));
        shard = b.shard;
    }
    return OK;
}

/* ERR_NOTFOUND: there is no row, or another node leads the directory. */
static enum err directory_oldest_ms(const struct worker *by, enum outbox_kind kind, uint64_t *out_ms)
{
    struct store s;
    SCOPED_TXN(t);
    if (worker_led_prefix(by, (struct shard_id){0}, s.prefix) != OK) {
        return ERR_NOTFOUND;
    }
    TRY(kv_begin(by->node->kv, false, &t));
    s.t = t;
    return outbox_defs[kind].oldest_ms(&s, out_ms);
}

static enum err directory_expire(const struct worker *by, enum outbox_kind kind)
{
    const uint64_t keep_ms = kind == OUTBOX_AUDIT ? by->node->audit_ms : outbox_defs[kind].keep_ms;
    struct proposal_spec spec = {.method = METHOD_AUDIT_DROP};
    Pb__OpAuditDrop drop = PB__OP_AUDIT_DROP__INIT;
    uint64_t oldest_ms;
    if (keep_ms == 0 || conditions_doubts_clock(by->cluster->conditions)) {
        return OK;
    }
    TRY(directory_oldest_ms(by, kind, &oldest_ms));
    drop.kind = kind;
    drop.before_ms = u64_minus(clock_wall_ms(by->node->clock), keep_ms);
    if (oldest_ms + keep_ms / RETENTION_SLACK_DIVISOR >= drop.before_ms) {
        return OK;
    }
    return propose_op_and_wait(by, &spec, &drop.base);
}

static enum err outbox_collect_kind(const struct worker *by, struct outbox_sent *sent, enum outbox_kind kind,
                                    const bool *stop)
{
    TRY(outbox_pass_run(by, sent, kind, PASS_NEW, stop));
    TRY(outbox_pass_run(by, sent, kind, PASS_OLD, stop));
    return store_optional(directory_expire(by, kind));
}

/* Other alerts tell of a directory that does not answer, and ERR_UNSUPPORTED ends when its leader hears of the level.
 */
void outbox_collect_tick(const struct worker *by, struct outbox_sent *sent, const bool *stop)
{
    for (enum outbox_kind kind = 0; kind < OUTBOX_KINDS; kind++) {
        enum err e = outbox_collect_kind(by, sent, kind, stop);
        if (e != OK && e != ERR_UNAVAILABLE && e != ERR_NOT_LEADER && e != ERR_TIMEOUT && e != ERR_CLOSED &&
            e != ERR_UNSUPPORTED) {
            log_warn("audit.collect",
                     "cannot send a shard's pending records, such as audit entries, to the directory shard now; "
                     "sending will be retried",
                     LOG_STR("kind", outbox_defs[kind].row->short_name), LOG_ERR(e));
        }
    }
}
