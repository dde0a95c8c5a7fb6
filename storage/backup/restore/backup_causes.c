#include "storage/backup/restore/backup_causes.h"

#include <pthread.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/offline/load.h"
#include "storage/apply/copy/cross_cause.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/backup_parallel.h"

#define RECORD_KEY_BYTES 32 /* table, account, table, bucket, request id, piece */
#define RECORD_ID_AT 14
#define ARRIVAL_KEY_BYTES 9 /* table, account */

struct step_seen {
    struct backup_move_step step;
    uint32_t shard;
    uint64_t index;
    bool before_full; /* last_full may have been taken after it */
};

/* Files are compared by their addresses, which are in the manifest's order. That order does not depend on clocks: a
 * complete log has all that happened before the full backups that precede it. */
struct search {
    const struct backup_input *in;
    struct backup_causes *out;
    const struct backup_entry *last_full; /* of those that end shortly before the time; NULL: none does */
    const struct backup_entry *counted;   /* the directory's next file. The shards were counted before it */
    uint32_t gap_shard;                   /* one whose span ends in a gap; 0: none does */
    struct buf steps;                     /* struct step_seen */
    struct buf unended; /* of those, by move: the first attempts of handoffs whose ends are in no log */
    /* The shard that is read, and its last complete file so far, which is NULL before a series without a beginning. */
    uint32_t shard;
    const struct backup_entry *complete;
    bool knows_arriving;            /* its full backup and all entries since have been read */
    struct backup_numbers arriving; /* the accounts that were on their way to it then, or have set out since */
};

static void search_fini(struct search *x)
{
    buf_fini(&x->steps);
    buf_fini(&x->unended);
    backup_numbers_fini(&x->arriving);
}

static bool is_long_before(const struct search *x, uint64_t ms)
{
    return u64_minus(x->in->until_ms, ms) > BACKUP_CLOCKS_MS;
}

static bool is_long_after(const struct search *x, uint64_t ms)
{
    return u64_minus(ms, x->in->until_ms) > BACKUP_CLOCKS_MS;
}

static enum err effect_add(struct search *x, uint32_t shard, uint64_t index, struct backup_cause cause)
{
    const struct backup_effect effect = {.shard = shard, .index = index, .cause = cause};
    if (cause.index == 0 || cause.shard > x->in->set->shards) {
        return OK;
    }
    return buf_append(&x->out->effects, &effect, sizeof(effect));
}

static enum err full_effect_add(struct search *x, struct backup_cause cause)
{
    return effect_add(x, x->last_full->shard.v, x->last_full->index, cause);
}

/* Whether last_full may have effects of what follows the complete file. The empty files with which an added shard
 * begins say only that it was not there when the shards were last counted. */
static bool is_before_full(const struct search *x)
{
    return x->last_full != NULL && (x->complete == NULL || x->complete <= x->last_full ||
                                    (x->complete->index == 1 && x->complete < x->counted));
}

/* arriving.n: it is not among them. */
static size_t arriving_find(const struct search *x, uint64_t account)
{
    size_t i = 0;
    while (i < x->arriving.n && x->arriving.at[i] != account) {
        i++;
    }
    return i;
}

static enum err arriving_set(struct search *x, uint64_t account, bool is_arriving)
{
    const size_t i = arriving_find(x, account);
    if (i == x->arriving.n && is_arriving) {
        return backup_numbers_add(&x->arriving, account);
    }
    if (i < x->arriving.n && !is_arriving) {
        x->arriving.at[i] = x->arriving.at[--x->arriving.n];
    }
    return OK;
}

/* --- logs --- */

/* The request with which an account arrives may come once more, much later. If the first lies in the full backup, the
 * second must not pass for it: the other shard would be cut before the move's end. */
