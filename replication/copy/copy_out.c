/* The source's copies: whose turn it is, what has arrived, how they end. What they send is copy_rows.c's. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "replication/copy/copy_out_run.h"

#define COPIES_MAX 2         /* of one group */
#define COPIES_SENDING_MAX 4 /* of a node */
#define SILENCE_MS 30000
#define BACKUP_SILENCE_MS 10000 /* its receiver asks again at once, or is gone */
#define BACKUP_TICK_MS 1000
#define STALL_MS 100

/* --- life --- */

static bool is_backup(const struct copy_out *c)
{
    return c->to.v == 0;
}

static void answer_pull(struct copy_out *c, enum err status, const struct volume_batch *batch)
{
    struct volume_pull *p = c->pull;
    c->pull = NULL;
    if (p != NULL) {
        p->done(p, status, batch);
    }
}

static void stop_sending(struct copy_out *c)
{
    c->scheduler->sending -= c->sending;
    c->sending = false;
}

static void copy_free(struct copy_out *c)
{
    answer_pull(c, ERR_STALE, NULL);
    stop_sending(c);
    copy_rows_fini(c);
    list_remove(&c->backup);
    list_remove(&c->in_scheduler);
    list_remove(&c->copy.list);
    mem_free(c);
}

static struct copy_out *copy_new(struct copy_scheduler *t, struct group *g, struct node_id to, uint64_t id)
{
    struct copy_out *c = mem_zalloc(sizeof(*c));
    if (c == NULL) {
        return NULL;
    }
    c->scheduler = t;
    c->group = g;
    c->to = to;
    c->id = id;
    list_init(&c->in_scheduler);
    list_init(&c->backup);
    copy_rows_init(c);
    list_push_back(&g->copies, &c->copy.list);
    return c;
}

/* NULL: enough copies of the group are under way, or there is no memory. The receiver pulls again. */
static struct copy_out *server_copy_new(struct copy_scheduler *t, struct group *g, const struct repl_message *m)
{
    size_t n = 0;
    LIST_FOREACH_SAFE (it, &g->copies) {
        struct copy_out *c = LIST_ENTRY(it, struct copy_out, copy.list);
        if (c->to.v == m->from.v) {
            copy_free(c); /* it has begun another one */
        } else {
            n += !is_backup(c);
        }
    }
    struct copy_out *c = n < COPIES_MAX ? copy_new(t, g, m->from, m->copy) : NULL;
    if (c != NULL) {
        c->attempt = m->attempt;
        c->resumable = !g->limits.restoring;
        c->at.compares = m->resumes && c->resumable;
    }
    return c;
}

static struct copy_out *copy_find(struct copy_scheduler *t, struct group *g, const struct repl_message *m)
{
    LIST_FOREACH (it, &g->copies) {
        struct copy_out *c = LIST_ENTRY(it, struct copy_out, copy.list);
        if (c->to.v == m->from.v && c->id == m->copy) {
            return c;
        }
    }
    if (m->sequence != 0) {
        return NULL;
    }
    return server_copy_new(t, g, m);
}

void copy_scheduler_init(struct copy_scheduler *t, const struct copy_host *h, uint64_t bytes_per_s)
{
    t->host = *h;
    copy_rate_init(&t->rate, bytes_per_s);
    list_init(&t->ready);
    list_init(&t->waiting);
    list_init(&t->stalled);
    list_init(&t->backups);
    t->sending = 0;
    t->sends_digests = false;
    t->sent_bytes = 0;
}

/* --- sending, in turn --- */

static void hand_rows(struct copy_out *c, const struct repl_message *m)
{
    const struct volume_batch batch = {.sequence = m->sequence,
                                       .rows = m->rows,
                                       .last = m->last,
                                       .index = m->index,
                                       .term = m->index_term,
                                       .wall_ms = clock_wall_ms(c->scheduler->host.clock),
                                       .left_out = c->left_out};
    answer_pull(c, OK, &batch);
}

static enum err send_rows(struct copy_out *c, struct repl_message *m)
{
    const struct copy_host *h = &c->scheduler->host;
    if (is_backup(c)) {
        hand_rows(c, m);
        return OK;
    }
    m->type = REPL_MESSAGE_COPY_ROWS;
    m->shard = c->group->shard;
    m->from = c->group->node;
    m->to = c->to;
    m->copy = c->id;
    m->attempt = c->attempt;
    m->resumes = c->resumable;
    return h->send(h->ctx, m);
}

static enum err build_and_send(struct copy_out *c, struct kv_txn *t, struct repl_message *m)
{
    /* A backup saves what it can. A replica does without a body only if no server has it, and without no other row. */
    (void)kv_checked_skip(t, is_backup(c) ? DAMAGE_WAITING : DAMAGE_REPAIRING);
    enum err e = copy_rows_build(c->group, c, t, m);
    c->left_out += kv_checked_skip(t, DAMAGE_REPAIRING);
    TRY(e);
    return send_rows(c, m);
}

