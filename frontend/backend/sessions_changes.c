/* ReadSessionChanges: one call to each node, with what has changed in the shards that it leads. All nodes are called at
 * once. Changes that do not fit into a call follow in further ones. */
#include <stdlib.h>

#include "frontend/backend/backend_node.h"
#include "frontend/backend/sessions_internal.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/schema/session.pb-c.h"

#define CHANGES_BYTES (128 * 1024) /* of a call, before the last shard's ended sessions */
#define SHARD_BYTES 16             /* at most, for a shard with changes */
#define ROW_BYTES_MIN 16
#define CALL_MS 2000
#define NUMBER_MAX (UINT32_MAX / 2)

/* One node's shards, and the call about them. */
struct update {
    struct shard_sessions **shards;
    size_t n;
    bool due;
    enum err status;
    struct attempt attempt;
    const Pb__ReadSessionChangesResult *answer; /* valid within update_receive */
};

struct request {
    Pb__ReadSessionChanges message;
    struct arena *arena;
    size_t bytes;
};

static bool has_changes(const struct shard_sessions *shard)
{
    return !shard->known || shard->ended.len > 0 || !list_empty(&shard->unsent);
}

/* --- a request --- */

static enum err begun_add(struct request *q, struct shard_sessions *shard, Pb__SessionChanges *c)
{
    uint64_t now_ms = clock_mono_ms(clock_system());
    size_t most = 0;
    for (struct list *it = shard->unsent.next; it != &shard->unsent && most < CHANGES_BYTES / ROW_BYTES_MIN;
         it = it->next) {
        most++;
    }
    Pb__SessionRow *rows = arena_alloc(q->arena, (most + 1) * sizeof(*rows));
    c->begun = arena_alloc(q->arena, (most + 1) * sizeof(*c->begun));
    if (rows == NULL || c->begun == NULL) {
        return ERR_NOMEM;
    }
    for (Pb__SessionRow *row = rows; c->n_begun < most && q->bytes < CHANGES_BYTES; row++) {
        struct session *s = LIST_ENTRY(list_pop_front(&shard->unsent), struct session, node);
        list_push_back(&shard->told, &s->node);
        s->number = shard->next++;
        session_row_fill(row, s, now_ms);
        c->begun[c->n_begun++] = row;
        q->bytes += pb__session_row__get_packed_size(row) + ROW_BYTES_MIN;
    }
    return OK;
}

/* The changes count as told from here on. If the call fails, the whole list is untold. */
static enum err changes_add(struct request *q, struct shard_sessions *shard)
{
    Pb__SessionChanges *c = arena_alloc(q->arena, sizeof(*c));
    TRY_ALLOC(c);
    pb__session_changes__init(c);
    c->shard = shard->id.v;
    c->anew = !shard->known;
    c->n_ended = shard->ended.len / sizeof(uint32_t);
    if (c->n_ended > 0 && (c->ended = arena_dup(q->arena, buf_slice(&shard->ended).p, shard->ended.len)) == NULL) {
        return ERR_NOMEM;
    }
    shard->known = true;
    buf_reset(&shard->ended);
    q->bytes += SHARD_BYTES + c->n_ended * 5;
    q->message.changed[q->message.n_changed++] = c;
    return begun_add(q, shard, c);
}

static enum err update_send(struct session_registry *r, struct update *update)
{
    SCOPED_ARENA(arena, SESSIONS_ARENA_BYTES);
    struct request q = {.message = PB__READ_SESSION_CHANGES__INIT, .arena = &arena};
    q.message.frontend = r->id;
    q.message.name = r->name;
    q.message.update = ++r->updates;
    q.message.changed = arena_alloc(&arena, update->n * sizeof(*q.message.changed));
    q.message.unchanged = arena_alloc(&arena, update->n * sizeof(*q.message.unchanged));
    if (q.message.changed == NULL || q.message.unchanged == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < update->n; i++) {
        struct shard_sessions *shard = update->shards[i];
        if (shard->doubtful) {
            continue;
        }
        if (!has_changes(shard)) {
            q.message.unchanged[q.message.n_unchanged++] = shard->id.v;
        } else if (q.bytes < CHANGES_BYTES) {
            TRY(changes_add(&q, shard));
        }
    }
    sessions_count_update();
    const struct backend_node_request call = {.node = update->shards[0]->leader,
                                              .call = rpc_session_changes(&q.message, &update->answer),
                                              .timeout_ms = CALL_MS};
    return backend_node_send(r->backend, &call, &arena, &update->attempt);
}

