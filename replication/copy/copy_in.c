#include "proto/base/assert.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/copy/copy.h"
#include "replication/copy/copy_load.h"
#include "replication/copy/copy_ranges.h"
#include "replication/copy/copy_row.h"
#include "replication/log/replicas.h"

#define WINDOW 6        /* batches asked for beyond what is durable */
#define TIMEOUT_MS 1500 /* without progress: pull again */
#define MOVE_ON_MS 5000 /* ask the leader instead, if that is another server */
#define GIVE_UP_MS 20000
#define WAITING_MAX (WINDOW + 1)

struct copy_in {
    const struct repl_prefetcher *prefetcher;
    struct node_id from;
    uint64_t id;
    uint16_t attempt;
    uint32_t replica;        /* where the rows go; 0: not chosen yet */
    bool resumable;          /* the source says that another copy may go on from its rows */
    struct copy_marks marks; /* of the last batch that was written */
    bool is_counted;         /* as in the group, with the open transaction */
    struct usage usage;
    bool is_refused;
    uint64_t bytes;
    uint64_t done;  /* batches that are durable */
    uint64_t taken; /* received in order */
    struct waiting {
        struct slice rows;
        struct repl_received *received;
    } waiting[WAITING_MAX];
    size_t held; /* These follow the group.copied waiting ones. The first of them waits for its dry run. */
    struct prefetch_gate write_gate;
    struct key_rest highest; /* key of the batches that are not held any more */
    size_t in_transaction;   /* of the group.copied waiting ones */
    bool named;              /* the open transaction chose the replica's number */
    bool last;               /* the last batch is among the waiting ones */
    struct repl_meta meta;   /* of the new replica, then */
    uint8_t *configuration;
    size_t configuration_n;
    uint64_t progress_ms;
    uint64_t pulled_ms;
    struct prefetch_gate pull_gate;
    bool pull_waits; /* for the pages of its ranges, */
    bool pull_again; /* and is to have this flag */
};

/* The copy replaces a damaged replica, whose raft does not run (volume_rebuild.c). */
static bool is_rebuild(const struct group *g)
{
    return g->state == GROUP_FAILED;
}

/* The first pull has no ranges, as an older source would drop it. */
static enum err send_pull(const struct copy_host *h, const struct copy_in *c, struct repl_message *m)
{
    SCOPED_BUF(ranges, COPY_RANGES_BYTES_MAX);
    m->resumes = m->sequence == 0 ? c->replica != 0 : c->marks.cursor.n > 0;
    if (m->resumes && m->sequence > 0) {
        struct kv_txn *t;
        TRY(h->reader(h->ctx, &t));
        TRY(copy_ranges_list(t, c->replica, c->id, key_rest_slice(&c->marks.cursor), &ranges));
        m->rows = buf_slice(&ranges);
    }
    return h->send(h->ctx, m);
}

static bool ranges_in_memory(const struct group *g, struct copy_in *c)
{
    const struct copy_load load = {
        .job = {.shard = g->shard, .replica = c->replica, .is_scan = true, .run = copy_load_ranges},
        .from = c->marks.cursor,
        .copy = c->id};
    return c->marks.cursor.n == 0 || prefetch_pass(&c->pull_gate, c->prefetcher, &load.job, sizeof(load)) != 0;
}

/* Asks for the next batches; again: from the first one on that is not here. */
static void pull_batches(const struct copy_host *h, struct group *g, bool again, uint64_t now_ms)
{
    struct copy_in *c = g->copy_in;
    again = again || c->pull_again;
    c->pull_waits = !ranges_in_memory(g, c);
    c->pull_again = c->pull_waits && again;
    if (c->pull_waits) {
        return;
    }
    if (again) {
        c->attempt++;
        c->taken = c->done + g->copied + c->held;
    }
    struct repl_message m = {
        .type = REPL_MESSAGE_COPY_PULL,
        .shard = g->shard,
        .from = g->node,
        .to = c->from,
        .copy = c->id,
        .attempt = c->attempt,
        .sequence = again ? c->taken : c->done,
        .upto = c->done + WINDOW,
        .again = again,
    };
    enum err ignored = send_pull(h, c, &m);
    (void)ignored; /* it is pulled again */
    c->pulled_ms = now_ms;
}

/* What a batch adds to the transaction: its rows, and the pages around them. */
static size_t batch_cost(struct slice rows)
{
    return 2 * rows.n;
}