/* Sends a batch, if the receiver takes one. Nothing comes after the last; when it is lost it is pulled again. */
static enum err send_next(struct copy_out *c)
{
    struct copy_scheduler *t = c->scheduler;
    struct repl_message m = {.last = false};
    struct kv_txn *reader;
    if (c->next > c->upto || c->next >= c->done + COPY_BATCHES_OPEN || copy_rows_wait(c)) {
        return OK;
    }
    if (!copy_rows_in_memory(c)) {
        list_push_back(&t->stalled, &c->in_scheduler);
        return OK;
    }
    TRY(t->host.reader(t->host.ctx, &reader));
    enum err e = build_and_send(c, reader, &m);
    if (e != OK) {
        copy_rows_undo(c);
        return e;
    }
    copy_rate_take(&t->rate, m.rows.n);
    __atomic_store_n(&t->sent_bytes, t->sent_bytes + m.rows.n, __ATOMIC_RELAXED);
    if (m.last) {
        stop_sending(c);
    } else {
        list_push_back(&t->ready, &c->in_scheduler);
    }
    return OK;
}

/* Few copies send at a time: each is over sooner, so that less is written behind its cursor. */
static void begin_copies(struct copy_scheduler *t)
{
    while (t->sending < COPIES_SENDING_MAX && !list_empty(&t->waiting)) {
        struct copy_out *c = LIST_ENTRY(list_pop_front(&t->waiting), struct copy_out, in_scheduler);
        c->begun = c->sending = true;
        t->sending++;
        list_push_back(&t->ready, &c->in_scheduler);
    }
}

/* Whether the copy has met damage that the volume repairs. It goes on from the same place afterwards. */
static bool stall(struct copy_out *c, enum err e, uint64_t now_ms)
{
    struct kv_checked *store = c->group->health.store;
    if (e != ERR_CORRUPT || store == NULL || c->overflow || !damage_any_repairing(&store->damage)) {
        return false;
    }
    c->retry_ms = now_ms + STALL_MS;
    list_push_back(&c->scheduler->stalled, &c->in_scheduler);
    return true;
}

static void resume_stalled(struct copy_scheduler *t, uint64_t now_ms)
{
    LIST_FOREACH_SAFE (it, &t->stalled) {
        const struct copy_out *c = LIST_ENTRY(it, struct copy_out, in_scheduler);
        if (now_ms >= c->retry_ms && c->gate.job == NULL) {
            list_remove(it);
            list_push_back(&t->ready, it);
        }
    }
}

void copy_out_serve(struct copy_scheduler *t, uint64_t now_ms)
{
    resume_stalled(t, now_ms);
    for (begin_copies(t); !list_empty(&t->ready) && copy_rate_open(&t->rate, now_ms); begin_copies(t)) {
        struct copy_out *c = LIST_ENTRY(list_pop_front(&t->ready), struct copy_out, in_scheduler);
        enum err e = send_next(c);
        if (stall(c, e, now_ms)) {
            continue;
        }
        if (e != OK) {
            answer_pull(c, e, NULL);
        }
        if (c->overflow || (e != OK && e != ERR_NOMEM)) {
            copy_free(c);
        }
    }
}

uint64_t copy_out_wait_ms(const struct copy_scheduler *t, uint64_t now_ms)
{
    uint64_t wait = UINT64_MAX;
    if (!list_empty(&t->backups)) {
        wait = BACKUP_TICK_MS;
    }
    if (!list_empty(&t->stalled)) {
        wait = STALL_MS;
    }
    if (!list_empty(&t->ready)) {
        wait = u64_min(wait, copy_rate_wait_ms(&t->rate, now_ms));
    }
    return wait;
}

/* --- the receiver's word --- */

/* Answers a pull of a copy that has not begun: the receiver would give up otherwise. */
static void send_wait(struct copy_out *c)
{
    struct repl_message m = {.sequence = c->done};
    enum err e = send_rows(c, &m);
    (void)e; /* the receiver pulls again */
}

/* Answers a pull of a copy that has ended here, or began before a restart: the receiver resumes with another one. */
static void send_unknown(const struct copy_host *h, const struct repl_message *pull)
{
    const struct repl_message m = {.type = REPL_MESSAGE_COPY_ROWS,
                                   .shard = pull->shard,
                                   .from = pull->to,
                                   .to = pull->from,
                                   .copy = pull->copy,
                                   .attempt = pull->attempt,
                                   .again = true};
    enum err e = h->send(h->ctx, &m);
    (void)e; /* the receiver pulls again */
}

static void take_ranges(struct copy_out *c, const struct repl_message *m)
{
    buf_reset(&c->ranges);
    bool taken = m->resumes && m->sequence > 0 && buf_append_slice(&c->ranges, m->rows) == OK;
    c->ranges_for = taken ? m->sequence + 1 : 0;
}

