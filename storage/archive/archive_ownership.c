#include "storage/archive/archive_ownership.h"

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/schema/setting.pb-c.h"
#include "storage/archive/archive_steps.h"

#define FORCE_ADVICE "run `pillarbox ctl archive claim --force`"

/* --- the directory --- */

static enum err state_read(struct archiver *x, struct ownership_state *out)
{
    const struct u128 *cluster = &x->host.cluster_id;
    Pb__Setting setting = PB__SETTING__INIT;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    const enum err e = archive_setting_read(&x->host.cluster, PB__SETTING_KIND__SETTING_OWNERSHIP, &arena, &setting);
    if (e != OK) {
        return EXPLAIN(&x->why, ERR_UNAVAILABLE,
                       "cannot read the archive's ownership record from the directory shard: %s", err_text(e));
    }
    *out = (struct ownership_state){.version = setting.version, .heartbeat = {.epoch = 1, .cluster = *cluster}};
    const Pb__ArchiveOwnership *s = setting.ownership;
    if (s == NULL || !slice_eq(pb_slice(s->cluster), slice_make(cluster->b, sizeof(cluster->b)))) {
        return OK;
    }
    out->heartbeat = (struct archive_record){s->epoch, s->beat, s->token, *cluster};
    out->beat_ms = s->beat_ms;
    out->copy_mark = s->copy_mark;
    out->is_stored = s->stored;
    out->is_disputed = s->disputed;
    out->claim = (struct archive_claim){.cluster = *cluster, .claimed_ms = s->claimed_ms, .promoted = s->promoted};
    for (; out->n_buckets < u64_min(s->n_buckets, ARCHIVE_BUCKETS_MAX); out->n_buckets++) {
        out->buckets[out->n_buckets] = s->buckets[out->n_buckets];
    }
    return OK;
}

enum err ownership_store(struct archiver *x, struct ownership_state state)
{
    char name[] = "*";
    Pb__ArchiveOwnership s = PB__ARCHIVE_OWNERSHIP__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    SCOPED_BUF(packed, ARCHIVE_ARENA_BYTES);
    s.cluster = pb_bytes(slice_make(x->host.cluster_id.b, sizeof(x->host.cluster_id.b)));
    s.epoch = state.heartbeat.epoch;
    s.beat = state.heartbeat.beat;
    s.token = state.heartbeat.token;
    s.beat_ms = state.beat_ms;
    s.copy_mark = state.copy_mark;
    s.stored = state.is_stored;
    s.disputed = state.is_disputed;
    s.claimed_ms = state.claim.claimed_ms;
    s.promoted = state.claim.promoted;
    s.buckets = state.buckets;
    s.n_buckets = state.n_buckets;
    setting.kind = PB__SETTING_KIND__SETTING_OWNERSHIP;
    setting.name = name;
    setting.version = state.version;
    setting.ownership = &s;
    op.setting = &setting;
    op.compare = true;
    TRY(pb_pack(&op.base, &packed));
    const struct archive_write write = {.method = METHOD_SETTING_SET, .op = buf_slice(&packed)};
    const enum err e = x->host.write(x->host.cluster.ctx, &write, NULL);
    if (e != OK && e != ERR_STALE) {
        x->verdict = ARCHIVE_UNKNOWN;
        return EXPLAIN(&x->why, ERR_UNAVAILABLE,
                       "cannot write the archive's ownership record to the directory shard: %s", err_text(e));
    }
    return e;
}

/* --- the other nodes --- */

static enum err origin_read(const struct archiver *x, uint32_t shard, Pb__ReadOriginResult *out)
{
    const struct archive_cluster *c = &x->host.cluster;
    const Pb__ReadOrigin req = PB__READ_ORIGIN__INIT;
    const Pb__ReadOriginResult *m = NULL;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(c->read(c->ctx, (struct shard_id){shard}, rpc_origin(&req, &m), &arena));
    *out = *m;
    return OK;
}

bool ownership_leaders_agree(const struct archiver *x)
{
    for (uint32_t shard = 0; shard <= x->host.cluster.shards(x->host.cluster.ctx); shard++) {
        Pb__ReadOriginResult leader;
        if (origin_read(x, shard, &leader) != OK || leader.buckets != x->host.origin->buckets) {
            return false;
        }
    }
    return true;
}

/* The directory's leader stores a new mark before it stops reporting `was_copied`, so it is asked first. */
static enum err copy_mark_read(struct archiver *x, uint64_t *out)
{
    Pb__ReadOriginResult leader;
    Pb__Setting setting = PB__SETTING__INIT;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    if (origin_read(x, 0, &leader) != OK || leader.was_copied ||
        archive_setting_read(&x->host.cluster, PB__SETTING_KIND__SETTING_COPY_MARK, &arena, &setting) != OK) {
        return EXPLAIN(&x->why, ERR_UNAVAILABLE,
                       "cannot determine yet whether this cluster is a copy of another cluster; retry when all shards "
                       "have a leader");
    }
    if (setting.copy_mark != NULL && !planted(PLANT_ARCHIVE_COPY_UNSEEN)) {
        *out = setting.copy_mark->id;
    }
    return OK;
}

/* --- the verdict --- */

bool ownership_has_heartbeat(const struct ownership *o, size_t bucket)
{
    const struct archive_record *newest = &o->records[bucket].newest;
    const struct archive_record *own = &o->state.heartbeat;
    return newest->epoch == own->epoch && newest->beat == own->beat && newest->token == own->token &&
           !o->records[bucket].is_tied;
}