/* The first held batch goes into the next transaction. */
static void admit_batch(struct group *g)
{
    g->copied_bytes += batch_cost(g->copy_in->waiting[g->copied++].rows);
    g->copy_in->held--;
}

static void release_batches(struct group *g, size_t n)
{
    struct copy_in *c = g->copy_in;
    for (size_t i = 0; i < n; i++) {
        g->copied_bytes -= batch_cost(c->waiting[i].rows);
        group_received_unref(c->waiting[i].received);
    }
    g->copied -= n;
    memmove(c->waiting, c->waiting + n, (g->copied + c->held) * sizeof(c->waiting[0]));
}

void copy_in_drop(struct group *g)
{
    struct copy_in *c = g->copy_in;
    if (c == NULL) {
        return;
    }
    while (c->held > 0) {
        admit_batch(g);
    }
    release_batches(g, g->copied);
    prefetch_gate_fini(&c->pull_gate);
    prefetch_gate_fini(&c->write_gate);
    mem_free(c->configuration);
    mem_free(c);
    g->copy_in = NULL;
}

enum err copy_in_begin(const struct copy_host *h, struct group *g, struct node_id from, uint64_t now_ms)
{
    copy_in_drop(g);
    struct copy_in *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    c->prefetcher = h->prefetcher;
    c->from = from;
    c->id = rng_u64(h->rng);
    c->replica = g->partial;
    c->progress_ms = now_ms;
    g->copy_in = c;
    log_info("replica.copy", "copying a shard's replica from another node to catch up", LOG_U64("shard", g->shard.v),
             LOG_U64("from", from.v), LOG_U64("resumed", g->partial != 0));
    pull_batches(h, g, false, now_ms);
    return OK;
}

uint32_t copy_in_replica(const struct group *g)
{
    return g->copy_in == NULL ? 0 : g->copy_in->replica;
}

bool copy_in_may_pull(const struct group *g)
{
    const struct copy_in *c = g->copy_in;
    return c != NULL && c->pull_waits && c->pull_gate.job == NULL && g->copied + c->held == 0;
}

bool copy_in_has_last(const struct group *g)
{
    return g->copy_in->last && g->copy_in->held == 0;
}

uint64_t copy_in_bytes(const struct group *g)
{
    return g->copy_in->bytes;
}

struct node_id copy_in_source(const struct group *g)
{
    if (is_rebuild(g)) {
        return g->copy_in->from;
    }
    struct node_id leader = raft_driver_leader(g->raft);
    return leader.v != 0 ? leader : g->copy_in->from;
}

/* --- batches --- */

/* Takes what belongs to the last batch. False: the state is not ahead of this replica's, or not complete. */
static bool take_last(struct group *g, struct copy_in *c, const struct repl_message *m)
{
    if ((m->index <= g->meta.applied && !is_rebuild(g)) || m->index_term == 0 || m->configuration_index == 0 ||
        m->configuration_index > m->index) {
        return false;
    }
    mem_free(c->configuration);
    c->configuration = mem_alloc(m->configuration.n);
    if (c->configuration == NULL) {
        return false;
    }
    memcpy(c->configuration, m->configuration.p, m->configuration.n);
    c->configuration_n = m->configuration.n;
    c->last = true;
    c->meta = (struct repl_meta){.node = g->node.v,
                                 .applied = m->index,
                                 .log_first = m->index + 1,
                                 .log_last = m->index,
                                 .last_term = m->index_term,
                                 .snapshot_index = m->index,
                                 .snapshot_term = m->index_term,
                                 .snapshot_configuration = m->configuration_index};
    return true;
}

/* An older source sends all rows, also bodies of entries that are not committed, and deletes none of ours. */
static void take_first(struct group *g, struct copy_in *c, const struct repl_message *m)
{
    c->resumable = m->resumes;
    if (!c->resumable) {
        c->replica = 0;
        g->partial = 0;
    }
}

/* Most batches only append, to pages that were written a moment ago. Rows that are sent again need older pages. */
static bool held_in_memory(const struct group *g, struct copy_in *c)
{
    const struct copy_load load = {.job = {.shard = g->shard, .replica = c->replica, .run = copy_load_changes}};
    if (c->write_gate.job != NULL) {
        return false;
    }
    if (c->write_gate.rows != 0) {
        c->write_gate.rows = 0;
        return true;
    }
    SCOPED_BUF(list, SIZE_MAX / 2);
    return copy_load_batch_put(&list, c->replica, c->waiting[g->copied].rows, &c->highest) != OK || list.len == 0 ||
           c->replica == 0 || !copy_load_start(&c->write_gate, c->prefetcher, load, buf_slice(&list));
}

