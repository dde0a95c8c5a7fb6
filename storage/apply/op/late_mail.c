/* OpLateMail: stores, queues or schedules a message that a replaced site has accepted after the account's cut
 * (storage/mailbox/cut.h). ERR_INVAL, ERR_LIMIT, ERR_NOTFOUND (account, reservation), ERR_LOCKED (the account is remote
 * or frozen). */
#include "proto/schema/failover.pb-c.h"
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/import_op.h"
#include "storage/apply/account/special_folder.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/journal_copies.h"
#include "storage/apply/delivery/sending.h"
#include "storage/mailbox/cut.h"

struct late_mail_plan {
    struct op_account *account;
    struct u128 key;
    bool exists;
    struct op_mail mail;
    struct op_mailbox *mailbox;    /* of a copy; NULL: it is to be made */
    struct special_folder special; /* if the copy goes by a folder's use */
    Pb__QueueMail queued;          /* the request's, without the recipients that were queued before */
};

/* --- a copy --- */

/* Both sites may have given a folder's id to another folder. */
static enum err same_mailbox_find(struct op_context *ox, const Pb__LateCopy *late, struct late_mail_plan *p)
{
    struct op_mailbox *m;
    TRY(op_mailbox(ox, p->account, late->mailbox, &m));
    if (!slice_eq(pb_slice(late->mailbox_objectid), slice_make(m->row.objectid, sizeof(m->row.objectid)))) {
        return ERR_NOTFOUND;
    }
    p->mailbox = m;
    return OK;
}

static enum err new_mailbox_check(struct op_context *ox, const char *name, const struct op_account *a)
{
    struct folder_place place;
    TRY(op_name(ox, a, name, &place.path));
    TRY(folder_place_find(ox, a, &place));
    return folder_room(ox, a, place.path.n - place.depth);
}

static enum err mailbox_choose(struct op_context *ox, const Pb__LateCopy *late, struct late_mail_plan *p)
{
    const Pb__OutcomeCopy *copy = late->copy;
    struct special_folder special;
    enum err e = same_mailbox_find(ox, late, p);
    if (e == ERR_NOTFOUND && copy->by_use) {
        e = special_folder_find(ox, p->account, copy->special_use, copy->mailbox, &special);
        if (e == OK) {
            p->special = special;
            p->mailbox = special.mailbox;
        }
    }
    if (e == ERR_NOTFOUND) {
        e = op_mailbox_named(ox, p->account, copy->mailbox, &p->mailbox);
    }
    if (e == ERR_NOTFOUND && copy->create) {
        e = new_mailbox_check(ox, copy->mailbox, p->account);
    }
    if (e == OK || op_error_is_fatal(e)) {
        return e;
    }
    return store_required(op_mailbox(ox, p->account, p->account->row.inbox, &p->mailbox));
}

static enum err copy_plan(struct op_context *ox, const Pb__LateCopy *late, struct late_mail_plan *p)
{
    if (late->copy == NULL || late->copy->special_use > SPECIAL_USE_TRASH) {
        return ERR_INVAL;
    }
    TRY(remote_op_guard_mail(ox, p->account));
    TRY(mailbox_choose(ox, late, p));
    if (p->mailbox == NULL) {
        return OK;
    }
    return op_uid_room(p->mailbox, 1);
}

/* The folder may have been private at the old site, so a new one starts without rights. */
static enum err mailbox_open(struct op_context *ox, const char *name, struct late_mail_plan *p)
{
    const bool is_special = p->special.use != SPECIAL_USE_NONE;
    if (p->mailbox == NULL) {
        TRY(folder_make_private(ox, p->account, slice_str(is_special ? p->special.name : name), &p->mailbox));
    }
    if (!is_special) {
        return OK;
    }
    p->special.mailbox = p->mailbox;
    return special_folder_open(ox, p->account, &p->special);
}

static enum err copy_store(struct op_context *ox, const Pb__OpLateMail *req, struct late_mail_plan *p)
{
    const Pb__OutcomeCopy *copy = req->copy->copy;
    struct message_row row = {.internal_s = req->copy->internal_s,
                              .save_s = op_wall_s(ox),
                              .size = p->mail.body.ref.bytes,
                              .line_end_bytes = req->line_end_bytes};
    struct flagset flags;
    uint8_t emailid[16];
    uint32_t left_out = 0;
    uint32_t uid;
    TRY(mailbox_open(ox, copy->mailbox, p));
    TRY(import_op_flags(ox, p->mailbox, copy->flags, copy->keywords, copy->n_keywords, &flags, &left_out));
    TRY(op_mail_email(ox, &p->mail, p->account, &row.email, emailid));
    struct mailbox_work w = op_work(ox, p->mailbox);
    return message_add(&w, &row, &flags, &uid);
}

/* --- outgoing mail --- */

/* Replicas of the old site may have a message's recipients in different parcels, so each has a key of its own. */
static struct u128 recipient_key(const struct late_mail_plan *p, const Pb__QueueRcpt *r)
{
    return late_digest_extend(p->key, slice_str(r->address));
}

