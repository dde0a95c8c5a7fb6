/* A damaged replica is replaced by a copy of a peer's (copy/copy.h).
 *
 * It goes on as well as it can until a peer says that it has a sound replica. Then it stops: it neither votes nor
 * acknowledges entries. Its rows stay until the commit that makes the copy the shard's replica. That commit keeps term
 * and vote, and carries the end of the log over, so the replica has forgotten nothing that it has promised. */
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "replication/log/replicas.h"
#include "replication/log/rows.h"
#include "replication/volume_run.h"

#define ASK_MS 500
#define CHOOSY_MS 1000  /* so long it waits for a source that leads or was compared */
#define RESUME_MS 10000 /* without a source a stopped replica tries to run again */
#define AGAIN_MS 10000  /* between two rebuilds */
#define CARRY_BYTES_MAX ((size_t)64 << 20)
#define CARRY_ENTRIES_MAX 8192

static bool has_meta(const struct group *g)
{
    return g->meta.node != 0;
}

static void stop(struct volume *v, struct group *g, uint64_t now_ms)
{
    struct group_rebuild *r = &g->health.rebuild;
    struct node_id peers[RAFT_SERVERS_MAX];
    r->n_peers = volume_other_servers(g, peers);
    memcpy(r->peers, peers, r->n_peers * sizeof(peers[0]));
    volume_stop(v, g);
    r->since_ms = r->due_ms = now_ms;
}

void volume_rebuild_from(struct volume *v, struct group *g, struct node_id source, uint64_t now_ms)
{
    volume_want_rebuild(v, g, now_ms);
    stop(v, g, now_ms);
    g->health.rebuild.source = source;
    g->health.rebuild.differs = true;
    g->health.rebuild.is_ordered = false;
}

/* --- the source --- */

static void ask_for_source(struct volume *v, struct group *g)
{
    const struct group_rebuild *r = &g->health.rebuild;
    const struct health_message ask = {.kind = HEALTH_ROWS_ASK, .first = r->id};
    struct node_id peers[RAFT_SERVERS_MAX] = {r->source};
    for (size_t i = r->source.v != 0 ? 1 : volume_other_servers(g, peers); i > 0; i--) {
        volume_health_send(v, g, peers[i - 1], ask);
    }
}

/* Without its meta row a replica knows neither its log's end nor, but for their second row, its term and vote. A leader
 * has all entries that can still be committed. In that leader's term a vote for it is as good as any. */
static enum err recall_vote(struct volume *v, struct group *g, const struct health_message *leader)
{
    struct kv_txn *t;
    uint64_t term;
    uint64_t vote;
    TRY(volume_reader(v, &t));
    TRY(replicas_vote_get(t, g->shard, &term, &vote));
    if (!health_has(leader, HEALTH_LEADS) || leader->term < term) {
        return ERR_STALE;
    }
    g->next.term = leader->term;
    g->next.vote = leader->term == term && vote != 0 ? vote : leader->from.v;
    return OK;
}

static bool is_source(const struct group *g, const struct health_message *m, uint64_t now_ms)
{
    const struct group_rebuild *r = &g->health.rebuild;
    if (!health_has(m, HEALTH_SOUND) || m->index < g->meta.snapshot_index) {
        return false;
    }
    if (r->source.v != 0) {
        return m->from.v == r->source.v;
    }
    return health_has(m, HEALTH_COMPARED) ||
           (!r->differs && (health_has(m, HEALTH_LEADS) || now_ms >= r->since_ms + CHOOSY_MS));
}

void volume_rebuild_answered(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms)
{
    struct group_rebuild *r = &g->health.rebuild;
    if (list_empty(&r->list) || m->first != r->id || g->copy_in != NULL || !is_source(g, m, now_ms)) {
        return;
    }
    if (g->state != GROUP_FAILED) {
        stop(v, g, now_ms); /* and ask again: only an answer from now on knows of all that was acknowledged */
        return;
    }
    if (!has_meta(g) && recall_vote(v, g, m) != OK) {
        return;
    }
    r->needed = has_meta(g) ? g->meta.log_last : UINT64_MAX;
    if (health_has(m, HEALTH_LEADS) && m->term >= g->next.term) {
        r->needed = u64_min(r->needed, m->last_index);
    }
    log_warn("replica.rebuild", "the replica is damaged and is being rebuilt from another node",
             LOG_U64("shard", g->shard.v), LOG_U64("from", m->from.v));
    v->garbage = true;
    enum err ignored = copy_in_begin(&v->copies.host, g, m->from, now_ms);
    (void)ignored; /* it asks again */
    volume_publish_health(g);
}

/* --- the copy --- */

static void end_copy(struct volume *v, struct group *g, uint64_t now_ms)
{
    struct group_rebuild *r = &g->health.rebuild;
    copy_in_drop(g);
    v->garbage = true;
    r->since_ms = now_ms;
    r->due_ms = now_ms + ASK_MS;
    volume_publish_health(g);
}

static void remember_peer(struct group_rebuild *r, struct node_id node)
{
    for (size_t i = 0; i < r->n_peers; i++) {
        if (r->peers[i].v == node.v) {
            return;
        }
    }
    if (r->n_peers < RAFT_SERVERS_MAX) {
        r->peers[r->n_peers++] = node;
    }
}

void volume_rebuild_received(struct volume *v, struct group *g, const struct repl_message *m,
                             struct repl_received *received, uint64_t now_ms)
{
    struct repl_message rows = *m;
    remember_peer(&g->health.rebuild, m->from);
    if (m->type == REPL_MESSAGE_APPEND) {
        __atomic_store_n(&g->leader, m->from.v, __ATOMIC_RELEASE); /* callers are sent there */
    }
    if (m->type == REPL_MESSAGE_COPY_ROWS && g->copy_in != NULL && volume_floor_admits(v, g, &rows, now_ms) &&
        copy_in_received(g, m, received, now_ms) != COPY_IN_GOES_ON) {
        end_copy(v, g, now_ms);
    }
}

