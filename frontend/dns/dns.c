#include "frontend/dns/dns.h"

#include "frontend/dns/dns_channel.h"
#include "frontend/dns/dns_packet.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/thread.h"
#include "proto/message/domain_name.h"

#define CACHE_BYTES_MAX (16 * 1024 * 1024)
/* While servers keep silent the channel sends 640 questions a second, and all others wait behind them. */
#define QUEUED_AHEAD_MAX 256
#define SHARE_COUNTERS 4096 /* clients or domains that meet in a counter share their places */
#define DOMAIN_WEIGHT 4

struct dns {
    uint32_t waiting_max;
    uint32_t waiting;                                              /* atomic */
    uint32_t of_client[SHARE_COUNTERS], of_domain[SHARE_COUNTERS]; /* atomic: look-ups of dns_lookup_for */
    uint32_t queued;                                               /* atomic: the length of `questions` */
    bool has_answered, has_failed;                                 /* atomic */
    struct lookup_cache answers;                                   /* by type and name */
    pthread_t thread;
    struct dns_channel *channel; /* the thread closes it when it has seen `stopped` */
    pthread_mutex_t lock;        /* of what follows */
    struct list questions;       /* that the thread has not taken yet */
    bool stopped;
};

static void question_refuse(struct dns_question *q)
{
    lookup_cache_fill(q->item, ERR_SHUTDOWN);
    mem_free(q);
}

static void *dns_thread(void *arg)
{
    struct dns *d = arg;
    pthread_mutex_lock(&d->lock);
    while (!d->stopped) {
        struct list *next = NULL;
        if (dns_channel_has_room(d->channel)) {
            next = list_pop_front(&d->questions);
        }
        pthread_mutex_unlock(&d->lock);
        if (next != NULL) {
            (void)__atomic_sub_fetch(&d->queued, 1, __ATOMIC_RELAXED);
            dns_channel_query(d->channel, LIST_ENTRY(next, struct dns_question, node));
        } else {
            dns_channel_turn(d->channel);
        }
        pthread_mutex_lock(&d->lock);
    }
    while (!list_empty(&d->questions)) {
        question_refuse(LIST_ENTRY(list_pop_front(&d->questions), struct dns_question, node));
    }
    pthread_mutex_unlock(&d->lock);
    dns_channel_close(d->channel);
    return NULL;
}

static enum err thread_start(struct dns *d, const struct dns_config *cfg, struct buf *why)
{
    TRY(dns_channel_open(cfg, &d->channel, why));
    if (thread_create("pb-dns", dns_thread, d, &d->thread) != OK) {
        dns_channel_close(d->channel);
        return ERR_NOMEM;
    }
    return OK;
}

static void dns_free(struct dns *d)
{
    lookup_cache_fini(&d->answers);
    pthread_mutex_destroy(&d->lock);
    mem_free(d);
}

enum err dns_open(const struct dns_config *cfg, struct dns **out, struct buf *why)
{
    struct dns *d = mem_zalloc(sizeof(*d));
    TRY_ALLOC(d);
    d->waiting_max = cfg->waiting_max;
    lookup_cache_init(&d->answers, clock_system(), CACHE_BYTES_MAX);
    pthread_mutex_init(&d->lock, NULL);
    list_init(&d->questions);
    enum err e = thread_start(d, cfg, why);
    if (e != OK) {
        dns_free(d);
        return e;
    }
    *out = d;
    return OK;
}

void dns_stop(struct dns *d)
{
    pthread_mutex_lock(&d->lock);
    if (!d->stopped) {
        d->stopped = true;
        dns_channel_wake(d->channel);
    }
    pthread_mutex_unlock(&d->lock);
}

void dns_close(struct dns *d)
{
    if (d != NULL) {
        dns_stop(d);
        pthread_join(d->thread, NULL);
        dns_free(d);
    }
}

static uint32_t queued(const struct dns *d)
{
    return __atomic_load_n(&d->queued, __ATOMIC_RELAXED);
}

static void hand_to_thread(struct dns *d, struct slice name, enum dns_type type, struct lookup_cache_item *item)
{
    if (d->waiting_max > 0 && queued(d) >= QUEUED_AHEAD_MAX + d->waiting_max) { /* of look-ups that could not wait */
        lookup_cache_fill(item, ERR_OVERLOAD);
        return;
    }
    struct dns_question *q = mem_alloc(sizeof(*q));
    if (q == NULL) {
        lookup_cache_fill(item, ERR_NOMEM);
        return;
    }
    *q = (struct dns_question){.type = type, .item = item};
    memcpy(q->name, name.p, name.n);
    pthread_mutex_lock(&d->lock);
    if (d->stopped) {
        question_refuse(q);
    } else {
        list_push_back(&d->questions, &q->node);
        (void)__atomic_add_fetch(&d->queued, 1, __ATOMIC_RELAXED);
        dns_channel_wake(d->channel);
    }
    pthread_mutex_unlock(&d->lock);
}

