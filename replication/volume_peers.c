#include "replication/volume_peers.h"

#include "replication/volume_run.h"

#define FIELDS_BYTES 50

enum err health_message_put(const struct health_message *m, struct shard_id shard, struct node_id to, struct buf *out)
{
    const struct repl_message outer = {
        .type = REPL_MESSAGE_HEALTH, .shard = shard, .from = m->from, .to = to, .term = m->term};
    uint8_t p[FIELDS_BYTES] = {(uint8_t)m->kind, (uint8_t)m->flags};
    put_le64(p + 2, m->id);
    put_le64(p + 10, m->first);
    put_le64(p + 18, m->index);
    put_le64(p + 26, m->last_index);
    put_le64(p + 34, m->node.v);
    put_le32(p + 42, m->change);
    put_le32(p + 46, m->digest);
    TRY(repl_message_put(&outer, out));
    TRY(buf_append(out, p, sizeof(p)));
    if (m->rows.n == 0) {
        return OK;
    }
    return buf_append_slice(out, m->rows);
}

enum err health_message_get(const struct repl_message *outer, struct health_message *out)
{
    const uint8_t *p = outer->rows.p;
    if (outer->rows.n < FIELDS_BYTES || p[0] < HEALTH_DIGEST_ASK || p[0] > HEALTH_REBUILD) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct health_message){.kind = (enum health_kind)p[0],
                                   .flags = p[1],
                                   .from = outer->from,
                                   .term = outer->term,
                                   .id = get_le64(p + 2),
                                   .first = get_le64(p + 10),
                                   .index = get_le64(p + 18),
                                   .last_index = get_le64(p + 26),
                                   .node = {get_le64(p + 34)},
                                   .change = get_le32(p + 42),
                                   .digest = get_le32(p + 46),
                                   .rows = slice_sub(outer->rows, FIELDS_BYTES, outer->rows.n)};
    return OK;
}

void volume_health_send(struct volume *v, const struct group *g, struct node_id to, struct health_message m)
{
    m.from = g->node;
    m.term = g->raft != NULL ? raft_driver_term(g->raft) : g->meta.term;
    buf_reset(&v->message);
    if (health_message_put(&m, g->shard, to, &v->message) == OK) {
        volume_send(v, to, m.kind == HEALTH_ROWS, buf_slice(&v->message));
    }
}

size_t volume_other_servers(const struct group *g, struct node_id out[RAFT_SERVERS_MAX])
{
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    size_t n = 0;
    if (g->raft == NULL) {
        memcpy(out, g->health.rebuild.peers, sizeof(g->health.rebuild.peers));
        return g->health.rebuild.n_peers;
    }
    for (size_t i = 0, all = raft_driver_servers(g->raft, servers); i < all; i++) {
        if (servers[i].node.v != g->node.v) {
            out[n++] = servers[i].node;
        }
    }
    return n;
}

bool volume_copy_is_refused(struct volume *v, const struct group *g)
{
    struct node_id source;
    if (!copy_in_is_refused(g, &source)) {
        return false;
    }
    volume_health_send(v, g, source, (struct health_message){.kind = HEALTH_LOST_WRITE, .node = source});
    return true;
}

static enum err order_put(const struct health_message *m, struct shard_id shard, struct buf *out)
{
    uint8_t length[4];
    put_le32(length, (uint32_t)(REPL_MESSAGE_HEAD_BYTES + FIELDS_BYTES + m->rows.n));
    TRY(buf_append(out, length, sizeof(length)));
    return health_message_put(m, shard, m->from, out);
}

enum err volume_order_offer(struct node_id self, struct shard_id shard, struct slice rows, bool needs_proof,
                            struct buf *out)
{
    if (rows.n > VOLUME_OFFER_BYTES_MAX) {
        return ERR_LIMIT;
    }
    const struct health_message offer = {
        .kind = HEALTH_OFFER, .flags = needs_proof ? HEALTH_NEEDS_PROOF : 0, .from = self, .rows = rows};
    return order_put(&offer, shard, out);
}

enum err volume_order_rebuild(struct node_id self, struct shard_id shard, struct node_id from, struct buf *out)
{
    return order_put(&(struct health_message){.kind = HEALTH_REBUILD, .from = self, .node = from}, shard, out);
}
