#include "storage/backup/take/backup_take.h"

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "storage/backup/take/backup_pull.h"

#define ROUNDS_MAX 20
#define CATCH_UPS_MAX 4 /* each may cost a full backup of every shard whose log is too short */

struct taking {
    struct backup_run run;
    const struct backup_connection *connection;
    struct buf *why;
    uint64_t absent_ms;             /* until then the cluster had no more shards than the backup knew */
    struct backup_numbers left;     /* the accounts whose arrivals this round looks for */
    struct backup_numbers handoffs; /* and the steps of handoffs */
    bool checkpoint_failed;         /* the run is ending, so other threads try none; under the run's lock */
    enum err *gaps;                 /* by shard: why it needs a full backup; OK: it does not */
};

static const struct shard_id directory = {0};

static void taking_fini(struct taking *t)
{
    backup_numbers_fini(&t->left);
    backup_numbers_fini(&t->handoffs);
    backup_numbers_fini(&t->run.left);
    backup_numbers_fini(&t->run.handoffs);
    backup_numbers_fini(&t->run.known);
    backup_numbers_fini(&t->run.shown);
    backup_handoffs_free(t->run.unlogged);
    mem_free(t->run.causes);
    mem_free(t->gaps);
    pthread_mutex_destroy(&t->run.lock);
}

/* --- one shard --- */

static bool is_asked_for(const struct taking *t, struct shard_id shard)
{
    return t->run.cfg->wanted == NULL || t->run.cfg->wanted(t->run.cfg->ctx, shard);
}

static bool is_gap(enum err e)
{
    return backup_pull_is_gap(e) || e == BACKUP_GAP_RENEWED;
}

const char *backup_gap_text(enum err e)
{
    if (e == BACKUP_GAP_RENEWED) {
        return "the shard's last full backup omitted damaged rows, which are no longer damaged";
    }
    if (e == ERR_CORRUPT) {
        return "an entry of its log is damaged";
    }
    return e == ERR_STALE ? "its history has diverged from the backup's"
                          : "its log does not reach back to the last backup";
}

static enum err log_before_renewal(const struct backup_pull *p)
{
    const struct backup_take_config *cfg = p->run->cfg;
    const bool renews = cfg->renews != NULL && cfg->renews(cfg->ctx, p->shard);
    TRY(backup_pull_log(p));
    if (renews) {
        return BACKUP_GAP_RENEWED;
    }
    return OK;
}

/* e: what became of the log. */
static enum err full_after_gap(const struct backup_pull *p, enum err e)
{
    const struct backup_take_config *cfg = p->run->cfg;
    struct backup_entry tip;
    if (!is_gap(e)) {
        return e;
    }
    if (cfg->new_full != NULL && backup_pull_tip(p, &tip)) {
        cfg->new_full(cfg->ctx, p->shard, backup_gap_text(e));
    }
    return backup_pull_full(p);
}

static enum err step_first(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const struct backup_pull p = {.run = &t->run, .connection = l, .shard = shard, .why = why};
    if (!is_asked_for(t, shard)) {
        return OK;
    }
    t->gaps[shard.v] = log_before_renewal(&p);
    if (is_gap(t->gaps[shard.v])) {
        return OK;
    }
    return t->gaps[shard.v];
}

static enum err step_full(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const struct backup_pull p = {.run = &t->run, .connection = l, .shard = shard, .why = why};
    return full_after_gap(&p, t->gaps[shard.v]);
}

static enum err step_first_full(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const struct backup_take_config *cfg = t->run.cfg;
    TRY(step_full(l, shard, user, why));
    if (cfg->incremental || cfg->checkpoint == NULL) {
        return OK;
    }
    enum err e = OK;
    pthread_mutex_lock(&t->run.lock);
    if (!t->checkpoint_failed) {
        e = cfg->checkpoint(cfg->ctx, why);
        t->checkpoint_failed = e != OK;
    }
    pthread_mutex_unlock(&t->run.lock);
    return e;
}

/* e: what became of the log. Whether a gap needs a new full backup is decided later. */
static enum err gap_record(const struct backup_pull *p, enum err e)
{
    struct backup_entry tip;
    if (!is_gap(e)) {
        return e;
    }
    if (backup_pull_tip(p, &tip)) {
        backup_handoffs_gap(p->run->unlogged, p->shard);
    }
    return OK;
}

