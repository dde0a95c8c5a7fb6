/* The end of a pack: it dies when no email refers to it, and is deleted when no backup can. README.md has the rules. */
#include "proto/base/plant.h"
#include "storage/archive/archive_steps.h"
#include "storage/mailbox/kept.h"

#define KILL_PACKS_MAX 128 /* for one walk over the locations */
#define STEP_PACKS 64
#define MOVES_FOLLOWED_MAX 64

/* --- dying --- */

struct candidates {
    struct account_id account;
    size_t n;
    struct archive_pack at[KILL_PACKS_MAX];
};

/* ERR_NOTFOUND at the end of the packs. */
static enum err candidates_find(struct archiver *x, struct archive_name *io_from, struct candidates *c)
{
    ARCHIVER_SNAPSHOT(x, s);
    while (c->n < KILL_PACKS_MAX) {
        struct archive_pack *p = &c->at[c->n];
        TRY(archive_pack_next(&s, ARCHIVE_PACKS, *io_from, p));
        *io_from = archive_name_after(p->name);
        c->n += p->state == ARCHIVE_PACK_CLOSED && (p->emails == 0 || planted(PLANT_ARCHIVE_KEPT_UNSEEN));
    }
    return OK;
}

static bool planted_is_kept(const struct store *s, struct account_id a, uint64_t email)
{
    struct kept_key at = {.ms = 0};
    struct kept_row row = {.email = 0};
    SCOPED(kept_walk_close) struct kept_walk w = {.scan.c = NULL};
    enum err e = kept_walk_open(&w, s, a, &at);
    while (e == OK && row.email != email) {
        e = kept_walk_next(&w, &at, &row);
    }
    return row.email == email;
}

static enum err candidate_spare(void *ctx, const struct store *s, const Pb__ArchiveLocation *l)
{
    struct candidates *c = ctx;
    if (planted(PLANT_ARCHIVE_KEPT_UNSEEN) && planted_is_kept(s, c->account, l->email)) {
        return OK;
    }
    for (size_t i = 0; i < c->n; i++) {
        if (memcmp(c->at[i].name.id.b, l->pack.data, l->pack.len) == 0) {
            c->at[i] = c->at[--c->n];
        }
    }
    return OK;
}

/* Apply goes by the pack's count. The walk is a second opinion, since a wrong count would lose mail. */
enum err archive_kill(struct archiver *x)
{
    struct archive_name from = {.account = x->account};
    for (enum err e = OK; e != ERR_NOTFOUND;) {
        struct candidates c = {.account = x->account};
        e = candidates_find(x, &from, &c);
        TRY(store_optional(e));
        if (c.n > 0) {
            TRY(archiver_locations_walk(x, &(uint64_t){0}, &c, candidate_spare));
        }
        for (size_t i = 0; i < c.n; i++) {
            TRY(archiver_pack_write(x, &c.at[i], PB__OP_ARCHIVE_PACK__STEP__KILL));
        }
    }
    return OK;
}

/* --- whether the account has the pack after all --- */

struct deletion {
    struct archiver *x;
    uint64_t backups_ms;
    struct account_id erased; /* no shard has this account */
};

/* Follows the account's moves from a shard on. ERR_LOCKED: it is moving. */
static enum err use_follow(const struct archive_cluster *c, uint32_t shard, const struct archive_name *pack,
                           Pb__ReadArchiveUseResult *out)
{
    Pb__ReadArchiveUse req = PB__READ_ARCHIVE_USE__INIT;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    req.account = pack->account.v;
    req.pack = pb_bytes(slice_make(pack->id.b, sizeof(pack->id)));
    for (size_t i = 0; i < MOVES_FOLLOWED_MAX; i++, shard = out->elsewhere) {
        const Pb__ReadArchiveUseResult *m = NULL;
        TRY(store_required(c->read(c->ctx, (struct shard_id){shard}, rpc_archive_use(&req, &m), &arena)));
        *out = *m;
        if (out->elsewhere == 0) {
            return OK;
        }
    }
    return ERR_LOCKED;
}

