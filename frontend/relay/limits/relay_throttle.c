#include "frontend/relay/limits/relay_throttle.h"

#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"

/* What one server has said to one scope since it last took its mail. */
struct entry {
    struct hmap_node node;
    struct list use_node;
    uint64_t forget_ms;
    struct relay_pause pause;
    uint64_t pause_ms; /* the length of the last one */
    uint32_t run;
    uint32_t n_refused;
    uint64_t
        refused[RELAY_THROTTLE_SEVERAL]; /* The distinct senders of a domain, or the customers, that got a reply. */
};

/* --- entries --- */

static uint64_t entry_id(struct relay_throttle_key key, enum relay_scope scope)
{
    const uint64_t whose[RELAY_SCOPES] = {[RELAY_SCOPE_SENDER] = key.sender, [RELAY_SCOPE_DOMAIN] = key.domain};
    return (key.server * 0x9e3779b97f4a7c15u + whose[scope]) * RELAY_SCOPES + scope;
}

static struct entry *entry_find(const struct relay_throttle *t, struct relay_throttle_key key, enum relay_scope scope)
{
    struct hmap_node *found = hmap_first(&t->entries, entry_id(key, scope));
    if (found == NULL) {
        return NULL;
    }
    return HMAP_ENTRY(found, struct entry, node);
}

static void free_oldest(struct relay_throttle *t)
{
    struct entry *e = LIST_ENTRY(list_pop_front(&t->by_use), struct entry, use_node);
    hmap_remove(&t->entries, &e->node);
    mem_free(e);
}

static struct entry *entry_new(struct relay_throttle *t, uint64_t id)
{
    if (t->entries.count == RELAY_THROTTLE_ENTRIES_MAX) {
        free_oldest(t);
    }
    struct entry *e = mem_zalloc(sizeof(*e));
    if (e == NULL || hmap_insert(&t->entries, &e->node, id) != OK) {
        mem_free(e);
        return NULL;
    }
    list_init(&e->use_node);
    return e;
}

/* NULL without memory. */
static struct entry *entry_use(struct relay_throttle *t, struct relay_throttle_key key, enum relay_scope scope,
                               uint64_t now_ms)
{
    struct entry *e = entry_find(t, key, scope);
    if (e == NULL) {
        e = entry_new(t, entry_id(key, scope));
    }
    if (e != NULL) {
        e->forget_ms = now_ms + t->max_ms + RELAY_THROTTLE_FORGET_MS;
        list_remove(&e->use_node);
        list_push_back(&t->by_use, &e->use_node);
    }
    return e;
}

void relay_throttle_init(struct relay_throttle *t, uint64_t first_ms, uint64_t max_ms)
{
    *t = (struct relay_throttle){.first_ms = first_ms, .max_ms = max_ms};
    hmap_init(&t->entries);
    list_init(&t->by_use);
}

void relay_throttle_tick(struct relay_throttle *t, uint64_t now_ms)
{
    while (!list_empty(&t->by_use) && LIST_ENTRY(t->by_use.next, struct entry, use_node)->forget_ms <= now_ms) {
        free_oldest(t);
    }
}

void relay_throttle_fini(struct relay_throttle *t)
{
    relay_throttle_tick(t, UINT64_MAX);
    hmap_fini(&t->entries);
}

/* --- pauses --- */

static void pause_begin(const struct relay_throttle *t, struct entry *e, const char *status, uint64_t now_ms)
{
    e->pause_ms = u64_min(u64_max(2 * e->pause_ms, t->first_ms), t->max_ms);
    e->pause = (struct relay_pause){.began_ms = now_ms, .until_ms = now_ms + e->pause_ms};
    e->pause.requeues.next_us = e->pause.until_ms * 1000;
    (void)snprintf(e->pause.status, sizeof(e->pause.status), "%s", status);
    e->n_refused = 0; /* Otherwise one customer could renew the pause for the others. */
}

/* Returns whether several have been refused by now. */
static bool entry_add_refused(struct entry *e, uint64_t id)
{
    uint32_t i = 0;
    while (i < e->n_refused && e->refused[i] != id) {
        i++;
    }
    if (i == e->n_refused && i < RELAY_THROTTLE_SEVERAL) {
        e->refused[e->n_refused++] = id;
    }
    return e->n_refused == RELAY_THROTTLE_SEVERAL;
}

static bool reply_counts_in(const struct relay_throttle_reply *reply, enum relay_scope scope)
{
    if (scope == RELAY_SCOPE_SENDER) {
        return true;
    }
    return reply->signal > RELAY_SIGNAL_VAGUE &&
           (reply->cause == RELAY_CAUSE_UNKNOWN || (reply->cause == RELAY_CAUSE_ADDRESS && scope == RELAY_SCOPE_ALL));
}

/* Returns whether a pause has begun. Replies during a pause answer transactions that began before it, and are ignored.
 */
static bool scope_note(struct relay_throttle *t, struct relay_throttle_key key, enum relay_scope scope,
                       const struct relay_throttle_reply *reply, uint64_t now_ms)
{
    struct entry *e = entry_use(t, key, scope, now_ms);
    if (e == NULL || now_ms < e->pause.until_ms) {
        return false;
    }
    e->run = u32_min(e->run + 1, RELAY_THROTTLE_RUN);
    if (scope != RELAY_SCOPE_SENDER && reply->cause == RELAY_CAUSE_UNKNOWN &&
        !entry_add_refused(e, scope == RELAY_SCOPE_ALL ? reply->customer : key.sender)) {
        return false;
    }
    if (reply->signal != RELAY_SIGNAL_STOP && e->run < RELAY_THROTTLE_RUN) {
        return false;
    }
    pause_begin(t, e, reply->status, now_ms);
    return true;
}

enum relay_scope relay_throttle_note(struct relay_throttle *t, struct relay_throttle_key key,
                                     const struct relay_throttle_reply *reply, uint64_t now_ms)
{
    enum relay_scope widest = RELAY_SCOPE_NONE;
    if (reply->signal == RELAY_SIGNAL_NONE) {
        return widest;
    }
    for (enum relay_scope scope = RELAY_SCOPE_SENDER; scope < RELAY_SCOPES; scope++) {
        if (reply_counts_in(reply, scope) && scope_note(t, key, scope, reply, now_ms)) {
            widest = scope;
        }
    }
    return widest;
}

void relay_throttle_delivered(struct relay_throttle *t, struct relay_throttle_key key, uint64_t now_ms)
{
    for (enum relay_scope scope = RELAY_SCOPE_SENDER; scope < RELAY_SCOPES; scope++) {
        struct entry *e = entry_find(t, key, scope);
        if (e == NULL) {
            continue;
        }
        e->run = 0;
        e->n_refused = 0;
        if (now_ms >= e->pause.until_ms) {
            e->pause_ms = 0;
        }
    }
}

struct relay_pause *relay_throttle_find(struct relay_throttle *t, struct relay_throttle_key key, uint64_t now_ms)
{
    struct relay_pause *last = NULL;
    for (enum relay_scope scope = RELAY_SCOPE_SENDER; scope < RELAY_SCOPES; scope++) {
        struct entry *e = entry_find(t, key, scope);
        if (e != NULL && e->pause.until_ms > (last != NULL ? last->until_ms : now_ms)) {
            last = &e->pause;
        }
    }
    return last;
}
