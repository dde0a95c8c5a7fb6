#include "storage/scheduler/work_item.h"

#include "proto/base/mem.h"
#include "storage/scheduler/rows.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/pb.h"
#include "storage/queue/queued.h"

#define ARENA_BYTES ((size_t)128 * 1024)

static enum err work_item_read_body(struct work_item *item, const struct store *s, struct parcel_id id)
{
    struct email_row email;
    TRY(email_get(s, id.account, id.email, &email));
    enum err e = content_read(s, &email, 0, email.body_bytes, &item->body);
    if (e == ERR_CORRUPT) {
        return OK; /* the relay asks for the body and fails with this parcel, instead of the whole queue stalling */
    }
    TRY(e);
    item->work.body = pb_bytes(buf_slice(&item->body));
    return OK;
}

static enum err work_item_read(struct work_item *item, const struct list *items, const struct store *s,
                               const struct parcel *p)
{
    struct queued_row message;
    TRY(parcel_unpack(p, &item->arena, &item->work.parcel));
    TRY(queued_get(s, p->id.account, p->id.email, &item->arena, &message, &item->work.message));
    item->work.accepted_ms = message.accepted_ms;
    item->work.first_due_ms = message.first_due_ms;
    item->work.size = message.size;
    item->work.rerouted = p->row.passed;
    if (message.size == 0 || message.size > QUEUE_SMALL_BODY_BYTES || work_item_follows_notice(items, item)) {
        return OK;
    }
    return work_item_read_body(item, s, p->id);
}

enum err work_item_add(struct list *items, const struct store *s, struct shard_id shard, const struct parcel *p)
{
    struct work_item *item = mem_alloc(sizeof(*item));
    TRY_ALLOC(item);
    *item = (struct work_item){.work = PB__QUEUE_WORK__INIT, .ref = rows_ref(p)};
    item->work.shard = shard.v;
    item->work.ref = &item->ref;
    arena_init(&item->arena, ARENA_BYTES);
    buf_init(&item->body, QUEUE_SMALL_BODY_BYTES);
    list_push_back(items, &item->link);
    enum err e = work_item_read(item, items, s, p);
    if (e != OK) {
        work_item_free(item);
    }
    return store_required(e);
}

void work_item_free(struct work_item *item)
{
    list_remove(&item->link);
    arena_fini(&item->arena);
    buf_fini(&item->body);
    mem_free(item);
}

void work_item_free_all(struct list *items)
{
    LIST_FOREACH_SAFE (it, items) {
        work_item_free(work_item_of(it));
    }
}

void work_item_move(struct work_item *item, struct list *to)
{
    list_remove(&item->link);
    list_push_back(to, &item->link);
}

bool work_item_follows_notice(const struct list *items, const struct work_item *item)
{
    if (item->link.prev == items || item->work.parcel->site != QUEUE_SITE_NOTICES) {
        return false;
    }
    const struct work_item *before = work_item_of(item->link.prev);
    return before->work.parcel->site == QUEUE_SITE_NOTICES && before->work.shard == item->work.shard &&
           before->ref.account == item->ref.account && before->ref.email == item->ref.email;
}
