#include "storage/node/indexer/index_job.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "storage/apply/restoring.h"
#include "storage/mailbox/account_next.h"
#include "storage/mailbox/index_switch.h"

#define WALK_ACCOUNTS_MAX 1000 /* in one step */

METRIC_COUNTER(metric_emails, "pillarbox_index_emails_total",
               "Number of messages whose text was added to the full-text index.");

static struct store store_of(const struct index_round *r, struct shard_id shard)
{
    struct store s = {.t = r->snapshot};
    memcpy(s.prefix, r->prefixes[shard.v], sizeof(s.prefix));
    return s;
}

static struct text_owner owner_of(const struct index_round *r, struct shard_id shard, uint64_t account)
{
    struct text_owner o = {.account = {account}};
    memcpy(o.prefix, r->prefixes[shard.v], sizeof(o.prefix));
    return o;
}

/* The first account from `from` on of which the index has rows in this shard; 0: there is none. */
static enum err indexed_next(const struct index_round *r, struct shard_id shard, uint64_t from, uint64_t *out)
{
    struct text_owner after = owner_of(r, shard, from - 1);
    struct text_owner next;
    enum err e = text_index_next(r->index, &after, &next);
    TRY(store_optional(e));
    *out = e == OK && memcmp(next.prefix, after.prefix, sizeof(next.prefix)) == 0 ? next.account.v : 0;
    if (*out != 0 && *out < from) {
        return ERR_HERE(ERR_CORRUPT); /* a damaged tree must not lead in a circle */
    }
    return OK;
}

/* --- an account --- */

