#include "storage/node/jobs/usage_job.h"

#include <stdlib.h>

#include "proto/base/calendar.h"
#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/read.pb-c.h"
#include "storage/directory/usage_records.h"
#include "storage/driver/count_rounds.h"
#include "storage/mailbox/mail_counts.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define READ_ACCOUNTS 500
#define READ_ARENA_BYTES (16 * 1024 * 1024)
#define LIST_BYTES_MAX ((size_t)1 << 31)

static const struct shard_id DIRECTORY = {0};

struct usage_job {
    struct worker worker;
    struct job job;
    uint64_t interval_ms;
    uint64_t measured_ms; /* the beginning of the interval in which this node has last measured */
};

/* ERR_UNAVAILABLE: another node leads the shard. */
static enum err snapshot_begin(const struct usage_job *j, struct shard_id shard, struct kv_txn **out_txn,
                               struct store *out)
{
    TRY(worker_led_prefix(&j->worker, shard, out->prefix));
    TRY(kv_begin(j->worker.node->kv, false, out_txn));
    out->t = *out_txn;
    return OK;
}

/* --- counts of mail --- */

static enum err round_read(const struct usage_job *j, struct shard_id shard, struct count_round *out)
{
    const struct count_rounds rounds = {shard, node_n_shards(j->worker.node) - 1, j->interval_ms};
    struct store s;
    SCOPED_TXN(t);
    TRY(snapshot_begin(j, shard, &t, &s));
    return count_rounds_next(&rounds, &s, clock_wall_ms(j->worker.node->clock), out);
}

static enum err counts_close(const struct usage_job *j, struct shard_id shard)
{
    Pb__OpMailCountsClose op = PB__OP_MAIL_COUNTS_CLOSE__INIT;
    struct count_round round;
    TRY(round_read(j, shard, &round));
    if (node_table_level(j->worker.cluster->table) >= LEVEL_LONG_ROUNDS) {
        op.next_ms = round.next_ms;
    }
    for (uint64_t moved = 0; moved < round.counts && !job_stopping(&j->job); moved += MAIL_COUNTS_CLOSE_MAX) {
        struct proposal_spec spec = {.shard = shard, .method = METHOD_MAIL_COUNTS_CLOSE};
        TRY(propose_op_and_wait(&j->worker, &spec, &op.base));
    }
    return OK;
}

/* --- sizes --- */

/* The users come from one snapshot of the directory, so an account that moves is never counted twice. */
struct measurement {
    struct store store; /* while the users are listed */
    struct buf sizes;   /* of Pb__TenantSize */
    struct buf users;   /* of struct measured_user */
};

struct measured_user {
    uint64_t account;
    uint32_t shard;
    uint32_t tenant; /* its place in `sizes` */
};

static void measurement_fini(struct measurement *m)
{
    buf_fini(&m->sizes);
    buf_fini(&m->users);
}

static void *items_of(const struct buf *b)
{
    return (void *)(uintptr_t)buf_slice(b).p; /* allocated, so aligned */
}

typedef enum err (*row_visit)(struct measurement *m, struct slice rest, struct slice value);

static enum err rows_visit(struct measurement *m, const struct key *prefix, row_visit visit)
{
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, &m->store, prefix));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        TRY(visit(m, rest, value));
    }
    return store_optional(e);
}

static enum err user_list(struct measurement *m, struct slice local, struct slice value)
{
    struct dir_account a;
    (void)local;
    TRY(dir_account_decode(value, &a));
    const struct measured_user user = {a.account.v, a.shard.v, (uint32_t)(m->sizes.len / sizeof(Pb__TenantSize) - 1)};
    return buf_append(&m->users, &user, sizeof(user));
}

static enum err domain_list(struct measurement *m, struct slice domain, struct slice value)
{
    struct key prefix;
    (void)value;
    dir_key_name(&prefix, &m->store, DIRECTORY_NAMES, &(struct dir_name){.domain = domain});
    return rows_visit(m, &prefix, user_list);
}

static enum err tenant_list(struct measurement *m, struct slice id, struct slice value)
{
    Pb__TenantSize size = PB__TENANT_SIZE__INIT;
    struct key prefix;
    (void)value;
    if (id.n != sizeof(size.tenant)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    size.tenant = get_be64(id.p);
    TRY(buf_append(&m->sizes, &size, sizeof(size)));
    dir_tenant_domains_key(&prefix, &m->store, size.tenant);
    return rows_visit(m, &prefix, domain_list);
}

static enum err measurement_list(const struct usage_job *j, struct measurement *m)
{
    struct key prefix;
    SCOPED_TXN(t);
    TRY(snapshot_begin(j, DIRECTORY, &t, &m->store));
    dir_key(&prefix, &m->store, DIRECTORY_TENANTS);
    return rows_visit(m, &prefix, tenant_list);
}

static int by_shard(const void *a, const void *b)
{
    const struct measured_user *x = a;
    const struct measured_user *y = b;
    return (x->shard > y->shard) - (x->shard < y->shard);
}

/* Reads the first of the n users, and some that follow in its shard. An account that has just left counts as empty. */
static enum err users_read(const struct usage_job *j, const struct measured_user *users, size_t n,
                           Pb__TenantSize *sizes, size_t *out_read)
{
    uint64_t accounts[READ_ACCOUNTS];
    Pb__ReadAccounts req = PB__READ_ACCOUNTS__INIT;
    const Pb__ReadAccountsResult *r = NULL;
    SCOPED_ARENA(arena, READ_ARENA_BYTES);
    req.accounts = accounts;
    for (size_t i = 0; i < size_min(n, READ_ACCOUNTS) && users[i].shard == users[0].shard; i++) {
        accounts[req.n_accounts++] = users[i].account;
    }
    TRY(worker_read(&j->worker, (struct shard_id){users[0].shard}, rpc_accounts(&req, &r), &arena));
    if (r->n_accounts == 0 || r->n_accounts > req.n_accounts) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < r->n_accounts; i++) {
        sizes[users[i].tenant].bytes += r->accounts[i]->used_bytes;
    }
    *out_read = r->n_accounts;
    return OK;
}

