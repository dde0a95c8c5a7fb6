#include "storage/apply/queue/queue_removed.h"

#include "proto/mail/list_pause.h"
#include "storage/apply/queue/queue_failure.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/queue/queue_transit.h"
#include "storage/queue/hold.h"

#define STEP_PARCELS_MAX 200

static enum err source_mail_fail(struct queue_work *q, const struct parcel *found)
{
    struct queue_parcel p;
    bool copied;
    TRY(queue_parcel_open(q, found, &p));
    TRY(queue_parcel_drop(&p, "the account was removed"));
    TRY(queue_failure_of_removed(&p, &copied));
    return queue_parcel_close(&p);
}

/* Closes the parcel. A leased parcel is held when its attempt ends. */
static enum err parcel_hold_for(struct queue_parcel *p, const char *reason)
{
    p->row.command = PARCEL_COMMAND_HOLD;
    TRY(queue_reply_new(p->mail.q->ox, QUEUE_STATUS_HELD, reason, &p->content->reply));
    if (p->row.state != PARCEL_LEASED) {
        TRY(queue_parcel_obey(p));
    }
    return queue_parcel_close(p);
}

/* The account's reason replaces that of an earlier hold. Otherwise the release of a tenant would send the parcel. */
static enum err parcel_inherit_hold(struct queue_work *q, const struct parcel *found, const struct hold *hold)
{
    struct queue_parcel p;
    if (parcel_is_notice(&found->row) || queue_is_undeliverable(&found->row) ||
        found->row.command > PARCEL_COMMAND_HOLD) {
        return OK;
    }
    TRY(queue_parcel_open(q, found, &p));
    return parcel_hold_for(&p, hold->reason);
}

/* Returns ERR_NOTFOUND after the last parcel. */
static enum err parcels_visit(struct queue_work *q, struct parcel_id *io_next)
{
    struct hold hold;
    TRY(hold_get(q->store, io_next->account, &hold));
    for (unsigned i = 0; i < STEP_PARCELS_MAX; i++) {
        struct parcel found;
        TRY(parcel_next(q->store, *io_next, &found));
        *io_next = found.id;
        io_next->number++;
        if (parcel_is_source_mail(&found.row)) {
            TRY(source_mail_fail(q, &found));
        } else if (hold.on) {
            TRY(parcel_inherit_hold(q, &found, &hold));
        }
    }
    return OK;
}

enum err queue_removed_step(struct op_context *ox, const struct op_account *a, struct parcel_id *io_next,
                            bool *out_done)
{
    struct queue_work q;
    TRY(queue_work_begin(&q, ox));
    const enum err e = parcels_visit(&q, io_next);
    TRY(store_optional(e));
    TRY(queue_work_end(&q));
    *out_done = e == ERR_NOTFOUND;
    if (!*out_done) {
        return OK;
    }
    return queue_forget_account(ox, a);
}

enum err queue_removed_notice(struct queue_work *q, const struct parcel *notice, bool *out_ended)
{
    struct queue_parcel p;
    bool removed;
    TRY(queue_sender_removed(q->ox, notice->id.account, &removed));
    if (!removed) {
        return OK;
    }
    TRY(queue_parcel_open(q, notice, &p));
    if (p.content->for_owner || !queue_is_own_mail(p.mail.message) ||
        (p.mail.row.flags & (QUEUE_FLAG_REMOTE | QUEUE_FLAG_DSN_LEAVES)) != 0) {
        return OK;
    }
    *out_ended = true;
    TRY(queue_failure_of_notice(&p, "the sender's account was removed"));
    return queue_parcel_close(&p);
}

enum err queue_removed_list(struct queue_work *q, const struct parcel *found, bool *out_held)
{
    struct queued_row mail;
    struct queue_parcel p;
    struct op_account *sender = NULL;
    struct hold hold;
    if (found->id.account.v != 0 || q->ox->head.level < LEVEL_REMOVED_SENDERS) {
        return OK;
    }
    TRY(store_required(queued_get_row(q->store, found->id.account, found->id.email, &mail)));
    if ((mail.flags & QUEUE_FLAG_LIST) == 0) {
        return OK;
    }
    TRY(queue_parcel_open(q, found, &p));
    const Pb__TraceAuthor *author = p.mail.message->author;
    if (author == NULL || author->account == 0) {
        return OK;
    }
    TRY(store_optional(op_account_any(q->ox, author->account, &sender)));
    TRY(hold_get(q->store, (struct account_id){author->account}, &hold));
    const bool paused = p.content->reply != NULL && strcmp(p.content->reply->text, LIST_PAUSE_REASON) == 0;
    if ((sender != NULL && !queue_account_is_removed(sender->row.state)) || !(paused || hold.on)) {
        return OK;
    }
    *out_held = true;
    return parcel_hold_for(&p, "the sender was removed while on hold");
}
