/* Each source lists its candidates in its own order, one more than is asked for, and the lists are merged. The steps
 * below end with ERR_NOTFOUND where the index ends. */
#include "storage/scheduler/pick.h"

#include "proto/base/scope.h"
#include "storage/scheduler/rows.h"
#include "storage/queue/hold.h"

#define RETRIES PARCEL_PRIORITIES
#define CANDIDATES_MAX (QUEUE_BATCH_MAX + 1)
/* Retries of accounts that move or wait to be purged are stepped over, up to this many. Those behind them wait. */
#define RETRY_ROWS_MAX 2048
#define RETRY_AGAIN_MS 1000

/* Weights while all sources have mail: three ordinary parcels go for each retry, and none waits for ever. */
static const int16_t weights[PICK_SOURCES] = {12, 6, 3, 1, 1};

enum account_status { MAY_SEND, HELD, NOT_LIVE };

struct source {
    uint32_t n;
    uint32_t taken;
    struct parcel_id parcels[CANDIDATES_MAX];
    bool newest[CANDIDATES_MAX];
};

/* The ready parcels of an account that are no candidates yet: from `low` on and before `high`. */
struct sender {
    struct queue_index_entry low;
    struct queue_index_entry high;
    bool newest; /* the end that is next */
};

struct picker {
    const struct store *store;
    const struct pick_request *request;
    struct pick_state *state;
    struct scan *index;
    struct picked *out;
    struct source sources[PICK_SOURCES];
    uint32_t n_senders; /* of the priority that is being listed */
    struct sender senders[CANDIDATES_MAX];
};

static enum err account_status_get(const struct picker *p, struct account_id a, enum account_status *out)
{
    bool live;
    struct hold hold;
    TRY(rows_account_live(p->store, a, &live));
    TRY(hold_get(p->store, a, &hold));
    if (!live) {
        *out = NOT_LIVE;
    } else if (hold.on && p->request->site != QUEUE_SITE_NOTICES && !queue_site_is_remote_accounts(p->request->site)) {
        *out = HELD;
    } else {
        *out = MAY_SEND;
    }
    return OK;
}

/* --- ready parcels --- */

/* Adds the accounts that may send and have parcels from `at` on and before `end`, at one seek for each. */
static enum err senders_list(struct picker *p, struct queue_index_entry at, const struct queue_index_entry *end,
                             bool newest)
{
    while (p->n_senders <= p->request->parcels && rows_before(&at, end)) {
        struct queue_index_entry first;
        enum account_status status;
        TRY(queue_index_seek(p->index, &at, &first));
        if (!rows_before(&first, end)) {
            break;
        }
        TRY(account_status_get(p, first.id.account, &status));
        at.id = (struct parcel_id){first.id.account, UINT64_MAX, UINT32_MAX};
        if (status == MAY_SEND) {
            p->senders[p->n_senders++] = (struct sender){.low = first, .high = at, .newest = newest};
        }
    }
    return OK;
}

/* ERR_NOTFOUND: the sender has no more. */
static enum err sender_take(struct picker *p, struct sender *s, struct source *to)
{
    struct queue_index_entry e;
    if (s->newest) {
        TRY(queue_index_seek_before(p->index, &s->high, &e));
    } else {
        TRY(queue_index_seek(p->index, &s->low, &e));
    }
    if (rows_before(&e, &s->low) || !rows_before(&e, &s->high)) {
        return ERR_NOTFOUND;
    }
    if (s->newest) {
        s->high = e;
    } else {
        s->low = e;
        s->low.id.number++;
    }
    to->parcels[to->n] = e.id;
    to->newest[to->n++] = s->newest;
    s->newest = !s->newest;
    return OK;
}

/* One candidate of each sender. Only senders that gave one stay. */
static enum err senders_round(struct picker *p, struct source *to)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < p->n_senders && to->n <= p->request->parcels; i++) {
        enum err e = sender_take(p, &p->senders[i], to);
        if (e != ERR_NOTFOUND) {
            TRY(e);
            p->senders[kept++] = p->senders[i];
        }
    }
    p->n_senders = kept;
    return OK;
}

