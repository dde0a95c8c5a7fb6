/* A commit needs a majority only. The other voters get their entries in batches, and so wake and flush far less often.
 *
 * The voters that count as needed are those that were last in time to acknowledge an uncommitted entry. If one of them
 * stalls, a batch overtakes it, and the batch's receiver takes its place. To Raft all this is a delay in the network.
 */
#include "proto/base/bytes.h"
#include "proto/base/minmax.h"
#include "replication/volume_run.h"

#define LENGTH_BYTES 4
#define BATCH_BYTES_MAX ((size_t)256 << 10)

static struct volume_follower *follower_place(struct volume *v, struct node_id node)
{
    return &v->followers[node.v % VOLUME_FOLLOWERS_MAX];
}

static void batch_send(struct volume *v, struct volume_follower *f)
{
    struct reader rest = reader_make(buf_slice(&f->batch));
    while (reader_left(&rest) > 0) {
        volume_send(v, f->node, false, reader_bytes(&rest, reader_le32(&rest)));
    }
    if (f->batch.len > 0) {
        list_remove(&f->deferred);
    }
    buf_fini(&f->batch);
    buf_init(&f->batch, BATCH_BYTES_MAX);
}

static struct volume_follower *follower_of(struct volume *v, struct node_id node)
{
    struct volume_follower *f = follower_place(v, node);
    if (f->node.v != node.v) {
        batch_send(v, f);
        *f = (struct volume_follower){.node = node, .batch = f->batch};
    }
    return f;
}

void volume_defer_acknowledged(struct volume *v, const struct group *g, const struct repl_message *m)
{
    if (m->rejected == 0 && m->index > raft_driver_commit_index(g->raft)) {
        follower_of(v, m->from)->rank = ++v->last_rank;
    }
}

static bool is_spare_voter(struct volume *v, const struct group *g, struct node_id node)
{
    const uint64_t rank = follower_of(v, node)->rank;
    size_t ahead = 0;
    bool votes = false;
    for (size_t i = 0; i < g->view.n_voters; i++) {
        const struct volume_follower *other = follower_place(v, (struct node_id){g->view.voters[i]});
        ahead += other->node.v == g->view.voters[i] && other->rank > rank;
        votes = votes || g->view.voters[i] == node.v;
    }
    return votes && ahead >= g->view.n_voters / 2;
}

static enum err batch_add(struct volume *v, struct volume_follower *f, struct slice message)
{
    uint8_t *room;
    TRY(buf_reserve(&f->batch, LENGTH_BYTES + message.n, &room));
    if (f->batch.len == 0) {
        list_push_back(&v->deferred, &f->deferred);
    }
    put_le32(room, (uint32_t)message.n);
    memcpy(room + LENGTH_BYTES, message.p, message.n);
    buf_commit(&f->batch, LENGTH_BYTES + message.n);
    return OK;
}

bool volume_defer(const struct volume_step *s, struct node_id to, struct slice message)
{
    if (!is_spare_voter(s->v, s->g, to)) {
        return false;
    }
    struct volume_follower *f = follower_of(s->v, to);
    if (s->now_ms < f->due_ms && batch_add(s->v, f, message) == OK) {
        return true;
    }
    f->due_ms = s->now_ms + VOLUME_DEFER_MS;
    return false;
}

void volume_defer_flush(struct volume *v, struct node_id to)
{
    batch_send(v, follower_place(v, to));
}

void volume_defer_serve(struct volume *v, uint64_t now_ms)
{
    LIST_FOREACH_SAFE (it, &v->deferred) {
        struct volume_follower *f = LIST_ENTRY(it, struct volume_follower, deferred);
        if (now_ms >= f->due_ms) {
            batch_send(v, f);
            f->due_ms = now_ms + VOLUME_DEFER_MS;
        }
    }
}

uint64_t volume_defer_wait_ms(const struct volume *v, uint64_t now_ms)
{
    uint64_t wait = UINT64_MAX;
    LIST_FOREACH (it, &v->deferred) {
        wait = u64_min(wait, u64_minus(LIST_ENTRY(it, const struct volume_follower, deferred)->due_ms, now_ms));
    }
    return wait;
}