/* A stray may have been adopted by mistake, and a restore may bring back an older copy of the account in any shard. */
static enum err use_find(struct deletion *d, const struct archive_name *pack, bool *out_used)
{
    const struct archive_cluster *c = &d->x->host.cluster;
    Pb__ReadArchiveUseResult use = PB__READ_ARCHIVE_USE_RESULT__INIT;
    *out_used = false;
    if (pack->account.v == d->erased.v || planted(PLANT_ARCHIVE_PURGE_KILLS)) {
        return OK;
    }
    TRY(use_follow(c, d->x->shard.v, pack, &use));
    for (uint32_t shard = 1; !use.here && shard <= c->shards(c->ctx); shard++) {
        TRY(use_follow(c, shard, pack, &use));
    }
    if (!use.here) {
        d->erased = pack->account;
    }
    *out_used = use.used;
    return OK;
}

/* --- deleting --- */

static enum err dead_write(struct archiver *x, const struct archive_pack *pack, Pb__OpArchiveDead__Step step)
{
    Pb__OpArchiveDead op = PB__OP_ARCHIVE_DEAD__INIT;
    op.owner = pack->name.account.v;
    op.pack = pb_bytes(slice_make(pack->name.id.b, sizeof(pack->name.id)));
    op.step = step;
    op.died_ms = pack->state_ms;
    return store_optional(archiver_write(x, (struct archive_write){.method = METHOD_ARCHIVE_DEAD}, &op.base, NULL));
}

/* It is adopted, or another cluster has recorded its death. */
static bool predates_claim(const struct archiver *x, const struct archive_pack *pack)
{
    return pack->state_ms < x->claim.claimed_ms;
}

/* A leader whose clock is behind dates a death too early. */
static bool is_due(const struct deletion *d, const struct archive_pack *pack)
{
    return clock_wall_ms(d->x->host.clock) >= pack->state_ms + d->x->cfg.keep_ms &&
           (pack->state_ms + d->x->cfg.keep_ms / 10 < d->backups_ms || planted(PLANT_ARCHIVE_NO_BACKUPS));
}

static enum err pack_delete(struct deletion *d, const struct archive_pack *pack)
{
    const struct archive_object object = archive_object_of(&pack->name);
    struct archiver *x = d->x;
    bool used;
    if (!predates_claim(x, pack) && !is_due(d, pack)) {
        return OK;
    }
    TRY(use_find(d, &pack->name, &used));
    if (used) {
        return dead_write(x, pack, PB__OP_ARCHIVE_DEAD__STEP__FORGET);
    }
    if (!predates_claim(x, pack)) {
        TRY(archiver_claim_check(x));
    }
    if (predates_claim(x, pack)) {
        return dead_write(x, pack, PB__OP_ARCHIVE_DEAD__STEP__RENEW);
    }
    if (x->is_disputed) {
        return ERR_NOTFOUND; /* This ends the work on dead packs. */
    }
    for (size_t i = 0; i < x->buckets.n; i++) {
        TRY(x->buckets.at[i]->remove(x->buckets.at[i], object.key, &x->why));
    }
    x->report.deleted++;
    return dead_write(x, pack, PB__OP_ARCHIVE_DEAD__STEP__FORGET);
}

enum err archive_delete(struct archiver *x, struct archive_name *io_from)
{
    struct deletion d = {.x = x};
    for (size_t i = 0; i < STEP_PACKS; i++) {
        struct archive_pack pack;
        TRY(archiver_pack_next(x, ARCHIVE_DEAD, *io_from, &pack));
        if (x->account.v != 0 && pack.name.account.v != x->account.v) {
            return ERR_NOTFOUND;
        }
        if (i == 0) {
            TRY(archive_policy_backups(&x->host.cluster, &d.backups_ms));
        }
        *io_from = archive_name_after(pack.name);
        const enum err e = pack_delete(&d, &pack);
        if (e == ERR_PERM && x->claim_status == OK) { /* object lock may keep this one only */
            archiver_fail(x, e);
        } else if (e != ERR_LOCKED && e != ERR_STALE) {
            TRY(e);
        }
    }
    return OK;
}