/* --- its answer --- */

static enum err update_receive(struct session_registry *r, struct update *update)
{
    SCOPED_ARENA(arena, SESSIONS_ARENA_BYTES);
    SCOPED_REPLY(reply);
    TRY(backend_node_wait(&update->attempt, &arena, &reply));
    const Pb__ReadSessionChangesResult *answer = update->answer;
    for (size_t i = 0; i < answer->n_doubtful; i++) {
        struct shard_sessions *shard = sessions_of(r, answer->doubtful[i]);
        if (shard != NULL) {
            shard->doubtful = true;
        }
    }
    return OK;
}

/* A node that hangs is not asked for each of its shards again in this round. */
static void update_end(struct session_registry *r, struct update *update)
{
    enum err e = update->status;
    if (e == OK) {
        e = update_receive(r, update);
    }
    update->due = false;
    for (size_t i = 0; i < update->n; i++) {
        struct shard_sessions *shard = update->shards[i];
        if (e != OK) {
            sessions_mark_unsent(shard);
            shard->doubtful = e != ERR_TIMEOUT;
        } else if (!shard->doubtful && has_changes(shard)) {
            update->due = true;
        }
    }
}

/* --- a round --- */

/* True: some node has further changes to get. */
static bool updates_run(struct session_registry *r, struct update *updates, size_t n)
{
    bool more = false;
    for (size_t i = 0; i < n; i++) {
        if (updates[i].due) {
            updates[i].status = update_send(r, &updates[i]);
        }
    }
    for (size_t i = 0; i < n; i++) {
        if (updates[i].due) {
            update_end(r, &updates[i]);
            more = more || updates[i].due;
        }
    }
    return more;
}

/* False: no node is known to lead the shard and to take changes. */
static bool leader_follow(const struct nodes *m, struct shard_sessions *shard)
{
    uint64_t term = nodes_term(m, shard->id);
    uint64_t leader = nodes_leader(m, shard->id, LEVEL_SESSION_CHANGES);
    if (leader != shard->leader || term != shard->term || shard->next > NUMBER_MAX) {
        sessions_mark_unsent(shard);
    }
    shard->leader = leader;
    shard->term = term;
    return leader != 0;
}

static int by_leader(const void *a, const void *b)
{
    const struct shard_sessions *const *x = a;
    const struct shard_sessions *const *y = b;
    return ((*x)->leader > (*y)->leader) - ((*x)->leader < (*y)->leader);
}

static size_t nodes_count(struct shard_sessions *const *shards, size_t n)
{
    size_t nodes = 0;
    for (size_t i = 0; i < n; i++) {
        nodes += i == 0 || shards[i]->leader != shards[i - 1]->leader;
    }
    return nodes;
}

static void shards_send(struct session_registry *r, struct shard_sessions **shards, size_t n)
{
    size_t n_updates = 0;
    qsort(shards, n, sizeof(*shards), by_leader);
    struct update *updates = mem_calloc(nodes_count(shards, n) + 1, sizeof(*updates));
    for (size_t i = 0; i < n && updates != NULL; i++) {
        if (i == 0 || shards[i]->leader != shards[i - 1]->leader) {
            updates[n_updates++] = (struct update){.shards = shards + i, .due = true};
        }
        updates[n_updates - 1].n++;
        shards[i]->doubtful = false;
    }
    while (updates_run(r, updates, n_updates) && !job_stopping(&r->job)) {
    }
    mem_free(updates);
}

void sessions_send_changes(struct session_registry *r)
{
    struct shard_sessions **shards = mem_calloc(r->shards.count + 1, sizeof(*shards));
    size_t n = 0;
    struct hmap_iter it = hmap_iter_make(&r->shards);
    for (struct hmap_node *h = hmap_iter_next(&it); h != NULL; h = hmap_iter_next(&it)) {
        struct shard_sessions *shard = HMAP_ENTRY(h, struct shard_sessions, node);
        shard->doubtful = true;
        if (shards != NULL && leader_follow(r->backend->nodes, shard)) {
            shards[n++] = shard;
        }
    }
    if (n > 0) {
        shards_send(r, shards, n);
    }
    mem_free(shards);
}
