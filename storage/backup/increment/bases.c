#include "storage/backup/increment/bases.h"

#include <pthread.h>

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/encrypted/presence.h"
#include "storage/backup/increment/base_checkpoints.h"
#include "storage/backup/take/backup_upload_job.h"

#define COPIES_MAX 3   /* Of one shard in one run. */
#define ATTEMPTS_MAX 5 /* Of one copy, which breaks off if the leader changes. */
#define COPIES_ON_SOLE_NODE 3
#define WORKERS_MAX 1024

struct bases {
    pthread_mutex_t lock; /* For all members. */
    uint32_t shards;
    bool has_pending; /* The pending bases of a manifest have been taken over. */
    struct backup_taken taken;
    struct base_slot *slots; /* By shard. */
};

struct bases *bases_new(void)
{
    struct bases *b = mem_zalloc(sizeof(*b));
    if (b == NULL) {
        return NULL;
    }
    pthread_mutex_init(&b->lock, NULL);
    b->slots = mem_sparse(SHARDS_MAX + 1, sizeof(*b->slots));
    if (b->slots == NULL) {
        bases_free(&b);
    }
    return b;
}

void bases_free(struct bases **io)
{
    if (*io != NULL) {
        pthread_mutex_destroy(&(*io)->lock);
        mem_sparse_free((*io)->slots);
        mem_free(*io);
        *io = NULL;
    }
}

static void slot_fill(struct base_slot *slot, const struct backup_entry *base)
{
    slot->base = *base;
    slot->has_base = true;
    slot->is_confirmed = slot->is_present = false;
}

/* --- for increments --- */

void bases_snapshot(struct bases *b, const struct backup_set *set, struct base_slot *out)
{
    pthread_mutex_lock(&b->lock);
    for (size_t i = 0; !b->has_pending && i < backup_set_pending_count(set); i++) {
        const struct backup_entry *base = backup_set_pending_at(set, i);
        slot_fill(&b->slots[base->shard.v], base);
        b->slots[base->shard.v].is_confirmed = true;
    }
    b->has_pending = true;
    memcpy(out, b->slots, ((size_t)set->shards + 1) * sizeof(*out));
    pthread_mutex_unlock(&b->lock);
}

void bases_update(struct bases *b, struct shard_id shard, const struct base_slot *found)
{
    struct base_slot *slot = &b->slots[shard.v];
    pthread_mutex_lock(&b->lock);
    b->shards = u32_max(b->shards, shard.v);
    slot->need = found->need;
    slot->is_unreachable = found->is_unreachable;
    slot->was_renewed = found->was_renewed;
    slot->has_damaged_body = found->has_damaged_body;
    if (slot->has_base && strcmp(slot->base.name, found->base.name) == 0) {
        slot->has_base = found->has_base;
        slot->is_confirmed = found->is_confirmed;
    }
    pthread_mutex_unlock(&b->lock);
}

/* --- what is to be copied --- */

static bool slot_lacks_base(const struct base_slot *slot)
{
    return slot->need != BASE_UNNEEDED && !slot->has_base && !slot->is_copying;
}

static bool slot_has_work(const struct base_slot *slot)
{
    return slot_lacks_base(slot) && !slot->is_unreachable && slot->copies < COPIES_MAX;
}

static bool slot_is_exhausted(const struct base_slot *slot)
{
    return slot_lacks_base(slot) && !slot->is_unreachable && slot->need == BASE_URGENT && slot->copies >= COPIES_MAX;
}

static bool any_slot(struct bases *b, bool (*matches)(const struct base_slot *slot))
{
    bool found = false;
    pthread_mutex_lock(&b->lock);
    for (uint32_t shard = 0; shard <= b->shards && !found; shard++) {
        found = matches(&b->slots[shard]);
    }
    pthread_mutex_unlock(&b->lock);
    return found;
}

bool bases_have_work(struct bases *b)
{
    return any_slot(b, slot_has_work);
}

bool bases_are_exhausted(struct bases *b)
{
    return any_slot(b, slot_is_exhausted);
}

