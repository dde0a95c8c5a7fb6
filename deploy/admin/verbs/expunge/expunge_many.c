#include "deploy/admin/verbs/expunge/expunge_many.h"

#include <stdio.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/selection.h"
#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/trace_id.h"

#define SHARD_NAME_BYTES 24
#define WAITING_BYTES_MAX (1024 * 1024)
#define WAITING_ID_BYTES_CUT 254 /* A stored Message-ID of this length may have been longer in the header. */
#define NO_ANSWER "the account's shard has no leader that answers"

const struct verb_cell verb_expunge_account_cells[] = {
    {"user", CELL_TEXT, "Address of the user."},
    {"messages", CELL_NUMBER, "Number of messages removed from the account."},
    {"bytes", CELL_BYTES, "Total size of the messages removed from the account.", .title = "size"},
    {NULL},
};

const struct verb_cell verb_expunge_unreached_cells[] = {
    {"name", CELL_TEXT, "Address of a user, the queue ID of a message, `queue`, or `shard N`."},
    {"reason", CELL_TEXT, "Why matching messages may remain there."},
    {NULL},
};

/* The work on one selected account. */
struct expunge_visit {
    struct verb_expunge_count removed;
    const char *unreached; /* The reason, as a static text. NULL: the account was searched completely. */
    bool traced;           /* The trace names the user as a recipient. */
    bool permanent;
};

struct expunge_job {
    const struct verb_expunge_filter *filter;
    struct selection selection;
    struct expunge_visit *visits;  /* One for each selected account. */
    struct verb_queue_read shards; /* Threads access `missing` atomically. */
    Pb__QueueScope *scope;
    struct buf waiting; /* The queue ids of matching messages, each with its NUL. */
    bool queue_unread;  /* Some shard's waiting copies could not be read. */
    struct verb_progress progress;
    bool traced_turn; /* The threads now visit the traced accounts. */
    struct verb_expunge_outcome outcome;
};

static void expunge_job_fini(struct expunge_job *job)
{
    selection_fini(&job->selection);
    buf_fini(&job->waiting);
}

/* A shard that has split off since the start is not in the table. */
static bool *shard_missing_flag(const struct expunge_job *job, struct shard_id shard)
{
    if (shard.v <= job->shards.shards) {
        return &job->shards.missing[shard.v];
    }
    return NULL;
}

/* --- the recipients that the trace knows --- */

static void traced_mark(struct expunge_job *job, const char *name)
{
    const struct selected_account *a = selection_find(&job->selection, name);
    if (a != NULL) {
        __atomic_store_n(&job->visits[a - job->selection.accounts].traced, true, __ATOMIC_RELAXED);
    }
}

static enum err traced_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadTraceResult *r = page;
    (void)v;
    (void)shard;
    for (size_t i = 0; i < r->n_events; i++) {
        traced_mark(user, r->events[i]->account);
        for (size_t k = 0; k < r->events[i]->n_recipients; k++) {
            traced_mark(user, r->events[i]->recipients[k]);
        }
    }
    return OK;
}

/* The trace only decides which accounts are searched first, so errors in reading it are ignored. */
static enum err traced_step(struct verb *v, size_t i, void *user)
{
    struct expunge_job *job = user;
    const struct shard_id shard = {(uint32_t)i + 1};
    Pb__ReadTrace req = PB__READ_TRACE__INIT;
    req.message_id = (char *)(uintptr_t)job->filter->message_id;
    req.from = (char *)(uintptr_t)job->filter->from;
    req.since_ms = (uint64_t)job->filter->since_s * 1000;
    req.scope = job->scope;
    if (!job->shards.missing[shard.v]) {
        (void)!verb_queue_events(v, shard, &req, traced_page, job);
    }
    return OK;
}

/* --- the accounts --- */

