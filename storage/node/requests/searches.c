#include "storage/node/requests/searches.h"

#include "proto/base/assert.h"
#include "proto/base/mem.h"

/* An account with a search that waits or runs. */
struct searcher {
    struct hmap_node node;
    struct list in_ready; /* in searches.ready_accounts, unless one runs */
    struct account_id account;
    struct queue_node *head; /* waiting requests, oldest first */
    struct queue_node *tail;
};

void searches_init(struct searches *s)
{
    hmap_init(&s->accounts);
    list_init(&s->ready_accounts);
}

void searches_fini(struct searches *s)
{
    ASSERT(s->accounts.count == 0);
    hmap_fini(&s->accounts);
}

static struct searcher *searcher_find(const struct searches *s, struct account_id a)
{
    for (struct hmap_node *n = hmap_first(&s->accounts, a.v); n != NULL; n = hmap_next(n)) {
        struct searcher *x = HMAP_ENTRY(n, struct searcher, node);
        if (x->account.v == a.v) {
            return x;
        }
    }
    return NULL;
}

static enum err searcher_new(struct searches *s, struct account_id a, struct searcher **out)
{
    struct searcher *x = mem_zalloc(sizeof(*x));
    TRY_ALLOC(x);
    x->account = a;
    list_init(&x->in_ready);
    enum err e = hmap_insert(&s->accounts, &x->node, a.v);
    if (e != OK) {
        mem_free(x);
        return e;
    }
    list_push_back(&s->ready_accounts, &x->in_ready);
    *out = x;
    return OK;
}

enum err searches_add(struct searches *s, struct rpc_request *r)
{
    struct searcher *x = searcher_find(s, r->head.account);
    if (x == NULL) {
        TRY(searcher_new(s, r->head.account, &x));
    }
    r->node.next = NULL;
    if (x->head == NULL) {
        x->head = &r->node;
    } else {
        x->tail->next = &r->node;
    }
    x->tail = &r->node;
    return OK;
}

struct rpc_request *searches_take(struct searches *s)
{
    struct list *in_ready = list_pop_front(&s->ready_accounts);
    if (in_ready == NULL) {
        return NULL;
    }
    struct searcher *x = LIST_ENTRY(in_ready, struct searcher, in_ready);
    struct queue_node *q = x->head;
    x->head = q->next;
    return (struct rpc_request *)(void *)q; /* node is the request's first member */
}

void searches_done(struct searches *s, struct account_id a)
{
    struct searcher *x = searcher_find(s, a);
    ASSERT(x != NULL);
    if (x->head != NULL) {
        list_push_back(&s->ready_accounts, &x->in_ready);
        return;
    }
    hmap_remove(&s->accounts, &x->node);
    mem_free(x);
}