void bases_count(struct bases *b, struct backup_taken *io)
{
    pthread_mutex_lock(&b->lock);
    io->full_backups += b->taken.full_backups;
    io->raw_bytes += b->taken.raw_bytes;
    io->stored_bytes += b->taken.stored_bytes;
    pthread_mutex_unlock(&b->lock);
}

/* --- copying --- */

/* All members that change are protected by the lock of `bases`. */
struct copying {
    struct bases *bases;
    const struct bases_copy_config *cfg;
    uint64_t *leaders; /* By shard. */
    uint32_t per_node;
    uint32_t n_workers;
    uint32_t n_busy;
    uint32_t n_skipped; /* Once each worker has had a failure, an increment finds out what has happened. */
    bool has_failed;
    struct {
        bool is_busy;
        uint64_t node;
    } workers[WORKERS_MAX];
    pthread_mutex_t copied_lock; /* Is held during cfg->copied. */
};

static void copying_fini(struct copying *c)
{
    mem_free(c->leaders);
}

static bool node_has_room(const struct copying *c, uint64_t node)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->n_workers; i++) {
        n += c->workers[i].is_busy && c->workers[i].node == node;
    }
    return n < c->per_node;
}

/* With the lock. Returns false if no shard can be copied now. */
static bool shard_pick(struct copying *c, size_t worker, struct shard_id *out)
{
    struct base_slot *slots = c->bases->slots;
    uint32_t best = UINT32_MAX;
    for (uint32_t shard = 0; shard <= c->bases->shards; shard++) {
        if (slot_has_work(&slots[shard]) && (best == UINT32_MAX || slots[shard].need > slots[best].need) &&
            node_has_room(c, c->leaders[shard])) {
            best = shard;
        }
    }
    if (best == UINT32_MAX || c->has_failed) {
        return false;
    }
    slots[best].is_copying = true;
    slots[best].copies++;
    c->workers[worker].is_busy = true;
    c->workers[worker].node = c->leaders[best];
    c->n_busy++;
    out->v = best;
    return true;
}

/* A folder or a quota may be full, so an unfinished copy is deleted at once. */
static enum err copy_attempt(const struct backup_connection *l, struct copying *c, struct shard_id shard,
                             struct backup_entry *out, struct buf *why)
{
    const struct bases_copy_config *cfg = c->cfg;
    struct backup_set like = {.cluster = cfg->like->cluster,
                              .objects = backup_objects_of_chain(&cfg->like->objects, 0),
                              .progress = cfg->like->progress};
    SCOPED(transfer_fini) struct transfer t = {.like = NULL};
    SCOPED_BUF(ignored, BACKUP_WHY_BYTES_MAX);
    pthread_mutex_lock(&c->bases->lock);
    like.shards = u32_max(cfg->like->shards, c->bases->shards);
    backup_objects_run_draw(&like.objects, clock_wall_ms(cfg->clock), cfg->rng);
    const uint64_t node = c->leaders[shard.v];
    pthread_mutex_unlock(&c->bases->lock);
    transfer_init(&t, PB__TRANSFER_JOB__KIND__BASE, &like, cfg->dir);
    t.job.shard = shard.v;
    t.node = node;
    const enum err e = transfer_dispatch(l, &t, backup_upload_job_run, &like, why);
    if (e == ERR_FULL || e == ERR_SHUTDOWN || e == ERR_STALE) {        /* ERR_FULL in one thread cancels the others. */
        (void)!base_remove(&like.objects, like.objects.run, &ignored); /* Otherwise it goes with its chain. */
    }
    TRY(e);
    *out = t.done.files.files[0];
    return OK;
}

static void leaders_refresh(const struct backup_connection *l, struct copying *c)
{
    pthread_mutex_lock(&c->bases->lock);
    const uint32_t shards = c->bases->shards;
    pthread_mutex_unlock(&c->bases->lock);
    uint64_t *now = mem_calloc(shards + 1, sizeof(*now));
    if (now == NULL) { /* The previous leaders pass the requests on. */
        return;
    }
    backup_leaders_get(l, shards, now);
    pthread_mutex_lock(&c->bases->lock);
    memcpy(c->leaders, now, ((size_t)shards + 1) * sizeof(*now));
    pthread_mutex_unlock(&c->bases->lock);
    mem_free(now);
}

