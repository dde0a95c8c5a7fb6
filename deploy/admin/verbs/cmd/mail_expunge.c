/* Reads each mailbox's dates a page at a time, and expunges the old messages in steps of OP_UIDS_MAX, as an IMAP client
 * would: so sessions hear of it, and the node keeps the messages as long as it keeps any. */
#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/mail/fetch_columns.h"
#include "storage/mailbox/pb.h"

#define COLUMNS (FETCH_COL_INTERNAL | FETCH_COL_SAVED | FETCH_COL_SIZE)
#define UIDS_BYTES_MAX (16 * OP_UIDS_MAX)

/* A slip in the year, or a script's empty sum, must not empty an account. */
static enum err past_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_ms)
{
    TRY(verb_type_check(v, p, text, out_ms));
    if (text[strspn(text, "0 ")] == '\0' || *out_ms > clock_wall_ms(clock_system())) {
        return verb_refuse(v, p->name, "'%s' is not a time in the past; use 0d to remove all mail up to now", text);
    }
    return OK;
}

static const struct verb_param mail_expunge_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {"before", PARAM_TIME, PARAM_OPTION | PARAM_REQUIRED, "Remove messages that are older than this time.",
     .label = "DATE|AGE", .check = past_check},
    {"mailbox", PARAM_WORD, PARAM_OPTION, "Remove messages only from this mailbox.", .label = "NAME"},
    {"saved", PARAM_FLAG, PARAM_OPTION,
     "Determine a message's age from the time it was saved to its current mailbox, instead of the time it arrived."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION, "Count the matching messages without removing them."},
    {NULL},
};

static const struct verb_cell mailbox_cells[] = {
    {"mailbox", CELL_TEXT, "Name of the mailbox."},
    {"messages", CELL_NUMBER, "Number of messages removed from the mailbox."},
    {"bytes", CELL_BYTES, "Total size of the messages removed from the mailbox.", .title = "size"},
    {"left", CELL_NUMBER, "Number of messages remaining in the mailbox."},
    {NULL},
};

static const struct verb_cell mail_expunge_fields[] = {
    {"mailboxes", CELL_LIST, "Mailboxes that contained matching messages.", mailbox_cells},
    {"before", CELL_TIME, "Time before which messages are removed, as computed from the request's `before` parameter."},
    {"total_messages", CELL_NUMBER, "Number of messages removed from all mailboxes."},
    {"total_bytes", CELL_BYTES, "Total size of the messages removed from all mailboxes.", .title = "total size"},
    {"dry_run", CELL_BOOL, "Whether this was a dry run. If true, the messages were counted but not removed."},
    {NULL},
};

struct count {
    uint64_t messages;
    uint64_t bytes;
};

struct expunge {
    char user[512];
    struct shard_id shard;
    struct account_id account;
    int64_t before_s;
    enum fetch_column_id date; /* the one that counts */
    bool dry_run;
    struct count total;
};

/* The work on one mailbox. */
struct sweep {
    const struct expunge *asked;
    const Pb__MailboxInfo *mailbox;
    struct count gone;
    size_t n; /* messages of the next step */
    uint32_t uids[OP_UIDS_MAX];
    uint32_t sizes[OP_UIDS_MAX];
};

/* --- one mailbox --- */

static void step_audit(struct verb *v, const struct sweep *s)
{
    uint64_t messages = s->mailbox->messages - s->gone.messages;
    const char *name = s->mailbox->name;
    verb_audit(v, s->asked->user, arena_printf(&v->arena, "messages=%" PRIu64 " mailbox=%s", messages, name),
               arena_printf(&v->arena, "messages=%" PRIu64 " mailbox=%s", messages - s->n, name));
}

