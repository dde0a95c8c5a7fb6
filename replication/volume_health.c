#include "replication/volume_health.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "replication/log/replicas.h"
#include "replication/volume_run.h"

#define CONVERT_ROWS 1024 /* a step, */
#define CONVERT_MS 10     /* and the pause after it */

_Static_assert(VOLUME_DAMAGE_MAX == DAMAGE_MAX && (int)VOLUME_DAMAGE_LOST == (int)DAMAGE_LOST, "they are one list");

/* --- messages --- */

static void take_order(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms)
{
    if (m->kind == HEALTH_OFFER) {
        volume_repair_received(v, g, m, now_ms);
    } else if (m->kind == HEALTH_REBUILD && m->node.v != 0 && m->node.v != g->node.v) {
        volume_rebuild_from(v, g, m->node, now_ms);
        g->health.rebuild.is_ordered = true;
    }
}

/* A disk may have lost whole commits, or a node may run on an older copy of its directory. Raft never sends a follower
 * what it has acknowledged before. */
static void remind_follower(struct volume *v, struct group *g, const struct repl_message *rejection)
{
    if (g->state != GROUP_RUNNING || !volume_health_is_enabled(&v->health) || group_leads_term(g) != rejection->term) {
        return;
    }
    const uint64_t match = raft_driver_match(g->raft, rejection->from);
    if (rejection->rejected <= match) {
        volume_health_send(v, g, rejection->from, (struct health_message){.kind = HEALTH_ACKNOWLEDGED, .index = match});
    }
}

static void take_reminder(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms)
{
    if (g->state != GROUP_RUNNING || g->copy_in != NULL || m->term != raft_driver_term(g->raft) ||
        m->index <= raft_driver_last_index(g->raft)) {
        return;
    }
    log_error("replica.lost_write", "this replica lacks Raft log entries that it has acknowledged",
              LOG_U64("shard", g->shard.v), LOG_U64("index", m->index));
    volume_count(&v->health.found, 1);
    volume_rebuild_from(v, g, m->from, now_ms);
}

static void take_health(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms)
{
    switch (m->kind) {
    case HEALTH_DIGEST_ASK:
    case HEALTH_DIGEST:
    case HEALTH_MAJORITY:
    case HEALTH_LOST_WRITE:
        if (g->state == GROUP_RUNNING) {
            volume_digest_received(v, g, m, now_ms);
        }
        break;
    case HEALTH_ROWS_ASK:
        volume_supply(v, g, m);
        break;
    case HEALTH_ROWS:
        if (m->id == 0) {
            volume_rebuild_answered(v, g, m, now_ms);
        } else {
            volume_repair_received(v, g, m, now_ms);
        }
        break;
    case HEALTH_ACKNOWLEDGED:
        take_reminder(v, g, m, now_ms);
        break;
    case HEALTH_OFFER:
    case HEALTH_REBUILD:
        break; /* only the node itself gives orders */
    }
}

bool volume_health_received(struct volume *v, struct group *g, const struct repl_message *outer,
                            struct repl_received *received, uint64_t now_ms)
{
    const bool is_own = outer->from.v == g->node.v;
    struct health_message m;
    if (v->health.store == NULL || v->dead) {
        return outer->type == REPL_MESSAGE_HEALTH;
    }
    if (g->state == GROUP_FAILED && !is_own) {
        volume_rebuild_received(v, g, outer, received, now_ms);
    }
    if (outer->type == REPL_MESSAGE_APPEND_RESULT && outer->rejected != 0) {
        remind_follower(v, g, outer);
    }
    if (outer->type != REPL_MESSAGE_HEALTH) {
        return g->state == GROUP_FAILED || (g->state == GROUP_RUNNING && volume_abstain_drops(v, g, outer, now_ms));
    }
    if (health_message_get(outer, &m) != OK) {
        volume_count(&v->stats.messages_dropped, 1);
    } else if (is_own) {
        take_order(v, g, &m, now_ms);
    } else {
        take_health(v, g, &m, now_ms);
    }
    return true;
}

/* --- checksums for an older store --- */

void volume_checksums_enable(struct volume *v)
{
    __atomic_store_n(&v->health.enabled, true, __ATOMIC_RELAXED);
}

/* A checksum must not vouch for a row that is wrong already. */
static bool is_compared(void *ctx, uint32_t replica)
{
    const struct volume *v = ctx;
    for (size_t i = 0; i < v->n_groups; i++) {
        const struct group *g = v->groups[i];
        if (g->replica == replica) {
            return g->health.compared || group_is_alone(g) || g->meta.applied == 0;
        }
    }
    return true;
}

/* Later votes are saved when they are given. */
static enum err save_votes(struct volume *v)
{
    SCOPED_TXN(t);
    TRY(kv_begin(v->cfg.kv, true, &t));
    for (size_t i = 0; i < v->n_groups; i++) {
        const struct group *g = v->groups[i];
        if (g->meta.node != 0) {
            TRY(replicas_vote_put(t, g->shard, g->meta.term, g->meta.vote));
        }
    }
    TRY(kv_commit(kv_txn_take(&t)));
    v->health.votes_saved = true;
    return OK;
}