bool ownership_is_recorded(const struct ownership *o, size_t bucket)
{
    for (size_t i = 0; i < o->state.n_buckets; i++) {
        if (o->state.buckets[i] == o->owners[bucket].identity) {
            return true;
        }
    }
    return false;
}

static bool has_foreign_records(const struct ownership *o, size_t bucket)
{
    const struct archive_record *newest = &o->records[bucket].newest;
    const struct archive_record *own = &o->state.heartbeat;
    return newest->epoch > own->epoch || (newest->epoch == own->epoch && !u128_eq(&newest->cluster, &own->cluster));
}

static enum archive_verdict bucket_verdict(const struct ownership *o, size_t i)
{
    const struct archive_record *newest = &o->records[i].newest;
    const struct archive_record *own = &o->state.heartbeat;
    const struct archive_owner *owner = &o->owners[i];
    const bool is_current = ownership_has_heartbeat(o, i);
    if (has_foreign_records(o, i) ||
        (owner->exists && !ownership_is_recorded(o, i) && !u128_eq(&owner->claim.cluster, &own->cluster))) {
        return ARCHIVE_OTHER_OWNER;
    }
    if (newest->epoch == own->epoch && newest->beat >= own->beat && !is_current) {
        return ARCHIVE_FORKED;
    }
    if (!owner->exists || (i > 0 && owner->identity == o->owners[0].identity)) {
        return ARCHIVE_UNCLAIMED;
    }
    /* A bucket that was copied has the identity of its source, but receives none of the later heartbeats. */
    if ((o->state.n_buckets > 0 && !ownership_is_recorded(o, i)) ||
        (o->state.is_stored && newest->epoch != 0 && !is_current)) {
        return ARCHIVE_WRONG_BUCKETS;
    }
    return ARCHIVE_OWNED;
}

static void ownership_evaluate(const struct archiver *x, struct ownership *o)
{
    o->verdict = o->state.n_buckets == x->buckets.n ? ARCHIVE_OWNED : ARCHIVE_BUCKETS_CHANGED;
    for (size_t i = 0; i < x->buckets.n; i++) {
        const enum archive_verdict verdict = bucket_verdict(o, i);
        if (verdict > o->verdict) {
            o->verdict = verdict;
            o->bucket = i;
        }
    }
    if (o->verdict < ARCHIVE_COPIED && o->state.n_buckets > 0 && o->copy_mark != o->state.copy_mark) {
        o->verdict = ARCHIVE_COPIED;
    }
}

enum err ownership_read(struct archiver *x, struct ownership *out)
{
    struct ownership_state after;
    uint64_t identities = 0;
    *out = (struct ownership){.verdict = ARCHIVE_UNKNOWN};
    TRY(state_read(x, &out->state));
    TRY(copy_mark_read(x, &out->copy_mark));
    out->verdict = ARCHIVE_UNREACHABLE;
    TRY(archive_owners_read(&x->buckets, out->owners, &x->why));
    for (size_t i = 0; i < x->buckets.n; i++) {
        TRY(archive_records_list(x->buckets.at[i], &out->records[i], &x->why));
        identities += out->owners[i].identity;
    }
    __atomic_store_n(&x->host.origin->buckets, identities, __ATOMIC_RELAXED);
    /* A heartbeat that another node has written meanwhile would look like that of a copy. */
    out->verdict = ARCHIVE_UNKNOWN;
    TRY(state_read(x, &after));
    if (after.version != out->state.version) {
        return ERR_STALE;
    }
    ownership_evaluate(x, out);
    return OK;
}

static enum err other_owner_explain(const struct ownership *o, struct buf *why)
{
    struct archive_owner owner = o->owners[o->bucket];
    if (has_foreign_records(o, o->bucket)) {
        owner.is_readable = true;
        owner.claim.cluster = o->records[o->bucket].newest.cluster;
    }
    if (!u128_eq(&owner.claim.cluster, &o->state.heartbeat.cluster)) {
        return archive_owner_explain(o->bucket, &owner, why);
    }
    return EXPLAIN(why, ERR_AUTHZ,
                   "the bucket of %s is claimed by another copy of this cluster. If your users are served by the "
                   "cluster that reports this error, " FORCE_ADVICE,
                   archive_bucket_name(o->bucket));
}

enum err ownership_explain(const struct ownership *o, struct buf *why)
{
    if (o->verdict == ARCHIVE_OTHER_OWNER) {
        return other_owner_explain(o, why);
    }
    if (o->verdict == ARCHIVE_FORKED || o->state.is_disputed) {
        return EXPLAIN(why, ERR_AUTHZ, ARCHIVE_DISPUTE_TEXT);
    }
    if (o->verdict == ARCHIVE_COPIED) {
        return EXPLAIN(why, ERR_AUTHZ,
                       "this cluster runs on copied data directories, so it can read the archive but not write to it. "
                       "If this cluster has replaced the cluster that it was copied from, " FORCE_ADVICE);
    }
    if (o->verdict == ARCHIVE_UNCLAIMED) {
        return archive_owner_explain(o->bucket, &(struct archive_owner){.exists = false}, why);
    }
    return EXPLAIN(why, ERR_AUTHZ,
                   "this node's buckets differ from the archive buckets that the cluster uses, so the node can read "
                   "the archive but not write to it. Give all nodes the same archive.url and archive.second_url, and "
                   "then run `pillarbox ctl archive claim`");
}
