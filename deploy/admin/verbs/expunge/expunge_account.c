#include "deploy/admin/verbs/expunge/expunge_account.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/fetch_rows.h"
#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/config/config.h"
#include "deploy/config/local_time.h"
#include "proto/base/bytes.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define COLUMNS (FETCH_COL_INTERNAL | FETCH_COL_SAVED | FETCH_COL_SIZE)
#define EXPUNGE_UIDS_BYTES_MAX (16 * OP_UIDS_MAX)
#define EXPUNGE_KEPT_ROW_BYTES 16 /* OpExpunge.kept: le64 ms, le32 mailbox, le32 UID */
#define EXPUNGE_PASSES_MAX 3
#define EXPUNGE_PENDING_PAUSE_MS 250
#define EXPUNGE_PENDING_PAUSES_MAX 60

/* OpExpunge.traces. They point into a page of ReadMatches, so each page has a step of its own. */
struct removal_traces {
    size_t n;
    Pb__RemovedCopy *list[OP_UIDS_MAX];
};

/* The work on one mailbox. */
struct sweep {
    struct verb_expunge *asked;
    const Pb__MailboxInfo *mailbox;
    struct verb_expunge_count gone;
    size_t n; /* The number of messages that the next step expunges. */
    uint32_t uids[OP_UIDS_MAX];
    uint32_t sizes[OP_UIDS_MAX];
    struct expunge_message *reserved[OP_UIDS_MAX]; /* The entries are NULL unless messages were chosen. */
    struct removal_traces traces;
};

/* --- removing --- */

static void removal_traces_add(struct removal_traces *io, const Pb__Match *match)
{
    if (match->trace != NULL && !match->journal && io->n < OP_UIDS_MAX) {
        io->list[io->n++] = match->trace;
    }
}

static void removal_traces_attach(const struct removal_traces *traces, const struct verb_expunge *x, Pb__OpExpunge *io)
{
    if (traces->n > 0) {
        io->traces = (Pb__RemovedCopy **)(uintptr_t)traces->list;
        io->n_traces = traces->n;
        io->user = (char *)(uintptr_t)x->user;
    }
}

const char *verb_expunge_audit_words(struct verb *v, const struct verb_expunge_filter *f, const char *state)
{
    char since[32];
    if (state == NULL || !verb_expunge_names_message(f)) {
        return state;
    }
    local_time_format(f->since_s, since);
    return arena_printf(&v->arena, "from=%s message_id=%s since=%s %s", f->from, f->message_id, since, state);
}

static void expunge_audit(struct verb *v, const struct verb_expunge *x, const char *before, const char *after)
{
    verb_audit(v, x->user, before, verb_expunge_audit_words(v, x->filter, after));
}

static void step_audit(struct verb *v, const struct sweep *s)
{
    const uint64_t messages = u64_max(u64_minus(s->mailbox->messages, s->gone.messages), s->n);
    const char *name = s->mailbox->name;
    expunge_audit(v, s->asked, arena_printf(&v->arena, "messages=%" PRIu64 " mailbox=%s", messages, name),
                  arena_printf(&v->arena, "messages=%" PRIu64 " mailbox=%s", messages - s->n, name));
}

/* Expunges the UIDs in *io. Afterwards *io lacks those that a client had already expunged. */
static enum err step_send(struct verb *v, const struct sweep *s, struct uidset *io)
{
    Pb__OpExpunge op = PB__OP_EXPUNGE__INIT;
    const Pb__OpExpungeResult *reply = NULL;
    SCOPED_BUF(uids, EXPUNGE_UIDS_BYTES_MAX);
    TRY(uidset_encode(io, &uids));
    op.account = s->asked->account.v;
    op.mailbox = s->mailbox->mailbox;
    op.uids = pb_bytes(buf_slice(&uids));
    op.removal = verb_expunge_names_message(s->asked->filter);
    removal_traces_attach(&s->traces, s->asked, &op);
    step_audit(v, s);
    TRY(verb_call(v, s->asked->shard, s->asked->account, rpc_expunge(&op, &reply)));
    return uidset_decode(io, pb_slice(reply->uids), OP_UIDS_MAX);
}

