#include "frontend/abuse/client_records_sync.h"

#include "frontend/limits/abuse_calls.h"
#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define PAUSE_MS 1000
#define BATCH_RECORDS 64 /* of a kind in a round: this bounds what a storm adds to the replicated log */
#define ARENA_BYTES (1024 * 1024)

METRIC_GAUGE(metric_current, "pillarbox_guard_notes_current",
             "1 while this frontend has a current copy of the cluster's allowlist and greylist. While it is 0, no "
             "client is greylisted.");

struct client_records_sync {
    struct backend *backend;
    struct client_records *records;
    struct job job;
    uint64_t read_ms[CLIENT_RECORD_KINDS][ABUSE_SHARDS_MAX + 1]; /* the time of the last record read, by shard */
};

struct batch {
    enum client_record_kind kind;
    struct client_record records[BATCH_RECORDS];
    size_t n;
};

static enum err shard_write(struct client_records_sync *s, const struct batch *b, struct shard_id shard,
                            uint32_t shards)
{
    uint64_t keys[BATCH_RECORDS];
    protobuf_c_boolean withdrawn[BATCH_RECORDS];
    Pb__OpGuardRemember op = PB__OP_GUARD_REMEMBER__INIT;
    SCOPED_ARENA(arena, ARENA_BYTES);
    op.kind = b->kind;
    op.keys = keys;
    op.withdrawn = withdrawn;
    for (size_t i = 0; i < b->n; i++) {
        if (abuse_shard_of(b->records[i].key, shards).v == shard.v) {
            keys[op.n_keys++] = b->records[i].key;
            withdrawn[op.n_withdrawn++] = b->records[i].withdrawn;
        }
    }
    if (op.n_keys == 0) {
        return OK;
    }
    return abuse_calls_send(s->backend, shard, rpc_guard_remember(&op), &arena);
}

/* After a failure the whole batch is written again, which does no harm. */
static enum err batch_write(struct client_records_sync *s, enum client_record_kind kind, uint32_t shards)
{
    struct batch b = {.kind = kind};
    b.n = size_min(client_records_unsent(s->records, kind, b.records, BATCH_RECORDS), BATCH_RECORDS);
    for (struct shard_id shard = {1}; shard.v <= shards; shard.v++) {
        TRY(shard_write(s, &b, shard, shards));
    }
    client_records_sent(s->records, kind, b.n);
    return OK;
}

static enum err all_write(struct client_records_sync *s, uint32_t shards)
{
    for (enum client_record_kind kind = 0; kind < CLIENT_RECORD_KINDS; kind++) {
        TRY(batch_write(s, kind, shards));
    }
    return OK;
}

static enum err page_read(struct client_records_sync *s, enum client_record_kind kind, struct shard_id shard,
                          bool *out_more)
{
    Pb__ReadGuardRecall req = PB__READ_GUARD_RECALL__INIT;
    const Pb__ReadGuardRecallResult *page = NULL;
    SCOPED_ARENA(arena, ARENA_BYTES);
    req.kind = kind;
    req.after_ms = s->read_ms[kind][shard.v];
    TRY(abuse_calls_send(s->backend, shard, rpc_guard_recall(&req, &page), &arena));
    if (page->n_at_ms != page->n_keys || page->n_withdrawn != page->n_keys) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < page->n_keys; i++) {
        client_records_learn(s->records, kind,
                             (struct client_record){page->keys[i], page->at_ms[i], page->withdrawn[i] != 0});
        s->read_ms[kind][shard.v] = page->at_ms[i];
    }
    *out_more = page->more;
    return OK;
}

static enum err all_read(struct client_records_sync *s, uint32_t shards)
{
    for (struct shard_id shard = {1}; shard.v <= shards; shard.v++) {
        for (enum client_record_kind kind = 0; kind < CLIENT_RECORD_KINDS; kind++) {
            for (bool more = true; more && !job_stopping(&s->job);) {
                TRY(page_read(s, kind, shard, &more));
            }
        }
    }
    return OK;
}

/* Storage cannot take records yet. The newest ones wait for its upgrade, and leave room for more. */
static void unsent_trim(struct client_records_sync *s)
{
    for (enum client_record_kind kind = 0; kind < CLIENT_RECORD_KINDS; kind++) {
        struct client_record oldest;
        client_records_sent(
            s->records, kind,
            u64_minus(client_records_unsent(s->records, kind, &oldest, 1), CLIENT_RECORDS_UNSENT_MAX / 2));
    }
}

/* Whether this frontend knows what the others know, and they what it knows. */
static bool exchange(struct client_records_sync *s)
{
    uint32_t shards = abuse_calls_shards(s->backend);
    if (shards == 0) {
        unsent_trim(s);
        return backend_ready(s->backend);
    }
    enum err written = all_write(s, shards);
    return all_read(s, shards) == OK && written == OK;
}

static void sync_round(struct client_records_sync *s)
{
    if (exchange(s)) {
        client_records_set_current(s->records, backend_wall_ms(s->backend));
    }
    metric_set(&metric_current, client_records_current(s->records, backend_wall_ms(s->backend)));
}

static void sync_run(void *arg)
{
    struct client_records_sync *s = arg;
    do {
        sync_round(s);
    } while (job_sleep(&s->job, PAUSE_MS) == OK);
}

enum err client_records_sync_open(struct backend *b, struct client_records *records, struct client_records_sync **out)
{
    struct client_records_sync *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->backend = b;
    s->records = records;
    if (job_start(&s->job, "pb-abuse", sync_run, s) != OK) {
        mem_free(s);
        return ERR_NOMEM;
    }
    *out = s;
    return OK;
}

void client_records_sync_close(struct client_records_sync *s)
{
    if (s == NULL) {
        return;
    }
    job_stop(&s->job);
    for (size_t i = 0; i < CLIENT_RECORDS_UNSENT_MAX / BATCH_RECORDS; i++) {
        if (all_write(s, abuse_calls_shards(s->backend)) != OK) {
            break;
        }
    }
    mem_free(s);
}
