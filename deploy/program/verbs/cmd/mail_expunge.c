/* Reads each mailbox's dates a page at a time, and expunges the old messages in steps of OP_UIDS_MAX, as an IMAP client
 * would: so sessions hear of it, and the node keeps the messages as long as it keeps any. */
#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/config.h"
#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/users/mailboxes.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/local_time.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/rpc/fetch_columns.h"
#include "storage/mailbox/pb.h"

#define WHAT "mail expunge"
#define COLUMNS (FETCH_COL_INTERNAL | FETCH_COL_SAVED | FETCH_COL_SIZE)
#define UIDS_BYTES_MAX (16 * OP_UIDS_MAX)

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
    ProtobufCMessage *reply = NULL;
    SCOPED_BUF(uids, UIDS_BYTES_MAX);
    TRY(uidset_encode(io, &uids));
    op.account = s->asked->account.v;
    op.mailbox = s->mailbox->mailbox;
    op.uids = pb_bytes(buf_slice(&uids));
    step_audit(v, s);
    TRY(verb_call(v, s->asked->shard, s->asked->account, METHOD_EXPUNGE, &op.base, &reply));
    return uidset_decode(io, pb_slice(((const Pb__OpExpungeResult *)(const void *)reply)->uids), OP_UIDS_MAX);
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
        return ERR_PROTOCOL;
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
        ProtobufCMessage *reply = NULL;
        TRY(verb_call(v, s->asked->shard, s->asked->account, METHOD_FETCH, &req.base, &reply));
        const Pb__ReadFetchResult *page = (const Pb__ReadFetchResult *)(const void *)reply;
        TRY(page_sweep(v, s, page));
        req.from_uid = page->next_uid;
    }
    return step_run(v, s);
}

/* What is gone is printed also when a later step fails. */
static enum err mailbox_sweep(struct verb *v, const Pb__MailboxInfo *mailbox, void *user)
{
    struct expunge *x = user;
    struct sweep s = {.asked = x, .mailbox = mailbox};
    if (mailbox->messages == 0) {
        return OK;
    }
    enum err e = pages_sweep(v, &s);
    if (s.gone.messages > 0) {
        CTL_ROW(v, {CTL_TEXT("mailbox", mailbox->name)}, {CTL_NUMBER("messages", s.gone.messages)},
                {CTL_BYTES("bytes", s.gone.bytes), .title = "size"},
                {CTL_NUMBER("left", mailbox->messages - s.gone.messages)});
    }
    x->total.messages += s.gone.messages;
    x->total.bytes += s.gone.bytes;
    return e;
}

/* --- the command --- */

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
    return !v->caller->config_is_remote && old_server_config(v, &config) && config.storage_undelete_ms == 0;
}

static void kept_check(struct verb *v, const struct expunge *x)
{
    const Pb__ReadAccountResult *r;
    if (x->dry_run) {
        if (keeps_nothing(v)) {
            fputs("pillarbox ctl: " WHAT ": it will be gone for good: storage.undelete_retention is 0\n", stderr);
        }
    } else if (verb_account_read(v, x->shard, x->account, &r) == OK && r->kept_messages < x->total.messages) {
        fputs("pillarbox ctl: " WHAT
              ": it is gone for good: storage.undelete_retention is 0, or the disk is nearly full\n",
              stderr);
    }
}

static enum err expunge_all(struct verb *v, struct expunge *x, const char *mailbox)
{
    ctl_out_object(v);
    ctl_out_list(v, "mailboxes");
    TRY(verb_mailboxes(v, x->shard, x->account, mailbox, mailbox_sweep, x));
    ctl_out_end(v);
    CTL_FIELDS(v, {CTL_TIME("before", x->before_s)}, {CTL_NUMBER("total_messages", x->total.messages)},
               {CTL_BYTES("total_bytes", x->total.bytes), .title = "total size"}, {CTL_BOOL("dry_run", x->dry_run)});
    ctl_out_end(v);
    kept_check(v, x);
    return OK;
}

/* A slip in the year, or a script's empty sum, must not empty an account. */
static bool before_read(const char *text, int64_t *out_s)
{
    uint64_t ms;
    if (!old_time_option(WHAT, text, &ms)) {
        return false;
    }
    if (text[strspn(text, "0 ")] == '\0' || ms > clock_wall_ms(clock_system())) {
        fprintf(stderr, "pillarbox ctl: " WHAT ": '%s' is no time in the past; 0d means all mail up to now\n", text);
        return false;
    }
    *out_s = (int64_t)((ms + 999) / 1000);
    return true;
}

static int mail_expunge_run(struct verb *v, int argc, char **argv)
{
    struct expunge x = {.date = FETCH_INTERNAL, .dry_run = ctl_flag(&argc, argv, "--dry-run")};
    const char *before = ctl_option(&argc, argv, "--before");
    const char *mailbox = ctl_option(&argc, argv, "--mailbox");
    if (ctl_flag(&argc, argv, "--saved")) {
        x.date = FETCH_SAVED;
    }
    if (argc != 1 || before == NULL || (mailbox != NULL && mailbox[0] == '\0') || !before_read(before, &x.before_s)) {
        return CTL_USAGE;
    }
    enum err e = user_find(v, argv[0], &x);
    if (e != OK) {
        return old_missing(WHAT, argv[0], e, VERB_NO_USER);
    }
    e = expunge_all(v, &x, mailbox);
    if (e != OK) {
        return old_missing(WHAT, argv[0], e,
                           "there is no such mailbox, or not any more (see `pillarbox ctl user show`)");
    }
    return 0;
}

VERB(mail_expunge) = {
    .name = WHAT,
    .old_args = "ADDRESS --before DATE|AGE [--mailbox NAME] [--saved] [--dry-run] [--json]",
    .help = "remove messages that arrived before a time (--saved: that were put into their mailbox before it); "
            "`account undelete` brings them back within storage.undelete_retention",
    .old_run = mail_expunge_run,
};