static void enqueue_ready(struct copy_out *c)
{
    if (list_empty(&c->in_scheduler)) {
        list_push_back(c->begun ? &c->scheduler->ready : &c->scheduler->waiting, &c->in_scheduler);
    }
}

static void undo_open(struct copy_out *c)
{
    while (c->next > c->done + 1) {
        copy_rows_undo(c);
    }
}

void copy_out_pulled(struct copy_scheduler *t, struct group *g, const struct repl_message *m, uint64_t now_ms)
{
    struct copy_out *c = copy_find(t, g, m);
    if (c == NULL && m->sequence != 0) {
        send_unknown(&t->host, m);
    }
    if (c == NULL || m->sequence < c->done || m->sequence >= c->next || (m->attempt != c->attempt && !m->again)) {
        return;
    }
    for (uint64_t s = c->done + 1; s <= m->sequence; s++) {
        copy_rows_arrived(c, s);
    }
    c->done = m->sequence;
    c->upto = m->upto;
    take_ranges(c, m);
    c->heard_ms = now_ms;
    if (m->attempt != c->attempt) {
        c->attempt = m->attempt;
        undo_open(c);
    }
    enqueue_ready(c);
    if (m->again && !c->begun) {
        send_wait(c);
    }
}

void copy_out_tick(struct group *g, uint64_t now_ms)
{
    LIST_FOREACH_SAFE (it, &g->copies) {
        struct copy_out *c = LIST_ENTRY(it, struct copy_out, copy.list);
        if (is_backup(c)) {
            continue;
        }
        bool arrived = c->copy.index != 0 && raft_driver_match(g->raft, c->to) >= c->copy.index;
        if (arrived || now_ms > c->heard_ms + SILENCE_MS || c->overflow) {
            copy_free(c);
        }
    }
}

void copy_out_drop(struct group *g)
{
    LIST_FOREACH_SAFE (it, &g->copies) {
        copy_free(LIST_ENTRY(it, struct copy_out, copy.list));
    }
}

/* --- backups --- */

/* The group's copy for a backup. NULL: there is none. */
static struct copy_out *backup_of(const struct group *g)
{
    LIST_FOREACH (it, &g->copies) {
        struct copy_out *c = LIST_ENTRY(it, struct copy_out, copy.list);
        if (is_backup(c)) {
            return c;
        }
    }
    return NULL;
}

/* The copy that the pull belongs to, made if it begins one. */
static enum err backup_find(struct copy_scheduler *t, struct group *g, const struct volume_pull *p,
                            struct copy_out **out)
{
    struct copy_out *c = backup_of(g);
    if (c != NULL && c->id != p->copy && p->arrived == 0 && c->copy.index != 0) {
        copy_free(c); /* that backup has got its last batch */
        c = NULL;
    }
    if (c != NULL && c->id != p->copy) {
        return p->arrived == 0 ? ERR_LOCKED : ERR_STALE;
    }
    if (c == NULL && p->arrived != 0) {
        return ERR_STALE;
    }
    if (c == NULL) {
        c = copy_new(t, g, (struct node_id){0}, p->copy);
        TRY_ALLOC(c);
        list_push_back(&t->backups, &c->backup);
        group_stats_backed_up(g);
    }
    *out = c;
    if (p->arrived < c->done || p->arrived >= c->next) {
        return ERR_STALE;
    }
    return OK;
}

void copy_out_asked(struct copy_scheduler *t, struct group *g, struct volume_pull *p, uint64_t now_ms)
{
    struct copy_out *c;
    enum err e = backup_find(t, g, p, &c);
    if (e != OK) {
        p->done(p, e, NULL);
        return;
    }
    answer_pull(c, ERR_STALE, NULL);
    c->pull = p;
    for (uint64_t s = c->done + 1; s <= p->arrived; s++) {
        copy_rows_arrived(c, s);
    }
    c->done = p->arrived;
    c->upto = p->arrived + 1;
    c->heard_ms = now_ms;
    undo_open(c); /* the answer to the last pull was lost: its batch is built again */
    enqueue_ready(c);
}

void copy_out_backups_tick(struct copy_scheduler *t, uint64_t now_ms)
{
    LIST_FOREACH_SAFE (it, &t->backups) {
        struct copy_out *c = LIST_ENTRY(it, struct copy_out, backup);
        if (c->overflow || (c->pull == NULL && now_ms > c->heard_ms + BACKUP_SILENCE_MS)) {
            copy_free(c);
        }
    }
}

void copy_out_backups_end(struct copy_scheduler *t)
{
    LIST_FOREACH_SAFE (it, &t->backups) {
        struct copy_out *c = LIST_ENTRY(it, struct copy_out, backup);
        answer_pull(c, ERR_SHUTDOWN, NULL);
        copy_free(c);
    }
}
