#include "storage/node/scrub/scrub.h"

#include <sys/resource.h>
#include <unistd.h>

#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/volume_health.h"
#include "storage/apply/scrub_row.h"
#include "storage/node/local/node_config.h"
#include "storage/node/local/node_dir.h"

#define TICK_MS 1000
#define SAVE_MS 10000 /* of the position; a node may have thousands of small replicas */
#define WARN_MS (24 * 3600 * 1000)
#define LOCKED_MS 2
#define STALL_MS 60000
#define STEPS_PER_S 64
#define STEP_BYTES_MAX (256 * 1024)
#define NICE 10
#define SPREAD_SHARE 8 /* the nodes' intervals differ by up to this share */

METRIC_GAUGE(metric_age, "pillarbox_scrub_age_seconds",
             "Time since the last complete scrub pass, or since the node's first start if there has been none.");
METRIC_GAUGE(metric_interval, "pillarbox_scrub_interval_seconds",
             "Time between scrub passes (storage.scrub_interval). 0 means that passes are only started manually.");
METRIC_GAUGE(metric_pass, "pillarbox_scrub_pass_bytes",
             "Bytes read so far by the current scrub pass. 0 if no pass is running.");
METRIC_GAUGE(metric_rate, "pillarbox_scrub_rate_bytes",
             "Maximum number of bytes per second that the scrub reads during a pass.");

struct scrub {
    const struct node_common *node;
    uint64_t configured_bytes_per_s; /* 0: the rate is derived */
    uint64_t configured_interval_ms;
    uint64_t interval_ms; /* this node's; 0: passes are begun by hand */
    struct shard_check *check;
    struct job job;

    pthread_mutex_t lock;
    struct scrub_state state;
    uint64_t replica_bytes;         /* that the pass has read of state.shard, */
    uint64_t replica_found;         /* and found there */
    struct scrub_position position; /* in state.shard: where the pass would continue after a restart */
    uint64_t orders;                /* passes that were begun or given up */
    uint64_t save_ms;               /* monotonic: when the file is due. UINT64_MAX: it is up to date */
    bool was_damaged[SHARDS_MAX + 1];

    /* The thread's: */
    uint64_t tick_ms;
    struct scrub_rate rate;
    struct scrub_pace pace;
    uint64_t warn_ms;             /* monotonic: a rate that is too low is not logged again before this time */
    bool unsaved;                 /* which has been logged */
    bool damaged[SHARDS_MAX + 1]; /* as in the file */
};

static uint64_t scrub_wall_ms(const struct scrub *s)
{
    return clock_wall_ms(s->node->clock);
}

/* --- passes --- */

/* With the lock held, as for the next two. started_ms 0: none is under way from now on. */
static void pass_replace(struct scrub *s, uint64_t started_ms)
{
    s->state.pass = (struct scrub_pass){.started_ms = started_ms};
    s->state.shard.v = 0;
    s->state.skipped = false;
    s->replica_bytes = s->replica_found = s->position.key_n = 0;
    s->orders++;
    s->save_ms = 0;
}

static uint64_t next_pass_ms(const struct scrub *s)
{
    if (s->interval_ms == 0) {
        return 0;
    }
    return s->state.since_ms + s->interval_ms;
}

static void pass_advance(struct scrub *s)
{
    struct scrub_state *state = &s->state;
    state->pass.bytes += s->replica_bytes;
    state->pass.found += s->replica_found;
    s->replica_bytes = s->replica_found = s->position.key_n = 0;
    s->save_ms = u64_min(s->save_ms, clock_mono_ms(s->node->clock) + SAVE_MS);
    if (++state->shard.v < node_n_shards(s->node)) {
        return;
    }
    state->last = state->pass;
    state->last.ended_ms = scrub_wall_ms(s);
    state->since_ms = state->last.started_ms;
    if (!state->skipped) {
        state->complete_ms = state->last.ended_ms;
    }
    pass_replace(s, 0);
    log_info("scrub.done", "the scrub has finished checking all replicas of this node",
             LOG_U64("bytes", state->last.bytes), LOG_U64("found", state->last.found),
             LOG_U64("took_s", u64_minus(state->last.ended_ms, state->last.started_ms) / 1000));
}

void scrub_pass_begin(struct scrub *s)
{
    pthread_mutex_lock(&s->lock);
    pass_replace(s, scrub_wall_ms(s));
    pthread_mutex_unlock(&s->lock);
    log_info("scrub.begun", "the scrub has started checking all replicas of this node");
    job_wake(&s->job);
}

