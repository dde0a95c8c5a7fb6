#include "storage/backup/take/backup_pull.h"

#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/schema/backup_read.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "replication/offline/load.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/copy/cross_cause.h"
#include "storage/apply/backup_entries.h"
#include "storage/backup/backup_rows.h"
#include "storage/backup/take/backup_history.h"
#include "storage/backup/take/backup_output.h"
#include "storage/backup/take/backup_walk.h"
#include "storage/mailbox/row.h"

#define ATTEMPTS 5
#define ACCOUNT_KEY_BYTES 10 /* table, account, table */
#define PURGE_KEY_BYTES 13   /* table, account, mailbox */

bool backup_pull_tip(const struct backup_pull *p, struct backup_entry *out)
{
    pthread_mutex_lock(&p->run->lock);
    const struct backup_entry *tip = backup_set_tip(p->run->cfg->set, p->shard);
    if (tip != NULL) {
        *out = *tip;
    }
    pthread_mutex_unlock(&p->run->lock);
    return tip != NULL;
}

static enum err record_locked(struct backup_run *r, struct backup_numbers *set, uint64_t number)
{
    pthread_mutex_lock(&r->lock);
    enum err e = backup_numbers_add(set, number);
    pthread_mutex_unlock(&r->lock);
    return e;
}

static void cause_record(struct backup_run *r, struct backup_cause cause)
{
    if (cause.index != 0) {
        pthread_mutex_lock(&r->lock);
        r->causes[cause.shard] = u64_max(r->causes[cause.shard], cause.index);
        pthread_mutex_unlock(&r->lock);
    }
}

/* --- a full backup --- */

/* A full backup shows a departure by the row that an account leaves behind. That has the time at which the account's
 * purge ended; until then the account is in the queue of purges. */
struct full_pull {
    struct backup_output out;
    struct backup_numbers moved;
    struct backup_numbers purging; /* accounts, each followed by the time */
    struct backup_full_handoffs handoffs;
};

static void full_pull_fini(struct full_pull *b)
{
    backup_output_drop(&b->out);
    backup_numbers_fini(&b->moved);
    backup_numbers_fini(&b->purging);
    backup_full_handoffs_fini(&b->handoffs);
}

/* A shard that is copied again shows the same departure again, which must not count twice. */
static enum err departure_record(const struct backup_pull *p, uint64_t account, uint64_t when_ms)
{
    struct backup_run *r = p->run;
    const uint64_t what[] = {p->shard.v, account, when_ms};
    const uint64_t number = hash_stable(what, sizeof(what));
    if (backup_numbers_has(&r->known, number)) {
        return OK;
    }
    TRY(record_locked(r, &r->shown, number));
    return record_locked(r, &r->left, account);
}

static enum err row_check(struct full_pull *b, const struct load_row *row)
{
    struct account_row account;
    struct backup_cause cause;
    const uint8_t *key = row->key.p;
    if (row->letter != 'S') {
        return OK;
    }
    TRY(backup_full_handoffs_add(&b->handoffs, b->out.pull->shard, row));
    if (cross_cause_decode(row->key, row->value, &cause.shard, &cause.index)) {
        cause_record(b->out.pull->run, cause);
    }
    if (key[0] == SHARD_PURGE && row->key.n == PURGE_KEY_BYTES && get_be32(key + 9) == 0 && row->value.n >= 8) {
        TRY(backup_numbers_add(&b->purging, get_be64(key + 1)));
        return backup_numbers_add(&b->purging, get_le64(row->value.p));
    }
    if (key[0] != SHARD_ACCOUNTS || row->key.n != ACCOUNT_KEY_BYTES || key[9] != ACCOUNT_ROW ||
        row->value.n != sizeof(account)) {
        return OK;
    }
    memcpy(&account, row->value.p, sizeof(account));
    b->handoffs.passes_on = b->handoffs.passes_on || (account_is_away(account.state) && account.inbox != 0);
    if (account.state != ACCOUNT_MOVED) {
        return OK;
    }
    if (account.created_ms >= b->out.pull->run->recent_ms) {
        TRY(departure_record(b->out.pull, get_be64(key + 1), account.created_ms));
    }
    return backup_numbers_add(&b->moved, get_be64(key + 1));
}