static enum err old_entry(struct volume *v, const struct group *g, uint64_t index, struct repl_entry *out)
{
    uint8_t prefix[5];
    key_state_prefix(g->replica, prefix);
    buf_reset(&v->body);
    TRY(log_entry_get(v->reader, g->replica, index, &out->head, &v->scratch));
    TRY(repl_body_read(v->reader, prefix, index, repl_entry_ordinal(out->head.type), 0, out->head.body_bytes,
                       &v->body));
    out->body = buf_slice(&v->body);
    return OK;
}

/* Appends the old log's entries behind the copy's index to the new one, as far as they can be read. */
static enum err carry_entries(struct volume *v, const struct group *g, struct kv_txn *t, struct group *fresh)
{
    const struct repl_meta *m = &fresh->next;
    while (m->log_last < g->meta.log_last && m->log_last - m->applied < CARRY_ENTRIES_MAX &&
           m->log_bytes < CARRY_BYTES_MAX) {
        struct repl_entry entry;
        enum err e = old_entry(v, g, m->log_last + 1, &entry);
        if (e == ERR_CORRUPT || e == ERR_NOTFOUND || (e == OK && entry.head.term < m->last_term)) {
            break;
        }
        TRY(e);
        TRY(group_append(fresh, t, &entry));
    }
    return OK;
}

/* ERR_STALE: the new replica would lack entries that the old one has acknowledged. A later copy will have them. */
static enum err carry_log(struct volume *v, const struct group *g, struct kv_txn *t)
{
    struct group fresh = {.replica = copy_in_replica(g), .fsm = g->fsm};
    uint64_t term = 0;
    TRY(log_meta_get(t, fresh.replica, &fresh.next));
    if (planted(PLANT_REBUILD_FORGETS) || (has_meta(g) && fresh.next.last_term > g->meta.last_term)) {
        return OK; /* nothing of an older term can follow an entry that is committed */
    }
    if (has_meta(g) && log_term_of(v->reader, g->replica, &g->meta, fresh.next.applied, &term) == OK) {
        if (term != fresh.next.last_term) {
            return OK; /* the old log went another way, which was not committed */
        }
        TRY(carry_entries(v, g, t, &fresh));
    }
    if (fresh.next.log_last < g->health.rebuild.needed) {
        return ERR_STALE;
    }
    return log_meta_put(t, fresh.replica, &fresh.next);
}

static enum err write_batches(struct volume *v, struct group *g)
{
    struct kv_txn *reader;
    SCOPED_TXN(t);
    if (copy_in_has_last(g)) {
        TRY(volume_reader(v, &reader)); /* damage that a write transaction meets would end it */
    }
    TRY(kv_begin(v->cfg.kv, true, &t));
    (void)kv_checked_skip(t, DAMAGE_WAITING); /* the new replica's first row may lie beside the damaged one */
    TRY(copy_in_write(g, t, &v->next_replica));
    if (copy_in_has_last(g)) {
        struct kv_tracker tracker;
        TRY(carry_log(v, g, copy_in_counted(g, &tracker, t)));
    }
    volume_end_reader(v);
    TRY(kv_commit(kv_txn_take(&t)));
    __atomic_store_n(&g->last_commit, kv_last_commit(v->cfg.kv), __ATOMIC_RELEASE);
    return OK;
}

static void store_batches(struct volume *v, struct group *g, uint64_t now_ms)
{
    v->bytes_since_check += g->copied_bytes;
    enum err e = write_batches(v, g);
    volume_end_reader(v);
    v->dead = v->dead || e == ERR_IO;
    if (e != OK) {
        copy_in_aborted(g);
        end_copy(v, g, now_ms);
    } else if (copy_in_written(&v->copies.host, g, now_ms)) {
        log_info("replica.rebuilt", "the damaged replica was replaced with a new copy", LOG_U64("shard", g->shard.v));
        volume_count(&v->health.rebuilt, 1);
        g->health.rebuild.not_before_ms = now_ms + AGAIN_MS;
        volume_end_reader(v);
        volume_switched(v, g);
    } else if (volume_copy_is_refused(v, g)) {
        g->health.rebuild.source.v = 0;
        end_copy(v, g, now_ms);
    }
}

static void rebuild_step(struct volume *v, struct group *g, uint64_t now_ms)
{
    struct group_rebuild *r = &g->health.rebuild;
    if (g->state == GROUP_FAILED && g->copy_in != NULL) {
        if (copy_in_tick(&v->copies.host, g, now_ms) != COPY_IN_GOES_ON) {
            end_copy(v, g, now_ms);
        } else if (g->copied > 0) {
            store_batches(v, g, now_ms);
        }
        return;
    }
    if (now_ms < r->due_ms || now_ms < r->not_before_ms) {
        return;
    }
    r->due_ms = now_ms + ASK_MS;
    if (g->state == GROUP_FAILED && r->n_peers > 0 && now_ms >= r->since_ms + RESUME_MS) {
        r->since_ms = now_ms;
        r->source.v = 0;
        r->is_ordered = false;
        if (!r->differs) {
            volume_reload(v, g);
        }
    }
    ask_for_source(v, g);
}

void volume_rebuild_turn(struct volume *v, uint64_t now_ms)
{
    LIST_FOREACH_SAFE (it, &v->health.rebuilding) {
        if (!v->dead) {
            rebuild_step(v, LIST_ENTRY(it, struct group, health.rebuild.list), now_ms);
        }
    }
}
