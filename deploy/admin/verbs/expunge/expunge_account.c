#include "deploy/admin/verbs/expunge/expunge_account.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/fetch_rows.h"
#include "deploy/config/config.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/expunge.pb-c.h"
#include "storage/mailbox/pb.h"

#define COLUMNS (FETCH_COL_INTERNAL | FETCH_COL_SAVED | FETCH_COL_SIZE)
#define EXPUNGE_UIDS_BYTES_MAX (16 * OP_UIDS_MAX)

/* The work on one mailbox. */
struct sweep {
    const struct verb_expunge *asked;
    const Pb__MailboxInfo *mailbox;
    struct verb_expunge_count gone;
    size_t n; /* The number of messages that the next step expunges. */
    uint32_t uids[OP_UIDS_MAX];
    uint32_t sizes[OP_UIDS_MAX];
};

/* --- removing --- */

static void step_audit(struct verb *v, const struct sweep *s)
{
    const uint64_t messages = u64_max(u64_minus(s->mailbox->messages, s->gone.messages), s->n);
    const char *name = s->mailbox->name;
    verb_audit(v, s->asked->user, arena_printf(&v->arena, "messages=%" PRIu64 " mailbox=%s", messages, name),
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
        }
    }
    s->n = 0;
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

static enum err sweep_matching(struct verb *v, struct sweep *s)
{
    const struct verb_expunge_filter *f = s->asked->filter;
    Pb__ReadMatches req = PB__READ_MATCHES__INIT;
    req.account = s->asked->account.v;
    req.mailbox = s->mailbox->mailbox;
    req.message_id = (char *)(uintptr_t)f->message_id;
    req.from = (char *)(uintptr_t)f->from;
    req.since_s = f->since_s;
    req.by_save_date = f->by_save_date;
    for (req.from_uid = 1; req.from_uid != 0; arena_reset(&v->arena)) {
        const Pb__ReadMatchesResult *page = NULL;
        TRY(verb_call(v, s->asked->shard, s->asked->account, rpc_matches(&req, &page)));
        for (size_t i = 0; i < page->n_uids && i < page->n_sizes; i++) {
            TRY(step_add(v, s, page->uids[i], page->sizes[i]));
        }
        req.from_uid = page->next_uid;
    }
    return OK;
}

static enum err mailbox_sweep(struct verb *v, const Pb__MailboxInfo *mailbox, void *user)
{
    struct verb_expunge *x = user;
    struct sweep s = {.asked = x, .mailbox = mailbox};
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

enum err verb_expunge_account(struct verb *v, struct verb_expunge *x)
{
    TRY(verb_mailboxes(v, x->shard, x->account, x->filter->mailbox, mailbox_sweep, x));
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