static enum err ready_list(struct picker *p, uint8_t priority)
{
    const struct queue_index_entry begin = {.site = p->request->site, .subqueue = priority};
    const struct queue_index_entry next = {
        .site = begin.site, .subqueue = priority, .id.account = {p->state->account[priority]}};
    const struct queue_index_entry end = {.site = begin.site, .subqueue = priority, .due_ms = 1};
    p->n_senders = 0;
    TRY(store_optional(senders_list(p, next, &end, p->state->newest[priority])));
    TRY(store_optional(senders_list(p, begin, &next, !p->state->newest[priority])));
    while (p->n_senders > 0) {
        TRY(senders_round(p, &p->sources[priority]));
    }
    return OK;
}

/* --- retries --- */

static enum err retry_add(struct picker *p, struct parcel_id id)
{
    struct source *to = &p->sources[RETRIES];
    enum account_status status;
    TRY(account_status_get(p, id.account, &status));
    if (status == MAY_SEND) {
        to->parcels[to->n++] = id;
    } else if (status == HELD) {
        p->out->held[p->out->n_held++] = id;
    }
    return OK;
}

/* The cursor stands at e, the site's first retry. */
static enum err retries_list(struct picker *p, struct queue_index_entry e)
{
    for (uint32_t rows = 0; rows < RETRY_ROWS_MAX; rows++) {
        if (e.site != p->request->site || e.subqueue != SUBQUEUE_WAITING) {
            return OK;
        }
        if (e.due_ms > p->request->wall_ms) {
            p->out->next_ms = e.due_ms;
            return OK;
        }
        if (p->sources[RETRIES].n > p->request->parcels || p->out->n_held == PICK_HELD_MAX) {
            p->out->more = true;
            return OK;
        }
        TRY(retry_add(p, e.id));
        TRY(queue_index_next(p->index, &e));
    }
    p->out->next_ms = p->request->wall_ms + RETRY_AGAIN_MS;
    return OK;
}

/* --- all of them --- */

static enum err sources_list(struct picker *p)
{
    struct queue_index_entry at = {.site = p->request->site};
    struct queue_index_entry first;
    TRY(queue_index_seek(p->index, &at, &first));
    while (first.site == at.site && first.subqueue < PARCEL_PRIORITIES) {
        TRY(ready_list(p, first.subqueue));
        at.subqueue = (uint8_t)(first.subqueue + 1);
        TRY(queue_index_seek(p->index, &at, &first));
    }
    return retries_list(p, first);
}

/* Smooth weighted round robin: sources with candidates earn their weight, and the highest one loses the sum. */
static size_t source_next(struct picker *p)
{
    int16_t *current_weight = p->state->current_weight;
    size_t best = PICK_SOURCES;
    int earned = 0;
    for (size_t i = 0; i < PICK_SOURCES; i++) {
        if (p->sources[i].taken == p->sources[i].n) {
            continue;
        }
        current_weight[i] = (int16_t)(current_weight[i] + weights[i]);
        earned += weights[i];
        if (best == PICK_SOURCES || current_weight[i] > current_weight[best]) {
            best = i;
        }
    }
    ASSERT(best < PICK_SOURCES);
    current_weight[best] = (int16_t)(current_weight[best] - earned);
    return best;
}

static void sources_merge(struct picker *p)
{
    struct picked *out = p->out;
    uint32_t candidates = 0;
    for (size_t i = 0; i < PICK_SOURCES; i++) {
        candidates += p->sources[i].n;
    }
    while (out->n < candidates && out->n < p->request->parcels) {
        size_t i = source_next(p);
        struct source *from = &p->sources[i];
        if (i != RETRIES) {
            p->state->account[i] = from->parcels[from->taken].account.v + 1;
            p->state->newest[i] = from->newest[from->taken];
        }
        out->parcels[out->n++] = from->parcels[from->taken++];
    }
    out->more = out->more || out->n < candidates;
}

enum err pick_parcels(const struct store *s, const struct pick_request *request, struct pick_state *state,
                      struct picked *out)
{
    SCOPED(scan_close) struct scan index = {.c = NULL};
    struct picker p; /* large, and mostly unused: it is not zeroed */
    p.store = s;
    p.request = request;
    p.state = state;
    p.index = &index;
    p.out = out;
    for (size_t i = 0; i < PICK_SOURCES; i++) {
        p.sources[i].n = 0;
        p.sources[i].taken = 0;
    }
    out->n = 0;
    out->n_held = 0;
    out->more = false;
    out->next_ms = UINT64_MAX;
    TRY(queue_index_open(&index, s));
    TRY(store_optional(sources_list(&p)));
    sources_merge(&p);
    return OK;
}