static enum err step_run(struct verb *v, struct sweep *s)
{
    SCOPED_UIDSET(set);
    for (size_t i = 0; i < s->n; i++) {
        TRY(uidset_add(&set, s->uids[i]));
    }
    if (s->n > 0 && !s->asked->filter->dry_run) {
        TRY(step_send(v, s, &set));
    }
    for (size_t i = 0; i < s->n; i++) {
        if (uidset_has(&set, s->uids[i])) {
            s->gone.messages++;
            s->gone.bytes += s->sizes[i];
        } else if (s->reserved[i] != NULL) {
            expunge_messages_release(s->asked->filter->chosen, s->reserved[i]);
        }
    }
    s->n = 0;
    s->traces.n = 0;
    return OK;
}

static enum err step_add(struct verb *v, struct sweep *s, uint32_t uid, uint32_t size)
{
    s->uids[s->n] = uid;
    s->sizes[s->n++] = size;
    if (s->n < OP_UIDS_MAX) {
        return OK;
    }
    return step_run(v, s);
}

/* --- finding --- */

static enum err page_sweep(struct verb *v, struct sweep *s, const Pb__ReadFetchResult *page)
{
    const struct verb_expunge_filter *f = s->asked->filter;
    struct fetch_rows rows;
    TRY(fetch_rows_begin(page, COLUMNS, slice_str(""), &rows));
    for (size_t i = 0; i < page->rows; i++) {
        struct fetch_row row;
        TRY(fetch_rows_next(&rows, &row));
        if ((f->by_save_date ? row.saved_s : row.internal_s) < f->before_s) {
            TRY(step_add(v, s, row.uid, row.size));
        }
    }
    return OK;
}

/* Mail that arrives meanwhile is left alone, so that the command ends. */
static enum err sweep_old(struct verb *v, struct sweep *s)
{
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    SCOPED_UIDSET(all);
    SCOPED_BUF(uids, EXPUNGE_UIDS_BYTES_MAX);
    TRY(uidset_add_range(&all, 1, s->mailbox->uidnext - 1));
    TRY(uidset_encode(&all, &uids));
    req.account = s->asked->account.v;
    req.mailbox = s->mailbox->mailbox;
    req.columns = COLUMNS;
    req.uids = pb_bytes(buf_slice(&uids));
    for (req.from_uid = 1; req.from_uid != 0; arena_reset(&v->arena)) {
        const Pb__ReadFetchResult *page = NULL;
        TRY(verb_call(v, s->asked->shard, s->asked->account, rpc_fetch(&req, &page)));
        TRY(page_sweep(v, s, page));
        req.from_uid = page->next_uid;
    }
    return OK;
}

static Pb__ReadMatches matches_request(const struct verb_expunge *x, uint64_t mailbox)
{
    Pb__ReadMatches req = PB__READ_MATCHES__INIT;
    req.account = x->account.v;
    req.mailbox = mailbox;
    req.message_id = (char *)(uintptr_t)x->filter->message_id;
    req.from = (char *)(uintptr_t)x->filter->from;
    req.since_s = x->filter->since_s;
    req.by_save_date = x->filter->by_save_date;
    req.with_subject = x->shows_subjects;
    return req;
}

