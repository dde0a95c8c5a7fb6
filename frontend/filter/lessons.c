#include "frontend/filter/lessons.h"

#include "proto/base/mem.h"

/* An account that has lessons. */
struct waiting {
    struct list node;
    struct account_ref account;
    uint32_t first;
    uint32_t n;
    struct lesson ring[LESSONS_PER_ACCOUNT_MAX];
};

void lessons_init(struct lessons *l)
{
    list_init(&l->accounts);
    l->n_accounts = 0;
}

void lessons_fini(struct lessons *l)
{
    while (!list_empty(&l->accounts)) {
        mem_free(LIST_ENTRY(list_pop_front(&l->accounts), struct waiting, node));
    }
}

/* NULL: there is no room for another account. */
static struct waiting *waiting_of(struct lessons *l, const struct account_ref *account)
{
    LIST_FOREACH (it, &l->accounts) {
        struct waiting *w = LIST_ENTRY(it, struct waiting, node);
        if (w->account.id.v == account->id.v) {
            return w;
        }
    }
    struct waiting *w = l->n_accounts < LESSONS_ACCOUNTS_MAX ? mem_zalloc(sizeof(*w)) : NULL;
    if (w != NULL) {
        w->account = *account;
        list_push_back(&l->accounts, &w->node);
        l->n_accounts++;
    }
    return w;
}

static struct lesson take_oldest(struct waiting *w)
{
    struct lesson oldest = w->ring[w->first];
    w->first = (w->first + 1) % LESSONS_PER_ACCOUNT_MAX;
    w->n--;
    return oldest;
}

uint32_t lessons_add(struct lessons *l, const struct account_ref *account, struct mailbox_id mailbox,
                     const struct uidset *uids, bool spam)
{
    uint32_t n = uidset_count(uids);
    struct waiting *w = n > 0 ? waiting_of(l, account) : NULL;
    if (w == NULL) {
        return n;
    }
    uint32_t offered = w->n + n;
    for (uint32_t i = n > LESSONS_PER_ACCOUNT_MAX ? n - LESSONS_PER_ACCOUNT_MAX : 0; i < n; i++) {
        if (w->n == LESSONS_PER_ACCOUNT_MAX) {
            (void)take_oldest(w);
        }
        w->ring[(w->first + w->n++) % LESSONS_PER_ACCOUNT_MAX] = (struct lesson){mailbox, uidset_at(uids, i), spam};
    }
    return offered - w->n;
}

bool lessons_take(struct lessons *l, struct account_ref *out_account, struct lesson *out)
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
