/* ReadSessionList: the sessions that frontends reported to this leader within the last seconds. */
#include "storage/method/read.h"
#include "storage/method/session_table.h"

#define ANSWER_BYTES_MAX (64 * 1024) /* before the last session is added */
#define ANSWER_SESSIONS_MAX 2000

struct session_list_listing {
    struct arena *arena;
    uint64_t account; /* 0: all */
    Pb__ReadSessionListResult answer;
    size_t bytes;
};

/* ERR_LIMIT: the answer is full, and says that there is more. */
static enum err session_add(void *ctx, const Pb__SessionRow *row)
{
    struct session_list_listing *l = ctx;
    if (l->account != 0 && l->account != row->account) {
        return OK;
    }
    if (l->bytes >= ANSWER_BYTES_MAX || l->answer.n_sessions == ANSWER_SESSIONS_MAX) {
        l->answer.more = true;
        return ERR_LIMIT;
    }
    Pb__SessionRow *copy = arena_dup(l->arena, row, sizeof(*row));
    TRY_ALLOC(copy);
    char **const texts[] = {&copy->user, &copy->protocol, &copy->address, &copy->tls, &copy->frontend};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        *texts[i] = arena_strdup(l->arena, *texts[i]);
        TRY_ALLOC(*texts[i]);
    }
    l->answer.sessions[l->answer.n_sessions++] = copy;
    l->bytes += protobuf_c_message_get_packed_size(&copy->base);
    return OK;
}

static enum err session_list_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    const Pb__ReadSessionList *req = (const Pb__ReadSessionList *)request;
    struct session_list_listing l = {
        .arena = rc->arena, .account = req->account, .answer = PB__READ_SESSION_LIST_RESULT__INIT};
    struct session_cursor at = {.shard = rc->shard, .term = rc->term, .frontend = req->frontend, .number = req->page};
    (void)attach;
    if (rc->sessions == NULL) {
        return ERR_UNSUPPORTED;
    }
    l.answer.sessions = arena_alloc(rc->arena, ANSWER_SESSIONS_MAX * sizeof(*l.answer.sessions));
    TRY_ALLOC(l.answer.sessions);
    enum err e = session_table_walk(rc->sessions, &at, rc->now_ms, session_add, &l);
    if (e != OK && !l.answer.more) {
        return e;
    }
    l.answer.frontend = at.frontend;
    l.answer.page = at.number;
    l.answer.partial = session_table_partial(rc->sessions, rc->now_ms);
    return pb_pack(&l.answer.base, meta);
}

STORAGE_METHOD(session_list) = {
    .method = METHOD_SESSION_LIST,
    .run = session_list_run,
};
