#include "frontend/filter/learn_queue.h"

#include "proto/base/mem.h"

/* An account that has learn jobs. */
struct waiting {
    struct list node;
    struct account_ref account;
    uint32_t first;
    uint32_t n;
    struct learn_job ring[LEARN_QUEUE_PER_ACCOUNT_MAX];
};

void learn_queue_init(struct learn_queue *l)
{
    list_init(&l->accounts);
    l->n_accounts = 0;
}

void learn_queue_fini(struct learn_queue *l)
{
    while (!list_empty(&l->accounts)) {
        mem_free(LIST_ENTRY(list_pop_front(&l->accounts), struct waiting, node));
    }
}

/* NULL: there is no room for another account. */
static struct waiting *waiting_of(struct learn_queue *l, const struct account_ref *account)
{
    LIST_FOREACH (it, &l->accounts) {
        struct waiting *w = LIST_ENTRY(it, struct waiting, node);
        if (w->account.id.v == account->id.v) {
            return w;
        }
    }
    struct waiting *w = l->n_accounts < LEARN_QUEUE_ACCOUNTS_MAX ? mem_zalloc(sizeof(*w)) : NULL;
    if (w != NULL) {
        w->account = *account;
        list_push_back(&l->accounts, &w->node);
        l->n_accounts++;
    }
    return w;
}

static struct learn_job take_oldest(struct waiting *w)
{
    struct learn_job oldest = w->ring[w->first];
    w->first = (w->first + 1) % LEARN_QUEUE_PER_ACCOUNT_MAX;
    w->n--;
    return oldest;
}

uint32_t learn_queue_add(struct learn_queue *l, const struct account_ref *account, struct mailbox_id mailbox,
                         const struct uidset *uids, bool spam)
{
    uint32_t n = uidset_count(uids);
    struct waiting *w = n > 0 ? waiting_of(l, account) : NULL;
    if (w == NULL) {
        return n;
    }
    uint32_t offered = w->n + n;
    for (uint32_t i = n > LEARN_QUEUE_PER_ACCOUNT_MAX ? n - LEARN_QUEUE_PER_ACCOUNT_MAX : 0; i < n; i++) {
        if (w->n == LEARN_QUEUE_PER_ACCOUNT_MAX) {
            (void)take_oldest(w);
        }
        w->ring[(w->first + w->n++) % LEARN_QUEUE_PER_ACCOUNT_MAX] =
            (struct learn_job){mailbox, uidset_at(uids, i), spam};
    }
    return offered - w->n;
}

bool learn_queue_take(struct learn_queue *l, struct account_ref *out_account, struct learn_job *out)
{
    if (list_empty(&l->accounts)) {
        return false;
    }
    struct waiting *w = LIST_ENTRY(list_pop_front(&l->accounts), struct waiting, node);
    *out_account = w->account;
    *out = take_oldest(w);
    if (w->n > 0) {
        list_push_back(&l->accounts, &w->node);
    } else {
        l->n_accounts--;
        mem_free(w);
    }
    return true;
}