/* A shard that does not answer leaves only its own users' tenants without a size. */
static enum err measurement_read(const struct usage_job *j, struct measurement *m)
{
    struct measured_user *users = items_of(&m->users);
    Pb__TenantSize *sizes = items_of(&m->sizes);
    const size_t n = m->users.len / sizeof(*users);
    uint32_t failed = UINT32_MAX;
    if (n > 0) {
        qsort(users, n, sizeof(*users), by_shard);
    }
    for (size_t i = 0; i < n && !job_stopping(&j->job);) {
        size_t n_read = 1;
        if (users[i].shard == failed || users_read(j, users + i, n - i, sizes, &n_read) != OK) {
            failed = users[i].shard;
            sizes[users[i].tenant].incomplete = true;
        }
        i += n_read;
    }
    return job_stopping(&j->job) ? ERR_CLOSED : OK;
}

static enum err sizes_propose(const struct usage_job *j, Pb__TenantSize *sizes, size_t n)
{
    Pb__TenantSize *list[USAGE_SIZES_MAX];
    Pb__OpUsageMeasure op = PB__OP_USAGE_MEASURE__INIT;
    SCOPED_BUF(packed, RPC_FRAME_BYTES_MAX);
    op.sizes = list;
    for (size_t i = 0; i < size_min(n, USAGE_SIZES_MAX); i++) {
        list[op.n_sizes++] = &sizes[i];
    }
    TRY(pb_pack(&op.base, &packed));
    struct proposal_spec spec = {.method = METHOD_USAGE_MEASURE, .op = buf_slice(&packed)};
    return propose_and_wait(&j->worker, &spec, NULL);
}

static enum err sizes_measure(const struct usage_job *j)
{
    SCOPED(measurement_fini) struct measurement m = {.store.t = NULL};
    buf_init(&m.sizes, LIST_BYTES_MAX);
    buf_init(&m.users, LIST_BYTES_MAX);
    TRY(measurement_list(j, &m));
    TRY(measurement_read(j, &m));
    Pb__TenantSize *sizes = items_of(&m.sizes);
    const size_t n = m.sizes.len / sizeof(*sizes);
    for (size_t i = 0; i < n && !job_stopping(&j->job); i += USAGE_SIZES_MAX) {
        TRY(sizes_propose(j, sizes + i, n - i));
    }
    return OK;
}

/* --- the job --- */

/* Intervals begin anew at midnight, so each day has a measurement. */
static enum err directory_update(struct usage_job *j)
{
    const uint64_t now_ms = clock_wall_ms(j->worker.node->clock);
    const uint64_t begun_ms = now_ms - now_ms % DAY_MS % j->interval_ms;
    if (begun_ms == j->measured_ms) {
        return OK;
    }
    TRY(sizes_measure(j));
    j->measured_ms = begun_ms;
    return OK;
}

static void usage_job_round(struct usage_job *j)
{
    for (uint32_t i = 0; i < node_n_shards(j->worker.node) && !job_stopping(&j->job); i++) {
        const enum err e = i == DIRECTORY.v ? directory_update(j) : counts_close(j, (struct shard_id){i});
        if (e != OK && e != ERR_UNAVAILABLE && e != ERR_NOT_LEADER && e != ERR_CLOSED) {
            log_warn("usage.update", "cannot update the usage records; it will be retried", LOG_U64("shard", i),
                     LOG_ERR(e));
        }
    }
}

static void usage_job_run(void *arg)
{
    struct usage_job *j = arg;
    while (job_sleep(&j->job, j->interval_ms / COUNT_ROUNDS_PER_INTERVAL) == OK) {
        if (node_table_level(j->worker.cluster->table) >= LEVEL_USAGE_RECORDS) {
            usage_job_round(j);
        }
    }
}

enum err usage_job_open(const struct worker *by, uint64_t interval_ms, struct usage_job **out)
{
    if (interval_ms == 0) {
        return OK;
    }
    struct usage_job *j = mem_zalloc(sizeof(*j));
    TRY_ALLOC(j);
    j->worker = *by;
    j->interval_ms = interval_ms;
    if (job_start(&j->job, "pb-usage", usage_job_run, j) != OK) {
        mem_free(j);
        return ERR_NOMEM;
    }
    *out = j;
    return OK;
}

void usage_job_close(struct usage_job *j)
{
    if (j != NULL) {
        job_stop(&j->job);
        mem_free(j);
    }
}