static enum err step_record(struct search *x, const struct repl_entry *entry)
{
    struct step_seen seen = {.shard = x->shard, .index = entry->head.index, .before_full = is_before_full(x)};
    TRY(backup_entry_move_step(entry, &seen.step));
    if (seen.step.kind == BACKUP_MOVE_NONE ||
        (seen.step.kind == BACKUP_MOVE_ARRIVES && is_long_after(x, seen.step.entry_ms))) {
        return OK;
    }
    if (seen.step.kind == BACKUP_MOVE_ARRIVES && seen.step.account != 0 && x->knows_arriving &&
        arriving_find(x, seen.step.account) == x->arriving.n) {
        seen.index = x->out->spans[x->shard].least;
    }
    return buf_append(&x->steps, &seen, sizeof(seen));
}

static enum err entry_record(void *ctx, const struct repl_entry *entry)
{
    struct search *x = ctx;
    struct backup_span *span = &x->out->spans[x->shard];
    struct backup_cause cause;
    struct entry_head head;
    struct slice op;
    bool ends_promotion;
    span->most = entry->head.index;
    if (!backup_entry_command(entry, &head, &op)) {
        return OK;
    }
    TRY(backup_entry_opens(entry, &ends_promotion));
    if (ends_promotion) { /* Whatever the clocks say, no shard ends before its promotion does. */
        span->least = u64_max(span->least, entry->head.index);
    }
    if (head.method == METHOD_ARRIVE_BEGIN && x->knows_arriving) {
        TRY(arriving_set(x, head.account.v, true));
    }
    if (is_long_before(x, head.entry_ms)) {
        return OK;
    }
    if (head.entry_ms > x->in->until_ms) {
        span->by_time = u64_min(span->by_time, entry->head.index - 1);
    }
    TRY(backup_entry_cause(entry, &cause));
    TRY(effect_add(x, x->shard, entry->head.index, cause));
    return step_record(x, entry);
}

/* Damage beyond the time must not keep anybody from restoring to it. */
static enum err log_read(struct search *x, const struct backup_entry *log, bool is_needed, bool *out_damaged,
                         struct buf *why)
{
    const struct backup_visitor v = {.ctx = x, .entry = entry_record};
    const struct backup_span *span = &x->out->spans[x->shard];
    SCOPED_BUF(quiet, 8192);
    enum err e = backup_input_read_file(x->in, log, &v, &quiet);
    if (backup_error_is_outage(e) || (e != OK && is_needed && span->most <= span->by_time)) {
        TRY(buf_append_slice(why, buf_slice(&quiet)));
        return e;
    }
    *out_damaged = e != OK;
    return OK;
}

/* A log that was saved only up to some entry has the time of the file before it, but later entries. */
static bool is_complete(const struct search *x, const struct backup_entry *log)
{
    return x->complete == NULL || log->wall_ms > x->complete->wall_ms;
}

static bool has_read_enough(const struct search *x)
{
    return x->complete != NULL && is_long_after(x, x->complete->wall_ms);
}

static enum err gap_record(struct search *x)
{
    if (x->shard == 0) {
        return OK;
    }
    x->gap_shard = x->shard;
    x->out->spans[x->shard].ends_in_gap = true;
    if (is_before_full(x) && x->complete != x->last_full) {
        return full_effect_add(x, (struct backup_cause){x->shard, BACKUP_INDEX_UNKNOWN});
    }
    return OK;
}

