#include "proto/base/bytes.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "replication/volume_link.h"
#include "replication/volume_run.h"

#define CLEANUP_IDLE_MS 50   /* cleanup waits this long for a turn that commits anyway */
#define CLEANUP_HURRIED_MS 5 /* when room is short */
#define WAIT_MS_MAX 60000
#define IMPOSTOR_LOG_MS 60000

/* --- inbox --- */

static enum err admit_proposal(const struct volume *v, const struct proposal *p, const struct group *g, uint64_t now_ms)
{
    if (g == NULL) {
        return ERR_NOT_LEADER;
    }
    if (g->state == GROUP_FAILED) {
        return g->health.rebuild.n_peers > 0 ? ERR_NOT_LEADER : ERR_UNAVAILABLE;
    }
    if (p->data.n > REPL_ENTRY_BYTES_MAX || p->body.n > REPL_ENTRY_BYTES_MAX - p->data.n) {
        return ERR_LIMIT;
    }
    if (p->grows && volume_refuses_growth(v, g, now_ms)) {
        return ERR_FULL;
    }
    return OK;
}

static void take_inbox(struct volume *v, struct proposal *list, uint64_t now_ms)
{
    while (list != NULL) {
        struct proposal *p = list;
        struct shard_id shard = {.v = p->shard};
        list = (struct proposal *)(void *)p->node.next;
        struct group *g = volume_group(v, shard);
        enum err e = admit_proposal(v, p, g, now_ms);
        if (e != OK) {
            volume_count(&v->stats.full_refusals, e == ERR_FULL);
            volume_answer(p, e);
            continue;
        }
        group_push(g, p);
        if (g->state == GROUP_RUNNING && !group_is_alone(g) && list_empty(&g->submit)) {
            list_push_back(&v->submit, &g->submit);
        }
        volume_activate(v, g);
    }
}

/* --- peers --- */

/* A node speaks for itself only: one that is confused must not vote or acknowledge for others. */
static bool in_own_name(struct volume *v, const struct repl_received *r, const struct repl_message *m, uint64_t now_ms)
{
    if (m->from.v == r->from.v) {
        return true;
    }
    if (now_ms >= v->impostor_log_ms) {
        v->impostor_log_ms = now_ms + IMPOSTOR_LOG_MS;
        log_warn("replica.impostor", "dropping Raft messages that a node sends under another node's id",
                 LOG_U64("node", r->from.v), LOG_U64("name", m->from.v), LOG_U64("shard", m->shard.v));
    }
    return false;
}

static void take_message(struct volume *v, struct repl_received *r, struct slice bytes, uint64_t now_ms)
{
    struct repl_message m;
    struct group *g = NULL;
    if (repl_message_get(bytes, &m) == OK && in_own_name(v, r, &m, now_ms)) {
        g = volume_group(v, m.shard);
        if (g == NULL && v->n_missing < VOLUME_MISSING_MAX) {
            v->missing[v->n_missing++] = m.shard;
        }
    }
    if (g != NULL && m.to.v == g->node.v && volume_health_received(v, g, &m, r, now_ms)) {
        return;
    }
    if (g == NULL || g->state != GROUP_RUNNING || m.to.v != g->node.v || m.from.v == g->node.v ||
        !volume_floor_admits(v, g, &m, now_ms)) {
        volume_count(&v->stats.messages_dropped, 1);
        return;
    }
    volume_count(&v->stats.messages, 1);
    volume_step_received(v, g, &m, r, now_ms);
}

/* The slots of a failover's candidates are shorter than the grid of the timers. */
static void wake_for_failover(struct volume *v, const struct group *g)
{
    if (g->state == GROUP_RUNNING) {
        v->grid_ms = u64_min(v->grid_ms, raft_driver_failover_ms(g->raft));
    }
}

/* Each shard has another order of candidates, so that the nodes share the dead one's shards. A volume that abstains
 * cannot win, and others must not make way for it. */
static void take_link_event(struct volume *v, struct node_id peer, uint8_t event, uint64_t now_ms)
{
    for (size_t i = 0; i < v->n_groups; i++) {
        struct group *g = v->groups[i];
        if (g->state != GROUP_RUNNING) {
            continue;
        }
        if (event == REPL_LINK_RESUMED) {
            raft_driver_link_resumed(g->raft, peer);
        } else if (event == REPL_LINK_CLOSED && !volume_abstains(v)) {
            raft_driver_link_closed(g->raft, now_ms, peer, g->shard.v);
            wake_for_failover(v, g);
        }
    }
}

static void take_bundle(struct volume *v, struct repl_received *r, uint64_t now_ms)
{
    struct reader rest = reader_make(r->bytes);
    while (reader_left(&rest) > 0) {
        struct slice bytes = reader_bytes(&rest, reader_le32(&rest));
        take_message(v, r, bytes, now_ms);
    }
}

static void take_received(struct volume *v, struct repl_received *list, uint64_t now_ms)
{
    while (list != NULL) {
        struct repl_received *r = list;
        list = (struct repl_received *)(void *)r->node.next; /* node is the first member */
        r->refs = 1;
        if (r->bytes.n == REPL_LINK_EVENT_BYTES) {
            take_link_event(v, r->from, r->bytes.p[0], now_ms);
        } else {
            take_bundle(v, r, now_ms);
        }
        group_received_unref(r);
    }
}

/* Groups that got proposals hand them to raft, each what came for it in one go. */
static void submit_all(struct volume *v, uint64_t now_ms)
{
    for (struct list *it = list_pop_front(&v->submit); it != NULL; it = list_pop_front(&v->submit)) {
        struct group *g = LIST_ENTRY(it, struct group, submit);
        if (g->state == GROUP_RUNNING && !group_is_alone(g)) {
            volume_step_submit(v, g, now_ms);
        }
    }
}