/* Leaves those in the set that this step has expunged: a client may have been quicker. */
static enum err step_send(struct verb *v, const struct sweep *s, struct uidset *io)
{
    Pb__OpExpunge op = PB__OP_EXPUNGE__INIT;
    const Pb__OpExpungeResult *reply = NULL;
    SCOPED_BUF(uids, UIDS_BYTES_MAX);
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
    if (s->n > 0 && !s->asked->dry_run) {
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

static enum err page_sweep(struct verb *v, struct sweep *s, const Pb__ReadFetchResult *page)
{
    if (!fetch_columns_complete(page, COLUMNS)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    for (size_t i = 0; i < page->rows; i++) {
        if ((int64_t)get_le64(fetch_column_value(page, s->asked->date, i)) >= s->asked->before_s) {
            continue;
        }
        s->uids[s->n] = get_le32(fetch_column_value(page, FETCH_UID, i));
        s->sizes[s->n++] = get_le32(fetch_column_value(page, FETCH_SIZE, i));
        if (s->n == OP_UIDS_MAX) {
            TRY(step_run(v, s));
        }
    }
    return OK;
}

/* Mail that comes meanwhile is left alone, so that the command ends. */
static enum err pages_sweep(struct verb *v, struct sweep *s)
{
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    SCOPED_UIDSET(all);
    SCOPED_BUF(uids, UIDS_BYTES_MAX);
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
    return step_run(v, s);
}

/* What is gone is shown also when a later step fails. */
static enum err mailbox_sweep(struct verb *v, const Pb__MailboxInfo *mailbox, void *user)
{
    struct expunge *x = user;
    struct sweep s = {.asked = x, .mailbox = mailbox};
    if (mailbox->messages == 0) {
        return OK;
    }
    enum err e = pages_sweep(v, &s);
    if (s.gone.messages > 0) {
        VERB_ROW(v, {"mailbox", .text = mailbox->name}, {"messages", .number = s.gone.messages},
                 {"bytes", .number = s.gone.bytes}, {"left", .number = mailbox->messages - s.gone.messages});
    }
    x->total.messages += s.gone.messages;
    x->total.bytes += s.gone.bytes;
    return e;
}

/* --- the verb --- */

static enum err user_find(struct verb *v, const char *address, struct expunge *x)
{
    const Pb__ResolvedTarget *t;
    TRY(verb_account_find(v, address, &t));
    snprintf(x->user, sizeof(x->user), "%s", t->name);
    x->shard.v = t->shard;
    x->account.v = t->account;
    return OK;
}

/* Only a node on this machine tells its configuration. */
static bool keeps_nothing(struct verb *v)
{
    SCOPED(config_fini) struct config config = {0};
    return !v->caller->config_is_remote && verb_config(v, &config) == OK && config.storage_undelete_ms == 0;
}

static void kept_check(struct verb *v, const struct expunge *x)
{
    const Pb__ReadAccountResult *r;
    if (x->dry_run) {
        if (keeps_nothing(v)) {
            verb_warn(v, "the messages would be deleted permanently, because storage.undelete_retention is 0");
        }
    } else if (verb_account_read(v, x->shard, x->account, &r) == OK && r->kept_messages < x->total.messages) {
        verb_warn(v, "the messages were deleted permanently, because storage.undelete_retention is 0 or the disk is "
                     "nearly full");
    }
}

static enum err mail_expunge_run(struct verb *v)
{
    const char *address = verb_text(v, "address");
    struct expunge x = {.before_s = (int64_t)((verb_number(v, "before") + 999) / 1000),
                        .date = verb_given(v, "saved") ? FETCH_SAVED : FETCH_INTERNAL,
                        .dry_run = verb_given(v, "dry_run")};
    TRY(user_find(v, address, &x));
    verb_list(v, "mailboxes");
    enum err e = verb_mailboxes(v, x.shard, x.account, verb_text(v, "mailbox"), mailbox_sweep, &x);
    TRY(verb_missing(v, e, address,
                     "there is no such mailbox, or it has just been removed (see `pillarbox ctl user show`)"));
    VERB_FIELDS(v, {"before", .seconds = x.before_s}, {"total_messages", .number = x.total.messages},
                {"total_bytes", .number = x.total.bytes}, {"dry_run", .flag = x.dry_run});
    verb_end(v);
    kept_check(v, &x);
    return OK;
}

VERB(mail_expunge) = {
    .name = "mail expunge",
    .group = GROUP_RUNNING,
    .help = "remove messages that arrived before a given time or, with --saved, that were saved to their mailbox "
            "before that time; `account undelete` can restore them within storage.undelete_retention",
    .params = mail_expunge_params,
    .fields = mail_expunge_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = mail_expunge_run,
    .route = "POST /v1/users/{address}/expunge",
    .traits = VERB_LONG,
};
