/* Followers that are behind. The library sends each of them a window of entries at once, for every group, and again
 * with every heartbeat while the follower is down. That would fill the link and push heartbeats out. So entries that
 * are committed already wait here, and the library's messages become heartbeats at the entry that was really sent. The
 * entries follow when the follower has confirmed that one and its node's window has room: one burst a group at a time,
 * groups round robin. Any AppendEntries made of the leader's log is safe, and the library takes whatever is
 * acknowledged.
 *
 *
 * A server that does not vote is new, and no commit waits for it. The entries that it lacked at first share the rate of
 * the copies. Later ones do not, so that it catches up however fast the group writes. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/log/key.h"
#include "replication/volume_run.h"

#define WINDOW_BYTES ((size_t)2 << 20) /* on their way to one node: half of what its link takes */
#define BURST_BYTES ((size_t)1 << 20)
#define PACED_BURSTS_PER_S 4
#define TURN_BYTES ((size_t)2 << 20)
#define RECENT_ENTRIES 64 /* the last ones of a log were just written, and are in memory */

/* A node that has followers behind. */
struct window {
    struct list list; /* in volume.windows */
    struct node_id node;
    size_t n_lags;
    size_t bytes;
    struct list waiting;
    struct list paced; /* these wait for the rate too */
};

/* One of them. */
struct lag {
    struct list list;    /* in group.lags */
    struct list waiting; /* in one of its window's, or alone */
    struct window *window;
    struct group *group;
    struct repl_message owed; /* the APPEND that the library believes sent */
    size_t bytes;             /* of the burst before it, while that is on its way */
    uint64_t paced_upto;      /* entries up to here count against the rate */
    uint64_t wanted_ms;       /* when the library last sent something */
    struct prefetch_gate gate;
};

struct burst_prefetch {
    struct repl_prefetch job;
    uint64_t first;
    uint64_t last;
};

/* --- life --- */

static struct window *window_of(struct volume *v, struct node_id node)
{
    LIST_FOREACH (it, &v->windows) {
        struct window *w = LIST_ENTRY(it, struct window, list);
        if (w->node.v == node.v) {
            return w;
        }
    }
    struct window *w = mem_zalloc(sizeof(*w));
    if (w != NULL) {
        w->node = node;
        list_init(&w->waiting);
        list_init(&w->paced);
        list_push_back(&v->windows, &w->list);
    }
    return w;
}

static bool is_voter(const struct group *g, struct node_id node)
{
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    size_t n = raft_driver_servers(g->raft, servers);
    for (size_t i = 0; i < n; i++) {
        if (servers[i].node.v == node.v) {
            return servers[i].role == RAFT_ROLE_VOTER;
        }
    }
    return false;
}

static bool is_paced(const struct lag *l)
{
    return l->owed.index < l->paced_upto && !is_voter(l->group, l->window->node);
}

static struct lag *lag_new(struct volume *v, struct group *g, struct node_id node)
{
    struct lag *l = mem_zalloc(sizeof(*l));
    if (l == NULL || (l->window = window_of(v, node)) == NULL) {
        mem_free(l);
        return NULL;
    }
    l->window->n_lags++;
    l->group = g;
    l->paced_upto = g->meta.log_last;
    list_init(&l->waiting);
    list_push_back(&g->lags, &l->list);
    return l;
}

static void end_burst(struct lag *l)
{
    l->window->bytes -= l->bytes;
    l->bytes = 0;
}

static void lag_free(struct lag *l)
{
    end_burst(l);
    prefetch_gate_fini(&l->gate);
    list_remove(&l->list);
    list_remove(&l->waiting);
    if (--l->window->n_lags == 0) {
        list_remove(&l->window->list);
        mem_free(l->window);
    }
    mem_free(l);
}

static struct lag *lag_find(const struct group *g, struct node_id node)
{
    LIST_FOREACH (it, &g->lags) {
        struct lag *l = LIST_ENTRY(it, struct lag, list);
        if (l->window->node.v == node.v) {
            return l;
        }
    }
    return NULL;
}

void volume_catch_up_forget(struct group *g, uint64_t before_ms)
{
    LIST_FOREACH_SAFE (it, &g->lags) {
        struct lag *l = LIST_ENTRY(it, struct lag, list);
        if (l->wanted_ms < before_ms) {
            lag_free(l);
        }
    }
}

/* --- the library's side --- */

static bool continues(const struct lag *l, const struct repl_message *m)
{
    return l->owed.term == m->term && l->owed.index + l->owed.n_entries == m->index;
}

void volume_catch_up_send(const struct volume_step *s, const struct repl_message *wanted)
{
    if (wanted->type != REPL_MESSAGE_APPEND) {
        volume_send_wanted(s, wanted);
        return;
    }
    struct lag *l = lag_find(s->g, wanted->to);
    struct repl_message now = *wanted;
    bool behind = wanted->n_entries > 0 && wanted->index < wanted->commit;
    if (l != NULL && continues(l, wanted) && l->owed.n_entries > 0) {
        l->owed.n_entries += wanted->n_entries;
    } else if (behind && (l != NULL || (l = lag_new(s->v, s->g, wanted->to)) != NULL)) {
        if (!continues(l, wanted)) {
            end_burst(l); /* the library takes it for lost */
        }
        l->owed = *wanted;
    } else {
        if (l != NULL && wanted->index >= l->owed.index && l->bytes > 0) {
            l->owed.n_entries = 0; /* its last burst still counts, until it is answered or forgotten */
        } else if (l != NULL) {
            lag_free(l);
        }
        volume_send_wanted(s, wanted);
        return;
    }
    l->wanted_ms = s->now_ms;
    now.index = l->owed.index;
    now.index_term = l->owed.index_term;
    now.n_entries = 0;
    volume_send_wanted(s, &now);
}

