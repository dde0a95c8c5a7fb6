#include "frontend/sieve_host/script_slot.h"

#include "frontend/sieve_host/script_log.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/outage.h"

#define SMALL_BYTES_MAX (256 * 1024)
#define SMALL_PAUSES_MAX 20 /* each follows about a millisecond of work */
#define HEADER_WEIGHT 4     /* a run makes a table of the fields */
#define WAIT_MS_MAX 30000
#define SLEEP_MS_MAX 32
#define COUNTERS 4096 /* accounts that meet in a counter share their slots */

/* Shared by the loops, so the counts are atomic. */
struct places {
    uint32_t all_max, account_max;
    uint32_t all, of_account[COUNTERS];
};

static struct pool {
    struct places slots, large;
    uint32_t growing; /* slots that wait for a large one; half of them stay for the runs that need none */
} pools[SCRIPT_POOLS] = {
    [SCRIPT_POOL_DELIVERY] = {.slots = {.all_max = 768, .account_max = 8}, .large = {.all_max = 6, .account_max = 1}},
    [SCRIPT_POOL_IMAP] = {.slots = {.all_max = 256, .account_max = 8}, .large = {.all_max = 4, .account_max = 1}},
};

/* Of this thread's fibers. The one that was looked for last comes first. */
static _Thread_local struct list thread_slots;

static bool count_take(uint32_t *count, uint32_t max)
{
    if (__atomic_add_fetch(count, 1, __ATOMIC_RELAXED) <= max) {
        return true;
    }
    (void)__atomic_sub_fetch(count, 1, __ATOMIC_RELAXED);
    return false;
}

static void count_give(uint32_t *count)
{
    (void)__atomic_sub_fetch(count, 1, __ATOMIC_RELAXED);
}

static bool place_take(struct places *p, uint32_t account)
{
    if (!count_take(&p->of_account[account], p->account_max)) {
        return false;
    }
    if (count_take(&p->all, p->all_max)) {
        return true;
    }
    count_give(&p->of_account[account]);
    return false;
}

static void place_give(struct places *p, uint32_t account)
{
    count_give(&p->all);
    count_give(&p->of_account[account]);
}

/* Senders can use up one account's share, which is no fault of the service. */
static enum err place_refuse(const struct places *p, uint32_t account)
{
    if (__atomic_load_n(&p->of_account[account], __ATOMIC_RELAXED) < p->account_max) {
        outage_note(OUTAGE_SIEVE);
    }
    return ERR_OVERLOAD;
}

static enum err place_await(struct places *p, uint32_t account)
{
    for (uint64_t waited_ms = 0; !place_take(p, account);) {
        uint64_t sleep_ms = u64_min(waited_ms + 1, SLEEP_MS_MAX);
        if (waited_ms == 0) {
            script_log_waiting();
        }
        if (waited_ms >= WAIT_MS_MAX) {
            return place_refuse(p, account);
        }
        fiber_sleep(sleep_ms);
        waited_ms += sleep_ms;
    }
    return OK;
}

enum err script_slot_begin(struct script_slot *t, enum script_pool pool, struct account_id account)
{
    uint32_t counter = (uint32_t)(hash_stable(&account.v, sizeof(account.v)) % COUNTERS);
    TRY(place_await(&pools[pool].slots, counter));
    *t = (struct script_slot){.fiber = fiber_self(), .pool = pool, .account = counter};
    if (thread_slots.next == NULL) {
        list_init(&thread_slots);
    }
    list_push_front(&thread_slots, &t->node);
    return OK;
}

void script_slot_end(struct script_slot *t)
{
    if (t->node.next == NULL) {
        return;
    }
    list_remove(&t->node);
    if (t->large) {
        place_give(&pools[t->pool].large, t->account);
    }
    place_give(&pools[t->pool].slots, t->account);
    *t = (struct script_slot){.fiber = NULL};
}

/* NULL: the fiber has none, as in ctl and ManageSieve. */
static struct script_slot *own_slot(void)
{
    if (thread_slots.next == NULL) {
        return NULL;
    }
    LIST_FOREACH (it, &thread_slots) {
        struct script_slot *t = LIST_ENTRY(it, struct script_slot, node);
        if (t->fiber == fiber_self()) {
            list_remove(it);
            list_push_front(&thread_slots, it);
            return t;
        }
    }
    return NULL;
}

/* A large slot waits for no further one, so it always ends. */
static enum err slot_grow(struct script_slot *t)
{
    struct pool *pool = &pools[t->pool];
    if (!t->large && !t->refused && count_take(&pool->growing, pool->slots.all_max / 2)) {
        t->large = place_await(&pool->large, t->account) == OK;
        count_give(&pool->growing);
    }
    t->refused = !t->large;
    if (!t->large) {
        return ERR_OVERLOAD;
    }
    return OK;
}

enum err script_slot_expect(size_t bytes)
{
    struct script_slot *t = own_slot();
    if (t == NULL) {
        return OK;
    }
    t->expected_bytes += bytes;
    size_t run_bytes = t->run == NULL ? 0 : t->run->used_bytes;
    return t->refused || t->expected_bytes + run_bytes > SMALL_BYTES_MAX ? slot_grow(t) : OK;
}

static bool run_has_outgrown(const struct script_slot *t)
{
    return t->pauses > SMALL_PAUSES_MAX || t->expected_bytes + t->run->used_bytes > SMALL_BYTES_MAX;
}

/* A pause cannot fail. So a run that gets no large slot gets no more memory, and its result is dropped. */
void script_slot_pause(void)
{
    struct script_slot *t = own_slot();
    if (t != NULL && t->run != NULL) {
        t->pauses++;
        if (run_has_outgrown(t) && slot_grow(t) != OK) {
            t->run->limit_bytes = t->run->used_bytes;
        }
    }
    fiber_yield();
}

enum err script_slot_run(const struct sieve_job *job, struct arena *arena, struct sieve_result *out)
{
    struct script_slot *t = own_slot();
    if (t->expected_bytes + HEADER_WEIGHT * job->message->header.n > SMALL_BYTES_MAX) {
        TRY(slot_grow(t));
    }
    t->run = arena;
    t->pauses = 0;
    enum err e = sieve_run(job, arena, out);
    t->run = NULL;
    if (t->refused || t->expected_bytes + arena->used_bytes > SMALL_BYTES_MAX) { /* the result stays in the arena */
        TRY(slot_grow(t));
    }
    return e;
}
