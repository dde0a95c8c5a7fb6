/* ReadSessionChanges: a frontend tells this node which sessions have begun and ended in the shards that it leads.
 *
 * No majority has confirmed these leaderships, so the answer ends no session. It only names the shards in which one may
 * have to end, and the frontend asks their leaders by ReadSessions. */
#include "storage/method/node_info.h"
#include "storage/method/read.h"
#include "storage/method/session_table.h"

static bool account_holds(void *store, struct account_id account, uint64_t version)
{
    struct account_row row;
    return account_get_live(store, account, &row) == OK && row.secret_version == version;
}

static bool shard_holds(struct read_context *rc, const Pb__ReadSessionChanges *req, const Pb__SessionChanges *changes)
{
    struct node_shard_info info = {0};
    struct store s = {.t = rc->txn};
    struct shard_id shard = {changes->shard};
    if (shard.v > SHARDS_MAX) {
        return false;
    }
    rc->node->shard(rc->node->ctx, shard, &info);
    if (!info.leads || !info.here) {
        return false;
    }
    memcpy(s.prefix, info.prefix, sizeof(s.prefix));
    const struct session_update update = {shard, info.term, req->frontend, req->name, rc->now_ms};
    const struct session_check check = {info.applied, account_holds, &s};
    return session_table_change(rc->sessions, &update, req->update, changes, &check);
}

static enum err session_changes_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                    struct buf *attach)
{
    const Pb__ReadSessionChanges *req = (const Pb__ReadSessionChanges *)request;
    Pb__ReadSessionChangesResult answer = PB__READ_SESSION_CHANGES_RESULT__INIT;
    Pb__SessionChanges none = PB__SESSION_CHANGES__INIT;
    (void)attach;
    if (rc->sessions == NULL || rc->node == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (req->n_changed + req->n_unchanged > SHARDS_MAX) {
        return ERR_LIMIT;
    }
    answer.doubtful = arena_calloc(rc->arena, req->n_changed + req->n_unchanged + 1, sizeof(*answer.doubtful));
    TRY_ALLOC(answer.doubtful);
    for (size_t i = 0; i < req->n_changed; i++) {
        if (!shard_holds(rc, req, req->changed[i])) {
            answer.doubtful[answer.n_doubtful++] = req->changed[i]->shard;
        }
    }
    for (size_t i = 0; i < req->n_unchanged; i++) {
        none.shard = req->unchanged[i];
        if (!shard_holds(rc, req, &none)) {
            answer.doubtful[answer.n_doubtful++] = none.shard;
        }
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(session_changes) = {
    .method = METHOD_SESSION_CHANGES,
    .local = true,
    .run = session_changes_run,
};