void scrub_pass_abort(struct scrub *s)
{
    pthread_mutex_lock(&s->lock);
    if (s->state.pass.started_ms != 0) {
        s->state.since_ms = scrub_wall_ms(s);
        pass_replace(s, 0);
    }
    pthread_mutex_unlock(&s->lock);
    job_wake(&s->job);
}

struct scrub_state scrub_state(struct scrub *s, uint64_t *out_next_ms)
{
    pthread_mutex_lock(&s->lock);
    s->state.since_ms = u64_min(s->state.since_ms, scrub_wall_ms(s)); /* the clock may have been set back */
    struct scrub_state state = s->state;
    state.pass.bytes += s->replica_bytes;
    state.pass.found += s->replica_found;
    *out_next_ms = next_pass_ms(s);
    pthread_mutex_unlock(&s->lock);
    return state;
}

struct scrub_rate scrub_rate(const struct scrub *s)
{
    struct kv_stat stat;
    kv_stat(s->node->kv, &stat);
    return scrub_rate_of(s->configured_bytes_per_s, s->configured_interval_ms, stat.used_bytes);
}

struct shard_check *scrub_shard_check(const struct scrub *s)
{
    return s->check;
}

bool scrub_was_damaged(struct scrub *s, struct shard_id shard)
{
    return __atomic_load_n(&s->was_damaged[shard.v], __ATOMIC_ACQUIRE);
}

/* --- the file --- */

static enum err file_load(struct scrub *s)
{
    SCOPED_BUF(text, SCRUB_FILE_BYTES_MAX);
    TRY(node_dir_scrub_get(s->node->data_dir, &text));
    return scrub_file_decode(buf_slice(&text), &s->state, s->was_damaged);
}

/* Without a usable position, the pass reads its replica from the beginning. */
static void position_load(struct scrub *s)
{
    struct scrub_position position;
    SCOPED_BUF(text, SCRUB_FILE_BYTES_MAX);
    if (node_dir_scrub_position_get(s->node->data_dir, &text) == OK &&
        scrub_position_decode(buf_slice(&text), &position) == OK && position.started_ms == s->state.pass.started_ms &&
        position.shard.v == s->state.shard.v) {
        s->position = position;
        s->replica_bytes = position.bytes;
        s->replica_found = position.found;
    }
}

/* The position comes last, so that it never passes damage which `node.scrub` does not list yet. */
static enum err file_save(const struct scrub *s, const struct scrub_state *state, const struct scrub_position *position)
{
    SCOPED_BUF(text, SCRUB_FILE_BYTES_MAX);
    TRY(scrub_file_encode(state, s->damaged, &text));
    TRY(node_dir_scrub_put(s->node->data_dir, buf_slice(&text)));
    if (position->key_n == 0) {
        return OK;
    }
    buf_reset(&text);
    TRY(scrub_position_encode(position, &text));
    return node_dir_scrub_position_put(s->node->data_dir, buf_slice(&text));
}

/* Returns whether the set of damaged replicas has changed. */
static bool damaged_update(struct scrub *s)
{
    bool changed = false;
    for (struct shard_id shard = {0}; shard.v < node_n_shards(s->node); shard.v++) {
        const enum volume_replica_health health = volume_replica_health(s->node->volume, shard);
        const bool undecided = s->damaged[shard.v] && health == VOLUME_REPLICA_REPAIRING;
        const bool damaged = health == VOLUME_REPLICA_DAMAGED || undecided || scrub_was_damaged(s, shard);
        changed = changed || damaged != s->damaged[shard.v];
        s->damaged[shard.v] = damaged;
    }
    return changed;
}

/* Writes the file if it is due by that time, or if the damage has changed. */
static void file_update(struct scrub *s, uint64_t by_ms)
{
    const bool changed = damaged_update(s);
    pthread_mutex_lock(&s->lock);
    const struct scrub_state state = s->state;
    const struct scrub_position position = s->position;
    const bool due = changed || s->unsaved || s->save_ms < by_ms;
    if (due) {
        s->save_ms = UINT64_MAX;
    }
    pthread_mutex_unlock(&s->lock);
    if (!due) {
        return;
    }
    enum err e = file_save(s, &state, &position);
    if (e != OK && !s->unsaved) {
        log_warn(
            "scrub.file",
            "the file node.scrub, which records the scrub's progress, could not be written; the write will be retried",
            LOG_ERR(e));
    }
    s->unsaved = e != OK;
}