static enum err purges_check(struct full_pull *b)
{
    backup_numbers_sort(&b->moved);
    for (size_t i = 0; i < b->purging.n; i += 2) {
        if (backup_numbers_has(&b->moved, b->purging.at[i])) {
            TRY(departure_record(b->out.pull, b->purging.at[i], b->purging.at[i + 1]));
        }
    }
    return OK;
}

static enum err rows_take(void *ctx, struct slice rows)
{
    struct full_pull *b = ctx;
    uint64_t n = 0;
    for (struct slice rest = rows; rest.n > 0; n++) {
        struct load_row row;
        TRY(load_row_take(&rest, &row));
        if (b->out.pull->run->unlogged != NULL) {
            TRY(row_check(b, &row));
        }
    }
    return backup_output_add(&b->out, rows, n);
}

/* A node with an older program sends broken rows instead of leaving them out. */
static enum err batch_take(struct full_pull *b, const Pb__ReadBackupRowsResult *batch, struct slice rows)
{
    b->out.entry.left_out += batch->left_out;
    enum err e = backup_rows_sound(rows, rows_take, b, &b->out.entry.left_out);
    if (e == ERR_CORRUPT) {
        return backup_pull_explain(b->out.pull, "the node sent invalid rows", e);
    }
    return e;
}

static enum err rows_copy(const struct backup_pull *p, struct full_pull *b)
{
    Pb__ReadBackupRows pull = PB__READ_BACKUP_ROWS__INIT;
    SCOPED_BUF(rows, BACKUP_REPLY_BYTES_MAX);
    TRY(backup_output_open(p, NULL, &b->out));
    pull.copy = rng_u64(rng_system()) | 1;
    for (;;) {
        const Pb__ReadBackupRowsResult *batch = NULL;
        enum err e = p->connection->call(p->connection, p->shard, rpc_backup_rows(&pull, &batch), &rows);
        if (e == ERR_STALE) {
            return e;
        }
        TRY(backup_pull_explain(p, "copying it", e));
        if (batch->sequence != ++pull.arrived) {
            return backup_pull_explain(p, "the node sent a batch out of sequence", ERR_HERE(ERR_PROTOCOL));
        }
        TRY(batch_take(b, batch, buf_slice(&rows)));
        if (batch->last) {
            return backup_output_end(&b->out, batch->index, batch->term, batch->wall_ms);
        }
    }
}

enum err backup_pull_rows(const struct backup_pull *p)
{
    SCOPED(full_pull_fini) struct full_pull b = {.out = {.writer = NULL}};
    return rows_copy(p, &b);
}

static enum err full_once(const struct backup_pull *p)
{
    SCOPED(full_pull_fini) struct full_pull b = {.out = {.writer = NULL}};
    const uint64_t began = backup_handoffs_moment(p->run->unlogged);
    TRY(rows_copy(p, &b));
    TRY(purges_check(&b));
    return backup_handoffs_full_saved(p->run->unlogged, p->shard, began, b.out.entry.index, &b.handoffs);
}

enum err backup_pull_full(const struct backup_pull *p)
{
    enum err e = full_once(p);
    if (!backup_output_can_drop(p->run->cfg)) {
        return backup_pull_explain(p, "the copy of the shard ended prematurely", e);
    }
    for (int i = 1; e == ERR_STALE && i < ATTEMPTS; i++) {
        e = full_once(p);
    }
    return backup_pull_explain(p, "the copy of the shard ended prematurely several times", e);
}

/* --- a log --- */

/* What is wanted of a handoff. It is added to the handoff's number. */
enum handoff_want {
    WANT_ARRIVAL,
    WANT_END,
    WANT_ORIGIN, /* the entry that made it, which its end names, and its request id */
};

/* Stands for the entry that a saved delivery names as the origin of its handoff. No handoff has this slot. */
static uint64_t origin_number(struct shard_id shard, uint64_t index)
{
    return backup_handoff_move(shard, index, UINT32_MAX);
}