void volume_catch_up_answered(struct group *g, struct node_id from)
{
    struct lag *l = lag_find(g, from);
    if (l == NULL || raft_driver_match(g->raft, from) < l->owed.index) {
        return;
    }
    end_burst(l);
    if (l->owed.n_entries == 0) {
        lag_free(l);
    } else if (list_empty(&l->waiting)) {
        list_push_back(is_paced(l) ? &l->window->paced : &l->window->waiting, &l->waiting);
    }
}

void volume_catch_up_prefetched(struct group *g)
{
    LIST_FOREACH_SAFE (it, &g->lags) {
        const struct lag *l = LIST_ENTRY(it, struct lag, list);
        if (l->gate.rows != 0 && g->state == GROUP_RUNNING) {
            volume_catch_up_answered(g, l->window->node);
        }
    }
}

/* --- sending --- */

static enum err burst_dry_run(struct repl_prefetch *job, struct kv_txn *t, const struct repl_fsm *fsm)
{
    const struct burst_prefetch *b = (const struct burst_prefetch *)(void *)job;
    uint8_t prefix[5];
    size_t bytes = 0;
    SCOPED_BUF(scratch, REPL_ENTRY_BYTES_MAX);
    (void)fsm;
    key_state_prefix(job->replica, prefix);
    for (uint64_t index = b->first; index <= b->last && bytes < BURST_BYTES; index++) {
        struct log_entry entry;
        TRY(log_entry_get(t, job->replica, index, &entry, &scratch));
        bytes += entry.data.n + entry.body_bytes;
        buf_reset(&scratch);
        if (entry.body_bytes > 0) {
            TRY(repl_body_read(t, prefix, index, repl_entry_ordinal(entry.type), 0, entry.body_bytes, &scratch));
        }
    }
    return OK;
}

static bool burst_is_in_memory(const struct volume *v, struct lag *l)
{
    const struct group *g = l->group;
    const struct burst_prefetch b = {{.shard = g->shard, .replica = g->replica, .run = burst_dry_run},
                                     l->owed.index + 1,
                                     l->owed.index + l->owed.n_entries};
    return b.first + RECENT_ENTRIES > g->meta.log_last ||
           prefetch_pass(&l->gate, &v->prefetcher, &b.job, sizeof(b)) != 0;
}

/* Returns its bytes. What cannot be sent is forgotten: the follower then refuses the library's next heartbeat. */
static size_t send_burst(struct volume *v, struct lag *l, uint64_t now_ms)
{
    struct group *g = l->group;
    const struct volume_step s = {.v = v, .g = g, .now_ms = now_ms};
    list_remove(&l->waiting);
    if (!burst_is_in_memory(v, l)) {
        return 0; /* until volume_catch_up_prefetched */
    }
    if (g->state == GROUP_RUNNING && raft_driver_leads(g->raft) && raft_driver_term(g->raft) == l->owed.term) {
        struct copy_rate *rate = &v->copies.rate;
        bool paced = rate->bytes_per_s != 0 && is_paced(l);
        size_t bytes_max = u64_min(BURST_BYTES, WINDOW_BYTES - l->window->bytes);
        if (paced) {
            bytes_max = u64_min(bytes_max, rate->bytes_per_s / PACED_BURSTS_PER_S + 1);
        }
        l->owed.commit = raft_driver_commit_index(g->raft);
        l->bytes = volume_send_entries(&s, &l->owed, bytes_max);
        if (paced) {
            copy_rate_take(rate, l->bytes);
        }
    }
    size_t bytes = l->bytes;
    l->window->bytes += bytes;
    if (bytes == 0) {
        lag_free(l);
    }
    return bytes;
}

static struct lag *next_lag(const struct volume *v, bool also_paced)
{
    LIST_FOREACH (it, &v->windows) {
        struct window *w = LIST_ENTRY(it, struct window, list);
        struct list *queue = also_paced && list_empty(&w->waiting) ? &w->paced : &w->waiting;
        if (w->bytes < WINDOW_BYTES && !list_empty(queue)) {
            return LIST_ENTRY(queue->next, struct lag, waiting);
        }
    }
    return NULL;
}

uint64_t volume_catch_up_wait_ms(const struct volume *v, uint64_t now_ms)
{
    if (next_lag(v, false) != NULL) {
        return 0;
    }
    if (next_lag(v, true) != NULL) {
        return copy_rate_wait_ms(&v->copies.rate, now_ms);
    }
    return UINT64_MAX;
}

void volume_catch_up_serve(struct volume *v, uint64_t now_ms)
{
    size_t bytes = 0;
    while (bytes < TURN_BYTES) {
        struct lag *l = next_lag(v, copy_rate_wait_ms(&v->copies.rate, now_ms) == 0);
        if (l == NULL) {
            break;
        }
        (void)copy_rate_open(&v->copies.rate, now_ms); /* fills the bucket up to now */
        list_remove(&l->window->list);
        list_push_back(&v->windows, &l->window->list);
        bytes += send_burst(v, l, now_ms);
    }
    volume_count(&v->stats.catch_up_bytes, bytes);
}