static enum err step_behind_full(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const struct backup_pull p = {.run = &t->run, .connection = l, .shard = shard, .why = why};
    return gap_record(&p, backup_pull_log(&p));
}

static bool is_due(struct taking *t, struct shard_id shard)
{
    const struct backup_pull p = {.run = &t->run, .shard = shard};
    struct backup_entry tip;
    return backup_handoffs_is_due(t->run.unlogged, shard) && backup_pull_tip(&p, &tip);
}

static enum err step_due_log(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const struct backup_pull p = {.run = &t->run, .connection = l, .shard = shard, .why = why};
    const enum err e = is_due(t, shard) ? backup_pull_log(&p) : OK;
    TRY(gap_record(&p, e));
    t->gaps[shard.v] = is_due(t, shard) ? e : OK;
    return OK;
}

static enum err step_added(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const struct backup_pull p = {.run = &t->run, .connection = l, .shard = shard, .why = why};
    TRY(backup_pull_absence(&p, t->absent_ms));
    return full_after_gap(&p, backup_pull_log(&p));
}

static enum err step_arrivals(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const struct backup_pull p = {.run = &t->run, .connection = l, .shard = shard, .why = why};
    struct backup_entry tip;
    if (!backup_pull_tip(&p, &tip)) {
        return OK;
    }
    return full_after_gap(&p, backup_pull_arrivals(&p, &t->left));
}

static enum err step_handoffs(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const struct backup_pull p = {.run = &t->run, .connection = l, .shard = shard, .why = why};
    return gap_record(&p, backup_pull_handoffs(&p, &t->handoffs));
}

static enum err step_causes(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const struct backup_pull p = {.run = &t->run, .connection = l, .shard = shard, .why = why};
    pthread_mutex_lock(&t->run.lock);
    const uint64_t index = t->run.causes[shard.v];
    t->run.causes[shard.v] = 0;
    pthread_mutex_unlock(&t->run.lock);
    return full_after_gap(&p, backup_pull_until(&p, index));
}

/* Forwarding rows stay for good, and few are ever used. Without an answer the doubt remains. */
static enum err step_passed_on(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct taking *t = user;
    const Pb__ReadHandoffsEnded question = PB__READ_HANDOFFS_ENDED__INIT;
    const Pb__ReadHandoffsEndedResult *answer = NULL;
    (void)why;
    if (t->run.cfg->level >= LEVEL_HANDOFF_RECEIPTS && backup_handoffs_may_have_passed_on(t->run.unlogged, shard) &&
        l->call(l, shard, rpc_handoffs_ended(&question, &answer), NULL) == OK) {
        backup_handoffs_last_passed_on(t->run.unlogged, shard, answer->last_passed_on);
    }
    return OK;
}

/* --- rounds --- */

/* A stream has one file after the other. */
static enum err shards_step(struct taking *t, uint32_t first, backup_step step)
{
    const struct backup_take_config *cfg = t->run.cfg;
    if (cfg->dir == NULL) {
        return backup_each_in_order(t->connection, first, cfg->set->shards, step, t, t->why);
    }
    return t->connection->each(t->connection, first, cfg->set->shards, step, t, t->why);
}

/* No log is read beside a full backup, so a log that follows a full backup in the manifest has all that happened before
 * it. */
static enum err shards_take(struct taking *t, uint32_t first)
{
    TRY(shards_step(t, first, step_first));
    return shards_step(t, first, step_first_full);
}

/* A backup of some shards without the directory is no cluster's, and gets only what was asked for. */
static bool has_directory(const struct taking *t)
{
    return is_asked_for(t, directory) || backup_set_tip(t->run.cfg->set, directory) != NULL;
}

static enum err added_take(struct taking *t, bool *out_any)
{
    struct backup_set *set = t->run.cfg->set;
    const uint32_t known = set->shards;
    uint32_t shards;
    TRY(t->connection->shards(t->connection, &shards));
    *out_any = shards > known;
    if (!*out_any) {
        return OK;
    }
    set->shards = shards;
    if (!has_directory(t)) {
        return shards_take(t, known + 1);
    }
    return shards_step(t, known + 1, step_added);
}

