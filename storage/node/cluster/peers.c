#include "storage/node/cluster/peers.h"

#include <pthread.h>

#include "proto/base/bytes.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/cluster/level.h"
#include "proto/rpc/links/links.h"
#include "replication/volume_link.h"
#include "replication/reads/reads_frame.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/cluster/rollback.h"
#include "storage/node/local/node_config.h"
#include "storage/node/local/node_dir.h"

#define FRAME_BUNDLE 1  /* the first byte; READS_FRAME_* are the others */
#define FRAME_STAMPED 4 /* a bundle behind a head of stamps */
#define STAMPED_HEAD_BYTES (1 + STAMPS_HEAD_BYTES)
#define STAMP_MS 10000
#define BUNDLE_BYTES ((size_t)256 * 1024) /* cut when it has this much */
#define BUNDLE_BYTES_MAX (BUNDLE_BYTES + REPL_ENTRY_BYTES_MAX / 2)
#define OUTGOING_MAX 128 /* nodes with bundles that wait; then all leave early */
#define BUNDLE_KEEP_BYTES ((size_t)64 * 1024)

METRIC_COUNTER_L(metric_peers_sent, "pillarbox_peer_frames_total",
                 "Number of frames exchanged with other storage nodes, by direction.", "way=\"sent\"");
METRIC_COUNTER_L(metric_peers_received, "pillarbox_peer_frames_total",
                 "Number of frames exchanged with other storage nodes, by direction.", "way=\"received\"");
METRIC_COUNTER(metric_dropped, "pillarbox_peer_frames_dropped_total",
               "Number of frames dropped because the destination node was down or slow. Replication sends them again.");

/* What waits for one node. The volume's thread only. */
struct outgoing {
    struct node_id to;
    struct buf lanes[RPC_LANES];
};

struct peers {
    const struct node_common *node;
    struct node_table *table;
    struct peers_receiver to;
    struct rpc_links *links; /* atomic; NULL: the node is alone */
    pthread_mutex_t follow;  /* `generation`; held while the links are told of the table */
    uint64_t generation;
    struct outgoing out[OUTGOING_MAX];
    size_t n_out;              /* since the last flush */
    struct rollback *rollback; /* is there when the links are */
    uint64_t stamp_every_ms;   /* the cluster's thread; it grows to STAMP_MS */
    uint64_t stamp_at_ms;
};

/* A frame on its way through the volume. */
struct inbound {
    struct repl_received r; /* first */
    struct rpc_links_frame *frame;
};

/* --- in --- */

static void inbound_release(struct repl_received *r)
{
    struct inbound *in = (struct inbound *)(void *)r;
    rpc_links_release(in->frame);
    mem_free(in);
}

static void bundle_arrived(const struct peers *p, struct rpc_links_frame *f, size_t head_bytes)
{
    struct inbound *in = f->bytes.n > head_bytes + REPL_LINK_EVENT_BYTES ? mem_zalloc(sizeof(*in)) : NULL;
    if (in == NULL) {
        rpc_links_release(f); /* it holds no message, or counts as lost */
        return;
    }
    in->frame = f;
    in->r.from = f->from;
    in->r.bytes = slice_sub(f->bytes, head_bytes, f->bytes.n);
    in->r.release = inbound_release;
    p->to.message(p->to.ctx, &in->r);
}

static void frame_arrived(void *user, struct rpc_links_frame *f)
{
    const struct peers *p = user;
    metric_inc(&metric_peers_received);
    switch (f->bytes.n > 0 ? f->bytes.p[0] : 0) {
    case FRAME_BUNDLE:
        bundle_arrived(p, f, 1);
        return;
    case FRAME_STAMPED:
        if (f->bytes.n >= STAMPED_HEAD_BYTES) {
            rollback_head_take(p->rollback, f->from, f->bytes.p + 1);
        }
        bundle_arrived(p, f, STAMPED_HEAD_BYTES);
        return;
    case READS_FRAME_PING:
    case READS_FRAME_PONG:
        p->to.read_frame(p->to.ctx, f->from, f->bytes);
        break;
    default: /* of a later version */
        break;
    }
    rpc_links_release(f);
}

static void event_release(struct repl_received *r)
{
    mem_free(r);
}

static void sender_changed(void *user, struct node_id id, bool resumed)
{
    static const uint8_t events[] = {REPL_LINK_CLOSED, REPL_LINK_RESUMED};
    const struct peers *p = user;
    struct repl_received *r = mem_zalloc(sizeof(*r));
    if (r == NULL) {
        return; /* heartbeats and timeouts tell the same, later */
    }
    r->from = id;
    r->bytes = slice_make(&events[resumed], REPL_LINK_EVENT_BYTES);
    r->release = event_release;
    p->to.message(p->to.ctx, r);
}