/* --- the thread --- */

static void rate_update(struct scrub *s, uint64_t now_ms)
{
    s->rate = scrub_rate(s);
    metric_set(&metric_rate, (int64_t)s->rate.bytes_per_s);
    if (s->rate.needed_bytes_per_s != 0 && now_ms >= s->warn_ms) {
        s->warn_ms = now_ms + WARN_MS;
        log_warn("scrub.too_slow",
                 "the scrub cannot read this store within storage.scrub_interval; raise storage.scrub_rate or the "
                 "interval",
                 LOG_U64("bytes_per_s", s->rate.bytes_per_s),
                 LOG_U64("needed_bytes_per_s", s->rate.needed_bytes_per_s));
    }
}

static void tick_if_due(struct scrub *s)
{
    const uint64_t now_ms = clock_mono_ms(s->node->clock);
    uint64_t next_ms;
    if (now_ms < s->tick_ms) {
        return;
    }
    s->tick_ms = now_ms + TICK_MS;
    const struct scrub_state state = scrub_state(s, &next_ms);
    metric_set(&metric_age, (int64_t)(u64_minus(scrub_wall_ms(s), state.complete_ms) / 1000));
    metric_set(&metric_pass, (int64_t)state.pass.bytes);
    rate_update(s, now_ms);
    file_update(s, now_ms);
    if (state.pass.started_ms == 0 && next_ms != 0 && scrub_wall_ms(s) >= next_ms) {
        scrub_pass_begin(s);
    }
}

/* One step, and the rest that follows it. Errors: the replica cannot be read any further. */
static enum err replica_step(struct scrub *s, struct volume_scrub *replica)
{
    const uint64_t before = replica->bytes;
    const uint64_t bytes_per_s = s->rate.bytes_per_s;
    enum err e = volume_scrub_step(s->node->volume, replica, u64_min(bytes_per_s / STEPS_PER_S, STEP_BYTES_MAX));
    if (e == ERR_NOTFOUND || e == ERR_CORRUPT || e == ERR_TIMEOUT) {
        return e;
    }
    uint64_t rest_ms = scrub_pace_rest_ms(&s->pace, u64_minus(replica->bytes, before), bytes_per_s, clock_perf_us());
    if (e != OK) {
        rest_ms = u64_max(rest_ms, e == ERR_LOCKED ? LOCKED_MS : TICK_MS);
    }
    tick_if_due(s);
    return job_sleep(&s->job, rest_ms);
}

static struct volume_scrub replica_begin(struct shard_id shard)
{
    return (struct volume_scrub){
        .shard = shard, .state_row = storage_scrub_row, .state_body = storage_scrub_body, .stall_ms_max = STALL_MS};
}

static void scrub_failure_log(const struct volume_scrub *replica, enum err e)
{
    if (e == ERR_CORRUPT) {
        log_error("scrub.failed", "the store's structure is damaged, so a replica cannot be read to its end",
                  LOG_U64("shard", replica->shard.v));
    } else if (e == ERR_TIMEOUT) {
        log_warn("scrub.stalled", "the scrub has made no progress for a minute, and skips the rest of a replica",
                 LOG_U64("shard", replica->shard.v), LOG_STR("step", replica->walked ? "sum" : "read"),
                 LOG_ERR(replica->obstacle));
    }
}

/* With the lock held. A restart forgets damage whose repair is under way, so the position does not pass it. */
static void position_advance(struct scrub *s, const struct volume_scrub *replica)
{
    const struct slice key = volume_scrub_position(replica);
    if (key.n == 0 || volume_has_new_damage(s->node->volume) ||
        volume_replica_health(s->node->volume, replica->shard) == VOLUME_REPLICA_REPAIRING) {
        return;
    }
    s->position = (struct scrub_position){.started_ms = s->state.pass.started_ms,
                                          .shard = replica->shard,
                                          .bytes = replica->bytes,
                                          .found = replica->damaged,
                                          .key_n = key.n};
    memcpy(s->position.key, key.p, key.n);
    s->save_ms = u64_min(s->save_ms, clock_mono_ms(s->node->clock) + SAVE_MS);
}