static enum err expunge_visit_run(struct verb *v, const struct expunge_job *job, const struct selected_account *a,
                                  struct expunge_visit *io)
{
    struct verb_expunge x = {.filter = job->filter, .user = a->name, .shard = a->shard, .account = a->id};
    const Pb__ReadAccountResult *row;
    bool outranks = false;
    if (!verb_has_role(v, ROLE_OPERATOR)) {
        TRY(verb_administrator_outranks(v, a->name, &outranks));
    }
    if (outranks) {
        io->unreached = "the user is an administrator with more rights than you have";
        return OK;
    }
    TRY(verb_account_read(v, a->shard, a->id, &row));
    if (row->remote != NULL && (row->remote->remote || row->remote->frozen)) {
        io->unreached = "the account is still served by its old server, or is being switched";
        return OK;
    }
    const enum err e = verb_expunge_account(v, &x);
    io->removed = x.total;
    io->permanent = verb_expunge_was_permanent(v, &x);
    return e;
}

static enum err expunge_step(struct verb *v, size_t i, void *user)
{
    struct expunge_job *job = user;
    const struct selected_account *a = &job->selection.accounts[i];
    struct expunge_visit *visit = &job->visits[i];
    bool *missing = shard_missing_flag(job, a->shard);
    if (visit->traced != job->traced_turn) {
        return OK;
    }
    verb_progress_add(&job->progress, 1);
    if (a->id.v == 0) {
        visit->unreached = "there is no such user";
        return OK;
    }
    if (missing != NULL && __atomic_load_n(missing, __ATOMIC_RELAXED)) {
        visit->unreached = NO_ANSWER;
        return OK;
    }
    const enum err e = expunge_visit_run(v, job, a, visit);
    if (e == ERR_SHUTDOWN || e == ERR_EXPIRED || e == ERR_NOMEM) {
        return e;
    }
    if (e != OK && v->unanswered && missing != NULL) { /* Each other account of the shard would wait as long. */
        __atomic_store_n(missing, true, __ATOMIC_RELAXED);
        visit->unreached = NO_ANSWER;
    } else if (e == ERR_NOTFOUND && a->named && job->filter->mailbox != NULL) {
        visit->unreached = "there is no such mailbox";
    } else if (e != OK && e != ERR_NOTFOUND) {
        visit->unreached = err_text(e);
    }
    return OK;
}

static enum err expunge_visit_all(struct verb *v, struct expunge_job *job)
{
    job->progress = verb_progress_begin(v, "accounts", job->selection.n);
    job->traced_turn = true;
    enum err e = verb_parallel(v, VERB_CALLERS, job->selection.n, expunge_step, job);
    if (e == OK) {
        job->traced_turn = false;
        e = verb_parallel(v, VERB_CALLERS, job->selection.n, expunge_step, job);
    }
    verb_progress_end(&job->progress);
    return e;
}

/* --- copies that wait --- */

/* The queue stores only the beginning of a long Message-ID. */
static bool waiting_id_may_match(const char *wanted, const Pb__QueueMessage *m)
{
    const struct slice stored = trace_id_bare(slice_str(m->message_id));
    const size_t compared = stored.n >= WAITING_ID_BYTES_CUT ? stored.n : SIZE_MAX;
    return slice_eq(stored, slice_make(wanted, size_min(strlen(wanted), compared)));
}

static bool waiting_author_may_match(const char *wanted, const Pb__QueueMessage *m)
{
    return m->author != NULL && (m->author->has_others || slice_ieq_str(slice_str(m->author->header_from), wanted));
}

static bool waiting_may_match(const struct verb_expunge_filter *f, const Pb__QueueMessage *m)
{
    return (f->message_id[0] == '\0' || waiting_id_may_match(f->message_id, m)) &&
           (f->from[0] == '\0' || waiting_author_may_match(f->from, m));
}

/* A customer's items do not name their accounts, but storage has already restricted them to the customer's mail. */
static bool waiting_is_selected(const struct expunge_job *job, const Pb__QueueItem *item)
{
    for (size_t k = 0; k < item->n_copy_accounts; k++) {
        for (size_t i = 0; i < job->selection.n; i++) {
            if (job->selection.accounts[i].id.v == item->copy_accounts[k]) {
                return true;
            }
        }
    }
    return item->n_copy_accounts == 0;
}

static enum err waiting_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct expunge_job *job = user;
    (void)shard;
    for (size_t i = 0; i < r->n_items; i++) {
        const Pb__QueueMessage *m = r->items[i]->message;
        if (m != NULL && waiting_may_match(job->filter, m) &&
            (verb_given(v, "all") || waiting_is_selected(job, r->items[i]))) {
            TRY(buf_append(&job->waiting, m->id, strlen(m->id) + 1));
        }
    }
    return OK;
}