struct log_pull {
    const struct backup_pull *pull;
    struct backup_entry tip;
    uint64_t until; /* not 0: it ends here if the leader has more */
    struct backup_walk walk;
    /* Either the entries are saved, or `wants` says for each step up to which entry the log is needed; 0: to none. */
    struct backup_output out;
    uint64_t (*wants)(const struct log_pull *l, const struct backup_move_step *step, uint64_t index);
    const struct backup_numbers *wanted;
    uint64_t found;
};

static void log_pull_fini(struct log_pull *l)
{
    backup_output_drop(&l->out);
}

/* An end needs its arrival, and an arrival its origin. An arrival needs its end too before its dedupe record expires,
 * by which alone a restore knows not to deliver it again. But an end is later than its arrival, and on a busy cluster
 * there would always be another, so young arrivals in a log that is saved only up to some entry go without. */
static enum err step_follow(const struct log_pull *l, const struct backup_move_step *step)
{
    struct backup_run *r = l->pull->run;
    if (step->kind == BACKUP_MOVE_LEAVES && step->account != 0) {
        return record_locked(r, &r->left, step->account);
    }
    if (step->kind == BACKUP_MOVE_LEAVES) {
        return record_locked(r, &r->handoffs, step->move + WANT_ARRIVAL);
    }
    if (step->kind == BACKUP_MOVE_NONE || step->account != 0) {
        return OK;
    }
    if (step->made == 0) {
        __atomic_store_n(&r->has_unnamed_origin, true, __ATOMIC_RELAXED);
    } else {
        TRY(record_locked(r, &r->handoffs, origin_number((struct shard_id){step->from}, step->made)));
    }
    const bool needs_end =
        (l->until == 0 && l->found == 0) || u64_minus(l->walk.read_ms, step->entry_ms) > DEDUPE_BUCKET_MS;
    return record_locked(r, &r->handoffs, step->move + (needs_end ? WANT_END : WANT_ORIGIN));
}

static enum err entry_pulled(void *ctx, const struct repl_entry *entry, struct slice bytes)
{
    struct log_pull *l = ctx;
    struct backup_move_step step;
    struct backup_cause cause;
    TRY(backup_entry_move_step(entry, &step));
    if (l->wants != NULL) {
        l->found = u64_max(l->found, l->wants(l, &step, entry->head.index));
        return OK;
    }
    if (l->out.writer == NULL) {
        TRY(backup_output_open(l->pull, &l->tip, &l->out));
    }
    TRY(step_follow(l, &step));
    TRY(backup_handoffs_step(l->pull->run->unlogged, l->pull->shard, entry->head.index, &step));
    TRY(backup_entry_cause(entry, &cause));
    cause_record(l->pull->run, cause);
    return backup_output_add(&l->out, bytes, 1);
}

/* A leader that lacks the next entry usually lacks the last saved one too, so it could not confirm the history. */
static enum err followers_history_check(void *ctx)
{
    const struct log_pull *l = ctx;
    return backup_history_check(l->pull, backup_follower_log_read);
}

static enum err log_read(struct log_pull *l, uint64_t upto)
{
    TRY(backup_history_check(l->pull, backup_leader_log_read));
    l->walk = (struct backup_walk){.pull = l->pull,
                                   .index = l->tip.index,
                                   .term = l->tip.term,
                                   .upto = upto,
                                   .until = l->until,
                                   .ctx = l,
                                   .visit = entry_pulled,
                                   .before_followers = followers_history_check};
    return backup_walk_run(&l->walk);
}

static enum err log_explain(const struct log_pull *l, enum err e)
{
    if (!backup_pull_is_gap(e)) {
        return backup_pull_explain(l->pull, "reading its log", e);
    }
    if (l->out.writer != NULL && !backup_output_can_drop(l->pull->run->cfg)) {
        return backup_pull_explain(l->pull, "its log was trimmed while it was being read", ERR_CLOSED);
    }
    return e;
}

/* A file that ends before the leader's log does not have all of any later time. */
static enum err log_save(struct log_pull *l, uint64_t upto)
{
    TRY(log_explain(l, log_read(l, upto)));
    if (l->out.writer == NULL) {
        TRY(backup_output_open(l->pull, &l->tip, &l->out));
    }
    return backup_output_end(&l->out, l->walk.index, l->walk.term,
                             l->walk.is_complete ? l->walk.wall_ms : l->tip.wall_ms);
}

