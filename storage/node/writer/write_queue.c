#include "storage/node/writer/write_queue.h"

#include "proto/rpc/method.h"

void write_queue_init(struct write_queue *q)
{
    list_init(&q->ready);
    for (size_t i = 0; i < WRITE_QUEUE_BUCKETS; i++) {
        list_init(&q->buckets[i]);
    }
}

static struct list *bucket_of(struct write_queue *q, const struct account_write *w)
{
    return &q->buckets[(w->account.v + w->proposal.shard) % WRITE_QUEUE_BUCKETS];
}

/* The oldest write in the same order as `w`. NULL: there is none. */
static struct account_write *first_like(struct write_queue *q, const struct account_write *w)
{
    LIST_FOREACH (it, bucket_of(q, w)) {
        struct account_write *other = LIST_ENTRY(it, struct account_write, in_bucket);
        if (other->account.v == w->account.v && other->proposal.shard == w->proposal.shard &&
            method_has(other->method, METHOD_TRAIT_BULK) == method_has(w->method, METHOD_TRAIT_BULK)) {
            return other;
        }
    }
    return NULL;
}

bool write_queue_add(struct write_queue *q, struct account_write *w)
{
    const bool is_first = first_like(q, w) == NULL;
    if (is_first) {
        list_push_back(&q->ready, &w->in_ready);
    }
    list_push_back(bucket_of(q, w), &w->in_bucket);
    return is_first;
}

struct account_write *write_queue_take(struct write_queue *q)
{
    struct list *first = list_pop_front(&q->ready);
    return first != NULL ? LIST_ENTRY(first, struct account_write, in_ready) : NULL;
}

bool write_queue_done(struct write_queue *q, struct account_write *taken)
{
    list_remove(&taken->in_bucket);
    struct account_write *next = first_like(q, taken);
    if (next != NULL) {
        list_push_back(&q->ready, &next->in_ready);
    }
    return next != NULL;
}
