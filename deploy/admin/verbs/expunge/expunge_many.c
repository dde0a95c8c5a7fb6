#include "deploy/admin/verbs/expunge/expunge_many.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/selection.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/expunge/expunge_domains.h"
#include "deploy/admin/verbs/parallel.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/accounts/removed.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/mail/trace_id.h"
#include "proto/message/mail_address.h"

#define SHARD_NAME_BYTES 24
#define WAITING_BYTES_MAX (1024 * 1024)
#define WAITING_ID_BYTES_CUT 254 /* A stored Message-ID of this length may have been longer in the header. */

/* Why matching messages may remain in a place. */
struct unreached_reason {
    const char *code;
    const char *text;
};

#define UNREACHED(code, text) ((struct unreached_reason){(code), (text)})
#define NO_ANSWER UNREACHED("unavailable", "the account's shard has no leader that answers")

const struct verb_cell verb_expunge_account_cells[] = {
    {"user", CELL_TEXT, "Address of the user."},
    {"messages", CELL_NUMBER, "Number of messages removed from the account."},
    {"bytes", CELL_BYTES, "Total size of the messages removed from the account.", .title = "size"},
    {"deleted", CELL_NUMBER, "Number of further copies that the user had deleted, and can no longer restore.",
     .only = FORM_JSON},
    {NULL},
};

const struct verb_cell verb_expunge_unreached_cells[] = {
    {"name", CELL_TEXT,
     "Address of a user, a domain, the queue ID of a message, `queue`, `removed users`, or `shard N`."},
    {"reason", CELL_TEXT, "Why matching messages may remain there."},
    {"code", CELL_TEXT,
     "The reason for programs: `rights`, `alias`, `queued`, `later`, `remote`, `removed`, `damaged`, `unavailable`, "
     "`missing` or "
     "`failed`.",
     .only = FORM_DATA},
    {NULL},
};

/* The work on one selected account. */
struct expunge_visit {
    struct verb_expunge_count removed;
    struct unreached_reason unreached; /* Its texts are static, and NULL if the account was searched completely. */
    uint64_t spared;
    bool traced; /* The trace names the user as a recipient. */
    bool permanent;
};

struct expunge_job {
    struct verb_expunge_filter filter;
    struct expunge_messages messages; /* These are the messages that a search finds. */
    struct expunge_messages ids;      /* The request has chosen these. */
    struct expunge_domains domains;
    struct selection selection;
    struct expunge_visit *visits;  /* One for each selected account. */
    struct verb_queue_read shards; /* Threads access `missing` atomically. */
    Pb__QueueScope *scope;
    struct buf waiting; /* The queue ids of matching messages, each with its NUL. */
    bool queue_unread;  /* Some shard's waiting copies could not be read. */
    struct verb_progress progress;
    bool after_search; /* The threads visit only the accounts in which a first round has found something. */
    bool traced_turn;  /* The threads now visit the traced accounts. */
    struct verb_expunge_outcome outcome;
};

static void expunge_job_fini(struct expunge_job *job)
{
    expunge_messages_fini(&job->messages);
    expunge_messages_fini(&job->ids);
    expunge_domains_fini(&job->domains);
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
    req.message_id = (char *)(uintptr_t)job->filter.message_id;
    req.from = (char *)(uintptr_t)job->filter.from;
    req.since_ms = (uint64_t)job->filter.since_s * 1000;
    req.scope = job->scope;
    if (!job->shards.missing[shard.v]) {
        (void)!verb_queue_events(v, shard, &req, traced_page, job);
    }
    return OK;
}

/* --- the accounts --- */

/* Subjects are the user's own business. An operator's look at them is on record. */
static bool expunge_shows_subjects(struct verb *v, const char *user)
{
    const Pb__Token *token = verb_bearer_token(v);
    return verb_given(v, "dry_run") &&
           (verb_has_role(v, ROLE_OPERATOR) || (token != NULL && verb_name_same(v, token->mailbox, user)));
}

