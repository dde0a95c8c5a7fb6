#include "storage/backup/failover/late.h"

#include <stdlib.h>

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

/* An account of the new site. Each shard has an account 0. */
struct match {
    struct cut cut;
    uint64_t shard;
};

struct late_search {
    const struct backup_connection *connection;
    const struct late_config *cfg;
    struct u128 ancestor; /* whose cuts count: the old site, or a cluster from which both sites were promoted */
    struct buf matches;   /* struct match, in order */
    struct buf inherited; /* digests, in order */
    struct shard_id asked;
    struct buf *why;
};

static void search_fini(struct late_search *x)
{
    buf_fini(&x->matches);
    buf_fini(&x->inherited);
}

/* --- what the new site has --- */

static int match_compare(const void *a, const void *b)
{
    const struct match *x = a;
    const struct match *y = b;
    if (x->cut.account == 0 && y->cut.account == 0) {
        return (x->shard > y->shard) - (x->shard < y->shard);
    }
    return (x->cut.account > y->cut.account) - (x->cut.account < y->cut.account);
}

static int digest_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct u128));
}

/* The shard counts only for account 0. */
static const struct match *match_find(const struct late_search *x, struct account_id a, uint32_t shard)
{
    const struct match wanted = {.cut.account = a.v, .shard = shard};
    return bsearch(&wanted, x->matches.base, x->matches.len / sizeof(wanted), sizeof(wanted), match_compare);
}

static enum err cuts_keep(void *ctx, struct slice cuts)
{
    struct late_search *x = ctx;
    struct match m = {.shard = x->asked.v};
    for (size_t at = 0; at < cuts.n; at += sizeof(m.cut)) {
        memcpy(&m.cut, cuts.p + at, sizeof(m.cut));
        TRY(buf_append(&x->matches, &m, sizeof(m)));
    }
    return OK;
}

static enum err digests_keep(void *ctx, struct slice digests)
{
    struct late_search *x = ctx;
    return buf_append_slice(&x->inherited, digests);
}

static enum err new_site_read(struct late_search *x, struct u128 ancestor)
{
    const struct backup_connection *l = x->connection;
    const struct failover_read cuts = {PB__READ_FAILOVER__WHAT__CUTS, ancestor, sizeof(struct cut), cuts_keep, x};
    const struct failover_read digests = {PB__READ_FAILOVER__WHAT__INHERITED, ancestor, sizeof(struct u128),
                                          digests_keep, x};
    uint32_t shards;
    x->ancestor = ancestor;
    TRY(l->shards(l, &shards));
    for (x->asked.v = 1; x->asked.v <= shards; x->asked.v++) {
        TRY(failover_read(l, x->asked, &cuts, x->why));
        TRY(failover_read(l, x->asked, &digests, x->why));
    }
    return OK;
}

/* --- items --- */

enum err late_message_read(const struct late_shard *s, struct body_ref body, struct late_message *out)
{
    *out = (struct late_message){.body = body};
    const enum err e = cut_digest_of(&s->store, body, &out->digest);
    out->is_damaged = e == ERR_CORRUPT;
    if (out->is_damaged) {
        return OK;
    }
    return e;
}

static bool is_inherited(const struct late_search *x, const struct u128 *digest)
{
    const size_t n = x->inherited.len / sizeof(*digest);
    return n > 0 && bsearch(digest, x->inherited.base, n, sizeof(*digest), digest_compare) != NULL;
}

static bool is_wanted(const struct late_config *cfg, struct account_id a)
{
    return cfg->only.v == 0 || cfg->only.v == a.v;
}

/* Mail of no user always goes to shard 1, which thus knows whether it has had it. */
enum err late_item_give(const struct late_shard *s, const struct late_message *m, uint32_t number,
                        struct late_item *item)
{
    const struct match *match = match_find(s->search, item->account, 1);
    const struct u128 key = cut_digest_extend(m->digest, slice_make(&number, sizeof(number)));
    if (!is_wanted(s->cfg, item->account) || is_inherited(s->search, &m->digest)) {
        return OK;
    }
    struct late_item whole = *item;
    if (s->cfg->only.v != 0) {
        whole.op.account = s->cfg->to.v;
        whole.shard = s->cfg->to_shard;
    } else if (match != NULL) {
        whole.op.account = match->cut.account;
        whole.shard.v = (uint32_t)match->shard;
    } else {
        whole.status = ERR_NOTFOUND;
    }
    if (m->is_damaged) {
        whole.status = ERR_CORRUPT;
    }
    if (whole.op.scheduled != NULL) {
        whole.op.scheduled->recipients[0]->account = whole.op.account;
    }
    whole.op.key = pb_bytes(slice_make(&key, sizeof(key)));
    whole.store = &s->store;
    whole.body = m->body;
    return s->cfg->take(s->cfg->ctx, &whole);
}

/* --- a replica --- */

/* Without a cut all that the account has is late. */
static enum err cut_find(const struct late_shard *s, struct shard_id shard, struct account_id a, struct cut *out)
{
    const struct match *match = match_find(s->search, a, shard.v);
    *out = (struct cut){.account = a.v};
    if (match == NULL) {
        return OK;
    }
    if (!u128_eq(&s->search->ancestor, &s->cfg->cluster)) {
        return store_optional(cut_get(&s->store, a, &s->search->ancestor, out));
    }
    *out = match->cut;
    return OK;
}

static enum err account_read(const struct late_shard *s, struct shard_id shard, struct account_id a,
                             const struct account_row *row)
{
    char name[SECRET_NAME_BYTES_MAX + 1] = "";
    struct restoring_account copy;
    struct secret secret;
    struct cut cut;
    TRY(cut_find(s, shard, a, &cut));
    if (row->next_email <= cut.next_email || row->state == ACCOUNT_REMOVED || !is_wanted(s->cfg, a)) {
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
    TRY(cut_find(&s, shard, (struct account_id){0}, &cut));
    TRY(late_queue_read(&s, &cut, ""));
    if (planted(PLANT_LATE_NO_HANDOFFS)) {
        return OK;
    }
    return late_handoffs_read(&s, cut.index);
}

/* --- the whole --- */

/* Finds out how many shards the old site had, from which cluster it was promoted, and what it has inherited. */
static enum err shard_survey(struct late_search *x, struct shard_id shard, struct u128 *io_followed,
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
    return EXPLAIN(x->why, e, "shard %u of the old site: %s", shard.v, err_text(e));
}

static enum err sites_compare(struct late_search *x, struct late_found *io)
{
    struct u128 followed = {{0}};
    for (struct shard_id shard = {0}; shard.v <= SHARDS_MAX; shard.v++) {
        TRY(shard_explain(x, shard, store_optional(shard_survey(x, shard, &followed, io))));
    }
    TRY(new_site_read(x, x->cfg->cluster));
    if (x->matches.len == 0 && !u128_is_zero(&followed)) {
        TRY(new_site_read(x, followed));
    }
    if (x->matches.len == 0) {
        return EXPLAIN(x->why, ERR_INVAL, "this cluster was not promoted in the place of the one on those disks");
    }
    qsort(x->matches.base, x->matches.len / sizeof(struct match), sizeof(struct match), match_compare);
    if (x->inherited.len > 0) {
        qsort(x->inherited.base, x->inherited.len / sizeof(struct u128), sizeof(struct u128), digest_compare);
    }
    return OK;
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
