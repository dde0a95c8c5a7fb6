/* Takes and keeps the claim on the archive's buckets: writes heartbeats and disputes, and records the buckets in the
 * directory. Any node may do so, because each change of the directory's state compares its version. */
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "storage/archive/archive_ownership.h"

#define BEAT_INTERVAL_MS_MIN (UINT64_C(3600) * 1000)
#define BEAT_INTERVAL_MS_MAX (24 * BEAT_INTERVAL_MS_MIN)
#define TAKEOVER_MS BEAT_INTERVAL_MS_MAX /* The operator has this long to stop a cluster that has lost its claim. */
#define RECORDS_KEPT_MAX 32
#define ROUNDS_MAX 10 /* A heartbeat takes three rounds, and other nodes' writes can cause more. */

/* --- heartbeats and disputes --- */

/* Advances the state to the next heartbeat, which goes to this node's buckets. */
static void heartbeat_next(struct archiver *x, struct ownership *o)
{
    struct ownership_state *s = &o->state;
    s->heartbeat.beat++;
    s->heartbeat.token = rng_u64(x->host.rng);
    s->beat_ms = clock_wall_ms(x->host.clock);
    s->copy_mark = o->copy_mark;
    s->is_stored = false;
    s->n_buckets = x->buckets.n;
    for (size_t i = 0; i < x->buckets.n; i++) {
        s->buckets[i] = o->owners[i].identity;
    }
}

static enum err directory_lead_check(struct archiver *x)
{
    SCOPED(archiver_snapshot_end) struct store s = {.t = NULL};
    return x->host.snapshot(x->host.cluster.ctx, (struct shard_id){0}, &s);
}

/* The heartbeat after a start reveals a copy of the disks. The periodic one reveals a clone of running machines. */
static bool heartbeat_is_due(struct archiver *x, const struct ownership_state *s)
{
    const uint64_t now_ms = clock_wall_ms(x->host.clock);
    const uint64_t interval_ms = u64_min(u64_max(x->cfg.keep_ms / 4, BEAT_INTERVAL_MS_MIN), BEAT_INTERVAL_MS_MAX);
    return now_ms >= s->beat_ms + interval_ms || s->beat_ms >= now_ms + interval_ms ||
           (!x->has_beaten && directory_lead_check(x) == OK);
}

static enum err heartbeat_put(struct archiver *x, const struct ownership *o)
{
    SCOPED_BUF(ignored, BUCKET_KEY_BYTES);
    for (size_t i = 0; i < x->buckets.n; i++) {
        if (ownership_has_heartbeat(o, i)) {
            continue;
        }
        TRY(archive_record_put(x->buckets.at[i], &o->state.heartbeat, &x->why));
        if (o->records[i].n >= RECORDS_KEPT_MAX && !o->state.is_disputed) {
            /* A locked bucket refuses the deletion. That is ignored, because old records do no harm. */
            (void)!archive_records_prune(x->buckets.at[i], &o->records[i].newest, &ignored);
        }
    }
    return OK;
}

static enum err dispute_put(struct archiver *x, const struct ownership *o)
{
    struct archive_record dispute = o->state.heartbeat;
    dispute.epoch = o->records[o->bucket].newest.epoch;
    dispute.beat = ARCHIVE_BEAT_DISPUTE;
    for (size_t i = 0; i < x->buckets.n && !planted(PLANT_ARCHIVE_NO_DISPUTE); i++) {
        if (o->records[i].newest.epoch == dispute.epoch && o->records[i].disputed_epoch < dispute.epoch) {
            TRY(archive_record_put(x->buckets.at[i], &dispute, &x->why));
        }
    }
    return OK;
}

/* If the former owner still runs a day after a forced claim, then that claim may have been made on a test copy. Only
 * the directory's leader decides this, because another node could see its own cluster's claim before the directory
 * does. */
static bool takeover_is_doubtful(struct archiver *x, const struct ownership *o)
{
    const uint64_t epoch = o->records[o->bucket].newest.epoch;
    return o->verdict == ARCHIVE_OTHER_OWNER && o->state.n_buckets > 0 && epoch > o->state.heartbeat.epoch &&
           clock_wall_ms(x->host.clock) >= epoch + TAKEOVER_MS && directory_lead_check(x) == OK &&
           o->copy_mark == o->state.copy_mark;
}

/* An original of level 10 cannot write a dispute, so a copy that was upgraded assumes one. */
static bool dispute_is_seen(const struct archiver *x, const struct ownership *o)
{
    bool is_seen = o->verdict == ARCHIVE_FORKED ||
                   (o->state.n_buckets == 0 && o->copy_mark != 0 && !o->owners[0].claim.has_records &&
                    u128_eq(&o->owners[0].claim.cluster, &x->host.cluster_id));
    for (size_t i = 0; i < x->buckets.n && o->verdict == ARCHIVE_OWNED; i++) {
        is_seen = is_seen || o->records[i].disputed_epoch == o->state.heartbeat.epoch;
    }
    return is_seen;
}