static enum err convert_step(struct volume *v)
{
    volume_end_reader(v);
    if (v->health.store->begun && !v->health.votes_saved) {
        TRY(save_votes(v));
    }
    TRY(kv_checked_convert(v->health.store, CONVERT_ROWS, is_compared, v));
    if (kv_checked_is_complete(v->cfg.kv)) {
        log_info("volume.checksums", "all rows of the store have checksums now");
    }
    return OK;
}

static bool converts(const struct volume *v)
{
    return volume_health_is_enabled(&v->health) && !kv_checked_is_complete(v->cfg.kv) && !v->above_watermark;
}

/* --- the turn --- */

void volume_health_turn(struct volume *v, uint64_t now_ms)
{
    if (v->health.store == NULL) {
        return;
    }
    v->copies.sends_digests = volume_health_is_enabled(&v->health);
    volume_repair_turn(v, now_ms);
    volume_rebuild_turn(v, now_ms);
    volume_abstain_turn(v, now_ms);
    if (!v->dead) {
        volume_scrub_turn(v, now_ms);
    }
    if (!v->dead && converts(v) && now_ms >= v->health.convert_at_ms) {
        enum err e = convert_step(v);
        v->dead = e == ERR_IO;
        v->health.convert_at_ms = now_ms + (e == OK ? CONVERT_MS : VOLUME_RETRY_MS);
    }
}

uint64_t volume_health_wait_ms(const struct volume *v, uint64_t now_ms)
{
    const struct volume_health_state *h = &v->health;
    if (h->store == NULL) {
        return UINT64_MAX;
    }
    if (__atomic_load_n(&h->store->damage.is_new, __ATOMIC_SEQ_CST)) {
        return 0;
    }
    uint64_t at_ms = h->repair_at_ms;
    if (!list_empty(&h->rebuilding)) {
        at_ms = u64_min(at_ms, now_ms + VOLUME_GRID_MS);
    }
    if (__atomic_load_n(&h->scrub.has_work, __ATOMIC_ACQUIRE)) {
        at_ms = u64_min(at_ms, h->scrub.due_ms);
    }
    if (converts(v)) {
        at_ms = u64_min(at_ms, h->convert_at_ms);
    }
    return u64_minus(at_ms, now_ms);
}

/* --- what others ask --- */

bool volume_damage_get(struct volume *v, size_t nth, struct volume_damage *out)
{
    struct damage d;
    if (v->health.store == NULL || !damage_copy(volume_damage(v), nth, &d)) {
        return false;
    }
    const struct slice key = damage_key_slice(&d.key);
    const struct slice rest = key_without_replica(key);
    *out = (struct volume_damage){.has_shard = d.has_shard,
                                  .shard = d.shard,
                                  .state = (enum volume_damage_state)d.state,
                                  .is_body = row_is_chunk(key) && d.kind != DAMAGE_STRUCTURE,
                                  .key_n = (uint16_t)rest.n};
    memcpy(out->key, rest.p, rest.n);
    if (out->is_body) {
        out->index = get_be64(key.p + KEY_HEAD_BYTES);
        out->ordinal = get_be16(key.p + KEY_INDEX_BYTES);
    }
    return true;
}

bool volume_has_new_damage(struct volume *v)
{
    return v->health.store != NULL && __atomic_load_n(&volume_damage(v)->is_new, __ATOMIC_SEQ_CST);
}

enum volume_replica_health volume_replica_health(struct volume *v, struct shard_id shard)
{
    const struct group *g = volume_group(v, shard);
    if (g == NULL) {
        return VOLUME_REPLICA_SOUND;
    }
    const unsigned published = __atomic_load_n(&g->health.published, __ATOMIC_ACQUIRE);
    if (published != VOLUME_REPLICA_SOUND || v->health.store == NULL) {
        return (enum volume_replica_health)published;
    }
    enum damage_state worst;
    if (!damage_worst_of(volume_damage(v), shard, &worst)) {
        return VOLUME_REPLICA_SOUND;
    }
    if (worst == DAMAGE_REPAIRING) {
        return VOLUME_REPLICA_REPAIRING;
    }
    return VOLUME_REPLICA_DAMAGED;
}

void volume_health(struct volume *v, struct volume_health *out)
{
    struct volume_damage d;
    *out = (struct volume_health){.found = __atomic_load_n(&v->health.found, __ATOMIC_RELAXED),
                                  .repaired = __atomic_load_n(&v->health.repaired, __ATOMIC_RELAXED),
                                  .rebuilt = __atomic_load_n(&v->health.rebuilt, __ATOMIC_RELAXED)};
    for (size_t i = 0; volume_damage_get(v, i, &d); i++) {
        out->unrepaired += d.state != VOLUME_DAMAGE_REPAIRING;
    }
    for (uint32_t page = 0; page < VOLUME_TABLE_PAGES; page++) {
        const bool is_used = __atomic_load_n(&v->table[page], __ATOMIC_ACQUIRE) != NULL;
        for (uint32_t i = 0; is_used && i < VOLUME_TABLE_PAGE_GROUPS; i++) {
            out->replicas[volume_replica_health(v, (struct shard_id){page * VOLUME_TABLE_PAGE_GROUPS + i})]++;
        }
    }
    out->replicas[VOLUME_REPLICA_SOUND] = 0;
}