/* The logs before a full backup beside the log show its effects, so that full backup itself is not read. */
static enum err logs_read(struct search *x, const struct backup_plan *plan, struct buf *why)
{
    const struct backup_entry **logs = plan->logs - plan->n_earlier;
    const size_t n = plan->n_earlier + plan->n_all;
    const struct backup_entry *last = n == 0 ? plan->full : logs[n - 1];
    bool damaged = false;
    size_t first = 0;
    x->complete = n == 0 ? plan->full : backup_set_before(x->in->set, logs[0]);
    for (size_t i = 0; i < n && is_long_before(x, logs[i]->wall_ms); i++) {
        if (is_complete(x, logs[i])) {
            x->complete = logs[i];
            x->knows_arriving = false;
            first = i + 1;
        }
    }
    x->out->spans[x->shard].most = x->complete != NULL ? x->complete->index : logs[0]->first - 1;
    for (size_t i = first; i < n && !damaged && !has_read_enough(x); i++) {
        TRY(log_read(x, logs[i], i < plan->n_earlier + plan->n_logs, &damaged, why));
        if (!damaged && is_complete(x, logs[i])) {
            x->complete = logs[i];
        }
    }
    if (damaged || (!has_read_enough(x) && last != backup_set_tip(x->in->set, last->shard))) {
        return gap_record(x);
    }
    return OK;
}

/* --- full backups --- */

/* The shard's receipts and its own dedupe records have the handoffs that it has taken lately. */
static enum err arrival_record(struct search *x, struct slice key)
{
    struct step_seen seen = {
        .step.kind = BACKUP_MOVE_ARRIVES, .shard = x->shard, .index = x->out->spans[x->shard].least};
    struct handoff_receipt_place receipt;
    if (handoff_receipt_key_decode(key, &receipt)) {
        seen.step.move = backup_handoff_move(receipt.from, receipt.index, receipt.slot);
    } else if (key.n == RECORD_KEY_BYTES && key.p[0] == SHARD_ACCOUNTS && get_be64(key.p + 1) == 0 &&
               key.p[9] == ACCOUNT_DEDUPE) {
        seen.step.move = get_le64(key.p + RECORD_ID_AT);
    } else {
        return OK;
    }
    return buf_append(&x->steps, &seen, sizeof(seen));
}

/* A cause that no file has is of a history that the cluster has lost, and no other time would have it. */
static enum err row_record(struct search *x, const struct load_row *row)
{
    struct backup_cause cause;
    if (row->letter != 'S') {
        return OK;
    }
    if (row->key.n == ARRIVAL_KEY_BYTES && row->key.p[0] == SHARD_ARRIVALS) {
        return arriving_set(x, get_be64(row->key.p + 1), !row->gone);
    }
    if (cross_cause_decode(row->key, row->value, &cause.shard, &cause.index) &&
        cause.index <= backup_set_index_max(x->in->set, (struct shard_id){cause.shard})) {
        return effect_add(x, x->shard, x->out->spans[x->shard].least, cause);
    }
    return arrival_record(x, row->key);
}

static enum err rows_record(void *ctx, struct slice rows)
{
    while (rows.n > 0) {
        struct load_row row;
        TRY(load_row_take(&rows, &row));
        TRY(row_record(ctx, &row));
    }
    return OK;
}

/* --- moves --- */

/* By move; its arrivals first, and in the order of the log. */
static int seen_compare(const void *a, const void *b)
{
    const struct step_seen *x = a;
    const struct step_seen *y = b;
    if (x->step.move != y->step.move) {
        return x->step.move > y->step.move ? 1 : -1;
    }
    if (x->step.kind != y->step.kind) {
        return (int)x->step.kind - (int)y->step.kind;
    }
    return (x->index > y->index) - (x->index < y->index);
}

/* Below LEVEL_ROLLING_BACKUPS, the end of an account's move does not name the destination. */
static enum err unseen_arrival_record(struct search *x, const struct step_seen *end)
{
    const uint32_t to = end->step.account != 0 && end->step.to == 0 ? x->gap_shard : end->step.to;
    if (to > x->in->set->shards || !x->out->spans[to].ends_in_gap) {
        return OK;
    }
    return effect_add(x, end->shard, end->index, (struct backup_cause){to, BACKUP_INDEX_UNKNOWN});
}

/* An attempt may arrive after its handoff has ended, so the end names the entry that took the mail. If an end of a
 * lower level does not, any attempt may have been the one. arrival: the last that may be meant; NULL: none was read. */
