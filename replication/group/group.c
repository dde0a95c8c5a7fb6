#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "replication/group/group_run.h"
#include "replication/log/replicas.h"
#include "replication/log/rows.h"

#define LATE_BYTES_MAX ((size_t)8 << 20)

/* --- load --- */

/* Returns e. If it is an error, `why` says what it is about. */
static enum err explain(struct buf *why, const struct group_config *cfg, enum err e, const char *what)
{
    if (e == OK) {
        return OK;
    }
    enum err ignored = buf_printf(why, "shard %u, replica %u: %s: %s", cfg->shard.v, cfg->replica, what, err_text(e));
    (void)ignored; /* a courtesy: the error says enough */
    return e;
}

/* A voter of a new group. Its configuration waits in g->change until group_start_write writes the entry. */
static enum err make_founder(struct group *g, const struct group_config *cfg)
{
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    for (size_t i = 0; i < cfg->n_voters; i++) {
        servers[i] = (struct raft_server_info){.node = {cfg->voters[i]}, .role = RAFT_ROLE_VOTER};
    }
    g->fresh = true;
    g->sole = cfg->n_voters == 1;
    g->meta.node = g->node.v;
    g->meta.term = 1;
    g->meta.last_term = 1;
    g->meta.log_first = 1;
    g->meta.log_last = 1;
    g->meta.applied = 1;
    return raft_configuration_put(servers, cfg->n_voters, &g->change);
}

/* Empty: everything comes from the group's leader. */
static void make_joiner(struct group *g)
{
    g->fresh = true;
    g->join = true;
    g->meta.node = g->node.v;
    g->meta.log_first = 1;
}

/* *out_sole: the last configuration has this node as its only voter. */
static enum err check_configurations(struct node_id node, const struct log_index *x, bool *out_sole)
{
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    struct slice last = x->snapshot_configuration;
    size_t n = 0;
    for (size_t i = 0; i < x->n_changes; i++) {
        last = x->changes[i].configuration;
        TRY(raft_configuration_decodes(last));
    }
    if (last.n > 0) {
        TRY(raft_configuration_get(last, servers, &n));
    }
    *out_sole = raft_configuration_is_sole(servers, n, node);
    return OK;
}

enum err group_read_is_sole(const struct group *g, struct kv_txn *t, bool *out)
{
    SCOPED(log_index_fini) struct log_index x = {.n_ranges = 0};
    TRY(log_index_load(t, g->replica, &g->meta, &x));
    return check_configurations(g->node, &x, out);
}

static enum err check_last_entry(const struct group_config *cfg, struct kv_txn *t, const struct repl_meta *m,
                                 struct buf *scratch)
{
    struct log_entry entry;
    TRY(row_required(log_entry_get(t, cfg->replica, m->log_last, &entry, scratch)));
    return entry.term == m->last_term ? OK : ERR_HERE(ERR_CORRUPT);
}

/* First and last entry, term ranges, configurations. The whole log is `ctl check`'s to verify. */
static enum err check_log(const struct group_config *cfg, struct kv_txn *t, const struct repl_meta *m, bool *out_sole,
                          struct buf *why)
{
    SCOPED(log_index_fini) struct log_index x = {.n_ranges = 0};
    struct log_entry first;
    SCOPED_BUF(scratch, REPL_ENTRY_BYTES_MAX);
    TRY(explain(why, cfg, log_index_load(t, cfg->replica, m, &x), "term ranges or configurations"));
    TRY(explain(why, cfg, check_configurations(cfg->node, &x, out_sole), "configuration"));
    if (m->log_first > m->log_last) {
        return OK;
    }
    TRY(explain(why, cfg, row_required(log_entry_get(t, cfg->replica, m->log_first, &first, &scratch)),
                "first log entry"));
    return explain(why, cfg, check_last_entry(cfg, t, m, &scratch), "last log entry");
}

static enum err load_rows(struct group *g, const struct group_config *cfg, struct kv_txn *t, struct buf *why)
{
    TRY(explain(why, cfg, row_required(log_meta_get(t, g->replica, &g->meta)), "meta row"));
    if (g->meta.node != cfg->node.v) {
        return explain(why, cfg, ERR_INVAL, "belongs to another node");
    }
    TRY(explain(why, cfg, group_stats_load(g, t), "rows beside the meta row"));
    return check_log(cfg, t, &g->meta, &g->sole, why);
}

