#include "storage/node/requests/account_queue.h"

#include "proto/base/assert.h"
#include "proto/base/mem.h"

/* An account with a request that waits or runs. */
struct queued_account {
    struct hmap_node node;
    struct list in_ready; /* in account_queue.ready_accounts, unless one runs */
    struct account_id account;
    struct queue_node *head; /* waiting requests, oldest first */
    struct queue_node *tail;
};

void account_queue_init(struct account_queue *s)
{
    hmap_init(&s->accounts);
    list_init(&s->ready_accounts);
}

void account_queue_fini(struct account_queue *s)
{
    ASSERT(s->accounts.count == 0);
    hmap_fini(&s->accounts);
}

static struct queued_account *queued_account_find(const struct account_queue *s, struct account_id a)
{
    for (struct hmap_node *n = hmap_first(&s->accounts, a.v); n != NULL; n = hmap_next(n)) {
        struct queued_account *x = HMAP_ENTRY(n, struct queued_account, node);
        if (x->account.v == a.v) {
            return x;
        }
    }
    return NULL;
}

static enum err queued_account_new(struct account_queue *s, struct account_id a, struct queued_account **out)
{
    struct queued_account *x = mem_zalloc(sizeof(*x));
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

enum err account_queue_add(struct account_queue *s, struct rpc_request *r)
{
    struct queued_account *x = queued_account_find(s, r->head.account);
    if (x == NULL) {
        TRY(queued_account_new(s, r->head.account, &x));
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

struct rpc_request *account_queue_take(struct account_queue *s)
{
    struct list *in_ready = list_pop_front(&s->ready_accounts);
    if (in_ready == NULL) {
        return NULL;
    }
    struct queued_account *x = LIST_ENTRY(in_ready, struct queued_account, in_ready);
    struct queue_node *q = x->head;
    x->head = q->next;
    return (struct rpc_request *)(void *)q; /* node is the request's first member */
}

void account_queue_done(struct account_queue *s, struct account_id a)
{
    struct queued_account *x = queued_account_find(s, a);
    ASSERT(x != NULL);
    if (x->head != NULL) {
        list_push_back(&s->ready_accounts, &x->in_ready);
        return;
    }
    hmap_remove(&s->accounts, &x->node);
    mem_free(x);
}
