#include "frontend/relay/local/relay_local_limit.h"

#include "frontend/backend/delimiters.h"
#include "frontend/relay/sending/relay_scheduler.h"
#include "proto/base/hash.h"
#include "proto/message/mail_address.h"

#define RECIPIENT_FIBERS_MAX 2
#define SENDER_FIBERS_MAX 8
/* An expansion can take minutes, and holds its members in memory. */
#define LIST_FIBERS_MAX 16
#define DOMAIN_LIST_FIBERS_MAX 2
/* Further parcels go back to the queue for a while, so that they do not fill the relay. */
#define WAITING_MAX 1024
#define SENDER_WAITING_MAX 256
#define FULL_RETRY_MS 2000

static struct relay_local_usage *usage_of(struct relay_local_usage buckets[RELAY_LOCAL_BUCKETS], struct slice a,
                                          struct slice b)
{
    return &buckets[(hash_table_key(a.p, a.n) + hash_table_key(b.p, b.n)) % RELAY_LOCAL_BUCKETS];
}

/* The address is the account's name, perhaps with a detail. Names that differ only behind a delimiter count as one. */
static void find_usage(struct relay_parcel *p)
{
    struct relay_local_limits *all = &p->relay->local_limits;
    struct mail_address to = mail_address_split_str(p->work->parcel->rcpts[0]->address);
    struct detail_delimiters delimiters;
    if (backend_delimiters(p->relay->config.backend, to.local, &delimiters) != OK) { /* the delivery reports that */
        delimiters = detail_delimiters_usual();
    }
    const struct slice name = slice_sub(to.local, 0, detail_find_first(&delimiters, to.local));
    p->recipient_usage = usage_of(all->recipients, name, to.domain);
    const Pb__QueueMessage *m = p->work->message;
    struct slice journal = slice_str("");
    if (m->journal != NULL) {
        journal = slice_str(m->journal->owner);
    }
    p->sender_usage = usage_of(all->senders, slice_str(m->originator), journal);
}

/* For a large list, the message takes the place of the recipient, and the list's domain that of the sender. */
static void find_list_usage(struct relay_parcel *p)
{
    struct relay_local_limits *all = &p->relay->local_limits;
    p->recipient_usage = usage_of(all->list_messages, slice_str(p->work->message->id), slice_str(""));
    p->sender_usage = usage_of(all->list_domains, slice_str(p->work->parcel->domain), slice_str(""));
}

/* The lists of one message are expanded one after the other, or storage would refuse their steps as stale. */
static bool has_free_slots(const struct relay_parcel *p)
{
    if (relay_is_list(p->work)) {
        return p->recipient_usage->running == 0 && p->sender_usage->running < DOMAIN_LIST_FIBERS_MAX &&
               p->relay->local_limits.n_lists < LIST_FIBERS_MAX;
    }
    return p->recipient_usage->running < RECIPIENT_FIBERS_MAX && p->sender_usage->running < SENDER_FIBERS_MAX;
}

static bool take_slots(struct relay_parcel *p)
{
    if (!has_free_slots(p)) {
        return false;
    }
    p->relay->local_limits.n_lists += relay_is_list(p->work);
    p->recipient_usage->running++;
    p->sender_usage->running++;
    return true;
}

bool relay_local_limit_begin(struct relay_parcel *p)
{
    struct relay_local_limits *all = &p->relay->local_limits;
    if (p->sender_usage != NULL) { /* it has waited, and relay_local_limit_end has taken its slots */
        return true;
    }
    if (relay_is_list(p->work)) {
        find_list_usage(p);
    } else {
        find_usage(p);
    }
    if (take_slots(p)) {
        return true;
    }
    if (all->n_waiting == WAITING_MAX || p->sender_usage->waiting == SENDER_WAITING_MAX) {
        relay_scheduler_release(p, FULL_RETRY_MS);
        return false;
    }
    all->n_waiting++;
    p->sender_usage->waiting++;
    list_push_back(&all->waiting, &p->node);
    return false;
}

void relay_local_limit_end(struct relay_parcel *done)
{
    struct relay *r = done->relay;
    r->local_limits.n_lists -= relay_is_list(done->work);
    done->recipient_usage->running--;
    done->sender_usage->running--;
    for (struct list *it = r->local_limits.waiting.next; it != &r->local_limits.waiting;) {
        struct relay_parcel *p = LIST_ENTRY(it, struct relay_parcel, node);
        it = it->next;
        if (take_slots(p)) {
            r->local_limits.n_waiting--;
            p->sender_usage->waiting--;
            list_remove(&p->node);
            relay_pool_add(&r->storing, &p->node);
        }
    }
}
