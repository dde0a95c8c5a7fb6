/* Shares of the fibers that deliver to our own users. A recipient's script or the DNS of an author may take seconds, so
 * one recipient and one sender get only a few of them. Their other parcels wait here, without a fiber. */
#include "frontend/relay/relay_internal.h"
#include "proto/base/hash.h"
#include "proto/message/mail_address.h"

#define RECIPIENT_FIBERS_MAX 2
#define SENDER_FIBERS_MAX 8
/* Further parcels go back to the queue for a while, so that they do not fill the relay. */
#define WAITING_MAX 1024
#define SENDER_WAITING_MAX 256
#define CROWDED_RETRY_MS 2000

static struct relay_share *share_of(struct relay_share shares[RELAY_SHARES], struct slice a, struct slice b)
{
    return &shares[(hash_table_key(a.p, a.n) + hash_table_key(b.p, b.n)) % RELAY_SHARES];
}

/* The address is the account's name, perhaps with a detail. */
static void find_shares(struct relay_parcel *p)
{
    struct relay_shares *all = &p->relay->shares;
    struct mail_address to = mail_address_split_str(p->work->parcel->rcpts[0]->address);
    p->recipient_share = share_of(all->recipients, slice_sub(to.local, 0, slice_find(to.local, '+')), to.domain);
    p->sender_share = share_of(all->senders, slice_str(p->work->message->tenant), slice_str(""));
}

static bool take_shares(struct relay_parcel *p)
{
    if (p->recipient_share->running == RECIPIENT_FIBERS_MAX || p->sender_share->running == SENDER_FIBERS_MAX) {
        return false;
    }
    p->recipient_share->running++;
    p->sender_share->running++;
    return true;
}

bool relay_share_begin(struct relay_parcel *p)
{
    struct relay_shares *all = &p->relay->shares;
    if (p->sender_share != NULL) { /* it has waited, and relay_share_end has taken its shares */
        return true;
    }
    find_shares(p);
    if (take_shares(p)) {
        return true;
    }
    if (all->n_waiting == WAITING_MAX || p->sender_share->waiting == SENDER_WAITING_MAX) {
        relay_parcel_release(p, CROWDED_RETRY_MS);
        return false;
    }
    all->n_waiting++;
    p->sender_share->waiting++;
    list_push_back(&all->waiting, &p->node);
    return false;
}

void relay_share_end(struct relay_parcel *done)
{
    struct relay *r = done->relay;
    done->recipient_share->running--;
    done->sender_share->running--;
    for (struct list *it = r->shares.waiting.next; it != &r->shares.waiting;) {
        struct relay_parcel *p = LIST_ENTRY(it, struct relay_parcel, node);
        it = it->next;
        if (take_shares(p)) {
            r->shares.n_waiting--;
            p->sender_share->waiting--;
            list_remove(&p->node);
            relay_crew_add(&r->storing, &p->node);
        }
    }
}
