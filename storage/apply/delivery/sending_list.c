/* The part of OpSend that serves each member of a large list only once. */
#include "proto/base/plant.h"
#include "storage/apply/delivery/sending.h"
#include "storage/queue/list_steps.h"

static struct list_step_id list_step_id_of(const Pb__ListStep *step)
{
    return (struct list_step_id){{step->ref->account}, step->ref->email, step->number};
}

bool sending_is_list_step(const Pb__OpSend *req)
{
    return req->list_step != NULL;
}

/* An operator's hold, drop or bounce takes effect when the lease ends, so such a command stops further steps. */
static enum err list_lease_check(struct op_context *ox, const Pb__QueueRef *ref)
{
    struct op_account *a;
    struct parcel p;
    struct queued_row mail;
    TRY(queue_account(ox, ref->account, &a));
    TRY(parcel_get(&ox->store, parcel_id_of(ref), &p));
    TRY(queued_get_row(&ox->store, a->id, ref->email, &mail));
    if (!parcel_is_leased(&p.row, ref) || p.row.command != PARCEL_COMMAND_NONE || (mail.flags & QUEUE_FLAG_LIST) == 0) {
        return ERR_STALE;
    }
    return OK;
}

enum err sending_list_check(struct op_context *ox, const Pb__OpSend *req)
{
    const Pb__ListStep *step = req->list_step;
    if (!sending_is_list_step(req)) {
        return OK;
    }
    if (step->ref == NULL || step->n_members == 0 || step->n_members > LIST_STEP_MEMBERS_MAX) {
        return ERR_INVAL;
    }
    const enum err e = list_lease_check(ox, step->ref);
    if (e == ERR_NOTFOUND) {
        return ERR_STALE;
    }
    if (e != OK || planted(PLANT_LIST_STEP_UNCHECKED)) {
        return e;
    }
    return list_step_check_next(&ox->store, list_step_id_of(step));
}

enum err sending_list_record(struct op_context *ox, const Pb__OpSend *req)
{
    const Pb__ListStep *step = req->list_step;
    if (!sending_is_list_step(req)) {
        return OK;
    }
    return list_steps_put(&ox->store, list_step_id_of(step), step->members, step->n_members);
}

bool sending_has_list(const Pb__OpSend *req)
{
    for (size_t i = 0; i < req->n_mails; i++) {
        if ((req->mails[i]->message->flags & QUEUE_FLAG_LIST) != 0) {
            return true;
        }
    }
    return false;
}

enum err sending_list_begin(const Pb__QueueMail *from, const struct queue_mail *m)
{
    if ((m->row.flags & QUEUE_FLAG_LIST) == 0 || m->q->ox->head.level < LEVEL_LARGE_LISTS) {
        return OK;
    }
    return list_steps_put(m->q->store, (struct list_step_id){m->account, m->email, 0}, from->served, from->n_served);
}