void copy_in_admit(struct group *g)
{
    while (g->copy_in != NULL && g->copy_in->held > 0 && held_in_memory(g, g->copy_in)) {
        admit_batch(g);
    }
}

enum copy_in_outcome copy_in_received(struct group *g, const struct repl_message *m, struct repl_received *received,
                                      uint64_t now_ms)
{
    struct copy_in *c = g->copy_in;
    if (c == NULL || m->from.v != c->from.v || m->copy != c->id || m->attempt != c->attempt || c->last) {
        return COPY_IN_GOES_ON;
    }
    if (m->again) {
        return COPY_IN_LOST;
    }
    if (m->sequence == c->taken && m->rows.n == 0) { /* the source sends other copies first */
        c->progress_ms = now_ms;
        return COPY_IN_GOES_ON;
    }
    if (m->sequence != c->taken + 1 || g->copied + c->held == WAITING_MAX) {
        return COPY_IN_GOES_ON;
    }
    if (m->last && !take_last(g, c, m)) {
        g->partial = 0;
        return COPY_IN_FAILED;
    }
    if (m->sequence == 1) {
        take_first(g, c, m);
    }
    c->bytes += m->rows.n;
    c->waiting[g->copied + c->held++] = (struct waiting){m->rows, received};
    received->refs++;
    c->taken = m->sequence;
    c->progress_ms = now_ms;
    copy_in_admit(g);
    return COPY_IN_GOES_ON;
}

enum copy_in_outcome copy_in_tick(const struct copy_host *h, struct group *g, uint64_t now_ms)
{
    struct copy_in *c = g->copy_in;
    if (c == NULL) {
        return COPY_IN_GOES_ON;
    }
    if (c->held > 0 || c->pull_gate.job != NULL) {
        c->progress_ms = now_ms; /* The copy waits for this node's own disk. */
    }
    bool stands_still = now_ms > c->progress_ms + MOVE_ON_MS;
    /* While the library waits for a snapshot it votes for nobody, and the others may need that vote. */
    bool no_leader = is_rebuild(g) || raft_driver_silent_ms(g->raft, now_ms) > MOVE_ON_MS;
    if (now_ms > c->progress_ms + GIVE_UP_MS || (stands_still && no_leader)) {
        log_warn("replica.copy",
                 "copying a shard's replica from another node was abandoned because it made no progress",
                 LOG_U64("shard", g->shard.v), LOG_U64("from", c->from.v));
        return COPY_IN_FAILED;
    }
    if (stands_still && g->copied == 0 && copy_in_source(g).v != c->from.v) {
        return COPY_IN_LOST;
    }
    if (now_ms > c->progress_ms + TIMEOUT_MS && now_ms > c->pulled_ms + TIMEOUT_MS && g->copied == 0) {
        pull_batches(h, g, true, now_ms);
    } else if (copy_in_may_pull(g)) {
        pull_batches(h, g, false, now_ms);
    }
    return COPY_IN_GOES_ON;
}

/* --- the transaction --- */

/* Term and vote never fall behind their second row, whatever a damaged replica has in memory. */
static enum err keep_vote(struct kv_txn *t, struct shard_id shard, struct repl_meta *io)
{
    uint64_t term;
    uint64_t vote;
    TRY(replicas_vote_get(t, shard, &term, &vote));
    if (term > io->term || (term == io->term && vote != 0)) {
        io->term = term;
        io->vote = vote;
    }
    return replicas_vote_put(t, shard, io->term, io->vote);
}

/* The new replica becomes the shard's, the old one garbage. */
static enum err write_switch(struct group *g, struct kv_txn *t, struct kv_txn *counted)
{
    struct copy_in *c = g->copy_in;
    c->meta.term = u64_max(g->next.term, c->meta.snapshot_term);
    c->meta.vote = c->meta.term == g->next.term ? g->next.vote : 0;
    c->meta.floor_index = g->next.floor_index;
    c->meta.floor_term = g->next.floor_term;
    TRY(copy_drop_later_bodies(counted, c->replica, c->meta.applied));
    TRY(log_configuration_put(t, c->replica, c->meta.snapshot_configuration,
                              slice_make(c->configuration, c->configuration_n)));
    if (g->health.store != NULL && g->health.store->begun) {
        TRY(keep_vote(t, g->shard, &c->meta));
    }
    TRY(log_meta_put(t, c->replica, &c->meta));
    TRY(replicas_shard_put(t, g->shard, c->replica));
    TRY(replicas_garbage_del(t, c->replica));
    return replicas_garbage_put(t, g->replica);
}