static enum err expunge_visit_run(struct verb *v, const struct expunge_job *job, const struct selected_account *a,
                                  struct expunge_visit *io)
{
    struct verb_expunge x = {.filter = &job->filter,
                             .user = a->name,
                             .shard = a->shard,
                             .account = a->id,
                             .shows_subjects = expunge_shows_subjects(v, a->name),
                             .spares_journal = !(a->named && verb_has_role(v, ROLE_OPERATOR))};
    const Pb__ReadAccountResult *row;
    bool outranks = false;
    if (!verb_has_role(v, ROLE_OPERATOR)) {
        TRY(verb_administrator_outranks(v, a->name, &outranks));
    }
    if (outranks) {
        io->unreached = UNREACHED("rights", "the user is an administrator with more rights than you have");
        return OK;
    }
    TRY(verb_account_read(v, a->shard, a->id, &row));
    if (row->remote != NULL && (row->remote->remote || row->remote->frozen)) {
        io->unreached = UNREACHED("remote", "the account is still served by its old server, or is being switched");
        return OK;
    }
    x.modseq = row->modseq;
    const enum err e = verb_expunge_account(v, &x);
    io->removed = x.total;
    io->spared = x.spared;
    io->permanent = verb_expunge_was_permanent(v, &x);
    if (x.has_later) {
        io->unreached = UNREACHED("later", "the account has a copy that the search had not counted");
    } else if (x.pending) {
        io->unreached = UNREACHED("failed", "the server is still copying messages, or removing a deleted folder");
    }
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
    if (job->after_search && visit->removed.messages + visit->removed.deleted == 0) {
        return OK;
    }
    *visit = (struct expunge_visit){.traced = visit->traced};
    if (a->id.v == 0) {
        visit->unreached = UNREACHED("missing", "there is no such user");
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
    } else if (e == ERR_NOTFOUND && a->named && job->filter.mailbox != NULL) {
        visit->unreached = UNREACHED("missing", "there is no such mailbox");
    } else if (e != OK && e != ERR_NOTFOUND) {
        visit->unreached = UNREACHED(e == ERR_CORRUPT ? "damaged" : "failed", err_text(e));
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

/* Serves a request that chooses no message. It removes only if the filter leaves no doubt which message is meant. */
static enum err expunge_only_match(struct verb *v, struct expunge_job *job)
{
    job->filter.dry_run = true;
    job->filter.found = &job->messages;
    TRY(expunge_visit_all(v, job));
    if (job->messages.n > 1) {
        verb_code(v, "several_messages");
        return verb_refuse(
            v, "id",
            CODED("expunge.several",
                  "several different messages match, so nothing was removed; list them with --dry-run, and "
                  "then choose with --id, or give --all-matches"));
    }
    job->filter.dry_run = false;
    job->filter.found = NULL;
    job->filter.chosen = &job->messages;
    job->after_search = true;
    return expunge_visit_all(v, job);
}

static enum err expunge_accounts(struct verb *v, struct expunge_job *job)
{
    if (!verb_expunge_names_message(&job->filter)) {
        return expunge_visit_all(v, job);
    }
    if (job->filter.dry_run) {
        job->filter.found = &job->messages;
    } else if (job->filter.chosen == NULL && !verb_given(v, "all_matches")) {
        return expunge_only_match(v, job);
    }
    return expunge_visit_all(v, job);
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

/* Sets *out to whether the parcel is for a selected user, comes from one, or is for a list that may have some. */
static enum err waiting_parcel_is_selected(struct verb *v, const struct expunge_job *job, const Pb__QueueItem *item,
                                           bool *out)
{
    *out = selection_find(&job->selection, item->message->originator) != NULL;
    for (size_t i = 0; !*out && item->parcel != NULL && i < item->parcel->n_rcpts; i++) {
        const char *address = item->parcel->rcpts[i]->address;
        if ((item->message->flags & QUEUE_FLAG_LIST) != 0) {
            TRY(verb_in_scope(v, address, out));
        } else {
            *out = selection_find(&job->selection, address) != NULL;
        }
    }
    return OK;
}

/* The parcels of one message follow each other, so only the last id can be repeated. */
static enum err waiting_add(struct expunge_job *job, const char *id)
{
    const struct slice all = buf_slice(&job->waiting);
    const struct slice entry = slice_make(id, strlen(id) + 1);
    if (all.n >= entry.n && slice_eq(slice_sub(all, all.n - entry.n, all.n), entry)) {
        return OK;
    }
    return buf_append_slice(&job->waiting, entry);
}

static enum err waiting_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct expunge_job *job = user;
    (void)shard;
    for (size_t i = 0; i < r->n_items; i++) {
        const Pb__QueueItem *item = r->items[i];
        const Pb__QueueMessage *m = item->message;
        bool selected;
        if (m == NULL || (m->flags & QUEUE_FLAG_JOURNAL) != 0 || item->state == PB__QUEUE_ITEM__STATE__NOTICE ||
            !waiting_may_match(&job->filter, m)) {
            continue;
        }
        if (item->ref != NULL) {
            TRY(waiting_parcel_is_selected(v, job, item, &selected));
        } else {
            selected = verb_given(v, "all") || waiting_is_selected(job, item);
        }
        if (selected) {
            TRY(waiting_add(job, m->id));
        }
    }
    return OK;
}

/* Parcels are read without the caller's scope, because that selects them by their senders. */
static enum err waiting_shard_read(struct verb *v, struct expunge_job *job, struct shard_id shard)
{
    Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    if (job->shards.missing[shard.v]) {
        return ERR_UNAVAILABLE;
    }
    TRY(verb_queue_parcels(v, shard, &filter, waiting_page, job));
    filter.scope = job->scope;
    req.filter = &filter;
    return verb_queue_handoffs(v, shard, &req, waiting_page, job);
}

/* Finds the waiting copies before the accounts are visited. Otherwise a copy could be delivered after its account's
 * visit, and would be neither removed nor listed. */
static enum err waiting_find(struct verb *v, struct expunge_job *job)
{
    for (struct shard_id shard = {1}; shard.v <= job->shards.shards; shard.v++) {
        const enum err e = waiting_shard_read(v, job, shard);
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

static void unreached_give(struct verb *v, struct expunge_job *job, const char *name, struct unreached_reason reason)
{
    VERB_ROW(v, {"name", .text = name}, {"reason", .text = reason.text}, {"code", .text = reason.code});
    job->outcome.incomplete = true;
}

/* The result for a customer names no shards. An operator gets one row for a shard, in place of a row for each of its
 * users. */
static void unreached_accounts_give(struct verb *v, struct expunge_job *job)
{
    for (size_t i = 0; i < job->selection.n; i++) {
        const struct selected_account *a = &job->selection.accounts[i];
        const struct unreached_reason reason = job->visits[i].unreached;
        bool *missing = shard_missing_flag(job, a->shard);
        char name[SHARD_NAME_BYTES];
        if (reason.code != NULL && (verb_is_scoped(v) || strcmp(reason.code, NO_ANSWER.code) != 0)) {
            unreached_give(v, job, a->name, reason);
        } else if (reason.code != NULL && *missing) {
            snprintf(name, sizeof(name), "shard %u", a->shard.v);
            unreached_give(v, job, name, UNREACHED(reason.code, "the shard has no leader that answers"));
            *missing = false;
        }
    }
}

/* A file's domains are known only by the users that they have selected. */
static bool expunge_searches_domain(const struct verb *v, const struct expunge_job *job, const char *domain)
{
    const struct verb_texts searched = expunge_domains_names(&job->domains.searched);
    for (size_t i = 0; i < searched.n; i++) {
        if (strcmp(searched.list[i], domain) == 0) {
            return true;
        }
    }
    const size_t n_from_file = verb_given(v, "file") ? job->selection.n : 0;
    for (size_t i = 0; i < n_from_file; i++) {
        const struct selected_account *a = &job->selection.accounts[i];
        if (!a->named && strcmp(mail_address_domain(a->name), domain) == 0) {
            return true;
        }
    }
    return false;
}

static enum err removed_user_give(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *a, void *user)
{
    struct expunge_job *job = user;
    const Pb__HostedDomain *domain = NULL;
    (void)shard;
    if ((int64_t)(a->removed_ms / 1000) < job->filter.since_s) {
        return OK;
    }
    if (!verb_given(v, "all")) {
        TRY(store_optional(verb_domain_owner(v, a->name, &domain)));
        if (domain == NULL || !expunge_searches_domain(v, job, domain->name)) {
            return OK;
        }
    }
    unreached_give(v, job, a->name,
                   UNREACHED("removed", "the user is removed; repeat this command if you restore the user"));
    return OK;
}

/* A removed account cannot be searched, but it comes back with all its mail. A shard that does not answer has a row
 * already, since its queue was not read. */
static void unreached_removed_give(struct verb *v, struct expunge_job *job)
{
    VERB_OWN_ARENA(v);
    bool unread = false;
    if (!verb_expunge_names_message(&job->filter) || mail_address_has_at(slice_str(verb_text_or(v, "address", "")))) {
        return;
    }
    for (struct shard_id shard = {1}; shard.v <= job->shards.shards; shard.v++) {
        if (!job->shards.missing[shard.v] && verb_removed_shard_list(v, shard, "", removed_user_give, job) != OK) {
            unread = true;
        }
    }
    if (unread) {
        unreached_give(v, job, "removed users", UNREACHED("unavailable", "the removed users could not be listed"));
    }
}

static void unreached_queue_give(struct verb *v, struct expunge_job *job)
{
    for (struct slice rest = buf_slice(&job->waiting); rest.n > 0;) {
        unreached_give(v, job, (const char *)piece_cut(&rest, '\0').p,
                       UNREACHED("queued", "copies of this message wait in the queue"));
    }
    if (job->queue_unread) {
        unreached_give(v, job, "queue", UNREACHED("unavailable", "a part of the queue could not be read"));
    }
}

static void expunge_accounts_give(struct verb *v, struct expunge_job *job)
{
    const struct selection *s = &job->selection;
    verb_list(v, "accounts");
    for (size_t i = 0; i < s->n; i++) {
        const struct verb_expunge_count removed = job->visits[i].removed;
        if (removed.messages + removed.deleted > 0) {
            VERB_ROW(v, {"user", .text = s->accounts[i].name}, {"messages", .number = removed.messages},
                     {"bytes", .number = removed.bytes}, {"deleted", .number = removed.deleted});
        }
        job->outcome.total.messages += removed.messages;
        job->outcome.total.bytes += removed.bytes;
        job->outcome.total.deleted += removed.deleted;
        job->outcome.permanent = job->outcome.permanent || job->visits[i].permanent;
    }
}

/* Outputs what the command has left out on purpose. A domain's administrator may not know of journals. */
static void expunge_omissions_give(struct verb *v, const struct expunge_job *job)
{
    const struct verb_texts others = expunge_domains_names(&job->domains.others);
    uint64_t spared = 0;
    for (size_t i = 0; i < job->selection.n; i++) {
        spared += job->visits[i].spared;
    }
    if (spared > 0 && verb_has_role(v, ROLE_TENANT)) {
        VERB_FIELDS(v, {"journal_copies", .number = spared});
    }
    if (others.n > 0) {
        VERB_FIELDS(v, {"other_domains", .texts = others.list, .n = others.n});
    }
    if (job->domains.n_hidden > 0) {
        VERB_FIELDS(v, {"hidden_domains", .number = job->domains.n_hidden});
    }
    if (job->messages.unlisted > 0) {
        VERB_FIELDS(v, {"unlisted", .number = job->messages.unlisted});
        verb_warn(v,
                  CODED("expunge.unlisted most copies",
                        "only %d different messages are listed, and %" PRIu64 " copies of others are not"),
                  EXPUNGE_MESSAGES_MAX, job->messages.unlisted);
    }
}

static enum err expunge_results_give(struct verb *v, struct expunge_job *job)
{
    if (job->filter.found != NULL && job->messages.n > 0 && verb_has_role(v, ROLE_OPERATOR)) {
        const char *subject = verb_text_or(v, "address", "*");
        TRY(verb_audit_access(v, subject, verb_expunge_audit_words(v, &job->filter, "read=subjects")));
    }
    if (job->filter.found != NULL) {
        expunge_messages_give(v, &job->messages);
    }
    expunge_accounts_give(v, job);
    verb_list(v, "unreached");
    unreached_removed_give(v, job);
    unreached_accounts_give(v, job);
    unreached_queue_give(v, job);
    if (job->domains.leads_outside) {
        unreached_give(v, job, verb_subject(v),
                       UNREACHED("alias", "the domain is an alias of a domain that you do not administer"));
    }
    expunge_omissions_give(v, job);
    return OK;
}

static enum err expunge_select(struct verb *v, struct expunge_job *job)
{
    const bool names_domain = verb_given(v, "address") && !mail_address_has_at(slice_str(verb_subject(v)));
    if (!verb_expunge_names_message(&job->filter) || !(names_domain || verb_given(v, "tenant"))) {
        return selection_read_names(v, &job->selection);
    }
    TRY(expunge_domains_read(v, &job->domains));
    return selection_read_domains(v, expunge_domains_names(&job->domains.searched), &job->selection);
}

enum err verb_expunge_many(struct verb *v, const struct verb_expunge_filter *filter, struct verb_expunge_outcome *out)
{
    SCOPED(expunge_job_fini) struct expunge_job job = {.filter = *filter};
    buf_init(&job.waiting, WAITING_BYTES_MAX);
    TRY(expunge_messages_init(&job.messages));
    if (verb_given(v, "id") || verb_cleared(v, "id")) { /* An empty choice removes nothing. */
        TRY(expunge_messages_init(&job.ids));
        TRY(expunge_messages_choose(v, &job.ids));
        job.filter.chosen = &job.ids;
    }
    TRY(expunge_select(v, &job));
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
    TRY(expunge_accounts(v, &job));
    TRY(expunge_results_give(v, &job));
    *out = job.outcome;
    return OK;
}
