#include "storage/node/requests/damage.h"

#include "proto/base/mem.h"
#include "replication/log/kv_checked.h"
#include "replication/volume_health.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/own_damage.h"
#include "storage/node/scrub/scrub.h"
#include "storage/node/writer/writer.h"

#define PAGE_DAMAGE_MAX 128 /* with the longest keys and all replicas unsound, a reply still fits into a frame */

enum err damage_status(const struct node_common *n, struct shard_id shard, enum err e)
{
    if (e == ERR_CORRUPT && volume_is_repairing(n->volume, shard)) {
        return ERR_UNAVAILABLE;
    }
    return e;
}

/* --- orders --- */

/* A message of the node to its own volume. */
struct order {
    struct repl_received received; /* first */
    struct buf bytes;
};

static void order_release(struct repl_received *r)
{
    struct order *o = (struct order *)(void *)r;
    buf_fini(&o->bytes);
    mem_free(o);
}

static enum err order_encode(struct node_id self, const Pb__ReadScrub *req, struct buf *out)
{
    const struct shard_id shard = {req->shard};
    if (req->action == PB__READ_SCRUB__ACTION__OFFER) {
        return volume_order_offer(self, shard, pb_slice(req->rows), req->needs_proof, out);
    }
    return volume_order_rebuild(self, shard, (struct node_id){req->from}, out);
}

static enum err order_send(const struct damage_parts *p, const Pb__ReadScrub *req)
{
    struct order *o = mem_zalloc(sizeof(*o));
    TRY_ALLOC(o);
    buf_init(&o->bytes, 2 * VOLUME_OFFER_BYTES_MAX);
    enum err e = order_encode(p->node->self, req, &o->bytes);
    if (e != OK) {
        order_release(&o->received);
        return e;
    }
    o->received =
        (struct repl_received){.from = p->node->self, .bytes = buf_slice(&o->bytes), .release = order_release};
    writer_receive(p->writer, &o->received);
    return OK;
}

/* The node that is named as the source only says whether it can be one. */
static enum err rebuild_order(const struct damage_parts *p, const Pb__ReadScrub *req)
{
    const struct node_common *n = p->node;
    const struct shard_id shard = {req->shard};
    const enum volume_replica_health health = volume_replica_health(n->volume, shard);
    if (volume_applied(n->volume, shard) == 0 && health == VOLUME_REPLICA_SOUND) {
        return ERR_NOTFOUND;
    }
    if (req->from != n->self.v) {
        return order_send(p, req);
    }
    if (health == VOLUME_REPLICA_REBUILDING || volume_applied(n->volume, shard) == 0) {
        return ERR_STALE;
    }
    return OK;
}

static enum err action_run(const struct damage_parts *p, const Pb__ReadScrub *req)
{
    if (req->shard >= node_n_shards(p->node)) {
        return ERR_NOTFOUND;
    }
    if (req->action == PB__READ_SCRUB__ACTION__START) {
        scrub_pass_begin(p->scrub);
    } else if (req->action == PB__READ_SCRUB__ACTION__STOP) {
        scrub_pass_abort(p->scrub);
    } else if (req->action == PB__READ_SCRUB__ACTION__REBUILD && req->from != 0) {
        return rebuild_order(p, req);
    } else if (req->action == PB__READ_SCRUB__ACTION__OFFER && req->rows.len <= VOLUME_OFFER_BYTES_MAX) {
        return order_send(p, req);
    } else if (req->action == PB__READ_SCRUB__ACTION__CHECK_START) {
        return shard_check_begin(scrub_shard_check(p->scrub), (struct shard_id){req->shard}, req->rate);
    } else if (req->action == PB__READ_SCRUB__ACTION__CHECK_STOP) {
        shard_check_cancel(scrub_shard_check(p->scrub), (struct shard_id){req->shard});
    } else if (req->action != PB__READ_SCRUB__ACTION__STATUS) {
        return ERR_INVAL;
    }
    return OK;
}

/* --- the status --- */

static enum err pass_fill(const struct scrub_pass *from, struct arena *arena, Pb__ScrubPass **out)
{
    if (from->started_ms == 0) {
        return OK;
    }
    Pb__ScrubPass *pass = arena_alloc(arena, sizeof(*pass));
    TRY_ALLOC(pass);
    pb__scrub_pass__init(pass);
    pass->started_ms = from->started_ms;
    pass->ended_ms = from->ended_ms;
    pass->bytes = from->bytes;
    pass->found = from->found;
    *out = pass;
    return OK;
}

