/* ReadSessionKick: the account's sessions that began before a time end with their frontends' next update. ERR_NOTFOUND,
 * ERR_LIMIT. */
#include "storage/method/read.h"
#include "storage/method/session_table.h"

struct count {
    uint64_t account;
    uint64_t ago_ms;
    uint32_t sessions;
};

static enum err session_count(void *ctx, const Pb__SessionRow *row)
{
    struct count *c = ctx;
    c->sessions += row->account == c->account && row->age_ms > c->ago_ms;
    return OK;
}

static enum err session_kick_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    const Pb__ReadSessionKick *req = (const Pb__ReadSessionKick *)request;
    struct store s = method_store(rc);
    struct account_id a = {req->account};
    struct account_row row;
    Pb__ReadSessionKickResult answer = PB__READ_SESSION_KICK_RESULT__INIT;
    uint64_t before_ms = ms_minus(rc->now_ms, req->ago_ms);
    struct session_cursor at = {.shard = rc->shard, .term = rc->term};
    struct count count = {.account = req->account, .ago_ms = req->ago_ms};
    (void)attach;
    if (rc->sessions == NULL) {
        return ERR_UNSUPPORTED;
    }
    TRY(account_get_live(&s, a, &row));
    TRY(session_table_kick(rc->sessions, a, before_ms, rc->now_ms));
    TRY(session_table_walk(rc->sessions, &at, rc->now_ms, session_count, &count));
    answer.sessions = count.sessions;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(session_kick) = {
    .method = METHOD_SESSION_KICK,
    .run = session_kick_run,
};