static enum err load_or_make(struct group *g, const struct group_config *cfg, struct kv_txn *t,
                             enum group_origin origin, struct buf *why)
{
    switch (origin) {
    case GROUP_FOUND:
        return make_founder(g, cfg);
    case GROUP_JOIN:
        make_joiner(g);
        return OK;
    case GROUP_DAMAGED: {
        enum err e = log_meta_get(t, g->replica, &g->meta);
        return e == ERR_CORRUPT || e == ERR_NOTFOUND ? OK : e;
    }
    case GROUP_FROM_DISK:
        break;
    }
    TRY(explain(why, cfg, replicas_resumable_get(t, g->shard, &g->partial), "unfinished copy"));
    return load_rows(g, cfg, t, why);
}

/* A sole voter's term is raised before it starts; what others vote on starts as it is. */
static enum group_state first_state(const struct group *g)
{
    return g->sole || g->fresh ? GROUP_LOADED : GROUP_DURABLE;
}

enum err group_load(const struct group_config *cfg, struct kv_txn *t, enum group_origin origin, struct group **out,
                    struct buf *why)
{
    const struct body_purge purge = BODY_PURGE_START;
    struct group *g = mem_zalloc(sizeof(*g));
    TRY_ALLOC(g);
    g->replica = cfg->replica;
    g->shard = cfg->shard;
    g->node = cfg->node;
    g->fsm = cfg->fsm;
    g->limits = cfg->limits;
    g->purge = purge;
    g->purge_at_ms = UINT64_MAX;
    g->log_space = UINT64_MAX;
    g->counted = origin == GROUP_FOUND || origin == GROUP_JOIN;
    g->health.store = cfg->store;
    g->stats.usage.has_digest = g->next_stats.usage.has_digest = cfg->store != NULL;
    list_init(&g->health.held);
    list_init(&g->health.rebuild.list);
    list_init(&g->active);
    list_init(&g->batch);
    list_init(&g->cleanup);
    list_init(&g->start);
    list_init(&g->submit);
    list_init(&g->count);
    list_init(&g->copies);
    list_init(&g->lags);
    buf_init(&g->late, LATE_BYTES_MAX);
    buf_init(&g->change, REPL_ENTRY_BYTES_MAX);
    enum err e = load_or_make(g, cfg, t, origin, why);
    if (e != OK) {
        group_free(g);
        return e;
    }
    g->state = origin == GROUP_DAMAGED ? GROUP_FAILED : first_state(g);
    g->next = g->meta;
    group_digest_reset(g);
    g->applied = g->meta.applied; /* the rows can be read before the replica runs */
    *out = g;
    return OK;
}

/* What raft decided and the disk does not know. */
static void group_forget(struct group *g)
{
    raft_driver_free(g->raft);
    g->raft = NULL;
    group_pending_drop(g);
    g->cut_from = 0;
    g->hard_state = false;
    g->change_index = 0;
    g->written = 0;
    g->wrote_state = false;
    g->health.told_commit = 0;
    buf_reset(&g->late);
}

void group_free(struct group *g)
{
    group_forget(g);
    prefetch_gate_fini(&g->apply_gate);
    prefetch_gate_fini(&g->cleanup_gate);
    mem_free(g->pending);
    mem_free(g->count_at);
    mem_free(g->health.changes);
    mem_free(g->health.scrub_at);
    LIST_FOREACH_SAFE (it, &g->health.held) {
        mem_free(LIST_ENTRY(it, struct group_held, list));
    }
    buf_fini(&g->late);
    buf_fini(&g->change);
    mem_free(g);
}

enum err group_reload(struct group *g, struct kv_txn *t)
{
    const struct group_config cfg = {.replica = g->replica, .shard = g->shard, .node = g->node};
    group_forget(g);
    g->next = g->meta;
    g->aged = 0;
    g->age_at_ms = 0;
    g->state = GROUP_FAILED;
    group_publish(g);
    if (t == NULL) {
        return OK;
    }
    SCOPED_BUF(why, 512);
    TRY(load_rows(g, &cfg, t, &why));
    g->next = g->meta;
    group_digest_reset(g);
    g->state = first_state(g);
    __atomic_store_n(&g->applied, g->meta.applied, __ATOMIC_RELEASE);
    return OK;
}

/* --- start --- */

static enum err write_fresh(struct group *g, struct kv_txn *t)
{
    const struct log_range range = {.first = 1, .term = 1};
    struct log_entry entry = {.index = 1, .term = 1, .type = REPL_ENTRY_CHANGE};
    TRY(replicas_shard_put(t, g->shard, g->replica));
    if (g->join) {
        return OK;
    }
    entry.data = buf_slice(&g->change);
    TRY(log_entry_put(t, g->replica, &entry));
    TRY(log_configuration_put(t, g->replica, 1, entry.data));
    TRY(log_range_put(t, g->replica, range));
    g->next.log_bytes = entry.data.n;
    return OK;
}

static void slot_fini(struct group_slot *s)
{
    buf_fini(&s->result);
}

