/* ReadSearch: the UIDs that match. When the time budget ends or the result is full, next_uid says where to go on. Each
 * call finishes a message or advances within one. ERR_NOTFOUND, ERR_INVAL, ERR_LIMIT (the program is too large, or
 * needs too much work for one message), ERR_OVERLOAD, ERR_TIMEOUT. */
#include "storage/search/search.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "storage/apply/restoring.h"
#include "storage/method/read.h"
#include "storage/search/search_flags.h"

#define BUDGET_MS_DEFAULT 300
#define BUDGET_MS_MAX 800

/* Only the time left until the deadline is used: rc's clock may be another one than ours. */
static struct search_budget search_budget_of(const struct read_context *rc, uint32_t wanted_ms)
{
    uint64_t left_ms = ms_minus(rc->deadline_ms, rc->now_ms);
    uint64_t want_ms = wanted_ms == 0 ? BUDGET_MS_DEFAULT : u64_min(wanted_ms, BUDGET_MS_MAX);
    struct search_budget b = {.clock = clock_system(), .yields = rc->is_background};
    uint64_t now_ms = clock_mono_ms(b.clock);
    b.end_ms = now_ms + u64_min(want_ms, left_ms - left_ms / 8); /* the reply takes time, too */
    b.work_bytes_max = SEARCH_WORK_BYTES_MAX;
    b.deadline_ms = now_ms + left_ms;
    return b;
}

static enum err compile_request(struct read_context *rc, struct search *s, const Pb__ReadSearch *req,
                                const struct mailbox_row *row)
{
    struct keyword_table table;
    TRY(keyword_table_get(s->store, s->account, s->mailbox, row->keywords, rc->arena, &table));
    return search_compile(s, req->key, &table);
}

static enum err use_cache(const struct read_context *rc, struct search *s)
{
    struct restoring_row restoring;
    TRY(restoring_get(s->store, &restoring));
    s->cache = rc->searched;
    s->cache_key = (struct search_cache_key){
        .term = rc->term, .restore = restoring.attempt, .account = s->account.v, .replica = get_be32(rc->prefix)};
    return OK;
}

static bool skips_damaged(const void *rc)
{
    return method_damage_lasts(rc);
}

static void found_fini(struct search_result *r)
{
    uidset_fini(&r->uids);
}

static enum err method_search_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                  struct buf *attach)
{
    const Pb__ReadSearch *req = (const Pb__ReadSearch *)request;
    struct store store = method_store(rc);
    SCOPED(search_fini)
    struct search s = {
        .store = &store, .account = {req->account}, .mailbox = (uint32_t)req->mailbox, .arena = rc->arena};
    struct search_budget b = search_budget_of(rc, req->budget_ms);
    struct account_row acct;
    struct mailbox_row row;
    uint32_t rest_uid;
    SCOPED(found_fini) struct search_result found = {.modseq = 0};
    Pb__ReadSearchResult answer = PB__READ_SEARCH_RESULT__INIT;
    (void)attach;
    TRY(method_mailbox(&store, req->account, req->mailbox, &acct, &row));
    s.text = rc->text;
    s.skips_damaged = skips_damaged;
    s.ctx = rc;
    s.messages = row.messages;
    s.pauses = req->may_pause ? rc->search_pauses : NULL;
    s.pause_id = req->pause_id;
    TRY(use_cache(rc, &s));
    TRY(compile_request(rc, &s, req, &row));
    TRY(search_narrow_by_flags(&s, req->key, &row, req->from_uid, &rest_uid));
    TRY(search_run(&s, req->from_uid, &b, &found));
    TRY(method_pack_uids(rc->arena, &found.uids, &answer.uids));
    answer.modseq = found.modseq;
    answer.highestmodseq = row.modseq;
    answer.next_uid = found.next_uid != 0 ? found.next_uid : rest_uid;
    answer.pause_id = found.pause_id;
    return pb_pack(&answer.base, meta);
}

/* Only the question whether a delivery has taken place: a range of dates, and the field that names a delivery. */
static enum err search_grant(struct grant_context *g, const void *request)
{
    const Pb__SearchKey *key = ((const Pb__ReadSearch *)request)->key;
    (void)g;
    return grant_if(key != NULL && key->op == PB__SEARCH_KEY__OP__AND && key->n_children == 2 &&
                    key->children[0]->op == PB__SEARCH_KEY__OP__INTERNAL &&
                    key->children[1]->op == PB__SEARCH_KEY__OP__HEADER &&
                    strcmp(key->children[1]->name, QUEUE_DELIVERY_ID_FIELD) == 0);
}

STORAGE_METHOD(search) = {
    .method = METHOD_SEARCH,
    .grant_check = search_grant,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ}}},
    .check = search_check_depth,
    .run = method_search_run,
};