enum err backup_pull_log(const struct backup_pull *p)
{
    SCOPED(log_pull_fini) struct log_pull l = {.pull = p};
    if (!backup_pull_tip(p, &l.tip)) {
        return ERR_NOTFOUND;
    }
    const uint64_t began = backup_handoffs_moment(p->run->unlogged);
    TRY(log_save(&l, UINT64_MAX));
    backup_handoffs_log_saved(p->run->unlogged, p->shard, began, l.walk.index);
    return OK;
}

static enum err log_search_and_save(struct log_pull *l)
{
    if (!backup_pull_tip(l->pull, &l->tip)) {
        return ERR_NOTFOUND;
    }
    TRY(log_explain(l, log_read(l, UINT64_MAX)));
    if (l->found <= l->tip.index) {
        return OK;
    }
    l->wants = NULL;
    return log_save(l, l->found);
}

static uint64_t arrival_wants(const struct log_pull *l, const struct backup_move_step *step, uint64_t index)
{
    if (step->kind == BACKUP_MOVE_ARRIVES && backup_numbers_has(l->wanted, step->account)) {
        return index;
    }
    return 0;
}

enum err backup_pull_arrivals(const struct backup_pull *p, const struct backup_numbers *accounts)
{
    SCOPED(log_pull_fini)
    struct log_pull l = {.pull = p, .wants = arrival_wants, .wanted = accounts};
    return log_search_and_save(&l);
}

/* Whether this delivery has made a handoff whose own delivery is saved. That one may not have ended yet. From
 * level 10 on, a delivery names its origin, which spares this search through all shards. */
static bool is_origin(const struct log_pull *l, uint64_t index)
{
    if (backup_numbers_has(l->wanted, origin_number(l->pull->shard, index))) {
        return true;
    }
    if (!__atomic_load_n(&l->pull->run->has_unnamed_origin, __ATOMIC_RELAXED)) {
        return false;
    }
    for (uint32_t to = 1; to <= l->pull->run->cfg->set->shards; to++) {
        const uint64_t move = backup_handoff_move(l->pull->shard, index, to);
        if (backup_numbers_has(l->wanted, move + WANT_END) || backup_numbers_has(l->wanted, move + WANT_ORIGIN)) {
            return true;
        }
    }
    return false;
}

static uint64_t handoff_wants(const struct log_pull *l, const struct backup_move_step *step, uint64_t index)
{
    if (step->kind == BACKUP_MOVE_NONE || step->account != 0) {
        return 0;
    }
    if (backup_numbers_has(l->wanted, step->move + (step->kind == BACKUP_MOVE_ARRIVES ? WANT_ARRIVAL : WANT_END))) {
        return index;
    }
    if (step->kind == BACKUP_MOVE_ARRIVES) {
        return is_origin(l, index) ? index : 0;
    }
    if (backup_numbers_has(l->wanted, step->move + WANT_ORIGIN)) {
        return u64_min(step->made, index);
    }
    return 0;
}

enum err backup_pull_handoffs(const struct backup_pull *p, const struct backup_numbers *handoffs)
{
    SCOPED(log_pull_fini)
    struct log_pull l = {.pull = p, .wants = handoff_wants, .wanted = handoffs};
    return log_search_and_save(&l);
}

enum err backup_pull_until(const struct backup_pull *p, uint64_t index)
{
    SCOPED(log_pull_fini) struct log_pull l = {.pull = p, .until = index};
    if (!backup_pull_tip(p, &l.tip) || l.tip.index >= index) {
        return OK;
    }
    return log_save(&l, UINT64_MAX);
}

/* Every group begins with its first configuration as entry 1 of term 1. */
enum err backup_pull_absence(const struct backup_pull *p, uint64_t until_ms)
{
    SCOPED(backup_output_drop) struct backup_output out = {.writer = NULL};
    TRY(backup_output_open(p, NULL, &out));
    TRY(backup_output_end(&out, 1, 1, 0));
    const struct backup_entry full = out.entry;
    TRY(backup_output_open(p, &full, &out));
    return backup_output_end(&out, 1, 1, until_ms);
}