/* Reads the pass's next replica. False: no pass is under way. */
static bool pass_run(struct scrub *s)
{
    enum err e = OK;
    pthread_mutex_lock(&s->lock);
    const bool runs = s->state.pass.started_ms != 0;
    const uint64_t orders = s->orders;
    struct volume_scrub replica = replica_begin(s->state.shard);
    if (s->position.key_n > 0) {
        volume_scrub_resume(&replica, slice_make(s->position.key, s->position.key_n), s->position.bytes);
        replica.damaged = s->position.found;
    }
    while (runs && orders == s->orders && e == OK && !replica.done) {
        s->replica_bytes = replica.bytes;
        s->replica_found = replica.damaged;
        position_advance(s, &replica);
        pthread_mutex_unlock(&s->lock);
        e = replica_step(s, &replica);
        pthread_mutex_lock(&s->lock);
    }
    if (runs && orders == s->orders && e != ERR_SHUTDOWN) {
        s->replica_bytes = replica.bytes;
        const bool skipped = e == ERR_CORRUPT || e == ERR_TIMEOUT;
        s->replica_found = replica.damaged + (replica.differs || skipped);
        s->state.skipped = s->state.skipped || skipped;
        pass_advance(s);
    }
    pthread_mutex_unlock(&s->lock);
    scrub_failure_log(&replica, e);
    return runs;
}

static enum err replica_read_again(struct scrub *s, struct volume_scrub *replica)
{
    while (!replica->done) {
        TRY(replica_step(s, replica));
    }
    return OK;
}

static void damaged_read_again(struct scrub *s)
{
    for (struct shard_id shard = {0}; shard.v <= SHARDS_MAX; shard.v++) {
        if (!scrub_was_damaged(s, shard)) {
            continue;
        }
        struct volume_scrub replica = replica_begin(shard);
        enum err e = replica_read_again(s, &replica);
        if (e == ERR_SHUTDOWN) {
            return;
        }
        scrub_failure_log(&replica, e);
        __atomic_store_n(&s->was_damaged[shard.v], false, __ATOMIC_RELEASE);
    }
}

static void scrub_thread_run(void *arg)
{
    struct scrub *s = arg;
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), getpriority(PRIO_PROCESS, 0) + NICE); /* this thread's alone */
    rate_update(s, clock_mono_ms(s->node->clock));
    damaged_read_again(s);
    do {
        tick_if_due(s);
    } while (job_sleep(&s->job, pass_run(s) ? 0 : TICK_MS) == OK);
    file_update(s, UINT64_MAX);
}

/* --- life --- */

/* Each node's interval is a little shorter than the setting, by another amount. So passes that began together drift
 * apart. The multiplier is the golden ratio's fraction of 1024, which spreads consecutive ids evenly. */
static uint64_t own_interval_ms(struct node_id self, uint64_t interval_ms)
{
    return interval_ms - interval_ms / SPREAD_SHARE * ((self.v - 1) * 633 % 1024) / 1024;
}

enum err scrub_new(const struct node_common *n, const struct node_config *cfg, struct scrub **out)
{
    struct scrub *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    enum err e = shard_check_new(n, &s->check);
    if (e != OK) {
        mem_free(s);
        return e;
    }
    s->node = n;
    s->configured_bytes_per_s = cfg->scrub_bytes_per_s;
    s->configured_interval_ms = cfg->scrub_interval_ms;
    s->interval_ms = own_interval_ms(n->self, cfg->scrub_interval_ms);
    s->state.complete_ms = s->state.since_ms = scrub_wall_ms(s);
    pthread_mutex_init(&s->lock, NULL);
    e = file_load(s);
    if (e == OK) {
        position_load(s);
        s->save_ms = UINT64_MAX;
    } else if (e != ERR_NOTFOUND) {
        log_warn(
            "scrub.file",
            "the file node.scrub, which records the scrub's progress, cannot be used, so a new scrub pass starts now",
            LOG_ERR(e));
        pass_replace(s, scrub_wall_ms(s));
    }
    memcpy(s->damaged, s->was_damaged, sizeof(s->damaged));
    metric_set(&metric_interval, (int64_t)(cfg->scrub_interval_ms / 1000));
    *out = s;
    return OK;
}

enum err scrub_start(struct scrub *s)
{
    TRY(shard_check_start(s->check));
    return job_start(&s->job, "pb-scrub", scrub_thread_run, s);
}

void scrub_stop(struct scrub *s)
{
    if (s != NULL) {
        shard_check_stop(s->check);
        job_stop(&s->job);
    }
}

void scrub_free(struct scrub *s)
{
    if (s != NULL) {
        shard_check_free(s->check);
        pthread_mutex_destroy(&s->lock);
        mem_free(s);
    }
}