static enum err end_record(struct search *x, const struct step_seen *end, const struct step_seen *arrival)
{
    const struct backup_move_step *step = &end->step;
    if (step->taken != 0) {
        const bool lags = backup_numbers_has(&x->in->set->lagging, step->to);
        if (step->to > x->in->set->shards ||
            (step->taken > x->out->spans[step->to].most && (!lags || x->out->spans[step->to].ends_in_gap))) {
            return unseen_arrival_record(x, end);
        }
        return effect_add(x, end->shard, end->index, (struct backup_cause){step->to, step->taken});
    }
    if (step->refused) {
        return OK; /* the destination has stored nothing */
    }
    if (arrival == NULL) {
        return unseen_arrival_record(x, end);
    }
    return effect_add(x, end->shard, end->index, (struct backup_cause){arrival->shard, arrival->index});
}

/* steps: all of one move or handoff. If the logs lack its arrival, that may lie in a gap. If they lack its end, that
 * may lie in a full backup. An account arrives with the first try, but a handoff is tried until it is taken. No attempt
 * of a handoff that passes another one on may arrive without the entry that took that one, or it would come twice. */
static enum err move_record(struct search *x, const struct step_seen *steps, size_t n)
{
    const struct step_seen *end = steps;
    while (end < steps + n && end->step.kind == BACKUP_MOVE_ARRIVES) {
        end++;
    }
    if (end == steps) {
        return end_record(x, end, NULL);
    }
    const struct step_seen *arrival = steps->step.account != 0 ? steps : end - 1;
    if (end < steps + n) {
        TRY(effect_add(x, steps->shard, steps->index, (struct backup_cause){end->shard, end->step.made}));
        return end_record(x, end, arrival);
    }
    if (arrival->step.account == 0) {
        TRY(buf_append(&x->unended, steps, sizeof(*steps)));
        x->out->spans[steps->shard].has_unended = true;
    }
    if (arrival->before_full) {
        return full_effect_add(x, (struct backup_cause){arrival->shard, arrival->index});
    }
    return OK;
}

static int move_compare(const void *move, const void *seen)
{
    const uint64_t *x = move;
    const struct step_seen *y = seen;
    return (*x > y->step.move) - (*x < y->step.move);
}

/* Without its end, only its request id shows that a handoff was made by this delivery of another one. */
static enum err origin_record(struct search *x, const struct step_seen *origin)
{
    for (uint32_t to = 1; to <= x->in->set->shards; to++) {
        if (!x->out->spans[to].has_unended) {
            continue;
        }
        const uint64_t move = backup_handoff_move((struct shard_id){origin->shard}, origin->index, to);
        const struct step_seen *arrival =
            bsearch(&move, x->unended.base, x->unended.len / sizeof(*arrival), sizeof(*arrival), move_compare);
        if (arrival != NULL) {
            TRY(effect_add(x, arrival->shard, arrival->index, (struct backup_cause){origin->shard, origin->index}));
        }
    }
    return OK;
}

static enum err moves_record(struct search *x)
{
    struct step_seen *all = (struct step_seen *)(void *)x->steps.base;
    const size_t n = x->steps.len / sizeof(*all);
    if (n > 0) {
        qsort(all, n, sizeof(*all), seen_compare);
    }
    for (size_t first = 0, end = 1; first < n; end++) {
        if (end == n || all[end].step.move != all[first].step.move) {
            TRY(move_record(x, all + first, end - first));
            first = end;
        }
    }
    for (size_t i = 0; i < n; i++) {
        if (all[i].step.kind == BACKUP_MOVE_ARRIVES && all[i].step.account == 0 &&
            all[i].index > x->out->spans[all[i].shard].least) {
            TRY(origin_record(x, &all[i]));
        }
    }
    return OK;
}

/* --- the whole --- */

/* The directory's entries are the effects of none, and a shard that did not exist yet has a full backup without a time.
 */