/* Finds the waiting copies before the accounts are visited. Otherwise a copy could be delivered after its account's
 * visit, and would be neither removed nor listed. */
static enum err waiting_find(struct verb *v, struct expunge_job *job)
{
    Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
    filter.scope = job->scope;
    for (struct shard_id shard = {1}; shard.v <= job->shards.shards; shard.v++) {
        Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
        req.filter = &filter;
        const enum err e =
            job->shards.missing[shard.v] ? ERR_UNAVAILABLE : verb_queue_handoffs(v, shard, &req, waiting_page, job);
        if (e == ERR_SHUTDOWN) {
            return e;
        }
        job->queue_unread = job->queue_unread || e != OK;
        if (e != OK && v->unanswered) { /* Each later request to the shard would wait as long. */
            job->shards.missing[shard.v] = true;
        }
    }
    return OK;
}

/* --- results --- */

static void unreached_give(struct verb *v, struct expunge_job *job, const char *name, const char *reason)
{
    VERB_ROW(v, {"name", .text = name}, {"reason", .text = reason});
    job->outcome.incomplete = true;
}

/* The result for a customer names no shards. An operator gets one row for a shard, in place of a row for each of its
 * users. */
static void unreached_accounts_give(struct verb *v, struct expunge_job *job)
{
    for (size_t i = 0; i < job->selection.n; i++) {
        const struct selected_account *a = &job->selection.accounts[i];
        const char *reason = job->visits[i].unreached;
        bool *missing = shard_missing_flag(job, a->shard);
        char name[SHARD_NAME_BYTES];
        if (reason != NULL && (verb_is_scoped(v) || strcmp(reason, NO_ANSWER) != 0)) {
            unreached_give(v, job, a->name, reason);
        } else if (reason != NULL && *missing) {
            snprintf(name, sizeof(name), "shard %u", a->shard.v);
            unreached_give(v, job, name, "the shard has no leader that answers");
            *missing = false;
        }
    }
}

static void unreached_queue_give(struct verb *v, struct expunge_job *job)
{
    for (struct slice rest = buf_slice(&job->waiting); rest.n > 0;) {
        unreached_give(v, job, (const char *)piece_cut(&rest, '\0').p,
                       "copies of this message wait in the queue for room in a mailbox or for their time");
    }
    if (job->queue_unread) {
        unreached_give(v, job, "queue", "a part of the queue could not be read");
    }
}

static void expunge_results_give(struct verb *v, struct expunge_job *job)
{
    const struct selection *s = &job->selection;
    verb_list(v, "accounts");
    for (size_t i = 0; i < s->n; i++) {
        const struct verb_expunge_count removed = job->visits[i].removed;
        if (removed.messages > 0) {
            VERB_ROW(v, {"user", .text = s->accounts[i].name}, {"messages", .number = removed.messages},
                     {"bytes", .number = removed.bytes});
        }
        job->outcome.total.messages += removed.messages;
        job->outcome.total.bytes += removed.bytes;
        job->outcome.permanent = job->outcome.permanent || job->visits[i].permanent;
    }
    verb_list(v, "unreached");
    unreached_accounts_give(v, job);
    unreached_queue_give(v, job);
}

enum err verb_expunge_many(struct verb *v, const struct verb_expunge_filter *filter, struct verb_expunge_outcome *out)
{
    SCOPED(expunge_job_fini) struct expunge_job job = {.filter = filter};
    buf_init(&job.waiting, WAITING_BYTES_MAX);
    TRY(selection_read_names(v, &job.selection));
    job.visits = arena_calloc(&job.selection.arena, job.selection.n + 1, sizeof(*job.visits));
    TRY_ALLOC(job.visits);
    TRY(verb_queue_read_begin(v, &job.shards));
    TRY(verb_queue_scope(v, &job.scope));
    if (verb_expunge_names_message(filter)) {
        TRY(waiting_find(v, &job));
    }
    if (verb_expunge_names_message(filter) && job.selection.n > 1) {
        TRY(verb_parallel(v, VERB_CALLERS, job.shards.shards, traced_step, &job));
    }
    TRY(expunge_visit_all(v, &job));
    expunge_results_give(v, &job);
    *out = job.outcome;
    return OK;
}
