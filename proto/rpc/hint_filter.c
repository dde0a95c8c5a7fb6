#include "proto/rpc/hint_filter.h"

#include "proto/base/mem.h"

struct hint_registration {
    struct hmap_node node;
    struct list by_time; /* In hint_filter.current or hint_filter.expiring. */
    struct list by_subscriber;
    struct hint_subscriber *subscriber;
    uint64_t account;
    uint64_t due_ms;
};

void hint_filter_init(struct hint_filter *f, size_t registrations_max)
{
    hmap_init(&f->subscribers);
    hmap_init(&f->registrations);
    list_init(&f->current);
    list_init(&f->expiring);
    f->registrations_max = registrations_max;
}

void hint_filter_fini(struct hint_filter *f)
{
    hmap_fini(&f->subscribers);
    hmap_fini(&f->registrations);
}

/* --- registrations --- */

static struct hint_registration *registration_find(const struct hint_filter *f, const struct hint_subscriber *s,
                                                   uint64_t account)
{
    for (struct hmap_node *n = hmap_first(&f->registrations, account ^ s->token); n != NULL; n = hmap_next(n)) {
        struct hint_registration *r = HMAP_ENTRY(n, struct hint_registration, node);
        if (r->subscriber == s) {
            return r;
        }
    }
    return NULL;
}

/* Returns NULL if the filter is full or memory is short. */
static struct hint_registration *registration_new(struct hint_filter *f, struct hint_subscriber *s, uint64_t account)
{
    struct hint_registration *r = f->registrations.count < f->registrations_max ? mem_alloc(sizeof(*r)) : NULL;
    if (r == NULL) {
        return NULL;
    }
    *r = (struct hint_registration){.subscriber = s, .account = account};
    if (hmap_insert(&f->registrations, &r->node, account ^ s->token) != OK) {
        mem_free(r);
        return NULL;
    }
    list_init(&r->by_time);
    list_push_back(&s->registrations, &r->by_subscriber);
    return r;
}

static void registration_free(struct hint_filter *f, struct hint_registration *r)
{
    hmap_remove(&f->registrations, &r->node);
    list_remove(&r->by_time);
    list_remove(&r->by_subscriber);
    mem_free(r);
}

static void registration_schedule(struct hint_registration *r, struct list *list, uint64_t due_ms)
{
    r->due_ms = due_ms;
    list_remove(&r->by_time);
    list_push_back(list, &r->by_time);
}

/* --- subscribers --- */

void hint_filter_add(struct hint_filter *f, struct hint_subscriber *s, uint64_t token)
{
    if (token != 0 && hmap_first(&f->subscribers, token) == NULL &&
        hmap_insert(&f->subscribers, &s->node, token) == OK) {
        s->token = token;
        list_init(&s->registrations);
    }
}

void hint_filter_remove(struct hint_filter *f, struct hint_subscriber *s)
{
    if (s->token == 0) {
        return;
    }
    LIST_FOREACH_SAFE (it, &s->registrations) {
        registration_free(f, LIST_ENTRY(it, struct hint_registration, by_subscriber));
    }
    hmap_remove(&f->subscribers, &s->node);
    s->token = 0;
    s->is_filtered = false;
}

void hint_filter_watch(struct hint_filter *f, uint64_t token, const uint64_t *accounts, size_t n, uint64_t now_ms)
{
    struct hmap_node *found = hmap_first(&f->subscribers, token);
    if (found == NULL) {
        return;
    }
    struct hint_subscriber *s = HMAP_ENTRY(found, struct hint_subscriber, node);
    s->is_filtered = true;
    for (size_t i = 0; i < n; i++) {
        struct hint_registration *r = registration_find(f, s, accounts[i]);
        if (r == NULL) {
            r = registration_new(f, s, accounts[i]);
        }
        if (r == NULL) {
            hint_filter_remove(f, s);
            return;
        }
        registration_schedule(r, &f->current, now_ms + HINT_FILTER_RENEW_MS);
    }
}

/* --- hints --- */

static void heartbeat_personalize(struct hint_subscriber *s, struct rpc_hint *h)
{
    h->modseq = s->token;
    if (s->is_filtered) {
        h->mailbox.v = RPC_HINT_FILTERED;
        h->seq = s->count;
    } else {
        s->count = h->seq; /* The subscriber sees no jump in the count when filtering begins. */
    }
}

bool hint_filter_pass(struct hint_filter *f, struct hint_subscriber *s, const struct rpc_hint *h, struct rpc_hint *out)
{
    const bool is_node_heartbeat = h->account.v == 0 && h->shard.v == RPC_HINT_SHARD_ALL;
    if (s->is_filtered && !is_node_heartbeat && (h->account.v == 0 || registration_find(f, s, h->account.v) == NULL)) {
        return false;
    }
    *out = *h;
    s->count += h->account.v != 0;
    if (is_node_heartbeat && s->token != 0) {
        heartbeat_personalize(s, out);
    }
    return true;
}

struct hint_subscriber *hint_filter_expire(struct hint_filter *f, uint64_t now_ms, struct rpc_hint *out)
{
    LIST_FOREACH_SAFE (it, &f->expiring) {
        struct hint_registration *expired = LIST_ENTRY(it, struct hint_registration, by_time);
        if (now_ms < expired->due_ms) {
            break;
        }
        registration_free(f, expired);
    }
    if (list_empty(&f->current)) {
        return NULL;
    }
    struct hint_registration *r = LIST_ENTRY(f->current.next, struct hint_registration, by_time);
    if (now_ms < r->due_ms) {
        return NULL;
    }
    registration_schedule(r, &f->expiring, now_ms + HINT_FILTER_GRACE_MS);
    r->subscriber->count++;
    *out = (struct rpc_hint){.shard = {RPC_HINT_SHARD_ALL}, .account = {r->account}};
    return r->subscriber;
}