/* --- checking --- */

/* Returns ERR_STALE also after a successful write, so that the caller reads everything again. */
static enum err state_replace(struct archiver *x, const struct ownership *o)
{
    TRY(ownership_store(x, o->state));
    return ERR_STALE;
}

/* A heartbeat is stored in the directory before its upload, so the cluster never mistakes it for a copy's. */
static enum err heartbeat_begin(struct archiver *x, struct ownership *o)
{
    if (o->state.n_buckets == 0) { /* The buckets were claimed below LEVEL_OWNERSHIP. */
        TRY(archive_claim_read(&x->buckets, &x->host.cluster_id, &o->state.claim, &x->why));
    }
    heartbeat_next(x, o);
    TRY(ownership_store(x, o->state));
    x->has_beaten = true;
    return ERR_STALE;
}

static enum err heartbeat_maintain(struct archiver *x, struct ownership *o)
{
    const size_t said = x->why.len;
    const enum err e = heartbeat_put(x, o);
    if (e == ERR_FULL) { /* Only deleting dead packs can free space in the bucket, so that must continue. */
        buf_truncate(&x->why, said);
        return OK;
    }
    if (e != OK) {
        x->verdict = ARCHIVE_UNREACHABLE;
        return e;
    }
    if (!o->state.is_stored) {
        if (!o->state.is_disputed) {
            archive_owners_upgrade(&x->buckets, o->owners);
        }
        o->state.is_stored = true;
        return state_replace(x, o);
    }
    if (heartbeat_is_due(x, &o->state)) {
        return heartbeat_begin(x, o);
    }
    return OK;
}

/* ERR_STALE: the directory's state has changed, so another round is needed. */
static enum err check_round(struct archiver *x)
{
    struct ownership o;
    const size_t said = x->why.len;
    const enum err e = ownership_read(x, &o);
    x->verdict = o.verdict;
    TRY(e);
    if (o.verdict == ARCHIVE_OTHER_OWNER && planted(PLANT_ARCHIVE_ANY_OWNER)) {
        return OK;
    }
    /* The write also proves that the state was current, so a deposed leader's old state raises no dispute. */
    if (dispute_is_seen(x, &o) && !o.state.is_disputed) {
        o.state.is_disputed = true;
        return state_replace(x, &o);
    }
    const bool objects = o.verdict == ARCHIVE_FORKED || takeover_is_doubtful(x, &o);
    x->is_disputed = objects || (o.state.is_disputed && o.verdict != ARCHIVE_OTHER_OWNER);
    if (objects && dispute_put(x, &o) != OK) { /* The next check retries it. */
        buf_truncate(&x->why, said);
    }
    if (o.verdict == ARCHIVE_BUCKETS_CHANGED && ownership_leaders_agree(x)) {
        return heartbeat_begin(x, &o);
    }
    if (o.verdict != ARCHIVE_OWNED) {
        return ownership_explain(&o, &x->why);
    }
    x->claim = o.state.claim;
    return heartbeat_maintain(x, &o);
}

static enum err check_with_records(struct archiver *x)
{
    for (int i = 0; i < ROUNDS_MAX; i++) {
        const enum err e = check_round(x);
        if (e != ERR_STALE) {
            return e;
        }
    }
    x->verdict = ARCHIVE_UNKNOWN;
    return EXPLAIN(&x->why, ERR_UNAVAILABLE,
                   "cannot update the archive's ownership record because other nodes keep changing it");
}

/* Below LEVEL_OWNERSHIP the object `owner` decides. Records can then only come from an upgraded copy or successor. */
static enum err check_without_records(struct archiver *x)
{
    TRY(archive_claim_read(&x->buckets, &x->host.cluster_id, &x->claim, &x->why));
    x->is_disputed = node_origin_was_copied(x->host.origin); /* Below this level nodes cannot ask each other. */
    struct archive_records records;
    TRY(archive_records_list(x->buckets.at[0], &records, &x->why));
    if (records.newest.epoch > x->claim.claimed_ms || u128_eq(&records.newest.cluster, &x->host.cluster_id)) {
        return EXPLAIN(&x->why, ERR_AUTHZ,
                       "this cluster cannot write to the archive, because a cluster at a higher level (feature "
                       "version) uses the archive; finish the upgrade of this cluster");
    }
    return OK;
}

enum err archiver_claim_check(struct archiver *x)
{
    if (x->reads_only) {
        x->verdict = ARCHIVE_READ_ONLY;
        x->claim_status = EXPLAIN(&x->why, ERR_AUTHZ,
                                  "the archive is read-only for this cluster, because the cluster is a standby site, "
                                  "is in a failover drill, has cluster.copy set, or is being restored or upgraded");
    } else if (x->has_records) {
        x->claim_status = check_with_records(x);
    } else if ((x->claim_status = check_without_records(x)) == OK) {
        x->verdict = ARCHIVE_OWNED;
    } else {
        x->verdict = x->claim_status == ERR_AUTHZ ? ARCHIVE_UNCLAIMED : ARCHIVE_UNREACHABLE;
    }
    return x->claim_status;
}