/* What the files so far show is what the next round looks for. */
static enum err departures_take(struct taking *t)
{
    struct backup_run *r = &t->run;
    backup_numbers_fini(&t->left);
    t->left = r->left;
    r->left = (struct backup_numbers){.at = NULL};
    backup_numbers_sort(&t->left);
    while (r->shown.n > 0) {
        TRY(backup_numbers_add(&r->known, r->shown.at[--r->shown.n]));
    }
    backup_numbers_sort(&r->known);
    return OK;
}

static enum err arrivals_take(struct taking *t)
{
    if (t->left.n == 0) {
        return OK;
    }
    return shards_step(t, 1, step_arrivals);
}

/* What is saved for one handoff may have steps of earlier ones. */
static enum err handoffs_take(struct taking *t)
{
    for (int round = 0; round < ROUNDS_MAX && t->run.handoffs.n > 0; round++) {
        backup_numbers_fini(&t->handoffs);
        t->handoffs = t->run.handoffs;
        t->run.handoffs = (struct backup_numbers){.at = NULL};
        backup_numbers_sort(&t->handoffs);
        TRY(shards_step(t, 1, step_handoffs));
    }
    return OK;
}

/* Whether the new files have a step of a cross copy, or an arrival, whose cause is not saved yet. */
static bool causes_are_missing(const struct taking *t)
{
    for (struct shard_id shard = {1}; shard.v <= t->run.cfg->set->shards; shard.v++) {
        const struct backup_entry *tip = t->run.causes[shard.v] == 0 ? NULL : backup_set_tip(t->run.cfg->set, shard);
        if (tip != NULL && tip->index < t->run.causes[shard.v]) {
            return true;
        }
    }
    return false;
}

/* Goes on until every account and handoff that has left a saved shard has arrived in one, and every step of a cross
 * copy has its cause. The directory comes last: it then knows every account, and a level that is at least that of all
 * rows and entries. */
static enum err rounds_close(struct taking *t)
{
    const struct backup_pull p = {.run = &t->run, .connection = t->connection, .shard = directory, .why = t->why};
    bool directory_due = has_directory(t);
    for (int round = 0; round < ROUNDS_MAX; round++) {
        bool added;
        directory_due = directory_due || (t->run.handoffs.n > 0 && has_directory(t));
        TRY(handoffs_take(t));
        TRY(departures_take(t));
        TRY(added_take(t, &added));
        if (added || t->left.n > 0) {
            directory_due = has_directory(t);
            TRY(arrivals_take(t));
        } else if (t->run.handoffs.n > 0 || causes_are_missing(t)) {
            directory_due = has_directory(t);
            TRY(shards_step(t, 1, step_causes));
        } else if (directory_due) {
            directory_due = false;
            TRY(full_after_gap(&p, log_before_renewal(&p)));
        } else {
            return OK;
        }
    }
    return EXPLAIN(t->why, ERR_STALE,
                   "no consistent backup after %d rounds: the backup could not keep up with account moves and mail "
                   "deliveries between shards. Try again when fewer accounts are moving. On a single node, you can "
                   "instead raise storage.sole_log, so that the replication log holds more changes",
                   ROUNDS_MAX);
}

static bool any_is_due(struct taking *t)
{
    for (struct shard_id shard = {1}; shard.v <= t->run.cfg->set->shards; shard.v++) {
        if (is_due(t, shard)) {
            return true;
        }
    }
    return false;
}

/* Whether the run saves every shard of the backup up to the present. */
static bool is_whole(const struct taking *t)
{
    for (struct shard_id shard = {1}; shard.v <= t->run.cfg->set->shards; shard.v++) {
        if (!is_asked_for(t, shard) && backup_set_tip(t->run.cfg->set, shard) != NULL) {
            return false;
        }
    }
    return true;
}

/* A whole run has all that an earlier one may lack. So where the logs are pinned, a second one follows instead of the
 * warnings. */
