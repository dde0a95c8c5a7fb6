#include "storage/archive/archive_sample.h"

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "storage/mailbox/account_next.h"

#define STEP_ACCOUNTS 2000

static enum err used_pack_find(const struct store *s, struct account_id a, struct archive_pack *out)
{
    for (struct archive_name from = {.account = a};; from = archive_name_after(out->name)) {
        TRY(archive_pack_next(s, ARCHIVE_PACKS, from, out));
        if (out->state == ARCHIVE_PACK_CLOSED && out->emails > 0 && out->copies > 0) {
            return OK;
        }
    }
}

/* Searches x->shard from *io_account on. ERR_LIMIT: the next step continues the search. */
static enum err sample_find(struct archiver *x, uint64_t *io_account, struct archive_pack *out)
{
    struct archive_totals totals;
    ARCHIVER_SNAPSHOT(x, s);
    TRY(archive_totals_get(&s, &totals));
    if (totals.messages == 0) {
        return ERR_NOTFOUND;
    }
    for (size_t i = 0; i < STEP_ACCOUNTS; i++) {
        struct account_id a;
        struct account_row row;
        TRY(account_next(&s, u64_max(*io_account, 1), &a, &row));
        if (row.state == ACCOUNT_LIVE && used_pack_find(&s, a, out) == OK) {
            return OK;
        }
        *io_account = a.v + 1;
    }
    return ERR_LIMIT;
}

/* A pack that had only one copy may be missing from one of two buckets. */
static enum err sample_fetch(struct archiver *x, const struct archive_pack *pack)
{
    const struct archive_object object = archive_object_of(&pack->name);
    const struct bucket_range range = {.key = object.key, .bytes = 1};
    uint64_t may_lack = u64_minus(x->buckets.n, pack->copies);
    SCOPED_BUF(byte, BUCKET_KEY_BYTES);
    for (size_t i = 0; i < x->buckets.n; i++) {
        const enum err e = x->buckets.at[i]->get_range(x->buckets.at[i], range, &byte, &x->why);
        TRY(store_optional(e));
        if (e == ERR_NOTFOUND && may_lack == 0) {
            return EXPLAIN(&x->why, e, "%s: %s is missing from the archive bucket; check the URL",
                           archive_bucket_name(i), object.key);
        }
        may_lack -= e == ERR_NOTFOUND;
    }
    return OK;
}

bool archive_sample(struct archiver *x, struct archive_sampler *s)
{
    const uint32_t shards = x->host.cluster.shards(x->host.cluster.ctx);
    s->status = OK;
    for (uint32_t i = 0; i <= shards; i++) {
        struct archive_pack pack;
        x->shard.v = s->shard % shards + 1;
        const enum err e = sample_find(x, &s->next_account, &pack);
        if (e == ERR_LIMIT) {
            return false;
        }
        if (e == OK) {
            s->status = sample_fetch(x, &pack);
            s->next_account = pack.name.account.v + (s->status == OK);
            return true;
        }
        s->shard = x->shard.v;
        s->next_account = 0;
    }
    return false;
}