/* Chooses where the rows go: a new replica, which is garbage until the last batch is there. */
static enum err choose_replica(const struct group *g, struct kv_txn *t, uint32_t *next_replica)
{
    struct copy_in *c = g->copy_in;
    c->replica = (*next_replica)++;
    c->named = true;
    TRY(replicas_next_put(t, *next_replica));
    return replicas_copy_put(t, c->replica, g->shard, c->resumable);
}

static uint32_t digest_change(const struct group *g)
{
    if (g->health.store == NULL) {
        return 0;
    }
    return kv_checked_take_change(g->health.store);
}

static bool differs_from_source(const struct group *g, const struct copy_in *c)
{
    return c->is_counted && c->usage.has_digest && c->marks.has_digest && c->usage.digest != c->marks.digest &&
           !g->health.rebuild.is_ordered;
}

static enum err count_write(void *ctx, const struct kv_write *w)
{
    return usage_copied(ctx, w);
}

struct kv_txn *copy_in_counted(struct group *g, struct kv_tracker *tracker, struct kv_txn *t)
{
    return kv_tracker_init(tracker, t, count_write, &g->copy_in->usage);
}

enum err copy_in_write(struct group *g, struct kv_txn *t, uint32_t *next_replica)
{
    struct copy_in *c = g->copy_in;
    struct kv_tracker tracker;
    struct kv_txn *counted = copy_in_counted(g, &tracker, t);
    c->is_counted = c->replica == 0 || g->copy_counted == c->replica;
    c->usage = c->replica == 0 ? (struct usage){.has_digest = g->health.store != NULL} : g->copy_usage;
    if (c->replica == 0) {
        TRY(choose_replica(g, t, next_replica));
    }
    (void)digest_change(g); /* not this copy's */
    for (size_t i = 0; i < g->copied; i++) {
        TRY(copy_ranges_write(counted, c->replica, c->waiting[i].rows, &c->marks));
    }
    c->usage.digest += digest_change(g);
    c->in_transaction = g->copied;
    if (copy_in_has_last(g) && differs_from_source(g, c)) {
        c->is_refused = true;
        c->last = false;
    }
    if (!copy_in_has_last(g)) {
        return OK;
    }
    return write_switch(g, t, counted);
}

bool copy_in_is_refused(const struct group *g, struct node_id *out_source)
{
    if (g->copy_in == NULL || !g->copy_in->is_refused) {
        return false;
    }
    *out_source = g->copy_in->from;
    return true;
}

void copy_in_aborted(struct group *g)
{
    struct copy_in *c = g->copy_in;
    if (c == NULL) {
        return;
    }
    c->in_transaction = 0;
    if (c->named) {
        c->replica = 0; /* its number is not used again */
        c->named = false;
    }
}

bool copy_in_written(const struct copy_host *h, struct group *g, uint64_t now_ms)
{
    struct copy_in *c = g->copy_in;
    if (c == NULL || c->in_transaction == 0) {
        return false;
    }
    c->done += c->in_transaction;
    release_batches(g, c->in_transaction);
    c->in_transaction = 0;
    c->named = false;
    g->partial = c->resumable && !copy_in_has_last(g) ? c->replica : 0;
    g->copy_counted = c->is_counted ? c->replica : 0;
    g->copy_usage = c->usage;
    if (c->is_refused) {
        log_warn("replica.copy",
                 "this node rejected a copy of a shard from another node, because the sending node's replica is "
                 "damaged: the rows in that replica's database differ from the rows that were written",
                 LOG_U64("shard", g->shard.v), LOG_U64("from", c->from.v));
        g->partial = 0;
        return false;
    }
    if (!copy_in_has_last(g)) {
        pull_batches(h, g, false, now_ms);
        return false;
    }
    log_info("replica.copy", "a shard's replica has caught up by copying from another node",
             LOG_U64("shard", g->shard.v), LOG_U64("from", c->from.v), LOG_U64("index", c->meta.applied));
    __atomic_store_n(&g->replica, c->replica, __ATOMIC_RELEASE); /* readers look (volume_state_prefix) */
    g->meta = c->meta;
    return true;
}
