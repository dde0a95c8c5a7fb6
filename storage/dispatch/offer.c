#include "storage/dispatch/offer.h"

#include "proto/base/mem.h"
#include "storage/dispatch/rows.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/pb.h"
#include "storage/queue/queued.h"

#define ARENA_BYTES ((size_t)128 * 1024)

static enum err offer_read_body(struct offer *o, const struct store *s, struct parcel_id id)
{
    struct email_row email;
    TRY(email_get(s, id.account, id.email, &email));
    enum err e = content_read(s, &email, 0, email.body_bytes, &o->body);
    if (e == ERR_CORRUPT) {
        return OK; /* the relay asks for the body and fails with this parcel, instead of the queue standing still */
    }
    TRY(e);
    o->work.body = pb_bytes(buf_slice(&o->body));
    return OK;
}

static enum err offer_read(struct offer *o, const struct list *offers, const struct store *s, const struct parcel *p)
{
    struct queued_row message;
    TRY(parcel_unpack(p, &o->arena, &o->work.parcel));
    TRY(queued_get(s, p->id.account, p->id.email, &o->arena, &message, &o->work.message));
    o->work.accepted_ms = message.accepted_ms;
    o->work.first_due_ms = message.first_due_ms;
    o->work.size = message.size;
    o->work.passed = p->row.passed;
    if (message.size == 0 || message.size > QUEUE_SMALL_BODY_BYTES || offer_follows_notice(offers, o)) {
        return OK;
    }
    return offer_read_body(o, s, p->id);
}

enum err offer_add(struct list *offers, const struct store *s, struct shard_id shard, const struct parcel *p)
{
    struct offer *o = mem_alloc(sizeof(*o));
    if (o == NULL) {
        return ERR_NOMEM;
    }
    *o = (struct offer){.work = PB__QUEUE_WORK__INIT, .ref = rows_ref(p)};
    o->work.shard = shard.v;
    o->work.ref = &o->ref;
    arena_init(&o->arena, ARENA_BYTES);
    buf_init(&o->body, QUEUE_SMALL_BODY_BYTES);
    list_push_back(offers, &o->link);
    enum err e = offer_read(o, offers, s, p);
    if (e != OK) {
        offer_free(o);
    }
    return store_required(e);
}

void offer_free(struct offer *o)
{
    list_remove(&o->link);
    arena_fini(&o->arena);
    buf_fini(&o->body);
    mem_free(o);
}

void offer_free_all(struct list *offers)
{
    LIST_FOREACH_SAFE (it, offers) {
        offer_free(offer_of(it));
    }
}

void offer_move(struct offer *o, struct list *to)
{
    list_remove(&o->link);
    list_push_back(to, &o->link);
}

bool offer_follows_notice(const struct list *offers, const struct offer *o)
{
    if (o->link.prev == offers || o->work.parcel->site != QUEUE_SITE_NOTICES) {
        return false;
    }
    const struct offer *before = offer_of(o->link.prev);
    return before->work.parcel->site == QUEUE_SITE_NOTICES && before->work.shard == o->work.shard &&
           before->ref.account == o->ref.account && before->ref.email == o->ref.email;
}
