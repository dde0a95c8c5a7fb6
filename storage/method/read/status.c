/* ReadStatus: the node, its shards and its store. Accounts are counted by reading their rows: COUNT_MAX of a shard at
 * most. */
#include "proto/base/scope.h"
#include "proto/base/version.h"
#include "storage/method/read.h"
#include "storage/method/node_info.h"

#define COUNT_MAX 20000

static void count_account(const struct account_row *row, Pb__ShardStatus *out)
{
    if (account_readable(row->state) == OK) {
        out->accounts++;
        out->messages += row->used_messages;
    }
}

/* Seeks from one account's row to the next. */
static enum err count_accounts(const struct store *s, Pb__ShardStatus *out)
{
    struct key prefix;
    uint64_t next = 1;
    key_shard(&prefix, s, SHARD_ACCOUNTS);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, &prefix));
    for (unsigned i = 0; i < COUNT_MAX; i++) {
        struct key at = prefix;
        struct slice rest;
        struct slice value;
        struct account_row row;
        key_u64(&at, next);
        enum err e = scan_seek(&sc, &at, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        if (rest.n < 9) {
            return ERR_HERE(ERR_CORRUPT);
        }
        next = get_be64(rest.p) + 1;
        if (rest.n == 9 && rest.p[8] == ACCOUNT_ROW && value.n == sizeof(row)) {
            memcpy(&row, value.p, sizeof(row));
            count_account(&row, out);
        }
    }
    return OK;
}

static enum err shard_status(struct read_context *rc, uint32_t shard, Pb__ShardStatus *out)
{
    struct node_shard_info info;
    struct shard_id id = {shard};
    struct store s = method_store(rc);
    memset(&info, 0, sizeof(info));
    rc->node->shard(rc->node->ctx, id, &info);
    pb__shard_status__init(out);
    out->shard = shard;
    out->leads = info.leads;
    out->term = info.term;
    out->applied = info.applied;
    out->last_index = info.last_index;
    if (!info.here) {
        return OK;
    }
    memcpy(s.prefix, info.prefix, sizeof(s.prefix));
    enum err e = count_accounts(&s, out);
    if (e == ERR_CORRUPT) {
        return OK; /* one damaged replica must not hide the state of the node */
    }
    return e;
}

static enum err status_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                           struct buf *attach)
{
    struct node_facts facts;
    struct kv_stat stat;
    Pb__ReadStatusResult answer = PB__READ_STATUS_RESULT__INIT;
    (void)request;
    (void)attach;
    if (rc->node == NULL) {
        return ERR_UNSUPPORTED;
    }
    rc->node->facts(rc->node->ctx, &facts);
    kv_stat(rc->txn->kv, &stat);
    answer.n_shards = (size_t)facts.shards + 1;
    answer.shards = arena_calloc(rc->arena, answer.n_shards, sizeof(*answer.shards));
    Pb__ShardStatus *shards = arena_calloc(rc->arena, answer.n_shards, sizeof(*shards));
    if (answer.shards == NULL || shards == NULL) {
        return ERR_NOMEM;
    }
    for (uint32_t i = 0; i <= facts.shards; i++) {
        TRY(shard_status(rc, i, &shards[i]));
        answer.shards[i] = &shards[i];
    }
    answer.version = (char *)(uintptr_t)PB_VERSION;
    answer.node = facts.id.v;
    answer.cluster_id = pb_bytes(slice_make(facts.cluster_id.b, sizeof(facts.cluster_id.b)));
    answer.uptime_ms = facts.uptime_ms;
    answer.read_only = facts.read_only;
    answer.map_bytes = stat.map_bytes;
    answer.used_bytes = stat.used_bytes;
    answer.file_bytes = stat.file_bytes;
    answer.reserve_bytes = facts.reserve_bytes;
    answer.copy_bytes = facts.copy_bytes;
    if (rc->node->free_bytes != NULL) {
        answer.free_bytes = rc->node->free_bytes(rc->node->ctx, &stat);
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(status) = {
    .method = METHOD_STATUS,
    .local = true,
    .run = status_run,
};