/* A base that lacks rows gets no checkpoint, since the damage may be repaired before the next run. */
static enum err copied_record(struct copying *c, const struct backup_entry *base, struct buf *why)
{
    if (c->cfg->copied == NULL && base->left_out > 0) {
        return OK;
    }
    if (c->cfg->copied == NULL) {
        return base_checkpoint_put(&c->cfg->like->objects, base, why);
    }
    pthread_mutex_lock(&c->copied_lock);
    const enum err e = c->cfg->copied(c->cfg->ctx, base, why);
    pthread_mutex_unlock(&c->copied_lock);
    return e;
}

static enum err shard_copy(const struct backup_connection *l, struct copying *c, struct shard_id shard,
                           struct backup_entry *out, struct buf *why)
{
    enum err e = ERR_STALE;
    for (int i = 0; e == ERR_STALE && i < ATTEMPTS_MAX; i++) {
        leaders_refresh(l, c);
        e = copy_attempt(l, c, shard, out, why);
    }
    if (e == ERR_STALE) {
        return EXPLAIN(why, e, "shard %u: the copy of the shard ended prematurely several times", shard.v);
    }
    TRY(e);
    return copied_record(c, out, why);
}

/* A bucket that is down returns the same error as a shard. The next increment then fails too. */
static enum err copy_end(struct copying *c, size_t worker, struct shard_id shard, const struct backup_entry *base,
                         enum err e)
{
    struct bases *b = c->bases;
    const bool is_skipped = c->cfg->copied == NULL && (backup_call_may_recover(e) || e == ERR_STALE);
    pthread_mutex_lock(&b->lock);
    b->slots[shard.v].is_copying = false;
    b->slots[shard.v].is_unreachable = is_skipped;
    if (e == ERR_FULL || e == ERR_SHUTDOWN) { /* The shard is not at fault. */
        b->slots[shard.v].copies--;
    }
    c->workers[worker].is_busy = false;
    c->n_busy--;
    c->has_failed = c->has_failed || (e != OK && (!is_skipped || ++c->n_skipped >= c->n_workers));
    if (e == OK) {
        slot_fill(&b->slots[shard.v], base);
        b->taken.full_backups++;
        b->taken.raw_bytes += base->raw_bytes;
        b->taken.stored_bytes += base->bytes;
    }
    pthread_mutex_unlock(&b->lock);
    if (is_skipped) {
        return OK;
    }
    return e;
}

/* A worker stays while others are busy, because an increment may find a gap on its node meanwhile. */
static enum err worker_run(const struct backup_connection *l, size_t worker, void *user, struct buf *why)
{
    struct copying *c = user;
    for (;;) {
        struct backup_entry base;
        struct shard_id shard;
        pthread_mutex_lock(&c->bases->lock);
        const bool has_shard = shard_pick(c, worker, &shard);
        const bool is_over = c->n_busy == 0 || c->has_failed;
        pthread_mutex_unlock(&c->bases->lock);
        if (has_shard) {
            TRY(copy_end(c, worker, shard, &base, shard_copy(l, c, shard, &base, why)));
            buf_reset(why);
        } else if (is_over) {
            return OK;
        } else {
            l->pause(l);
        }
    }
}

static enum err nodes_count(const struct copying *c, uint32_t *out)
{
    SCOPED(backup_numbers_fini) struct backup_numbers nodes = {.at = NULL};
    for (uint32_t shard = 0; shard <= c->cfg->like->shards; shard++) {
        TRY(backup_numbers_add(&nodes, c->leaders[shard]));
    }
    backup_numbers_sort(&nodes);
    *out = 1;
    for (size_t i = 1; i < nodes.n; i++) {
        *out += nodes.at[i] != nodes.at[i - 1];
    }
    return OK;
}