/* ERR_NOTFOUND: the copy stays. *out is its reservation, or NULL if no messages were chosen. */
static enum err matches_take(struct verb *v, struct verb_expunge *x, const Pb__ReadMatchesResult *page, size_t i,
                             struct expunge_message **out)
{
    const struct verb_expunge_filter *f = x->filter;
    struct expunge_message *reserved = NULL;
    bool is_journal = false;
    if (i >= page->n_matches || i >= page->n_sizes || page->matches[i]->fingerprint.len != FINGERPRINT_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const Pb__Match *match = page->matches[i];
    if (match->journal && x->spares_journal) {
        TRY(verb_journal_was_target(v, x->user, &is_journal));
    }
    if (is_journal) {
        x->spared++;
        return ERR_NOTFOUND;
    }
    const enum err e = f->chosen == NULL ? OK : expunge_messages_reserve(f->chosen, match, &reserved);
    if (e != OK) {
        x->has_later = x->has_later || e == ERR_STALE;
        return ERR_NOTFOUND;
    }
    if (f->found != NULL) {
        const struct expunge_copy copy = {match, page->sizes[i], match->mailbox != 0, x->shows_subjects};
        TRY(expunge_messages_count(v, f->found, &copy));
    }
    *out = reserved;
    return OK;
}

static enum err sweep_matching(struct verb *v, struct sweep *s)
{
    Pb__ReadMatches req = matches_request(s->asked, s->mailbox->mailbox);
    for (req.from_uid = 1; req.from_uid != 0; arena_reset(&v->arena)) {
        const Pb__ReadMatchesResult *page = NULL;
        TRY(verb_call(v, s->asked->shard, s->asked->account, rpc_matches(&req, &page)));
        for (size_t i = 0; i < page->n_uids; i++) {
            const enum err e = matches_take(v, s->asked, page, i, &s->reserved[s->n]);
            if (e != ERR_NOTFOUND) {
                TRY(e);
                removal_traces_add(&s->traces, page->matches[i]);
                TRY(step_add(v, s, page->uids[i], page->sizes[i]));
            }
        }
        TRY(step_run(v, s));
        req.from_uid = page->next_uid;
    }
    return OK;
}

/* --- copies that the user has deleted --- */

static enum err deleted_page_sweep(struct verb *v, struct verb_expunge *x, const Pb__ReadMatchesResult *page)
{
    Pb__OpExpunge op = PB__OP_EXPUNGE__INIT;
    const Pb__OpExpungeResult *reply = NULL;
    struct removal_traces traces = {.n = 0};
    size_t n = 0;
    uint8_t *rows = arena_calloc(&v->arena, page->n_uids + 1, EXPUNGE_KEPT_ROW_BYTES);
    TRY_ALLOC(rows);
    for (size_t i = 0; i < page->n_uids; i++) {
        struct expunge_message *reserved;
        const enum err e = matches_take(v, x, page, i, &reserved);
        if (e != ERR_NOTFOUND) {
            TRY(e);
            uint8_t *row = rows + n++ * EXPUNGE_KEPT_ROW_BYTES;
            put_le64(row, page->matches[i]->kept_ms);
            put_le32(row + 8, page->matches[i]->mailbox);
            put_le32(row + 12, page->uids[i]);
            removal_traces_add(&traces, page->matches[i]);
        }
    }
    if (n == 0 || x->filter->dry_run) {
        x->total.deleted += n;
        return OK;
    }
    op.account = x->account.v;
    op.removal = true;
    removal_traces_attach(&traces, x, &op);
    op.kept = pb_bytes(slice_make(rows, n * EXPUNGE_KEPT_ROW_BYTES));
    expunge_audit(v, x, arena_printf(&v->arena, "expunged=%zu", n), arena_printf(&v->arena, "removed=%zu", n));
    TRY(verb_call(v, x->shard, x->account, rpc_expunge(&op, &reply)));
    x->total.deleted += reply->marked;
    return OK;
}

/* Reads a page, and first waits for hidden messages. Those of a deleted folder become searchable when storage purges
 * the folder, and those of a large COPY when the COPY ends. Either usually takes a second. */
static enum err deleted_page_read(struct verb *v, struct verb_expunge *x, const Pb__ReadMatches *req,
                                  const Pb__ReadMatchesResult **out)
{
    for (unsigned pauses = 0;; pauses++) {
        arena_reset(&v->arena);
        TRY(verb_call(v, x->shard, x->account, rpc_matches(req, out)));
        if (!(*out)->pending || x->pending || pauses == EXPUNGE_PENDING_PAUSES_MAX) {
            x->pending = x->pending || (*out)->pending;
            return OK;
        }
        backend_pause(EXPUNGE_PENDING_PAUSE_MS);
    }
}

/* With mailbox 0, it searches what was expunged from any mailbox. */
static enum err deleted_sweep(struct verb *v, struct verb_expunge *x, uint64_t mailbox)
{
    Pb__ReadMatches req = matches_request(x, mailbox);
    req.kept = true;
    do {
        const Pb__ReadMatchesResult *page = NULL;
        const enum err e = deleted_page_read(v, x, &req, &page);
        if (e == ERR_CORRUPT) {
            x->damaged = true;
            return OK;
        }
        TRY(e);
        TRY(deleted_page_sweep(v, x, page));
        req.from_ms = page->next_ms;
        req.from_mailbox = page->next_mailbox;
        req.from_uid = page->next_uid;
    } while (req.from_uid != 0);
    return OK;
}

/* --- the account --- */

static enum err mailbox_sweep(struct verb *v, const Pb__MailboxInfo *mailbox, void *user)
{
    struct verb_expunge *x = user;
    struct sweep s = {.asked = x, .mailbox = mailbox};
    if (x->filter->mailbox != NULL) {
        x->named_mailbox = mailbox->mailbox;
    }
    if (mailbox->messages == 0) {
        return OK;
    }
    enum err e = verb_expunge_names_message(x->filter) ? sweep_matching(v, &s) : sweep_old(v, &s);
    if (e == OK) {
        e = step_run(v, &s);
    }
    if (s.gone.messages > 0 && x->report != NULL) {
        x->report(v, mailbox, s.gone);
    }
    x->total.messages += s.gone.messages;
    x->total.bytes += s.gone.bytes;
    if (e == ERR_NOTFOUND && x->filter->mailbox == NULL) { /* The user has deleted this mailbox meanwhile. */
        return OK;
    }
    if (e == ERR_CORRUPT) { /* The other mailboxes are still searched. */
        x->damaged = true;
        return OK;
    }
    return e;
}

/* *out_repeat says that the account has changed, so its user may have moved a copy out of the search's way. */
static enum err expunge_pass(struct verb *v, struct verb_expunge *x, bool *out_repeat)
{
    const Pb__ReadAccountResult *row;
    *out_repeat = false;
    x->spared = 0;
    x->has_later = false;
    TRY(verb_mailboxes(v, x->shard, x->account, x->filter->mailbox, mailbox_sweep, x));
    if (!verb_expunge_names_message(x->filter)) {
        return OK;
    }
    TRY(deleted_sweep(v, x, x->named_mailbox));
    if (!x->filter->dry_run) {
        TRY(verb_account_read(v, x->shard, x->account, &row));
        *out_repeat = row->modseq != x->modseq;
        x->modseq = row->modseq;
    }
    return OK;
}

enum err verb_expunge_account(struct verb *v, struct verb_expunge *x)
{
    bool repeat = true;
    for (unsigned passes = 0; repeat && passes < EXPUNGE_PASSES_MAX; passes++) {
        TRY(expunge_pass(v, x, &repeat));
    }
    if (x->damaged) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

bool verb_expunge_was_permanent(struct verb *v, const struct verb_expunge *x)
{
    const Pb__ReadAccountResult *r;
    return !x->filter->dry_run && x->total.messages > 0 && verb_account_read(v, x->shard, x->account, &r) == OK &&
           r->kept_messages < x->total.messages;
}

bool verb_expunge_will_be_permanent(struct verb *v)
{
    SCOPED(config_fini) struct config config = {0};
    return !v->caller->config_is_remote && verb_config(v, &config) == OK && config.storage_undelete_ms == 0;
}