/* --- out --- */

static struct outgoing *outgoing_of(struct peers *p, struct node_id to)
{
    for (size_t i = 0; i < p->n_out; i++) {
        if (p->out[i].to.v == to.v) {
            return &p->out[i];
        }
    }
    if (p->n_out == OUTGOING_MAX) {
        peers_flush(p);
    }
    struct outgoing *o = &p->out[p->n_out++];
    o->to = to;
    return o;
}

static struct rpc_links *links_of(const struct peers *p)
{
    return __atomic_load_n(&p->links, __ATOMIC_ACQUIRE);
}

static void links_send(const struct peers *p, struct node_id to, enum rpc_lane lane, struct slice frame)
{
    if (rpc_links_send(links_of(p), to, lane, frame) == OK) {
        metric_inc(&metric_peers_sent);
    } else {
        metric_inc(&metric_dropped);
    }
}

static void bundle_leave(struct peers *p, const struct outgoing *o, enum rpc_lane lane, struct buf *b)
{
    if (b->len == 0) {
        return;
    }
    links_send(p, o->to, lane, buf_slice(b));
    buf_reset(b);
    if (b->cap > BUNDLE_KEEP_BYTES) {
        buf_shrink(b);
    }
}

/* Returns its length. */
static size_t frame_head_put(const struct peers *p, struct node_id to, uint8_t out[STAMPED_HEAD_BYTES])
{
    if (node_table_level(p->table) < LEVEL_STAMPS) {
        out[0] = FRAME_BUNDLE;
        return 1;
    }
    out[0] = FRAME_STAMPED;
    rollback_head_put(p->rollback, to, out + 1);
    return STAMPED_HEAD_BYTES;
}

static enum err bundle_add(const struct peers *p, struct node_id to, struct buf *b, struct slice message)
{
    uint8_t *room;
    TRY(buf_reserve(b, STAMPED_HEAD_BYTES + 4 + message.n, &room));
    const size_t head = b->len == 0 ? frame_head_put(p, to, room) : 0;
    put_le32(room + head, (uint32_t)message.n);
    memcpy(room + head + 4, message.p, message.n);
    buf_commit(b, head + 4 + message.n);
    return OK;
}

void peers_send(void *peers, struct node_id to, bool bulk, struct slice message)
{
    struct peers *p = peers;
    struct outgoing *o = links_of(p) != NULL ? outgoing_of(p, to) : NULL;
    if (o == NULL) {
        return;
    }
    enum rpc_lane lane = bulk ? RPC_LANE_BULK : RPC_LANE_CONTROL;
    struct buf *b = &o->lanes[lane];
    if (b->len > 0 && b->len + 4 + message.n > BUNDLE_BYTES) {
        bundle_leave(p, o, lane, b);
    }
    if (bundle_add(p, to, b, message) != OK) {
        metric_inc(&metric_dropped);
    }
}

void peers_flush(void *peers)
{
    struct peers *p = peers;
    for (size_t i = 0; i < p->n_out; i++) {
        struct outgoing *o = &p->out[i];
        bundle_leave(p, o, RPC_LANE_CONTROL, &o->lanes[RPC_LANE_CONTROL]);
        bundle_leave(p, o, RPC_LANE_BULK, &o->lanes[RPC_LANE_BULK]);
    }
    p->n_out = 0;
}

void peers_send_read_frame(struct peers *p, struct node_id to, struct slice frame)
{
    if (links_of(p) != NULL) {
        links_send(p, to, RPC_LANE_CONTROL, frame);
    }
}

/* The followers of a group exchange no bundles otherwise. */
void peers_stamp(struct peers *p, uint64_t now_ms)
{
    uint64_t partners[DIR_NODES_ROWS_MAX];
    if (links_of(p) == NULL || node_table_level(p->table) < LEVEL_STAMPS || now_ms < p->stamp_at_ms) {
        return;
    }
    p->stamp_every_ms = u64_min(p->stamp_every_ms + STAMP_MS / 20, STAMP_MS);
    p->stamp_at_ms = now_ms + p->stamp_every_ms;
    rollback_save(p->rollback);
    for (size_t i = node_table_partners(p->table, partners); i > 0; i--) {
        const struct node_id to = {partners[i - 1]};
        uint8_t head[STAMPED_HEAD_BYTES];
        links_send(p, to, RPC_LANE_CONTROL, slice_make(head, frame_head_put(p, to, head)));
    }
}

