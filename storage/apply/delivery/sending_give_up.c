/* Copies of an OpDeliver that are given up. They are told of as those of an OpSend whose only mail has no parcels. */
#include "storage/apply/delivery/alias_members.h"
#include "storage/apply/delivery/sending.h"
#include "storage/apply/queue/queue_lifetime.h"

#define TEXT_BYTES_MAX 1000 /* an OpSend with a longer text is refused */
#define ORIGIN_FLAGS                                                                                                   \
    (QUEUE_FLAG_UTF8 | QUEUE_FLAG_RET_FULL | QUEUE_FLAG_RET_HEADERS | QUEUE_FLAG_NO_DSN | QUEUE_FLAG_FORWARDED |       \
     QUEUE_FLAG_EXPENDABLE | QUEUE_FLAG_REQUIRETLS | QUEUE_FLAG_DSN_LEAVES)

static uint32_t origin_flags(const struct op_context *ox, uint32_t flags)
{
    if (ox->head.level >= LEVEL_RESTRICTED) {
        return flags & (ORIGIN_FLAGS | QUEUE_FLAG_MX);
    }
    return flags & ORIGIN_FLAGS;
}

static enum err message_of(struct op_context *ox, const Pb__OpDeliver *req, const char *recipient,
                           Pb__QueueMessage *out)
{
    const char *originator = recipient;
    out->flags = QUEUE_FLAG_FORWARDED | QUEUE_FLAG_NO_DSN;
    if (req->origin != NULL) {
        out->flags = origin_flags(ox, req->origin->flags);
        originator = req->origin->login[0] != '\0' ? req->origin->login : recipient;
        TRY(queue_text(ox, req->origin->envid, TEXT_BYTES_MAX, &out->envid));
    }
    TRY(queue_text(ox, req->id, TEXT_BYTES_MAX, &out->id));
    TRY(queue_text(ox, req->reverse_path, TEXT_BYTES_MAX, &out->reverse_path));
    return queue_text(ox, originator, TEXT_BYTES_MAX, &out->originator);
}

/* An OpSend has no origin. Its first mail may be a forward, whose `sender` is then the reverse-path as it came. */
enum err sending_copy_message(struct op_context *ox, const struct delivery *d, const char *address,
                              Pb__QueueMessage *out)
{
    const Pb__QueueMessage *told = d->told;
    TRY(message_of(ox, d->req, address, out));
    if (ox->head.level >= LEVEL_FORGERIES && told != NULL) {
        out->unproven_authors = told->unproven_authors;
    } else if (ox->head.level >= LEVEL_FORGERIES && d->req->origin != NULL) {
        out->unproven_authors = d->req->origin->unproven_authors;
    }
    if (told == NULL || (told->flags & QUEUE_FLAG_OWNER_TOLD) != 0) {
        return OK;
    }
    out->flags = origin_flags(ox, told->flags) & ~QUEUE_FLAG_EXPENDABLE;
    out->envid = told->envid;
    if ((told->flags & QUEUE_FLAG_FORWARDED) == 0) {
        out->originator = told->originator;
    }
    return OK;
}

static enum err list_refused(struct op_context *ox, const Pb__Recipient *from, uint32_t err, Pb__OpSend *op,
                             struct delivery *d)
{
    Pb__Recipient *r = arena_dup(ox->arena, from, sizeof(*r));
    Pb__DeliverStatus *status = arena_alloc(ox->arena, sizeof(*status));
    if (r == NULL || status == NULL) {
        return ERR_NOMEM;
    }
    pb__deliver_status__init(status);
    status->err = err;
    d->statuses[op->n_recipients] = status;
    op->recipients[op->n_recipients++] = r;
    TRY(queue_text(ox, from->address, TEXT_BYTES_MAX, &r->address));
    return queue_text(ox, from->orcpt, TEXT_BYTES_MAX, &r->orcpt);
}

static enum err list_all_refused(struct op_context *ox, const Pb__OpDeliver *req, const uint32_t *statuses,
                                 Pb__OpSend *op, struct delivery *d)
{
    op->recipients = arena_calloc(ox->arena, req->n_recipients + 1, sizeof(*op->recipients));
    d->statuses = arena_calloc(ox->arena, req->n_recipients + 1, sizeof(*d->statuses));
    d->away = arena_calloc(ox->arena, req->n_recipients + 1, sizeof(*d->away));
    if (op->recipients == NULL || d->statuses == NULL || d->away == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < req->n_recipients; i++) {
        if (statuses[i] != OK) {
            TRY(list_refused(ox, req->recipients[i], statuses[i], op, d));
        }
    }
    return OK;
}

enum err sending_give_up(struct op_context *ox, struct op_mail *mail, const Pb__OpDeliver *req,
                         const uint32_t *statuses, struct shard_id shard)
{
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueMail first = PB__QUEUE_MAIL__INIT;
    Pb__QueueMail *mails[] = {&first};
    Pb__OpSend op = PB__OP_SEND__INIT;
    struct send_location location = {.away = 0};
    struct sending s = {.req = &op, .delivery.mail = *mail, .locations = &location, .copies_shard = shard};
    struct queue_work q;
    if (ox->head.level >= LEVEL_REMOVED_TARGETS) {
        alias_members_mark_removed(req, statuses);
    }
    TRY(list_all_refused(ox, req, statuses, &op, &s.delivery));
    if (op.n_recipients == 0 || ox->head.shard.v == 0) { /* the directory has no queue */
        return OK;
    }
    first.message = &message;
    op.mails = mails;
    op.n_mails = 1;
    op.handoff = true; /* their acceptance is not traced */
    TRY(message_of(ox, req, op.recipients[0]->address, &message));
    TRY(op_account_any(ox, 0, &location.account));
    TRY(queue_work_begin(&q, ox));
    TRY(sending_enqueue(&q, &s));
    *mail = s.delivery.mail; /* it has counted the references to the body */
    return queue_work_end(&q);
}