static enum err unsound_fill(const struct damage_parts *p, struct arena *arena, Pb__ReadScrubResult *out)
{
    const uint32_t n_shards = node_n_shards(p->node);
    Pb__UnsoundReplica *rows = arena_calloc(arena, n_shards, sizeof(*rows));
    out->unsound = arena_calloc(arena, n_shards, sizeof(Pb__UnsoundReplica *));
    if (rows == NULL || out->unsound == NULL) {
        return ERR_NOMEM;
    }
    for (struct shard_id shard = {0}; shard.v < n_shards; shard.v++) {
        Pb__UnsoundReplica *row = &rows[shard.v];
        pb__unsound_replica__init(row);
        row->shard = shard.v;
        row->health = PB__REPLICA_HEALTH__REPLICA_DAMAGED;
        if (!scrub_was_damaged(p->scrub, shard)) {
            row->health = own_damage_of(p->node, shard);
        }
        if (row->health != PB__REPLICA_HEALTH__REPLICA_SOUND) {
            out->unsound[out->n_unsound++] = row;
        }
    }
    return OK;
}

static enum err damage_add(const struct volume_damage *from, struct arena *arena, Pb__ReadScrubResult *out)
{
    static const Pb__Damage__State states[] = {[VOLUME_DAMAGE_REPAIRING] = PB__DAMAGE__STATE__REPAIRING,
                                               [VOLUME_DAMAGE_WAITING] = PB__DAMAGE__STATE__WAITING,
                                               [VOLUME_DAMAGE_LOST] = PB__DAMAGE__STATE__LOST};
    Pb__Damage *d = arena_alloc(arena, sizeof(*d) + from->key_n);
    TRY_ALLOC(d);
    pb__damage__init(d);
    d->has_shard = from->has_shard;
    d->shard = from->shard.v;
    d->state = states[from->state];
    d->is_body = from->is_body;
    d->index = from->index;
    d->ordinal = from->ordinal;
    d->key = pb_bytes(slice_make(memcpy(d + 1, from->key, from->key_n), from->key_n));
    out->damage[out->n_damage++] = d;
    return OK;
}

static enum err damage_fill(struct volume *volume, uint32_t from, struct arena *arena, Pb__ReadScrubResult *out)
{
    struct volume_damage damage;
    out->damage = arena_calloc(arena, PAGE_DAMAGE_MAX, sizeof(Pb__Damage *));
    TRY_ALLOC(out->damage);
    while (volume_damage_get(volume, from + out->n_damage, &damage)) {
        if (out->n_damage == PAGE_DAMAGE_MAX) {
            out->damage_next = from + PAGE_DAMAGE_MAX;
            return OK;
        }
        TRY(damage_add(&damage, arena, out));
    }
    return OK;
}

static void counts_fill(const struct node_common *n, Pb__ReadScrubResult *out)
{
    struct volume_health health;
    struct kv_stat stat;
    volume_health(n->volume, &health);
    kv_stat(n->kv, &stat);
    out->node = n->self.v;
    out->used_bytes = stat.used_bytes;
    out->checksums = kv_checked_is_complete(n->kv);
    out->found = health.found;
    out->repaired = health.repaired;
    out->rebuilt = health.rebuilt;
    out->unrepaired = health.unrepaired;
}

/* The scrub's state comes first: a reply which says that a pass has ended has all of its findings. */
enum err damage_answer(const struct damage_parts *p, const Pb__ReadScrub *req, struct arena *arena,
                       Pb__ReadScrubResult *out)
{
    TRY(action_run(p, req));
    const struct scrub_state state = scrub_state(p->scrub, &out->next_ms);
    const struct scrub_rate rate = scrub_rate(p->scrub);
    out->shard = state.shard.v;
    out->rate = rate.bytes_per_s;
    out->needed_rate = rate.needed_bytes_per_s;
    TRY(shard_check_status(scrub_shard_check(p->scrub), arena, &out->check));
    TRY(pass_fill(&state.pass, arena, &out->pass));
    TRY(pass_fill(&state.last, arena, &out->last));
    TRY(unsound_fill(p, arena, out));
    counts_fill(p->node, out);
    return damage_fill(p->node->volume, req->damage_from, arena, out);
}