/* --- who is there --- */

static void peers_rows_follow(struct peers *p)
{
    for (struct node_table_row r = {.id = {0}}; node_table_next(p->table, &r);) {
        if (r.id.v == p->node->self.v) {
            continue;
        }
        enum err e = rpc_links_peer(p->links, r.id, r.removed ? NULL : r.peer);
        if (e != OK && e != ERR_CLOSED) {
            log_warn("peers.dial", "cannot connect to another storage node's peer address", LOG_U64("node", r.id.v),
                     LOG_STR("address", r.peer), LOG_ERR(e));
        }
    }
}

void peers_follow_table(struct peers *p)
{
    if (links_of(p) == NULL) {
        return;
    }
    pthread_mutex_lock(&p->follow);
    const uint64_t generation = node_table_generation(p->table);
    if (generation != p->generation) {
        p->generation = generation;
        peers_rows_follow(p);
    }
    pthread_mutex_unlock(&p->follow);
}

bool peers_is_down(struct peers *p, struct node_id id)
{
    return links_of(p) == NULL || rpc_links_is_down(p->links, id);
}

bool peers_is_up(struct peers *p, struct node_id id)
{
    return links_of(p) != NULL && rpc_links_is_up(p->links, id);
}

struct rpc_ip peers_heard_ip(struct peers *p, struct node_id id)
{
    return links_of(p) != NULL ? rpc_links_heard_ip(p->links, id) : (struct rpc_ip){""};
}

void peers_suggest_ip(struct peers *p, struct node_id id, const struct rpc_ip *ip)
{
    if (links_of(p) != NULL) {
        rpc_links_suggest_ip(p->links, id, ip);
    }
}

struct rpc_ip peers_dialed_ip(struct peers *p, struct node_id id)
{
    return links_of(p) != NULL ? rpc_links_dialed_ip(p->links, id) : (struct rpc_ip){""};
}

static void peer_changed(void *user, struct node_id id, bool up)
{
    (void)user;
    if (up) {
        log_info("peer.up", "a storage node is connected", LOG_U64("node", id.v));
    } else {
        log_info("peer.down", "a storage node is unreachable", LOG_U64("node", id.v));
    }
}

/* --- life --- */

enum err peers_new(const struct node_common *n, struct peers **out)
{
    struct peers *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    p->node = n;
    pthread_mutex_init(&p->follow, NULL);
    for (size_t i = 0; i < OUTGOING_MAX; i++) {
        buf_init(&p->out[i].lanes[RPC_LANE_CONTROL], BUNDLE_BYTES_MAX);
        buf_init(&p->out[i].lanes[RPC_LANE_BULK], BUNDLE_BYTES_MAX);
    }
    *out = p;
    return OK;
}

enum err peers_open(struct peers *p, const struct node_config *cfg, struct node_table *table,
                    const struct peers_receiver *to, struct buf *why)
{
    const struct node_common *n = p->node;
    struct rpc_links *links;
    if (cfg->peer_listen == NULL || cfg->peer_listen[0] == '\0') {
        return OK;
    }
    p->table = table;
    p->to = *to;
    TRY(rollback_new(n, &p->rollback));
    struct rpc_links_config lc = {.listen_url = cfg->peer_listen,
                                  .address = cfg->peer_address,
                                  .cluster = n->cluster,
                                  .self = n->self,
                                  .tls = cfg->peer_tls,
                                  .started_ms = n->start_stamp_ms,
                                  .user = p,
                                  .on_frame = frame_arrived,
                                  .on_peer = peer_changed,
                                  .on_sender = sender_changed};
    TRY(rpc_links_open(&lc, &links, why));
    __atomic_store_n(&p->links, links, __ATOMIC_RELEASE); /* frames may have come since they were opened */
    peers_follow_table(p);
    return OK;
}

void peers_stop(struct peers *p)
{
    if (p != NULL && p->links != NULL) {
        rpc_links_stop(p->links);
        rollback_save(p->rollback);
    }
}

void peers_free(struct peers *p)
{
    if (p == NULL) {
        return;
    }
    if (p->links != NULL) {
        rpc_links_close(p->links);
    }
    rollback_free(p->rollback);
    pthread_mutex_destroy(&p->follow);
    for (size_t i = 0; i < OUTGOING_MAX; i++) {
        for (size_t k = 0; k < RPC_LANES; k++) {
            buf_fini(&p->out[i].lanes[k]);
        }
    }
    mem_free(p);
}
