/* Matches the old site's accounts and messages with what the new site has. */
#include <stdlib.h>

#include "proto/base/explain.h"
#include "storage/backup/failover/failover_calls.h"
#include "storage/backup/failover/late_shard.h"
#include "storage/mailbox/pb.h"

/* An account of the new site. Each shard has an account 0. */
struct match {
    struct cut cut;
    uint64_t shard;
};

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

enum err late_matches_read(struct late_search *x, struct u128 followed)
{
    TRY(new_site_read(x, x->cfg->cluster));
    if (x->matches.len == 0 && !u128_is_zero(&followed)) {
        TRY(new_site_read(x, followed));
    }
    if (x->matches.len == 0) {
        return EXPLAIN(x->why, ERR_INVAL,
                       "the given data directories belong to a cluster that this cluster did not replace: this cluster "
                       "was not promoted from a standby site of that cluster");
    }
    qsort(x->matches.base, x->matches.len / sizeof(struct match), sizeof(struct match), match_compare);
    if (x->cfg->only.v != 0 && match_find(x, x->cfg->only, 0) != NULL) {
        return EXPLAIN(x->why, ERR_EXISTS,
                       "cannot deliver the mail of account %llu to another account, because the account exists in this "
                       "cluster or can be restored; --to is only for an account that is permanently gone",
                       (unsigned long long)x->cfg->only.v);
    }
    if (x->inherited.len > 0) {
        qsort(x->inherited.base, x->inherited.len / sizeof(struct u128), sizeof(struct u128), digest_compare);
    }
    return OK;
}

enum err late_cut_find(const struct late_shard *s, struct shard_id shard, struct account_id a, struct cut *out)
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

/* --- items --- */

static bool is_inherited(const struct late_search *x, const struct late_message *m, struct account_id a)
{
    const struct u128 digest = late_digest_extend(m->digest, slice_make(&a.v, sizeof(a.v)));
    const size_t n = x->inherited.len / sizeof(digest);
    return n > 0 && bsearch(&digest, x->inherited.base, n, sizeof(digest), digest_compare) != NULL;
}

/* Mail of no user always goes to shard 1, which thus knows whether it has had it. */
enum err late_item_give(const struct late_shard *s, const struct late_message *m, uint32_t number,
                        struct late_item *item)
{
    const struct match *match = match_find(s->search, item->account, 1);
    const struct u128 key = late_digest_copy_key(m->digest, number);
    if (!late_is_wanted(s->cfg, item->account) || is_inherited(s->search, m, item->account)) {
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
    if (m->status != OK) {
        whole.status = m->status;
    }
    if (whole.op.scheduled != NULL) {
        whole.op.scheduled->recipients[0]->account = whole.op.account;
    }
    whole.op.key = pb_bytes(slice_make(&key, sizeof(key)));
    late_message_attach(s, m, &whole);
    return s->cfg->take(s->cfg->ctx, &whole);
}
