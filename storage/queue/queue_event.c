#include "storage/queue/queue_event.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define CAP_MIN 16

void queue_events_fini(struct queue_events *l)
{
    mem_free(l->at);
    *l = (struct queue_events){.at = NULL};
}

static enum err events_grow(struct queue_events *l)
{
    size_t cap = u64_max(CAP_MIN, l->cap * 2);
    struct queue_event *grown = mem_realloc(l->at, cap * sizeof(*grown));
    TRY_ALLOC(grown);
    l->at = grown;
    l->cap = cap;
    return OK;
}

enum err queue_events_push(struct queue_events *l, struct queue_event ev)
{
    if (l->n == QUEUE_EVENTS_MAX) {
        l->at[l->n - 1] = (struct queue_event){.site = QUEUE_EVENT_ANY_SITE};
        return OK;
    }
    if (l->n > 0 && l->at[l->n - 1].site == ev.site) {
        struct queue_event *last = &l->at[l->n - 1];
        last->due_ms = u64_min(last->due_ms, ev.due_ms);
        last->account = ev.account;
        return OK;
    }
    if (l->n == l->cap) {
        TRY(events_grow(l));
    }
    l->at[l->n++] = ev;
    return OK;
}
