#include "storage/backup/take/backup_handoffs.h"

#include <pthread.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/delivery/handoff.h"

#define HANDOFF_KEY_BYTES 15 /* table, index, slot, piece */

/* A handoff is "old" if it may hold mail that was accepted before the run began. Newer ones need not be in the run, and
 * on a busy cluster there would always be another. */
struct shard_state {
    /* These three are moments, and need the lock. */
    uint64_t saved; /* the files have all that the shard did before it */
    uint64_t due;   /* its log is wanted up to it */
    uint64_t owed;  /* it may have taken an old handoff by then, which its source does not have any more */
    /* Only the shard's own thread uses the rest. */
    uint64_t first_index;             /* of its first full backup or complete log in this run; 0: it has none */
    struct backup_numbers waiting;    /* the handoffs that all of its full backups in this run have */
    struct backup_numbers deliveries; /* saved entries after first_index that may have passed a handoff on */
    bool has_full;                    /* in this run */
    bool has_gap;                     /* after first_index */
    bool has_handoffs;                /* in its last full backup */
    bool passes_on;
};

struct backup_handoffs {
    const struct backup_set *set;
    pthread_mutex_t lock;
    uint64_t moment; /* counts what was found */
    struct shard_state shards[SHARDS_MAX + 1];
};

struct backup_handoffs *backup_handoffs_new(const struct backup_set *set)
{
    struct backup_handoffs *h = mem_calloc(1, sizeof(*h));
    if (h != NULL) {
        h->set = set;
        pthread_mutex_init(&h->lock, NULL);
    }
    return h;
}

void backup_handoffs_free(struct backup_handoffs *h)
{
    if (h == NULL) {
        return;
    }
    for (size_t i = 0; i <= SHARDS_MAX; i++) {
        backup_numbers_fini(&h->shards[i].waiting);
        backup_numbers_fini(&h->shards[i].deliveries);
    }
    pthread_mutex_destroy(&h->lock);
    mem_free(h);
}

uint64_t backup_handoffs_moment(struct backup_handoffs *h)
{
    pthread_mutex_lock(&h->lock);
    const uint64_t moment = h->moment;
    pthread_mutex_unlock(&h->lock);
    return moment;
}

static void owed_record(struct backup_handoffs *h, uint32_t to)
{
    if (to <= SHARDS_MAX) {
        pthread_mutex_lock(&h->lock);
        h->shards[to].owed = ++h->moment;
        pthread_mutex_unlock(&h->lock);
    }
}

/* --- logs --- */

void backup_handoffs_log_saved(struct backup_handoffs *h, struct shard_id shard, uint64_t began, uint64_t index)
{
    struct shard_state *s = &h->shards[shard.v];
    if (s->first_index == 0) {
        s->first_index = index;
    }
    pthread_mutex_lock(&h->lock);
    s->saved = began;
    pthread_mutex_unlock(&h->lock);
}

/* A log that is read again repeats its indexes. They are left out, so that `deliveries` stays sorted. */
enum err backup_handoffs_step(struct backup_handoffs *h, struct shard_id shard, uint64_t index,
                              const struct backup_move_step *step)
{
    struct shard_state *s = &h->shards[shard.v];
    if (step->kind == BACKUP_MOVE_NONE || step->account != 0) {
        return OK;
    }
    if (step->kind == BACKUP_MOVE_LEAVES) {
        if (step->to != shard.v &&
            (s->first_index == 0 || step->made <= s->first_index || backup_numbers_has(&s->deliveries, step->made))) {
            owed_record(h, step->to);
        }
        return OK;
    }
    if (s->first_index == 0 || (s->deliveries.n > 0 && index <= s->deliveries.at[s->deliveries.n - 1])) {
        return OK;
    }
    return backup_numbers_add(&s->deliveries, index);
}

/* Only a full backup shows whether the shard passes mail on. */
void backup_handoffs_gap(struct backup_handoffs *h, struct shard_id shard)
{
    struct shard_state *s = &h->shards[shard.v];
    s->has_gap = s->has_gap || s->first_index != 0;
    pthread_mutex_lock(&h->lock);
    s->due = s->owed > s->saved || !s->has_full ? ++h->moment : 0;
    pthread_mutex_unlock(&h->lock);
}

/* --- full backups --- */

void backup_full_handoffs_fini(struct backup_full_handoffs *b)
{
    backup_numbers_fini(&b->written);
    backup_numbers_fini(&b->deleted);
}

