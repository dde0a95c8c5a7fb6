/* OpImportMessage: stores a message of a remote account under the UID that it has at the source, or appends late mail
 * to a switched account. ERR_INVAL, ERR_LIMIT, ERR_NOTFOUND (account, mailbox, reservation), and the errors of
 * import_op_account or of Late. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/special_use.h"
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/import_op.h"
#include "storage/apply/account/special_folder.h"
#include "storage/mailbox/grace.h"
#include "storage/mailbox/imported_file.h"

struct import_message_plan {
    struct special_folder special; /* for late mail of a special folder that is missing here; else zero */
    struct import_target target;
    bool exists;
    struct op_mail mail;
    struct pop3_entry pop3;
    struct imported_folder late; /* its mailbox is 0 if it has no row yet */
};

static enum err plan_imported(struct op_context *ox, const Pb__OpImportMessage *req, struct import_message_plan *p)
{
    struct message_row row;
    TRY(import_op_account(ox, req->account, req->freeze_id, &p->target));
    TRY(import_op_mailbox(ox, req->mailbox, &p->target));
    TRY(import_op_pop3(req->pop3, &p->pop3));
    if (req->uid >= p->target.mailbox->row.uidnext) {
        return ERR_INVAL;
    }
    enum err e = message_get(&ox->store, p->target.account->id, p->target.mailbox->id, req->uid, &row);
    p->exists = e == OK;
    return store_optional(e);
}

/* --- late mail --- */

static enum err late_folder(struct op_context *ox, const Pb__Late *late, struct import_message_plan *p)
{
    struct imported_folder f = {.id = {.uidvalidity = late->uidvalidity}, .mark = 1};
    struct slice name;
    SCOPED_BUF(row, IMPORTED_ROW_BYTES_MAX);
    TRY(name_canonical(ox->arena, slice_str(late->name), &name));
    TRY(store_optional(imported_find(&ox->store, p->target.account->id, late->uidvalidity, name, &row, &f)));
    p->late = (struct imported_folder){.id = f.id, .mark = f.mark, .name = name};
    return OK;
}

static enum err late_mailbox(struct op_context *ox, const Pb__Late *late, struct import_message_plan *p)
{
    struct import_target *t = &p->target;
    enum err e = op_mailbox(ox, t->account, p->late.id.mailbox, &t->mailbox);
    if (e == ERR_NOTFOUND) {
        e = op_mailbox_named(ox, t->account, late->name, &t->mailbox);
    }
    const uint32_t use = special_use_of_name(p->late.name);
    if (e == ERR_NOTFOUND && use != SPECIAL_USE_TRASH) { /* a name alone must not get mail deleted */
        e = special_folder_find(ox, t->account, use, late->name, &p->special);
        t->mailbox = p->special.mailbox;
    }
    if (e == ERR_NOTFOUND) {
        e = store_required(op_mailbox(ox, t->account, t->account->row.inbox, &t->mailbox));
    }
    if (e != OK || t->mailbox == NULL) {
        return e;
    }
    return op_uid_room(t->mailbox, 1);
}

/* Whether it has come before: by its file's entry if it has one, and otherwise by the folder's mark. */
static enum err late_message_find(struct op_context *ox, const Pb__OpImportMessage *req, struct import_message_plan *p)
{
    const struct slice file = pb_slice(req->late->file);
    if (file.n == 0) {
        p->exists = req->uid < p->late.mark;
        return p->exists || req->late->mark == p->late.mark ? OK : ERR_STALE;
    }
    if (ox->head.level < LEVEL_LATE_FILES) {
        return ERR_UNSUPPORTED;
    }
    if (file.n != IMPORT_FILE_BYTES) {
        return ERR_INVAL;
    }
    return imported_file_has(&ox->store, p->target.account->id, file.p, &p->exists);
}

static enum err plan_late(struct op_context *ox, const Pb__OpImportMessage *req, struct import_message_plan *p)
{
    TRY(import_op_switched(ox, req->account, &p->target));
    if (req->late->uidvalidity == 0 || req->uid == UINT32_MAX) {
        return ERR_INVAL;
    }
    TRY(late_folder(ox, req->late, p));
    TRY(late_message_find(ox, req, p));
    if (p->exists) {
        return OK;
    }
    if (p->late.id.mailbox == 0) {
        TRY(folder_room(ox, p->target.account, 0));
    }
    return late_mailbox(ox, req->late, p);
}

