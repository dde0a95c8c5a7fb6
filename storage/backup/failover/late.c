#include "storage/backup/failover/late.h"

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/apply/restoring_settle.h"
#include "storage/backup/failover/failover_calls.h"
#include "storage/backup/failover/late_shard.h"
#include "storage/directory/cluster.h"
#include "storage/mailbox/account_next.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/secret.h"

#define ARENA_BYTES ((size_t)256 << 20)

static void search_fini(struct late_search *x)
{
    buf_fini(&x->matches);
    buf_fini(&x->inherited);
}

/* --- a replica --- */

static enum err account_read(const struct late_shard *s, struct shard_id shard, struct account_id a,
                             const struct account_row *row)
{
    char name[SECRET_NAME_BYTES_MAX + 1] = "";
    struct restoring_account copy;
    struct secret secret;
    struct cut cut;
    TRY(late_cut_find(s, shard, a, &cut));
    if (row->next_email <= cut.next_email || row->state == ACCOUNT_REMOVED || !late_is_wanted(s->cfg, a)) {
        return OK;
    }
    TRY(restoring_account_get(&s->store, shard, a, &copy));
    if (!copy.whole) {
        return OK;
    }
    TRY(store_required(secret_get(&s->store, a, &secret)));
    memcpy(name, secret.name.p, size_min(secret.name.n, SECRET_NAME_BYTES_MAX));
    TRY(late_folders_read(s, &cut, name));
    return late_queue_read(s, &cut, name);
}

/* One damaged account does not keep the others' mail away. */
static enum err accounts_read(const struct late_shard *s, struct shard_id shard)
{
    for (struct account_id a = {0};;) {
        const uint64_t from = a.v + 1;
        struct account_row row;
        enum err e = account_next(&s->store, from, &a, &row);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        if (e == OK) {
            e = account_read(s, shard, a, &row);
        }
        if (e == ERR_CORRUPT && a.v >= from) {
            e = s->cfg->take(s->cfg->ctx, &(struct late_item){.account = a, .name = "", .status = e});
        }
        TRY(e);
    }
}

struct replica {
    struct backup_restore_config cfg;
    struct backup_restored restored;
    struct backup_shard shard;
    struct store store;
};

static void replica_close(struct replica *r)
{
    backup_shard_fini(&r->shard);
}

/* ERR_NOTFOUND. */
static enum err replica_open(const struct late_search *x, struct kv *kv, struct shard_id shard, struct replica *r)
{
    r->cfg = (struct backup_restore_config){.kv = kv, .dedupe_ms = x->cfg->dedupe_ms};
    r->shard = (struct backup_shard){.cfg = &r->cfg, .shard = shard, .out = &r->restored, .why = x->why};
    TRY(backup_shard_adopt(&r->shard));
    return backup_shard_store(&r->shard, &r->store);
}

/* Opens the replica that would win an election. It may not know yet that its last entries are committed. */
static enum err best_replica_open(const struct late_search *x, struct shard_id shard, struct replica *out)
{
    struct repl_position most = {.index = 0};
    struct kv *best = NULL;
    for (size_t i = 0; i < x->cfg->n_stores; i++) {
        SCOPED(replica_close) struct replica r = {.store.t = NULL};
        const enum err e = replica_open(x, x->cfg->stores[i], shard, &r);
        if (e == ERR_NOTFOUND) {
            continue;
        }
        TRY(e);
        const struct repl_position end = restore_own_log_end(r.shard.r);
        if (end.term > most.term || (end.term == most.term && end.index > most.index)) {
            most = end;
            best = x->cfg->stores[i];
        }
    }
    if (best == NULL) {
        return ERR_NOTFOUND;
    }
    TRY(replica_open(x, best, shard, out));
    return store_required(restore_own_log_peek(out->shard.r));
}

static enum err shard_read(struct late_search *x, struct shard_id shard, struct late_found *io)
{
    struct cut cut;
    SCOPED(replica_close) struct replica r = {.store.t = NULL};
    SCOPED_ARENA(arena, ARENA_BYTES);
    const enum err e = best_replica_open(x, shard, &r);
    if (e != OK) {
        return store_optional(e);
    }
    const struct late_shard s = {.search = x, .cfg = x->cfg, .store = r.store, .arena = &arena};
    io->shards_read++;
    TRY(accounts_read(&s, shard));
    TRY(late_cut_find(&s, shard, (struct account_id){0}, &cut));
    TRY(late_queue_read(&s, &cut, ""));
    if (planted(PLANT_LATE_NO_HANDOFFS)) {
        return OK;
    }
    return late_handoffs_read(&s, cut.index);
}

/* --- the whole --- */

/* Finds out how many shards the old site had, from which cluster it was promoted, and what it has inherited. */
static enum err late_shard_survey(struct late_search *x, struct shard_id shard, struct u128 *io_followed,
                                  struct late_found *io)
{
    struct failover_row row;
    struct dir_cluster cluster;
    SCOPED(replica_close) struct replica r = {.store.t = NULL};
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(best_replica_open(x, shard, &r));
    TRY(dir_cluster_get(&r.store, &arena, &cluster));
    io->shards = u32_max(io->shards, u32_max(shard.v, cluster.shards));
    TRY(failover_get(&r.store, &row));
    if (row.state == FAILOVER_DRILL ||
        (row.state != FAILOVER_REPLACED && restoring_gate(&r.store, METHOD_DELIVER) == ERR_UNAVAILABLE)) {
        return EXPLAIN(x->why, ERR_INVAL,
                       "the given data directories belong to a standby site, a drill or an unfinished restore, so they "
                       "contain no late mail (mail that arrived after the last backup that the promoted site loaded). "
                       "Give the data directories of the former primary site");
    }
    if (!u128_is_zero(&row.cluster)) {
        *io_followed = row.cluster;
    }
    for (struct u128 digest = {{0}};;) {
        TRY(cut_inherited_next(&r.store, &digest));
        TRY(buf_append(&x->inherited, &digest, sizeof(digest)));
    }
}

static enum err shard_explain(struct late_search *x, struct shard_id shard, enum err e)
{
    if (e == OK || x->why->len > 0) {
        return e;
    }
    return EXPLAIN(x->why, e, "shard %u of the old site (the cluster that was replaced): %s", shard.v, err_text(e));
}

static enum err sites_compare(struct late_search *x, struct late_found *io)
{
    struct u128 followed = {{0}};
    for (struct shard_id shard = {0}; shard.v <= SHARDS_MAX; shard.v++) {
        TRY(shard_explain(x, shard, store_optional(late_shard_survey(x, shard, &followed, io))));
    }
    return late_matches_read(x, followed);
}

enum err late_find(const struct backup_connection *l, const struct late_config *cfg, struct late_found *io,
                   struct buf *why)
{
    SCOPED(search_fini) struct late_search x = {.connection = l, .cfg = cfg, .why = why};
    buf_init(&x.matches, SIZE_MAX / 2);
    buf_init(&x.inherited, SIZE_MAX / 2);
    TRY(sites_compare(&x, io));
    for (struct shard_id shard = {1}; shard.v <= io->shards; shard.v++) {
        TRY(shard_explain(&x, shard, shard_read(&x, shard, io)));
    }
    return OK;
}