static enum err parcel_plan(struct op_context *ox, const Pb__QueueParcel *from, struct late_mail_plan *p)
{
    Pb__QueueParcel *parcel = arena_dup(ox->arena, from, sizeof(*from));
    TRY_ALLOC(parcel);
    parcel->rcpts = arena_calloc(ox->arena, from->n_rcpts, sizeof(Pb__QueueRcpt *));
    TRY_ALLOC(parcel->rcpts);
    parcel->n_rcpts = 0;
    parcel->inherited = ox->head.level >= LEVEL_INHERITED_ONCE; /* A list's `served` may be incomplete. */
    for (size_t i = 0; i < from->n_rcpts; i++) {
        const struct u128 key = recipient_key(p, from->rcpts[i]);
        bool has;
        TRY(cut_late_has(&ox->store, p->account->id, &key, &has));
        if (!has) {
            parcel->rcpts[parcel->n_rcpts++] = from->rcpts[i];
        }
    }
    if (parcel->n_rcpts > 0) {
        p->queued.parcels[p->queued.n_parcels++] = parcel;
    }
    return OK;
}

static enum err mail_plan(struct op_context *ox, const Pb__QueueMail *mail, struct late_mail_plan *p)
{
    TRY(sending_check_mail(mail, p->mail.body.ref.bytes));
    if ((mail->hold[0] == '\0' && !journal_is_copy(mail)) || mail->n_parcels > QUEUE_SEND_PARCELS_MAX) {
        return ERR_INVAL;
    }
    if (journal_is_copy(mail)) { /* One message can have several copies for one address. */
        p->key = late_digest_extend(p->key, slice_str(mail->message->journal->owner));
        p->key = late_digest_extend(p->key, pb_slice(mail->message->prefix));
    }
    p->queued = *mail;
    p->queued.n_parcels = 0;
    p->queued.parcels = arena_calloc(ox->arena, mail->n_parcels + 1, sizeof(Pb__QueueParcel *));
    TRY_ALLOC(p->queued.parcels);
    for (size_t i = 0; i < mail->n_parcels; i++) {
        TRY(parcel_plan(ox, mail->parcels[i], p));
    }
    p->exists = p->queued.n_parcels == 0;
    return OK;
}

static enum err mail_queue(struct op_context *ox, struct late_mail_plan *p)
{
    Pb__QueueMail *mail = &p->queued;
    for (size_t i = 0; i < mail->n_parcels; i++) {
        for (size_t k = 0; k < mail->parcels[i]->n_rcpts; k++) {
            const struct u128 key = recipient_key(p, mail->parcels[i]->rcpts[k]);
            TRY(cut_late_put(&ox->store, p->account->id, &key));
        }
    }
    return sending_forward(ox, &p->mail, p->account, &mail, 1);
}

/* --- the operation --- */

/* No handoff may be refused as malformed later. */
static enum err scheduled_check(struct op_context *ox, const Pb__OpLateMail *req)
{
    Pb__OpSend send = *req->scheduled;
    struct delivery delivery = {.req = NULL};
    send.body = req->body;
    send.record = req->record;
    send.packed = req->packed;
    send.threading = req->threading;
    if (req->release_ms == 0 || !send.handoff || send.n_mails != 1 || send.mails[0]->n_parcels != 0 ||
        send.n_handoffs + send.n_settles != 0 || send.n_recipients != 1 ||
        send.recipients[0]->account != req->account) {
        return ERR_INVAL;
    }
    const Pb__OpDeliver local = sending_local_delivery(&send);
    TRY(sending_check(&send));
    return delivery_prepare(ox, &local, &delivery);
}

static enum err late_mail_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpLateMail *req = request;
    struct late_mail_plan *p = plan;
    if ((req->copy != NULL) + (req->mail != NULL) + (req->scheduled != NULL) != 1 || ox->head.shard.v == 0 ||
        req->key.len != sizeof(p->key.b) || req->line_end_bytes > 2) {
        return ERR_INVAL;
    }
    memcpy(p->key.b, req->key.data, req->key.len);
    if (req->account == 0 && req->mail != NULL) {
        TRY(op_account_any(ox, 0, &p->account));
    } else {
        TRY(op_own_account(ox, req->account, &p->account));
    }
    TRY(op_mail_check(ox, OP_MAIL_REQUEST(req), &req->account, 1, &p->mail));
    if (req->mail != NULL) {
        return mail_plan(ox, req->mail, p);
    }
    TRY(cut_late_has(&ox->store, p->account->id, &p->key, &p->exists));
    if (p->exists) {
        return OK;
    }
    if (req->copy != NULL) {
        return copy_plan(ox, req->copy, p);
    }
    return scheduled_check(ox, req);
}

static enum err late_mail_take(struct op_context *ox, const Pb__OpLateMail *req, struct late_mail_plan *p)
{
    if (p->exists) {
        return op_body_decline(ox, req->account, req->body);
    }
    ox->changed = true;
    if (req->mail != NULL) {
        return mail_queue(ox, p);
    }
    TRY(cut_late_put(&ox->store, p->account->id, &p->key));
    if (req->copy != NULL) {
        return copy_store(ox, req, p);
    }
    return handoff_put_send(ox, *req->scheduled, ox->head.shard, req->release_ms, &p->mail);
}

static enum err late_mail_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct late_mail_plan *p = plan;
    Pb__OpLateMailResult answer = PB__OP_LATE_MAIL_RESULT__INIT;
    TRY(late_mail_take(ox, request, p));
    answer.existed = p->exists;
    return pb_pack(&answer.base, result);
}

STORAGE_OP(late_mail) = {
    .method = METHOD_LATE_MAIL,
    .grows = true,
    .takes_body = true,
    .level = LEVEL_FAILOVER,
    .plan_bytes = sizeof(struct late_mail_plan),
    .prepare = late_mail_prepare,
    .commit = late_mail_commit,
};
