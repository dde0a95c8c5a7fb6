#include "storage/backup/take/backup_pull.h"

#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/schema/read.pb-c.h"
#include "replication/offline/load.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/copy/cross_cause.h"
#include "storage/backup/backup_entries.h"
#include "storage/backup/backup_rows.h"
#include "storage/backup/take/backup_history.h"
#include "storage/backup/take/backup_output.h"
#include "storage/mailbox/row.h"

#define ATTEMPTS 5
#define REPAIR_PAUSES 12     /* that a damaged entry of a log is waited for */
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
        TRY(row_check(b, &row));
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

static enum err full_once(const struct backup_pull *p)
{
    Pb__ReadBackupRows pull = PB__READ_BACKUP_ROWS__INIT;
    SCOPED(full_pull_fini) struct full_pull b = {.out = {.writer = NULL}};
    SCOPED_BUF(rows, BACKUP_REPLY_BYTES_MAX);
    const uint64_t began = backup_handoffs_moment(p->run->unlogged);
    TRY(backup_output_open(p, NULL, &b.out));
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
        TRY(batch_take(&b, batch, buf_slice(&rows)));
        if (batch->last) {
            TRY(purges_check(&b));
            TRY(backup_output_end(&b.out, batch->index, batch->term, batch->wall_ms));
            return backup_handoffs_full_saved(p->run->unlogged, p->shard, began, batch->index, &b.handoffs);
        }
    }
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

struct log_pull {
    const struct backup_pull *pull;
    struct backup_entry tip;
    uint64_t upto;    /* UINT64_MAX: what the leader has applied when it is first asked */
    uint64_t wall_ms; /* of that */
    uint64_t until;   /* not 0: it ends here if the leader has more */
    uint64_t index;   /* of the last whole entry */
    uint64_t term;
    uint64_t read_ms; /* the leader's clock at its last answer */
    bool has_asked_followers;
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
    const bool needs_end = (l->until == 0 && l->found == 0) || u64_minus(l->read_ms, step->entry_ms) > DEDUPE_BUCKET_MS;
    return record_locked(r, &r->handoffs, step->move + (needs_end ? WANT_END : WANT_ORIGIN));
}

static enum err entry_pulled(struct log_pull *l, const struct repl_entry *entry, struct slice bytes)
{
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

/* Takes the whole entries off the front of `carry`. */
static enum err entries_take(struct log_pull *l, struct buf *carry)
{
    while (l->index < l->upto) {
        struct slice rest = buf_slice(carry);
        struct repl_entry entry;
        enum err e = saved_entry_get(&rest, &entry);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        if (e != OK || entry.head.index != l->index + 1 || entry.head.term < l->term) {
            return backup_pull_explain(l->pull, "the node sent invalid log entries", ERR_HERE(ERR_PROTOCOL));
        }
        TRY(entry_pulled(l, &entry, slice_sub(buf_slice(carry), 0, carry->len - rest.n)));
        l->index = entry.head.index;
        l->term = entry.head.term;
        buf_consume(carry, carry->len - rest.n);
    }
    return OK;
}

/* A leader that lacks the next entry usually lacks the last saved one too, so it could not confirm the history. */
static enum err followers_call(struct log_pull *l, const Pb__ReadBackupLog *pull, Pb__ReadBackupLogResult *out,
                               struct buf *attach)
{
    if (!l->has_asked_followers) {
        l->has_asked_followers = true;
        TRY(backup_history_check(l->pull, backup_follower_log_read));
    }
    return backup_follower_log_read(l->pull, pull, out, attach);
}

static enum err log_call(struct log_pull *l, const Pb__ReadBackupLog *pull, Pb__ReadBackupLogResult *out,
                         struct buf *attach)
{
    const struct backup_pull *p = l->pull;
    enum err e = backup_leader_log_read(p, pull, out, attach);
    if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
        const enum err of_followers = followers_call(l, pull, out, attach);
        if (of_followers != ERR_NOTFOUND) {
            return of_followers;
        }
    }
    for (int i = 0; e == ERR_CORRUPT && i < REPAIR_PAUSES; i++) {
        p->connection->pause(p->connection);
        e = backup_leader_log_read(p, pull, out, attach);
    }
    return e;
}