/* --- claiming --- */

static enum err pack_seen(void *ctx, const struct bucket_item *item)
{
    (void)ctx;
    (void)item;
    return ERR_EXISTS;
}

/* Under a mistyped URL, new packs would be stored apart from the old ones. Leaderless shards are skipped. */
static enum err urls_check(struct archiver *x)
{
    const struct bucket_listing listing = {.prefix = ARCHIVE_PACKS_PREFIX, .visit = pack_seen};
    const struct archive_cluster *c = &x->host.cluster;
    const Pb__ReadArchiveStatus req = PB__READ_ARCHIVE_STATUS__INIT;
    for (size_t i = 0; i < x->buckets.n; i++) {
        const enum err e = x->buckets.at[i]->list(x->buckets.at[i], &listing, &x->why);
        if (e == ERR_EXISTS) {
            return OK;
        }
        TRY(e);
    }
    for (uint32_t shard = 1; shard <= c->shards(c->ctx); shard++) {
        const Pb__ReadArchiveStatusResult *m = NULL;
        SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
        if (c->read(c->ctx, (struct shard_id){shard}, rpc_archive_status(&req, &m), &arena) == OK && m->messages > 0) {
            return EXPLAIN(
                &x->why, ERR_INVAL,
                "this cluster has archived mail, but no pack (archive object) was found at archive.url. Correct the "
                "URL. Only if the packs are permanently lost, run `pillarbox ctl archive claim --force`");
        }
    }
    return OK;
}

/* Returns whether the node has a bucket that the cluster has left, and none that the cluster still uses. */
static bool has_only_former_buckets(const struct archiver *x, const struct ownership *o)
{
    bool has_former = false;
    for (size_t i = 0; i < x->buckets.n; i++) {
        if (ownership_is_recorded(o, i) || ownership_has_heartbeat(o, i)) {
            return false;
        }
        has_former = has_former || o->records[i].n > 0;
    }
    return has_former;
}

/* The buckets get the new epoch before the directory does. Otherwise a claim that they have refused would take effect
 * when they accept writes again. The epoch is the time if possible, so that a retry supersedes a delayed request. */
static enum err epoch_begin(struct archiver *x, struct ownership *o)
{
    struct archive_record *own = &o->state.heartbeat;
    own->epoch = u64_max(own->epoch + 1, o->state.claim.claimed_ms);
    for (size_t i = 0; i < x->buckets.n; i++) {
        own->epoch = u64_max(own->epoch, u64_max(o->records[i].newest.epoch, o->records[i].disputed_epoch) + 1);
    }
    o->state.is_disputed = false;
    o->state.is_stored = true;
    return heartbeat_put(x, o);
}

/* ERR_STALE: the directory's state has changed, so another round is needed. */
static enum err claim_round(struct archiver *x, const struct archive_claim *claim, bool force)
{
    struct ownership o;
    TRY(ownership_read(x, &o));
    o.state.is_disputed = o.state.is_disputed || dispute_is_seen(x, &o);
    if (!force && (o.verdict >= ARCHIVE_COPIED || o.state.is_disputed)) {
        return ownership_explain(&o, &x->why);
    }
    if (!force && has_only_former_buckets(x, &o)) {
        return EXPLAIN(&x->why, ERR_AUTHZ,
                       "archive.url on the node that leads the directory shard names a bucket that the cluster no "
                       "longer uses, and that lacks the newer packs (archive objects). Correct archive.url on that "
                       "node. Use --force to return to the old bucket only if the current buckets are lost");
    }
    if (!force && o.verdict == ARCHIVE_OWNED) {
        return OK;
    }
    TRY(archive_claim_write(&x->buckets, claim, force, &x->why));
    TRY(archive_owners_read(&x->buckets, o.owners, &x->why));
    o.state.claim.claimed_ms = claim->claimed_ms;
    heartbeat_next(x, &o);
    if (force) {
        o.state.claim.promoted = claim->promoted;
        TRY(epoch_begin(x, &o));
    }
    TRY(ownership_store(x, o.state));
    x->has_beaten = true;
    return OK;
}

static enum err claim_write(struct archiver *x, const Pb__ReadArchiveOrder *how)
{
    const struct archive_claim claim = {x->host.cluster_id, clock_wall_ms(x->host.clock), how->promoted,
                                        x->has_records};
    enum err e = ERR_STALE;
    if (!how->force || how->promoted) {
        TRY(urls_check(x));
    }
    if (!x->has_records) {
        return archive_claim_write(&x->buckets, &claim, how->force, &x->why);
    }
    for (int i = 0; i < ROUNDS_MAX && e == ERR_STALE; i++) {
        e = claim_round(x, &claim, how->force);
    }
    return e;
}

enum err archiver_claim(struct archiver *x, const Pb__ReadArchiveOrder *how)
{
    if (!x->reads_only) {
        TRY(claim_write(x, how));
    }
    return archiver_claim_check(x);
}