/* A handoff's number has its target in the low bits. */
enum err backup_full_handoffs_add(struct backup_full_handoffs *b, struct shard_id shard, const struct load_row *row)
{
    if (row->key.n != HANDOFF_KEY_BYTES || row->key.p[0] != SHARD_HANDOFFS || get_be16(row->key.p + 13) != 0) {
        return OK;
    }
    const uint32_t slot = get_be32(row->key.p + 9);
    const uint32_t to = slot & HANDOFF_SHARD_MAX;
    if (to == shard.v) {
        return OK;
    }
    const uint64_t number = backup_handoff_move(shard, get_be64(row->key.p + 1), slot) << HANDOFF_SHARD_BITS | to;
    return backup_numbers_add(row->gone ? &b->deleted : &b->written, number);
}

static bool full_has(const struct backup_full_handoffs *b, uint64_t number)
{
    return backup_numbers_has(&b->written, number) && !backup_numbers_has(&b->deleted, number);
}

static void ended_record(struct backup_handoffs *h, struct backup_numbers *waiting,
                         const struct backup_full_handoffs *b)
{
    size_t kept = 0;
    for (size_t i = 0; i < waiting->n; i++) {
        if (full_has(b, waiting->at[i])) {
            waiting->at[kept++] = waiting->at[i];
        } else {
            owed_record(h, (uint32_t)(waiting->at[i] & HANDOFF_SHARD_MAX));
        }
    }
    waiting->n = kept;
}

/* Any handoff may have ended before a shard's first full backup. Any full backup may have deliveries whose other steps
 * are in the logs of others. */
static void others_record(struct backup_handoffs *h, struct shard_id shard, bool is_first)
{
    pthread_mutex_lock(&h->lock);
    h->moment++;
    for (uint32_t other = 1; other <= h->set->shards; other++) {
        if (other != shard.v) {
            h->shards[other].due = h->moment;
            h->shards[other].owed = is_first ? h->moment : h->shards[other].owed;
        }
    }
    pthread_mutex_unlock(&h->lock);
}

enum err backup_handoffs_full_saved(struct backup_handoffs *h, struct shard_id shard, uint64_t began, uint64_t index,
                                    struct backup_full_handoffs *b)
{
    struct shard_state *s = &h->shards[shard.v];
    if (shard.v == 0) {
        return OK;
    }
    backup_numbers_sort(&b->written);
    backup_numbers_sort(&b->deleted);
    ended_record(h, &s->waiting, b);
    s->has_handoffs = false;
    for (size_t i = 0; i < b->written.n; i++) {
        const bool waits = full_has(b, b->written.at[i]);
        s->has_handoffs = s->has_handoffs || waits;
        if (waits && !s->has_full) {
            TRY(backup_numbers_add(&s->waiting, b->written.at[i]));
        }
    }
    others_record(h, shard, !s->has_full);
    s->has_full = true;
    s->has_gap = s->first_index != 0;
    s->passes_on = s->passes_on || b->passes_on;
    backup_handoffs_log_saved(h, shard, began, index);
    return OK;
}

/* --- what follows --- */

bool backup_handoffs_is_due(struct backup_handoffs *h, struct shard_id shard)
{
    pthread_mutex_lock(&h->lock);
    const bool due = h->shards[shard.v].due > h->shards[shard.v].saved;
    pthread_mutex_unlock(&h->lock);
    return due;
}

bool backup_handoffs_may_have_passed_on(const struct backup_handoffs *h, struct shard_id shard)
{
    return h->shards[shard.v].has_gap && h->shards[shard.v].passes_on;
}

void backup_handoffs_last_passed_on(struct backup_handoffs *h, struct shard_id shard, uint64_t index)
{
    struct shard_state *s = &h->shards[shard.v];
    s->passes_on = s->passes_on && index > s->first_index;
}

/* A handoff that is passed on within a gap leaves no trace of its origin. One that a file still has is known as
 * delivered only while its target has the dedupe record. */
const char *backup_handoffs_doubt(struct backup_handoffs *h, struct shard_id shard, uint64_t latest_ms)
{
    const struct shard_state *s = &h->shards[shard.v];
    const struct backup_entry *tip = backup_set_tip(h->set, shard);
    if (tip == NULL) {
        return NULL;
    }
    if (backup_handoffs_is_due(h, shard)) {
        return "mail deliveries between shards (handoffs) keep completing while the shards are being saved";
    }
    if (backup_handoffs_may_have_passed_on(h, shard)) {
        return "it forwards mail to accounts that have moved";
    }
    if (s->has_gap && (s->has_handoffs || tip->kind == BACKUP_LOG) &&
        u64_minus(latest_ms, tip->wall_ms) > DEDUPE_BUCKET_MS) {
        return "its handoffs (pending deliveries to other shards) were saved more than five minutes before other "
               "shards";
    }
    return NULL;
}
