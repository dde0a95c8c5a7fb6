#include "storage/search/search_pauses.h"

#include <pthread.h>

#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "storage/search/search_internal.h"

METRIC_COUNTER(metric_pauses, "pillarbox_storage_search_pauses_total",
               "Number of times that a search paused within a message, to continue in its next request.");

struct search_pause {
    uint64_t id;
    uint64_t paused_ms;
    /* A pause is valid only for the same email, history of the shard, and keys. */
    struct search_cache_key history;
    uint64_t account;
    uint32_t mailbox;
    uint32_t uid;
    uint64_t keys_hash;
    size_t n_keys;

    /* The message is evaluated by its row and by the index as they were when its evaluation began. Otherwise a key
     * could become relevant after a part of the text has been passed without it. */
    struct message_row row;
    uint64_t index_answer;
    struct search_counters counters;
    struct search_position at;
    struct buf header;
    struct buf mapped;
    struct buf parts;
    uint8_t answers[]; /* enum search_answer of each key, in preorder */
};

struct search_pauses {
    pthread_mutex_t lock;
    struct search_pause *slots[SEARCH_PAUSES_MAX]; /* NULL: free */
};

/* --- one pause --- */

static void pause_free(struct search_pause *p)
{
    if (p != NULL) {
        search_position_reset(&p->at);
        buf_fini(&p->header);
        buf_fini(&p->mapped);
        buf_fini(&p->parts);
        mem_free(p);
    }
}

static uint64_t keys_hash(const struct search_key *k, uint64_t before)
{
    const uint64_t words[] = {before,
                              k->op,
                              k->n_children,
                              k->indexed,
                              hash_stable(k->name.p, k->name.n),
                              hash_stable(k->needle.p, k->needle.n)};
    uint64_t hash = hash_stable(words, sizeof(words));
    for (size_t i = 0; i < k->n_children; i++) {
        hash = keys_hash(&k->children[i], hash);
    }
    return hash;
}

/* Both return the end of the answers of the key and its children. */
static uint8_t *answers_save(const struct search *s, const struct search_key *k, uint8_t *to)
{
    *to++ = search_decided(s, k) ? k->answer : (uint8_t)SEARCH_UNKNOWN;
    for (size_t i = 0; i < k->n_children; i++) {
        to = answers_save(s, &k->children[i], to);
    }
    return to;
}

static const uint8_t *answers_load(const struct search *s, struct search_key *k, const uint8_t *from)
{
    k->serial = s->serial;
    k->answer = *from++;
    for (size_t i = 0; i < k->n_children; i++) {
        from = answers_load(s, &k->children[i], from);
    }
    return from;
}

static void bufs_exchange(struct buf *a, struct buf *b)
{
    const struct buf kept = *a;
    *a = *b;
    *b = kept;
}

/* Exchanges the position and the buffers, which moves their memory without copying it. */
static void state_exchange(struct search_pause *p, struct search *s)
{
    const struct search_position kept = p->at;
    p->at = s->at;
    s->at = kept;
    bufs_exchange(&p->header, &s->header);
    bufs_exchange(&p->mapped, &s->mapped);
    bufs_exchange(&p->parts, &s->parts);
}

static bool pause_fits(const struct search_pause *p, const struct search *s, const struct search_message *m)
{
    return memcmp(&p->history, &s->cache_key, sizeof(p->history)) == 0 && p->mailbox == s->mailbox &&
           p->uid == m->uid && p->row.email == m->row->email && p->n_keys == s->n_keys &&
           p->keys_hash == keys_hash(s->root, 0);
}

/* --- the table --- */

enum err search_pauses_new(struct search_pauses **out)
{
    struct search_pauses *pauses = mem_zalloc(sizeof(*pauses));
    TRY_ALLOC(pauses);
    pthread_mutex_init(&pauses->lock, NULL);
    metric_register(&metric_pauses);
    *out = pauses;
    return OK;
}

void search_pauses_free(struct search_pauses *pauses)
{
    if (pauses == NULL) {
        return;
    }
    for (size_t i = 0; i < SEARCH_PAUSES_MAX; i++) {
        pause_free(pauses->slots[i]);
    }
    pthread_mutex_destroy(&pauses->lock);
    mem_free(pauses);
}

/* Also drops the pauses that have expired. Returns false if there is no room. */
static bool pauses_add(struct search_pauses *pauses, struct search_pause *p)
{
    struct search_pause **vacant = NULL;
    size_t of_account = 0;
    pthread_mutex_lock(&pauses->lock);
    for (size_t i = 0; i < SEARCH_PAUSES_MAX; i++) {
        struct search_pause **slot = &pauses->slots[i];
        if (*slot != NULL && u64_minus(p->paused_ms, (*slot)->paused_ms) > SEARCH_PAUSE_KEEP_MS) {
            pause_free(*slot);
            *slot = NULL;
        }
        if (*slot == NULL) {
            vacant = slot;
        } else {
            of_account += (*slot)->account == p->account;
        }
    }
    const bool fits = vacant != NULL && of_account < SEARCH_PAUSES_ACCOUNT_MAX;
    if (fits) {
        *vacant = p;
    }
    pthread_mutex_unlock(&pauses->lock);
    return fits;
}

static struct search_pause *pauses_remove(struct search_pauses *pauses, uint64_t account, uint64_t id)
{
    struct search_pause *found = NULL;
    pthread_mutex_lock(&pauses->lock);
    for (size_t i = 0; i < SEARCH_PAUSES_MAX && found == NULL; i++) {
        if (pauses->slots[i] != NULL && pauses->slots[i]->id == id && pauses->slots[i]->account == account) {
            found = pauses->slots[i];
            pauses->slots[i] = NULL;
        }
    }
    pthread_mutex_unlock(&pauses->lock);
    return found;
}

/* --- pausing and resuming --- */

enum err search_pause_save(struct search *s, const struct search_message *m, uint64_t *out_id)
{
    /* The id stays the same, so that a request that is repeated after a lost reply still finds the pause. */
    const uint64_t id = s->pause_id != 0 ? s->pause_id : rng_u64(rng_system()) | 1;
    struct search_pause *p = mem_zalloc(sizeof(*p) + s->n_keys);
    TRY_ALLOC(p);
    p->id = id;
    p->paused_ms = clock_mono_ms(s->budget.clock);
    p->history = s->cache_key;
    p->account = s->account.v;
    p->mailbox = s->mailbox;
    p->uid = m->uid;
    p->keys_hash = keys_hash(s->root, 0);
    p->n_keys = s->n_keys;
    p->row = *m->row;
    p->index_answer = m->asked ? m->answer : TEXT_ANYWHERE;
    p->counters = m->counters;
    (void)answers_save(s, s->root, p->answers);
    buf_init(&p->header, s->header.limit_bytes);
    buf_init(&p->mapped, s->mapped.limit_bytes);
    buf_init(&p->parts, s->parts.limit_bytes);
    state_exchange(p, s);
    if (!pauses_add(s->pauses, p)) {
        pause_free(p);
        return ERR_OVERLOAD;
    }
    metric_inc(&metric_pauses);
    *out_id = id;
    return OK;
}

void search_pause_resume(struct search *s, struct search_message *m, struct message_row *io_row)
{
    struct search_pause *p = pauses_remove(s->pauses, s->account.v, s->pause_id);
    if (p != NULL && pause_fits(p, s, m)) {
        *io_row = p->row;
        m->asked = true;
        m->answer = p->index_answer;
        m->counters = p->counters;
        (void)answers_load(s, s->root, p->answers);
        state_exchange(p, s);
    }
    pause_free(p);
}