static void check_timers(struct volume *v, uint64_t now_ms)
{
    if (now_ms < v->grid_ms) {
        return;
    }
    v->grid_ms = UINT64_MAX;
    for (size_t i = 0; i < v->n_groups; i++) {
        struct group *g = v->groups[i];
        if (g->state == GROUP_RUNNING && (!group_is_alone(g) || g->health.n_held > 0)) {
            volume_digest_tick(v, g, now_ms);
            v->grid_ms = u64_min(v->grid_ms, now_ms - now_ms % VOLUME_GRID_MS + VOLUME_GRID_MS);
        }
        if (g->state == GROUP_RUNNING && !group_is_alone(g)) {
            volume_step_timeout(v, g, now_ms);
            wake_for_failover(v, g);
        }
    }
}

/* --- timers --- */

/* Groups are looked through only when a walk over dead bodies is due: a sole voter has no other timers. */
static void scan_due(struct volume *v, const struct turn *turn)
{
    if (turn->wall_ms < v->purge_at_ms) {
        return;
    }
    v->purge_at_ms = UINT64_MAX;
    for (size_t i = 0; i < v->n_groups; i++) {
        struct group *g = v->groups[i];
        group_check_purge(g, turn->wall_ms);
        v->purge_at_ms = u64_min(v->purge_at_ms, g->purge_at_ms);
        volume_cleanup(v, g);
    }
}

/* Until the next group may be served. */
static uint64_t active_wait_ms(const struct volume *v, const struct turn *turn)
{
    uint64_t wait = WAIT_MS_MAX;
    LIST_FOREACH (it, &v->active) {
        const struct group *g = LIST_ENTRY(it, struct group, active);
        wait = u64_min(wait, u64_minus(g->retry_at_ms, turn->now_ms));
    }
    return wait;
}

static uint64_t wait_ms(const struct volume *v, const struct turn *turn)
{
    uint64_t wait = active_wait_ms(v, turn);
    uint64_t pause = u64_minus(v->pause_until_ms, turn->now_ms);
    if (!list_empty(&v->starting)) {
        wait = u64_min(wait, pause);
    } else if (!list_empty(&v->cleanup) || v->garbage) {
        wait = u64_min(wait, u64_max(pause, v->stats.logs_cut ? CLEANUP_HURRIED_MS : CLEANUP_IDLE_MS));
    }
    wait = u64_min(wait, volume_catch_up_wait_ms(v, turn->now_ms));
    wait = u64_min(wait, volume_defer_wait_ms(v, turn->now_ms));
    wait = u64_min(wait, volume_space_wait_ms(v, turn));
    wait = u64_min(wait, volume_health_wait_ms(v, turn->now_ms));
    wait = u64_min(wait, copy_out_wait_ms(&v->copies, turn->now_ms));
    if (v->grid_ms != UINT64_MAX) {
        wait = u64_min(wait, u64_minus(v->grid_ms, turn->now_ms));
    }
    return u64_min(wait, u64_minus(v->purge_at_ms, turn->wall_ms));
}

/* Copies and new replicas that catch up share a rate. Whichever is served first takes what it allows. */
static void serve_replicas(struct volume *v, uint64_t now_ms)
{
    if (!list_empty(&v->windows) && rng_below(v->cfg.rng, 2) == 0) {
        volume_catch_up_serve(v, now_ms);
        copy_out_serve(&v->copies, now_ms);
    } else {
        copy_out_serve(&v->copies, now_ms);
        volume_catch_up_serve(v, now_ms);
    }
}

static void flush_sent(struct volume *v)
{
    if (v->cfg.flush != NULL) {
        v->cfg.flush(v->cfg.send_ctx);
    }
}

/* Entries that a majority has stored need not wait for the flush of later entries. */
static void answer_before_flush(struct volume *v, const struct turn *turn)
{
    volume_turn_apply_awaited(v, turn);
    flush_sent(v);
    volume_end_reader(v);
    if (v->before_flush != NULL) {
        v->before_flush(v->before_flush_ctx);
    }
}

uint64_t volume_turn(struct volume *v, struct proposal *list, struct repl_received *received)
{
    struct turn turn = {.now_ms = clock_mono_ms(v->cfg.clock), .wall_ms = clock_wall_ms(v->cfg.clock)};
    if (v->dead) {
        return WAIT_MS_MAX;
    }
    volume_count(&v->stats.turns, 1);
    take_received(v, received, turn.now_ms); /* before timeouts: a heartbeat may wait there */
    volume_space_check(v, &turn);
    volume_health_turn(v, turn.now_ms);
    if (v->dead) {
        return WAIT_MS_MAX;
    }
    take_inbox(v, list, turn.now_ms);
    submit_all(v, turn.now_ms);
    check_timers(v, turn.now_ms);
    copy_out_backups_tick(&v->copies, turn.now_ms);
    serve_replicas(v, turn.now_ms);
    volume_defer_serve(v, turn.now_ms);
    volume_end_reader(v);
    if (!list_empty(&v->starting)) {
        volume_start_groups(v, turn.now_ms);
        volume_end_reader(v);
    }
    flush_sent(v); /* while this node writes, the others do */
    if (!v->dead && volume_turn_needs_flush(v, turn.now_ms)) {
        answer_before_flush(v, &turn);
    }
    if (!v->dead) {
        scan_due(v, &turn);
        volume_turn_commit(v, &turn);
    }
    flush_sent(v);
    volume_end_reader(v); /* what followed the commit may have read */
    if (v->dead) {
        return WAIT_MS_MAX;
    }
    return wait_ms(v, &turn);
}
