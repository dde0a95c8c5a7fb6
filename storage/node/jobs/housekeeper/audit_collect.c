#include "storage/node/jobs/housekeeper/audit_collect.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/audit/audit_outbox.h"
#include "storage/mailbox/pb.h"
#include "storage/node/jobs/propose_wait.h"

#define OUTBOX_MS (10 * 60 * 1000)  /* more than lies between the cuts of a backup */
#define OUTBOX_SLACK_MS (60 * 1000) /* so that lines are dropped many at a time */
#define RETENTION_SLACK_DIVISOR 4096
#define BATCHES_MAX 50 /* of each kind, a tick */
#define BATCH_BYTES (128 * 1024)
#define BATCH_ARENA_BYTES (4 * 1024 * 1024)
#define DIRECTORY_WAIT_MS 2000

enum audit_pass {
    PASS_NEW, /* lines that this leader has not sent */
    PASS_OLD, /* lines that are sent for the last time, and dropped */
};

/* Lines of several shards, for one OpAuditAdd. */
struct audit_batch {
    const struct worker *by;
    struct audit_sent *sent;
    enum audit_pass pass;
    struct shard_id shard; /* the next to look at */
    struct arena *arena;
    size_t bytes;
    size_t n_lines;
    Pb__AuditLine *lines[AUDIT_ADD_LINES_MAX];
    size_t n_parts;
    struct {
        struct shard_id shard;
        uint64_t end; /* the position behind its last line */
    } parts[AUDIT_ADD_LINES_MAX];
};

static bool audit_batch_is_full(const struct audit_batch *b)
{
    return b->n_lines == AUDIT_ADD_LINES_MAX || b->bytes >= BATCH_BYTES;
}

static uint64_t position_ago(const struct audit_batch *b, uint64_t ms)
{
    return audit_outbox_position(u64_minus(clock_wall_ms(b->by->node->clock), ms));
}

/* ERR_NOTFOUND at the end of the outbox. */
static enum err outbox_take(struct audit_batch *b, const struct store *s)
{
    uint64_t from = b->sent[b->shard.v].position;
    uint64_t before = UINT64_MAX;
    uint64_t position;
    struct slice value;
    if (b->pass == PASS_OLD) {
        from = 0;
        before = position_ago(b, OUTBOX_MS + OUTBOX_SLACK_MS);
    }
    for (bool first = true; !audit_batch_is_full(b); first = false) {
        TRY(audit_outbox_next(s, from, &position, &value));
        if (position >= before) {
            return ERR_NOTFOUND;
        }
        TRY(audit_line_unpack(value, b->arena, &b->lines[b->n_lines]));
        b->n_lines++;
        b->bytes += value.n;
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
static enum err audit_batch_fill(struct audit_batch *b)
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
            b->sent[b->shard.v] = (struct audit_sent){.term = term};
        }
        enum err e = outbox_take(b, &s);
        if (e != ERR_NOTFOUND && e != ERR_CORRUPT) {
            return e;
        }
    }
    return OK;
}

static enum err audit_batch_send(const struct audit_batch *b)
{
    Pb__OpAuditAdd add = PB__OP_AUDIT_ADD__INIT;
    SCOPED_BUF(packed, RPC_FRAME_BYTES_MAX);
    add.lines = (Pb__AuditLine **)(uintptr_t)b->lines;
    add.n_lines = b->n_lines;
    add.keep_bytes = b->by->node->audit_bytes;
    TRY(pb_pack(&add.base, &packed));
    struct proposal_spec spec = {.method = METHOD_AUDIT_ADD, .op = buf_slice(&packed), .remote_ms = DIRECTORY_WAIT_MS};
    return propose_and_wait(b->by, &spec, NULL);
}

static enum err audit_batch_settle(const struct audit_batch *b)
{
    for (size_t i = 0; i < b->n_parts; i++) {
        struct proposal_spec spec = {.shard = b->parts[i].shard, .method = METHOD_AUDIT_DROP};
        Pb__OpAuditDrop drop = PB__OP_AUDIT_DROP__INIT;
        drop.before_position = b->parts[i].end;
        if (b->pass == PASS_OLD) {
            TRY(propose_op_and_wait(b->by, &spec, &drop.base));
        } else {
            b->sent[spec.shard.v].position = b->parts[i].end;
        }
    }
    return OK;
}

static enum err audit_pass_run(const struct worker *by, struct audit_sent *sent, enum audit_pass pass, const bool *stop)
{
    struct shard_id shard = {1};
    for (unsigned i = 0; i < BATCHES_MAX && shard.v < node_n_shards(by->node); i++) {
        SCOPED_ARENA(arena, BATCH_ARENA_BYTES);
        struct audit_batch b = {.by = by, .sent = sent, .pass = pass, .shard = shard, .arena = &arena};
        TRY(audit_batch_fill(&b));
        if (b.n_lines == 0 || __atomic_load_n(stop, __ATOMIC_RELAXED)) {
            break;
        }
        TRY(audit_batch_send(&b));
        TRY(audit_batch_settle(&b));
        shard = b.shard;
    }
    return OK;
}

/* ERR_NOTFOUND: there is no line, or another node leads the directory. */
static enum err directory_oldest_ms(const struct worker *by, uint64_t *out_ms)
{
    struct store s;
    SCOPED_TXN(t);
    if (by->node->audit_ms == 0 || worker_led_prefix(by, (struct shard_id){0}, s.prefix) != OK) {
        return ERR_NOTFOUND;
    }
    TRY(kv_begin(by->node->kv, false, &t));
    s.t = t;
    return audit_rows_oldest_ms(&s, out_ms);
}

static enum err directory_expire(const struct worker *by)
{
    struct proposal_spec spec = {.method = METHOD_AUDIT_DROP};
    Pb__OpAuditDrop drop = PB__OP_AUDIT_DROP__INIT;
    uint64_t oldest_ms;
    TRY(directory_oldest_ms(by, &oldest_ms));
    drop.before_ms = u64_minus(clock_wall_ms(by->node->clock), by->node->audit_ms);
    if (oldest_ms + by->node->audit_ms / RETENTION_SLACK_DIVISOR >= drop.before_ms) {
        return OK;
    }
    return propose_op_and_wait(by, &spec, &drop.base);
}

static enum err audit_collect_all(const struct worker *by, struct audit_sent *sent, const bool *stop)
{
    TRY(audit_pass_run(by, sent, PASS_NEW, stop));
    TRY(audit_pass_run(by, sent, PASS_OLD, stop));
    return store_optional(directory_expire(by));
}

/* Other alerts tell of a directory that does not answer, and ERR_UNSUPPORTED ends when its leader hears of the level.
 */
void audit_collect_tick(const struct worker *by, struct audit_sent *sent, const bool *stop)
{
    enum err e = audit_collect_all(by, sent, stop);
    if (e != OK && e != ERR_UNAVAILABLE && e != ERR_NOT_LEADER && e != ERR_TIMEOUT && e != ERR_CLOSED &&
        e != ERR_UNSUPPORTED) {
        log_warn("audit.collect", "audit lines will be stored or dropped later", LOG_ERR(e));
    }
}