static enum err add_late(struct op_context *ox, const Pb__OpImportMessage *req, struct import_message_plan *p,
                         const struct message_row *row, const struct flagset *flags)
{
    struct op_account *a = p->target.account;
    struct mailbox_work w = op_work(ox, p->target.mailbox);
    uint32_t uid;
    TRY(message_add(&w, row, flags, &uid));
    if (p->late.id.mailbox == 0) {
        p->late.id.mailbox = a->row.next_mailbox++;
    }
    if (req->late->file.len > 0) {
        TRY(imported_file_put(&ox->store, a->id, req->late->file.data));
    }
    p->late.mark = u32_max(p->late.mark, req->uid + 1);
    return imported_put(&ox->store, a->id, &p->late);
}

/* --- the operation --- */

static enum err import_message_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpImportMessage *req = request;
    struct import_message_plan *p = plan;
    const bool by_file = req->late != NULL && req->late->file.len > 0;
    if ((req->uid == 0 && !by_file) || req->line_end_bytes > 2) {
        return ERR_INVAL;
    }
    if (req->late != NULL) {
        TRY(plan_late(ox, req, p));
    } else {
        TRY(plan_imported(ox, req, p));
    }
    if (p->exists) {
        return OK;
    }
    return op_mail_check(ox, OP_MAIL_REQUEST(req), &req->account, 1, &p->mail);
}

static enum err add_imported(struct op_context *ox, uint32_t uid, const struct import_message_plan *p,
                             const struct message_row *row, const struct flagset *flags)
{
    struct op_mailbox *m = p->target.mailbox;
    struct mailbox_work w = import_op_work(ox, m);
    TRY(message_insert(&w, uid, row, flags));
    if (!pop3_entry_is_empty(p->pop3)) {
        TRY(pop3_entry_put(&ox->store, m->account->id, m->id, uid, p->pop3));
    }
    return import_op_change_token_set(ox, m, slice_str(""));
}

static enum err store_message(struct op_context *ox, const Pb__OpImportMessage *req, struct import_message_plan *p,
                              uint32_t *io_left_out)
{
    struct flagset flags;
    uint8_t emailid[16];
    struct message_row row = {.internal_s = req->internal_s,
                              .save_s = req->save_s,
                              .size = p->mail.body.ref.bytes,
                              .line_end_bytes = req->line_end_bytes};
    if (row.save_s == 0) {
        row.save_s = op_wall_s(ox);
    }
    if (p->special.use != SPECIAL_USE_NONE) {
        TRY(special_folder_open(ox, p->target.account, &p->special));
        p->target.mailbox = p->special.mailbox;
    }
    if (ox->head.level >= LEVEL_AUTOEXPUNGE) { /* The message brings its old date, so a new grace period must begin. */
        TRY(grace_del(&ox->store, p->target.account->id, p->target.mailbox->id));
    }
    TRY(import_op_flags(ox, p->target.mailbox, req->flags, req->keywords, req->n_keywords, &flags, io_left_out));
    TRY(op_mail_email(ox, &p->mail, p->target.account, &row.email, emailid));
    if (req->late != NULL) {
        return add_late(ox, req, p, &row, &flags);
    }
    return add_imported(ox, req->uid, p, &row, &flags);
}

static enum err import_message_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpImportMessage *req = request;
    struct import_message_plan *p = plan;
    Pb__OpImportMessageResult answer = PB__OP_IMPORT_MESSAGE_RESULT__INIT;
    answer.existed = p->exists;
    if (p->exists) {
        TRY(op_body_decline(ox, req->account, req->body));
    } else {
        TRY(store_message(ox, req, p, &answer.keywords_left_out));
    }
    return pb_pack(&answer.base, result);
}

STORAGE_OP(import_message) = {
    .method = METHOD_IMPORT_MESSAGE,
    .grows = true,
    .takes_body = true,
    .level = LEVEL_MIGRATION,
    .plan_bytes = sizeof(struct import_message_plan),
    .prepare = import_message_prepare,
    .commit = import_message_commit,
};