static enum err log_read(struct log_pull *l)
{
    const struct backup_pull *p = l->pull;
    Pb__ReadBackupLog pull = PB__READ_BACKUP_LOG__INIT;
    SCOPED_BUF(attach, BACKUP_REPLY_BYTES_MAX);
    SCOPED_BUF(carry, 2 * BACKUP_REPLY_BYTES_MAX);
    TRY(backup_history_check(p, backup_leader_log_read));
    l->index = l->tip.index;
    l->term = l->tip.term;
    pull.index = l->index + 1;
    while (l->index < l->upto) {
        Pb__ReadBackupLogResult got;
        pull.term_before = l->term;
        TRY(log_call(l, &pull, &got, &attach));
        if (l->upto == UINT64_MAX) { /* a busy shard always has more */
            l->upto = got.last;
            l->wall_ms = got.wall_ms;
        }
        if (l->until != 0 && l->until < l->upto) {
            l->upto = l->until;
            l->wall_ms = l->tip.wall_ms; /* the file does not have all of any later time */
        }
        l->read_ms = got.wall_ms;
        pull.index = got.next_index;
        pull.offset = got.next_offset;
        TRY(buf_append_slice(&carry, buf_slice(&attach)));
        TRY(entries_take(l, &carry));
        if (attach.len == 0 && l->index < l->upto) {
            return backup_pull_explain(p, "the node sent no log entries", ERR_HERE(ERR_PROTOCOL));
        }
    }
    return OK;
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

static enum err log_save(struct log_pull *l)
{
    TRY(log_explain(l, log_read(l)));
    if (l->out.writer == NULL) {
        TRY(backup_output_open(l->pull, &l->tip, &l->out));
    }
    return backup_output_end(&l->out, l->index, l->term, l->wall_ms);
}

enum err backup_pull_log(const struct backup_pull *p)
{
    SCOPED(log_pull_fini) struct log_pull l = {.pull = p, .upto = UINT64_MAX};
    if (!backup_pull_tip(p, &l.tip)) {
        return ERR_NOTFOUND;
    }
    const uint64_t began = backup_handoffs_moment(p->run->unlogged);
    TRY(log_save(&l));
    backup_handoffs_log_saved(p->run->unlogged, p->shard, began, l.index);
    return OK;
}

static enum err log_search_and_save(struct log_pull *l)
{
    if (!backup_pull_tip(l->pull, &l->tip)) {
        return ERR_NOTFOUND;
    }
    TRY(log_explain(l, log_read(l)));
    if (l->found <= l->tip.index) {
        return OK;
    }
    l->wants = NULL;
    l->upto = l->found;
    l->wall_ms = l->tip.wall_ms; /* the file does not have all of any later time */
    return log_save(l);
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
    struct log_pull l = {.pull = p, .upto = UINT64_MAX, .wants = arrival_wants, .wanted = accounts};
    return log_search_and_save(&l);
}

/* Whether this delivery has made a handoff whose own delivery is saved. That one may not have ended yet. */
static bool is_origin(const struct log_pull *l, uint64_t index)
{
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
    struct log_pull l = {.pull = p, .upto = UINT64_MAX, .wants = handoff_wants, .wanted = handoffs};
    return log_search_and_save(&l);
}

enum err backup_pull_until(const struct backup_pull *p, uint64_t index)
{
    SCOPED(log_pull_fini) struct log_pull l = {.pull = p, .upto = UINT64_MAX, .until = index};
    if (!backup_pull_tip(p, &l.tip) || l.tip.index >= index) {
        return OK;
    }
    return log_save(&l);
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
