#include "frontend/limits/account_usage.h"

#include "proto/base/mem.h"

/* An account whose usage is not 0. Its id is its hash. */
struct holder {
    struct hmap_node node;
    size_t amount;
};

static struct holder *holder_find(const struct account_usage *u, struct account_id account)
{
    struct hmap_node *n = hmap_first(&u->holders, account.v);
    return n == NULL ? NULL : HMAP_ENTRY(n, struct holder, node);
}

static struct holder *holder_new(struct account_usage *u, struct account_id account)
{
    struct holder *h = mem_zalloc(sizeof(*h));
    if (h != NULL && hmap_insert(&u->holders, &h->node, account.v) != OK) {
        mem_free(h);
        return NULL;
    }
    return h;
}

static enum err charge_locked(struct account_usage *u, struct account_id account, size_t amount,
                              struct account_usage_limits limits)
{
    struct holder *h = holder_find(u, account);
    const size_t held = h == NULL ? 0 : h->amount;
    if (u->total + amount > limits.total_max || held + amount > limits.account_max) {
        return ERR_OVERLOAD;
    }
    if (h == NULL && (h = holder_new(u, account)) == NULL) {
        return ERR_NOMEM;
    }
    h->amount += amount;
    u->total += amount;
    return OK;
}

enum err account_usage_charge(struct account_usage *u, struct account_id account, size_t amount,
                              struct account_usage_limits limits)
{
    (void)pthread_mutex_lock(&u->lock);
    const enum err e = charge_locked(u, account, amount, limits);
    (void)pthread_mutex_unlock(&u->lock);
    return e;
}

void account_usage_refund(struct account_usage *u, struct account_id account, size_t amount)
{
    if (amount == 0) {
        return;
    }
    (void)pthread_mutex_lock(&u->lock);
    struct holder *h = holder_find(u, account);
    h->amount -= amount;
    u->total -= amount;
    if (h->amount == 0) {
        hmap_remove(&u->holders, &h->node);
        mem_free(h);
    }
    (void)pthread_mutex_unlock(&u->lock);
}