/* Applies entries that are durable but not applied: a sole voter's are all committed. */
static enum err apply_backlog(struct group *g, struct kv_txn *t, size_t entries_max, size_t bytes_max,
                              struct buf *scratch)
{
    SCOPED(slot_fini) struct group_slot nobody = {.status = OK};
    buf_init(&nobody.result, REPL_RESULT_BYTES_MAX);
    size_t bytes = 0;
    for (size_t n = 0; g->next.applied < g->next.log_last && n < entries_max && bytes < bytes_max; n++) {
        struct log_entry entry;
        TRY(row_required(log_entry_get(t, g->replica, g->next.applied + 1, &entry, scratch)));
        TRY(group_apply(g, t, &entry, &nobody));
        bytes += entry.data.n + entry.body_bytes;
    }
    return OK;
}

/* A sole voter elects itself without raising its term, so a crash could give one (index, term) to two entries: we raise
 * it, and clear the vote, before every start. The barrier is the new term's first entry: the leader has committed an
 * entry of its own term from the first moment, and the library never allocates for a later entry of this term. */
static enum err write_term(struct group *g, struct kv_txn *t)
{
    struct repl_meta *m = &g->next;
    m->term++;
    m->vote = 0;
    m->log_last++;
    m->applied = m->log_last;
    m->last_term = m->term;
    const struct log_range range = {.first = m->log_last, .term = m->term};
    const struct log_entry barrier = {.index = m->log_last, .term = m->term, .type = REPL_ENTRY_BARRIER};
    TRY(log_range_put(t, g->replica, range));
    return log_entry_put(t, g->replica, &barrier);
}

enum err group_start_write(struct group *g, struct kv_txn *t, size_t entries_max, size_t bytes_max, struct buf *scratch)
{
    ASSERT(g->state == GROUP_LOADED);
    if (g->fresh) {
        TRY(write_fresh(g, t));
    } else {
        TRY(apply_backlog(g, t, entries_max, bytes_max, scratch));
    }
    g->recovered = g->next.applied == g->next.log_last;
    if (g->recovered && g->sole) {
        TRY(write_term(g, t));
    }
    TRY(group_stats_write(g, t));
    return log_meta_put(t, g->replica, &g->next);
}

void group_start_committed(struct group *g)
{
    g->meta = g->next;
    group_stats_committed(g);
    g->fresh = false;
    if (g->recovered) {
        g->state = GROUP_DURABLE;
    }
    group_notify_committed(g);
}

static enum err start_driver(struct raft_driver *raft, struct group *g, struct kv_txn *t, uint64_t now_ms,
                             struct raft_driver_update *out)
{
    SCOPED(log_index_fini) struct log_index x = {.n_ranges = 0};
    TRY(log_index_load(t, g->replica, &g->meta, &x));
    const struct raft_start start = {
        .now_ms = now_ms,
        .term = g->meta.term,
        .vote = g->meta.vote,
        .snapshot_index = g->meta.snapshot_index,
        .snapshot_term = g->meta.snapshot_term,
        .configuration_index = g->meta.snapshot_configuration,
        .configuration = x.snapshot_configuration,
        .log_first = g->meta.log_first,
        .log_last = g->meta.log_last,
        .ranges = x.ranges,
        .n_ranges = x.n_ranges,
        .changes = x.changes,
        .n_changes = x.n_changes,
        .applied = g->meta.applied,
        .floor_index = g->meta.floor_index,
        .floor_term = g->meta.floor_term,
    };
    return raft_driver_start(raft, &start, out);
}

enum err group_start_raft(struct group *g, struct kv_txn *t, uint64_t now_ms, unsigned seed,
                          struct raft_driver_update *out)
{
    const struct raft_driver_config cfg = {
        .node = g->node,
        .seed = seed,
        .election_ms = g->limits.election_ms,
        .heartbeat_ms = g->limits.heartbeat_ms,
        .lease_drift_percent = g->limits.lease_drift_percent,
    };
    struct raft_driver *raft;
    ASSERT(g->state == GROUP_DURABLE);
    TRY(raft_driver_new(&cfg, &raft));
    enum err e = start_driver(raft, g, t, now_ms, out);
    if (e != OK) {
        raft_driver_free(raft);
        return e;
    }
    ASSERT(raft_driver_term(raft) == g->meta.term && raft_driver_last_index(raft) == g->meta.log_last);
    ASSERT(!g->sole || (raft_driver_leads(raft) && raft_driver_commit_index(raft) == g->meta.applied));
    g->raft = raft;
    g->state = GROUP_RUNNING;
    g->purge_due = true; /* what died before the restart */
    group_publish(g);
    return OK;
}