/* may_ask: false leaves a name that the cache does not have with ERR_OVERLOAD. */
static enum err acquire_answer(struct dns *d, struct slice name, enum dns_type type, bool may_ask,
                               struct lookup_cache_item **out)
{
    if (!dns_name_askable(name, type)) {
        return ERR_INVAL;
    }
    uint8_t key[1 + DNS_NAME_BYTES_MAX] = {(uint8_t)type};
    for (size_t i = 0; i < name.n; i++) {
        key[1 + i] = ascii_lower(name.p[i]);
    }
    bool is_new = false;
    TRY(lookup_cache_acquire(&d->answers, slice_make(key, 1 + name.n), out, &is_new));
    if (is_new && may_ask) {
        hand_to_thread(d, name, type, *out);
    } else if (is_new) {
        lookup_cache_fill(*out, ERR_OVERLOAD);
    }
    return OK;
}

/* Each look-up that waits holds a fiber, and the sender's servers decide for how long. */
static enum err answer_wait(struct dns *d, struct lookup_cache_item *item)
{
    enum err e = ERR_OVERLOAD;
    if (__atomic_add_fetch(&d->waiting, 1, __ATOMIC_RELAXED) <= d->waiting_max || d->waiting_max == 0 ||
        lookup_cache_filled(item)) {
        e = lookup_cache_wait(item);
    }
    (void)__atomic_sub_fetch(&d->waiting, 1, __ATOMIC_RELAXED);
    return e;
}

static void note_result(struct dns *d, enum err e)
{
    bool *seen = e == OK ? &d->has_answered : &d->has_failed;
    if ((e == OK || e == ERR_UNAVAILABLE) && !__atomic_load_n(seen, __ATOMIC_RELAXED)) {
        __atomic_store_n(seen, true, __ATOMIC_RELAXED);
    }
}

bool dns_has_only_failed(const struct dns *d)
{
    return __atomic_load_n(&d->has_failed, __ATOMIC_RELAXED) && !__atomic_load_n(&d->has_answered, __ATOMIC_RELAXED);
}

static enum err look_up(struct dns *d, const char *name, enum dns_type type, bool may_wait, struct arena *arena,
                        struct dns_answer *out)
{
    SCOPED_LOOKUP_CACHE_ITEM(item);
    TRY(acquire_answer(d, slice_str(name), type, may_wait, &item));
    if (!may_wait && !lookup_cache_filled(item)) {
        return ERR_OVERLOAD;
    }
    const enum err e = answer_wait(d, item);
    note_result(d, e);
    TRY(e);
    TRY(dns_answer_copy(item->value, arena, out));
    out->ttl_s = (uint32_t)((lookup_cache_left_ms(item) + 999) / 1000);
    return OK;
}

enum err dns_lookup(struct dns *d, const char *name, enum dns_type type, struct arena *arena, struct dns_answer *out)
{
    return look_up(d, name, type, true, arena, out);
}

static uint64_t registered_domain_hash(struct slice name)
{
    struct slice domain = domain_name_registered(name);
    uint64_t hash = 0;
    for (size_t i = 0; i < domain.n; i++) {
        hash = 131 * hash + ascii_lower(domain.p[i]);
    }
    return hash;
}

static uint32_t *share_counter(uint32_t counters[SHARE_COUNTERS], uint64_t key)
{
    return &counters[hash_table_key(&key, sizeof(key)) % SHARE_COUNTERS];
}

enum err dns_lookup_for(struct dns *d, uint64_t client, const char *name, enum dns_type type, struct arena *arena,
                        struct dns_answer *out)
{
    uint32_t *of_client = share_counter(d->of_client, client);
    uint32_t *of_domain = share_counter(d->of_domain, registered_domain_hash(slice_str(name)));
    uint64_t free_places = u64_minus(d->waiting_max, __atomic_load_n(&d->waiting, __ATOMIC_RELAXED));
    uint64_t taken = u64_max(__atomic_fetch_add(of_client, 1, __ATOMIC_RELAXED),
                             (uint64_t)DOMAIN_WEIGHT * __atomic_fetch_add(of_domain, 1, __ATOMIC_RELAXED));
    enum err e = look_up(d, name, type, d->waiting_max == 0 || taken < free_places, arena, out);
    (void)__atomic_sub_fetch(of_client, 1, __ATOMIC_RELAXED);
    (void)__atomic_sub_fetch(of_domain, 1, __ATOMIC_RELAXED);
    return e;
}

void dns_prefetch(struct dns *d, const char *name, enum dns_type type)
{
    struct lookup_cache_item *item = NULL;
    if (queued(d) < QUEUED_AHEAD_MAX && acquire_answer(d, slice_str(name), type, true, &item) == OK) {
        lookup_cache_release(&item);
    }
}