static void doubts_tell(struct taking *t, bool *out_again)
{
    const struct backup_take_config *cfg = t->run.cfg;
    const bool whole = is_whole(t);
    uint64_t latest_ms = 0;
    for (struct shard_id shard = {1}; shard.v <= cfg->set->shards; shard.v++) {
        const struct backup_entry *tip = backup_set_tip(cfg->set, shard);
        latest_ms = u64_max(latest_ms, tip == NULL ? 0 : tip->wall_ms);
    }
    if (whole) {
        cfg->set->unsure = false;
        cfg->set->lagging.n = 0;
    }
    for (struct shard_id shard = {1}; shard.v <= cfg->set->shards; shard.v++) {
        const char *reason = backup_handoffs_doubt(t->run.unlogged, shard, latest_ms);
        if (reason == NULL) {
            continue;
        }
        cfg->set->unsure = true;
        *out_again = whole && cfg->logs_pinned;
        if (!*out_again && cfg->unsure != NULL) {
            cfg->unsure(cfg->ctx, shard, reason);
        }
    }
}

/* Saves the shards again that may lack a step of a handoff which no log shows. */
static enum err shards_catch_up(struct taking *t)
{
    for (int i = 0; i < CATCH_UPS_MAX && any_is_due(t); i++) {
        TRY(shards_step(t, 1, step_due_log));
        TRY(shards_step(t, 1, step_full));
        TRY(rounds_close(t));
    }
    return OK;
}

static void times_find(struct taking *t)
{
    const struct backup_set *set = t->run.cfg->set;
    const struct backup_entry *tip = backup_set_tip(set, directory);
    const uint64_t oldest_ms = u64_min(t->run.cfg->wall_ms, backup_set_reach_ms(set));
    if (tip != NULL) {
        t->absent_ms = tip->wall_ms;
    }
    t->run.recent_ms = u64_minus(oldest_ms, BACKUP_CLOCKS_MS);
}

/* The logs behind the full backups let all shards end at nearly the same time. */
static enum err run_take(const struct backup_connection *l, const struct backup_take_config *cfg,
                         struct backup_taken *io, bool *out_again, struct buf *why)
{
    SCOPED(taking_fini) struct taking t = {.run = {.cfg = cfg, .taken = *io}, .connection = l, .why = why};
    pthread_mutex_init(&t.run.lock, NULL);
    if (!backup_set_is_encrypted(cfg->set) && cfg->set->n + cfg->set->shards >= BACKUP_FILES_MAX) {
        return EXPLAIN(why, ERR_LIMIT, "%s: a backup can have at most %d files: begin a new backup", cfg->dir,
                       BACKUP_FILES_MAX);
    }
    t.run.causes = mem_calloc(SHARDS_MAX + 1, sizeof(*t.run.causes));
    t.gaps = mem_calloc(SHARDS_MAX + 1, sizeof(*t.gaps));
    t.run.unlogged = backup_handoffs_new(cfg->set);
    if (t.run.causes == NULL || t.gaps == NULL || t.run.unlogged == NULL) {
        return ERR_NOMEM;
    }
    if (cfg->dir != NULL) { /* a stream cannot be read again */
        t.run.n_earlier = cfg->set->n;
    }
    times_find(&t);
    TRY(shards_take(&t, cfg->incremental ? 1 : 0));
    if (!cfg->incremental || t.run.taken.full_backups > io->full_backups) {
        TRY(shards_step(&t, 1, step_behind_full));
    }
    TRY(rounds_close(&t));
    if (has_directory(&t)) {
        TRY(shards_catch_up(&t));
        TRY(backup_each_in_order(l, 1, cfg->set->shards, step_passed_on, &t, why));
        doubts_tell(&t, out_again);
    }
    *io = t.run.taken;
    return OK;
}

enum err backup_take(const struct backup_connection *l, const struct backup_take_config *cfg, struct backup_taken *out,
                     struct buf *why)
{
    struct backup_take_config second = *cfg;
    struct backup_taken taken = {.full_backups = 0};
    bool again = false;
    TRY(run_take(l, cfg, &taken, &again, why));
    if (again) {
        second.incremental = true;
        second.logs_pinned = false;
        TRY(run_take(l, &second, &taken, &again, why));
    }
    *out = taken;
    return OK;
}