static bool is_recent(const struct search *x, const struct backup_entry *full)
{
    return full->shard.v != 0 && full->wall_ms != 0 && !full->beside_log && !is_long_before(x, full->wall_ms);
}

static enum err shard_plan(struct search *x, struct buf *why)
{
    SCOPED(backup_plan_fini) struct backup_plan plan = {.logs = NULL};
    TRY(backup_set_plan(x->in->set, (struct shard_id){x->shard}, x->in->until_ms, &plan, why));
    const uint64_t end = plan.n_logs == 0 ? plan.full->index : plan.logs[plan.n_logs - 1]->index;
    x->out->spans[x->shard] = (struct backup_span){.least = plan.full->index, .by_time = end, .most = end};
    if (is_recent(x, plan.full) && (x->last_full == NULL || plan.full > x->last_full)) {
        x->last_full = plan.full;
    }
    return OK;
}

static enum err shard_read(struct search *x, struct buf *why)
{
    const struct backup_visitor v = {.ctx = x, .rows = rows_record};
    SCOPED(backup_plan_fini) struct backup_plan plan = {.logs = NULL};
    TRY(backup_set_plan(x->in->set, (struct shard_id){x->shard}, x->in->until_ms, &plan, why));
    x->knows_arriving = is_recent(x, plan.full) && plan.full->left_out == 0;
    if (is_recent(x, plan.full)) {
        TRY(backup_input_read_file(x->in, plan.full, &v, why));
    }
    return logs_read(x, &plan, why);
}

/* The shards are read on several threads, each with a search of its own. */
struct shared_search {
    struct search *all;
    const struct search start; /* The initial state that each thread copies. */
    pthread_mutex_t lock;      /* Protects the results that the threads add to `all`. */
};

static enum err findings_add(struct search *all, const struct search *shard)
{
    all->gap_shard = u32_max(all->gap_shard, shard->gap_shard);
    TRY(buf_append_slice(&all->steps, buf_slice(&shard->steps)));
    return buf_append_slice(&all->out->effects, buf_slice(&shard->out->effects));
}

static enum err shard_effects_search(void *user, size_t shard, struct buf *why)
{
    struct shared_search *shared = user;
    struct backup_causes found = {.spans = shared->start.out->spans, .effects.limit_bytes = SIZE_MAX / 2};
    SCOPED(search_fini) struct search x = shared->start;
    x.out = &found;
    x.shard = (uint32_t)shard;
    enum err e = shard_read(&x, why);
    pthread_mutex_lock(&shared->lock);
    if (e == OK) {
        e = findings_add(shared->all, &x);
    }
    pthread_mutex_unlock(&shared->lock);
    buf_fini(&found.effects);
    return e;
}

enum err backup_causes_read(const struct backup_input *in, struct backup_causes *out, struct buf *why)
{
    const uint32_t shards = in->set->shards;
    SCOPED(search_fini) struct search x = {.in = in, .out = out};
    buf_init(&x.steps, SIZE_MAX / 2);
    buf_init(&x.unended, SIZE_MAX / 2);
    buf_init(&out->effects, SIZE_MAX / 2);
    out->spans = mem_calloc(shards + 1, sizeof(*out->spans));
    TRY_ALLOC(out->spans);
    for (x.shard = 0; x.shard <= shards; x.shard++) {
        TRY(shard_plan(&x, why));
    }
    x.counted = x.last_full;
    while (x.counted != NULL && x.counted < in->set->files + in->set->n && x.counted->shard.v != 0) {
        x.counted++;
    }
    if (in->until_ms != BACKUP_NOW) {
        struct shared_search shared = {&x, x, PTHREAD_MUTEX_INITIALIZER};
        TRY(backup_parallel(in->set->objects.threads, (size_t)shards + 1, shard_effects_search, &shared, why));
    }
    return moves_record(&x);
}

void backup_causes_fini(struct backup_causes *c)
{
    mem_free(c->spans);
    buf_fini(&c->effects);
}