/* ERR_NOTFOUND: the account is to have no index here. */
static enum err account_wanted(const struct store *s, const struct index_job *job, struct account_row *out)
{
    bool off = false;
    struct restoring_row restore;
    TRY(restoring_get(s, &restore));
    if (restore.phase == RESTORING_WIPING || restore.phase == RESTORING_LOADING) {
        return ERR_NOTFOUND; /* its rows are not all there, or may still be replaced */
    }
    TRY(account_get(s, job->account, out));
    TRY(index_switch_get(s, job->account, &off));
    if (off || account_readable(out->state) != OK) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err account_drop(const struct index_round *r, const struct index_job *job, struct index_write *out)
{
    uint64_t next = 0;
    TRY(indexed_next(r, job->shard, job->account.v, &next));
    if (next == job->account.v) {
        out->what = INDEX_WRITE_DROP_ACCOUNT;
        out->owner = owner_of(r, job->shard, job->account.v);
    }
    return OK;
}

/* The words of deleted mail must go also when there is no room to write a segment without them. */
static enum err account_check(const struct index_round *r, const struct store *s, struct index_job *job,
                              struct index_write *out)
{
    if (job->verify) {
        TRY(text_index_check(r->index, s, job->account, true, &job->from, &out->change));
    } else {
        TRY(text_index_erase(r->index, s, job->account, &job->from, &out->change));
    }
    if (out->change != NULL && !r->room) {
        text_change_omit_segment(out->change);
    }
    return OK;
}

/* Whether mail waits that was there when the job became urgent. What has come since is not waited for: on a busy
 * account there would be no end. */
static enum err goal_open(const struct index_round *r, const struct store *s, struct index_job *job,
                          uint64_t next_email, bool *out)
{
    struct text_status status;
    TRY(text_index_status(r->index, s, job->account, &status));
    if (job->goal == 0) {
        job->goal = next_email;
    }
    *out = status.waiting > u64_minus(next_email, job->goal);
    return OK;
}

static enum err account_index(const struct index_round *r, const struct store *s, struct index_job *job,
                              uint64_t next_email, struct index_write *out)
{
    bool awaited = false;
    if (job_is_urgent(job)) {
        TRY(goal_open(r, s, job, next_email, &awaited));
    }
    const struct text_limits limits = {.account_emails_min = TEXT_ACCOUNT_EMAILS_MIN,
                                       .batch_emails_min = job->asked && awaited ? 1 : TEXT_BATCH_EMAILS_MIN,
                                       .clock = r->host->clock,
                                       .end_ms = r->end_ms};
    TRY(text_index_step(r->index, s, job->account, &limits, &out->change));
    if (job_is_urgent(job) && !awaited && out->change != NULL && text_change_info(out->change).emails_read > 0) {
        job->asked = false;
        job->rank = JOB_BACKLOG;
    }
    return OK;
}

static enum err account_step(const struct index_round *r, struct index_job *job, struct index_write *out,
                             bool *out_more)
{
    const struct store s = store_of(r, job->shard);
    struct account_row row;
    enum err e = account_wanted(&s, job, &row);
    TRY(store_optional(e));
    bool checks = e == OK && job->from != 0;
    if (e == ERR_NOTFOUND) {
        TRY(account_drop(r, job, out));
    } else if (checks) {
        TRY(account_check(r, &s, job, out));
    } else if (r->room) {
        TRY(account_index(r, &s, job, row.next_email, out));
    }
    if (out->change != NULL) {
        out->what = INDEX_WRITE_CHANGE;
    }
    *out_more = checks || out->what != INDEX_WRITE_NOTHING;
    return OK;
}

/* --- a shard --- */

static enum err walk_add(const struct index_round *r, const struct index_job *walk, uint64_t account)
{
    const struct index_job job = {.shard = walk->shard,
                                  .account = {account},
                                  .rank = walk->rank,
                                  .asked = walk->asked,
                                  .verify = walk->verify,
                                  .from = walk->erase ? 1 : 0};
    return job_queue_add(r->job_queue, &job, clock_mono_ms(r->host->clock));
}

/* Makes jobs for the accounts that are large enough. *out_next: where the next step begins; 0: this was the last. */
static enum err walk_accounts(const struct index_round *r, const struct index_job *walk, uint64_t *out_next)
{
    const struct store s = store_of(r, walk->shard);
    struct account_id a = {walk->from - 1};
    struct account_row row;
    for (int i = 0; i < WALK_ACCOUNTS_MAX; i++) {
        enum err e = account_next(&s, a.v + 1, &a, &row);
        if (e != OK) {
            *out_next = 0;
            return store_optional(e);
        }
        if (row.next_email > TEXT_ACCOUNT_EMAILS_MIN) {
            TRY(walk_add(r, walk, a.v));
        }
    }
    *out_next = a.v + 1;
    return OK;
}

/* The index may have accounts that the shard has forgotten. If they are many, the next step begins before *io_next. */
static enum err walk_indexed(const struct index_round *r, const struct index_job *walk, uint64_t *io_next)
{
    uint64_t before = *io_next == 0 ? UINT64_MAX : *io_next;
    uint64_t account = 0;
    TRY(indexed_next(r, walk->shard, walk->from, &account));
    for (int i = 0; account != 0 && account < before; i++) {
        if (i == WALK_ACCOUNTS_MAX) {
            *io_next = account;
            return OK;
        }
        TRY(walk_add(r, walk, account));
        TRY(indexed_next(r, walk->shard, account + 1, &account));
    }
    return OK;
}

static enum err walk_step(const struct index_round *r, struct index_job *walk, bool *out_more)
{
    uint64_t next = 0;
    TRY(walk_accounts(r, walk, &next));
    TRY(walk_indexed(r, walk, &next));
    walk->from = next;
    *out_more = next != 0;
    return OK;
}

/* --- replicas that have left --- */

static bool replica_is_here(const struct index_round *r, const uint8_t prefix[STORE_PREFIX_BYTES])
{
    for (uint32_t i = 1; i < index_host_shards(r->host); i++) {
        if (memcmp(r->prefixes[i], prefix, STORE_PREFIX_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

static enum err replicas_step(const struct index_round *r, struct index_write *out, bool *out_more)
{
    struct text_owner after = {.account = {0}};
    for (uint32_t i = 0; i < index_host_shards(r->host); i++) {
        enum err e = text_index_next(r->index, &after, &out->owner);
        if (e != OK) {
            return store_optional(e);
        }
        if (!replica_is_here(r, out->owner.prefix)) {
            out->what = INDEX_WRITE_DROP_REPLICA;
            *out_more = true;
            return OK;
        }
        after = out->owner;
        after.account.v = UINT64_MAX;
    }
    return ERR_HERE(ERR_CORRUPT); /* a replica has come twice */
}

enum err index_job_step(const struct index_round *r, struct index_job *io_job, struct index_write *out, bool *out_more)
{
    *out = (struct index_write){.what = INDEX_WRITE_NOTHING};
    *out_more = false;
    if (io_job->shard.v == 0) {
        return replicas_step(r, out, out_more);
    }
    if (io_job->account.v == 0) {
        return walk_step(r, io_job, out_more);
    }
    return account_step(r, io_job, out, out_more);
}

/* --- writing --- */

static enum err change_write(struct kv *index, const struct index_job *job, const struct text_change *change)
{
    struct text_change_info info = text_change_info(change);
    TRY(text_index_commit(index, change));
    metric_add(&metric_emails, info.emails_read);
    if (info.unsound > 0) {
        log_warn("index.unsound", "part of an account's full-text index was damaged or outdated, and is being rebuilt",
                 LOG_U64("shard", job->shard.v), LOG_U64("account", job->account.v), LOG_U64("segments", info.unsound));
    }
    return OK;
}

enum err index_job_write(struct kv *index, const struct index_job *job, struct index_write *w)
{
    bool done = false;
    enum err e = OK;
    if (w->what == INDEX_WRITE_CHANGE) {
        e = change_write(index, job, w->change);
    } else if (w->what == INDEX_WRITE_DROP_ACCOUNT) {
        e = text_index_drop_account(index, &w->owner, &done);
    } else if (w->what == INDEX_WRITE_DROP_REPLICA) {
        e = text_index_drop_replica(index, w->owner.prefix, &done);
    }
    text_change_free(w->change);
    w->change = NULL;
    return e;
}