enum err bases_copy(const struct backup_connection *l, struct bases *b, const struct bases_copy_config *cfg,
                    struct buf *why)
{
    SCOPED(copying_fini) struct copying c = {.bases = b, .cfg = cfg, .copied_lock = PTHREAD_MUTEX_INITIALIZER};
    uint32_t nodes;
    c.leaders = mem_calloc(SHARDS_MAX + 1, sizeof(*c.leaders));
    TRY_ALLOC(c.leaders);
    leaders_refresh(l, &c);
    TRY(nodes_count(&c, &nodes));
    c.per_node = nodes == 1 ? COPIES_ON_SOLE_NODE : 1;
    c.n_workers = u32_min(nodes * c.per_node, WORKERS_MAX);
    return backup_tasks_run(l, c.n_workers, c.n_workers, worker_run, &c, why);
}

/* --- bases in the bucket --- */

static enum err lacking_shards_list(struct bases *b, struct backup_numbers *out)
{
    enum err e = OK;
    pthread_mutex_lock(&b->lock);
    for (uint32_t shard = 0; shard <= b->shards && e == OK; shard++) {
        if (slot_lacks_base(&b->slots[shard])) {
            e = backup_numbers_add(out, shard);
        }
    }
    pthread_mutex_unlock(&b->lock);
    return e;
}

static enum err base_lost(void *ctx, const struct backup_entry *base)
{
    return backup_numbers_add(ctx, base->shard.v);
}

static enum err lost_find(const struct backup_set *bases, struct backup_numbers *out, struct buf *why)
{
    TRY(presence_check(&(struct presence){.set = bases, .lost = base_lost, .ctx = out}, why));
    backup_numbers_sort(out);
    return OK;
}

enum err bases_resume(struct bases *b, const struct backup_set *like, struct buf *why)
{
    SCOPED(backup_numbers_fini) struct backup_numbers lacking = {.at = NULL};
    SCOPED(backup_numbers_fini) struct backup_numbers lost = {.at = NULL};
    SCOPED(backup_set_fini) struct backup_set found = {.objects = like->objects};
    TRY(lacking_shards_list(b, &lacking));
    TRY(base_checkpoints_read(like, &lacking, &found, why));
    TRY(lost_find(&found, &lost, why));
    pthread_mutex_lock(&b->lock);
    for (const struct backup_entry *base = found.files; base < found.files + found.n; base++) {
        if (!backup_numbers_has(&lost, base->shard.v) && !b->slots[base->shard.v].has_base) {
            slot_fill(&b->slots[base->shard.v], base);
            b->slots[base->shard.v].is_present = true;
        }
    }
    pthread_mutex_unlock(&b->lock);
    return OK;
}

static enum err unverified_list(struct bases *b, struct backup_set *out)
{
    enum err e = OK;
    pthread_mutex_lock(&b->lock);
    for (const struct base_slot *slot = b->slots; slot <= b->slots + b->shards && e == OK; slot++) {
        if (slot->has_base && !slot->is_present) {
            e = backup_set_add(out, &slot->base);
        }
    }
    pthread_mutex_unlock(&b->lock);
    return e;
}

enum err bases_verify(struct bases *b, const struct backup_set *like, struct buf *why)
{
    SCOPED(backup_numbers_fini) struct backup_numbers lost = {.at = NULL};
    SCOPED(backup_set_fini) struct backup_set all = {.objects = like->objects};
    TRY(unverified_list(b, &all));
    TRY(lost_find(&all, &lost, why));
    pthread_mutex_lock(&b->lock);
    for (const struct backup_entry *base = all.files; base < all.files + all.n; base++) {
        struct base_slot *slot = &b->slots[base->shard.v];
        slot->is_present = !backup_numbers_has(&lost, base->shard.v);
        slot->has_base = slot->has_base && slot->is_present;
    }
    pthread_mutex_unlock(&b->lock);
    return OK;
}

enum err bases_give_up(struct bases *b, const struct backup_set *like, struct buf *why)
{
    for (uint32_t shard = 0; shard <= like->shards; shard++) {
        pthread_mutex_lock(&b->lock);
        const struct base_slot slot = b->slots[shard];
        const bool goes = slot.has_base && slot.need == BASE_FOR_CHAIN;
        b->slots[shard].has_base = slot.has_base && !goes;
        pthread_mutex_unlock(&b->lock);
        if (goes) {
            TRY(base_remove(&like->objects, slot.base.name, why));
        }
    }
    return OK;
}
