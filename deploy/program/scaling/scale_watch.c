#include "deploy/program/scaling/scale_watch.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "deploy/config/connections/kubernetes.h"
#include "deploy/program/scaling/leaving.h"
#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/rpc/client.h"
#include "proto/rpc/method.h"
#include "proto/schema/op.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/local/node_dir.h"
#include "storage/node/local/stop_mark.h"
#include "storage/node/node.h"

#define POLL_MS 5000
#define UNDO_MS 1000 /* for one try, and until the next */
#define TEXT_BYTES_MAX 4096
#define NAMED_MAX 8 /* of the pods that are missing */

METRIC_GAUGE(metric_api, "pillarbox_kubernetes_api_up",
             "1 if the last attempt to read the StatefulSet's replica count from the Kubernetes API succeeded.");
METRIC_GAUGE(metric_scaled_away, "pillarbox_nodes_scaled_away",
             "Number of nodes that are still members of the cluster, although a scale-down of the StatefulSet has "
             "removed their pods.");
METRIC_GAUGE(
    metric_stop_delayed, "pillarbox_node_stop_delayed",
    "1 while this pod is being stopped but keeps serving, because a shard would lose its majority without this node.");

struct scale_watch {
    const struct config *cfg;
    struct node *node;
    struct job job;
    uint32_t pods; /* atomic: the API server's last answer, or UINT32_MAX */
    /* The thread's own: */
    bool silent;
    bool delayed;
    uint32_t missing;
    int64_t scaled_away;
};

static bool is_scaled_away(const struct scale_watch *w, const char *peer, uint32_t pods)
{
    uint32_t ordinal;
    return kubernetes_ordinal(w->cfg, peer, &ordinal) && ordinal >= pods;
}

static void members_count(struct scale_watch *w, uint32_t pods)
{
    int64_t n = 0;
    for (struct node_table_row r = {.id = {0}}; node_table_next(node_members(w->node), &r);) {
        n += r.claimed && !r.removed && is_scaled_away(w, r.peer, pods);
    }
    if (n != w->scaled_away) {
        log_info("kubernetes.scaled_away",
                 "the number of cluster members whose pods were removed by a scale-down of the StatefulSet has changed",
                 LOG_I64("members", n), LOG_U64("pods", pods));
    }
    w->scaled_away = n;
    node_set_scaled_away(w->node, n > 0);
    metric_set(&metric_scaled_away, n);
}

/* --- members that have no pod --- */

/* Appends their pods' names and what to do, and returns their number. The text is as much as fits. */
static uint32_t missing_describe(const struct scale_watch *w, struct buf *out)
{
    const char *name = w->cfg->cluster_statefulset;
    const uint32_t pods = __atomic_load_n(&w->pods, __ATOMIC_RELAXED);
    uint32_t n = 0;
    uint32_t needed = 0;
    for (struct node_table_row r = {.id = {0}}; node_table_next(node_members(w->node), &r);) {
        uint32_t ordinal;
        if (!r.claimed || r.removed || !kubernetes_ordinal(w->cfg, r.peer, &ordinal) || ordinal < pods ||
            !node_sees_down(w->node, r.id)) {
            continue;
        }
        needed = u32_max(needed, ordinal + 1);
        if (++n == 1) {
            (void)!buf_printf(out, "the cluster lacks %s-%" PRIu32, name, ordinal);
        } else if (n <= NAMED_MAX) {
            (void)!buf_printf(out, ", %s-%" PRIu32, name, ordinal);
        }
    }
    if (n > 0) {
        (void)!buf_printf(out,
                          "%s, since the StatefulSet has only %" PRIu32 " pods: set storage.replicas=%" PRIu32
                          " in Helm, or run kubectl scale statefulset %s --replicas=%" PRIu32,
                          n > NAMED_MAX ? " and more" : "", pods, needed, name, needed);
    }
    return n;
}

static void missing_log(struct scale_watch *w)
{
    SCOPED_BUF(text, TEXT_BYTES_MAX);
    const uint32_t n = missing_describe(w, &text);
    if (n > 0 && n != w->missing) {
        log_warn("kubernetes.pods_missing", "some storage nodes are members of the cluster, but have no pod",
                 LOG_SLICE("why", buf_slice(&text)));
    }
    w->missing = n;
}

void scale_watch_notes(const struct scale_watch *w, struct buf *out)
{
    if (w == NULL) {
        return;
    }
    if (missing_describe(w, out) > 0) {
        (void)!buf_append_str(out, "\n");
    }
    if (stop_mark_is_delayed(w->cfg->data_dir)) {
        (void)!buf_append_str(
            out, "this pod is being stopped, but keeps serving because a shard needs it for its majority\n");
    }
}

/* --- a pod that has come back --- */

static enum err undo_call(struct rpc_client *client, struct node_id self)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    op.node = self.v;
    op.drain = PB__NODE_MARK__MARK_OFF;
    SCOPED_BUF(meta, TEXT_BYTES_MAX);
    TRY(pb_pack(&op.base, &meta));
    struct rpc_call call = {.head = {.method = METHOD_NODE_SET,
                                     .forward = true,
                                     .request_id = rng_u128(rng_system()),
                                     .issue_ms = clock_wall_ms(clock_system()),
                                     .budget_ms = UNDO_MS},
                            .meta = buf_slice(&meta),
                            .timeout_ms = UNDO_MS};
    TRY(rpc_client_call(client, &call));
    TRY(ERR_RECEIVED(call.status));
    enum err e = ERR_RECEIVED(call.reply.head.status);
    rpc_reply_fini(&call.reply);
    return e;
}

/* Through the node's own socket, as ctl would. */
static enum err undo_send(const struct config *c)
{
    char url[PATH_MAX];
    struct node_identity id;
    struct rpc_client *client;
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    snprintf(url, sizeof(url), "ipc://%s/ctl.sock", c->data_dir);
    TRY(node_dir_read(c->data_dir, &id, &why));
    const struct rpc_client_config cfg = {.url = url, .inflight_max = 1, .between_nodes = true};
    TRY(rpc_client_open(&cfg, &client, &why));
    enum err e = undo_call(client, id.node);
    rpc_client_close(client);
    return e;
}

/* False: it is to be tried again. ERR_NOTFOUND means that the drain was complete, and the node removed. */
static bool scale_watch_drain_undo(const struct config *c)
{
    enum err e = undo_send(c);
    if (e == OK) {
        log_info("kubernetes.returned", "this pod is back after a scale-down; its node accepts replicas again");
    } else if (e != ERR_NOTFOUND) {
        return false;
    }
    leaving_remove(c->data_dir, RETURNED_FILE);
    return true;
}

/* --- the thread --- */

static void hook_look(struct scale_watch *w)
{
    const bool delayed = stop_mark_is_delayed(w->cfg->data_dir);
    if (delayed && !w->delayed) {
        log_warn(
            "kubernetes.stop_delayed",
            "this pod is being stopped, but keeps serving, because other pods are missing and a shard would lose its "
            "majority without this pod; bring the missing pods back before this pod's termination grace period ends");
    }
    w->delayed = delayed;
    metric_set(&metric_stop_delayed, delayed);
}

/* Returns how long to wait. */
static uint64_t scale_look(struct scale_watch *w)
{
    const struct config *c = w->cfg;
    struct kubernetes_scale scale;
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    const bool silent = kubernetes_scale_get(c, &w->job.stopping, &scale, &why) != OK;
    if (silent && !w->silent && !job_stopping(&w->job)) {
        log_warn("kubernetes.silent",
                 "cannot read the StatefulSet's replica count from the Kubernetes API, so nodes cannot be drained "
                 "during a scale-down",
                 LOG_SLICE("why", buf_slice(&why)));
    }
    w->silent = silent;
    metric_set(&metric_api, !silent);
    hook_look(w);
    if (silent) {
        return POLL_MS;
    }
    __atomic_store_n(&w->pods, scale.replicas, __ATOMIC_RELAXED);
    members_count(w, scale.replicas);
    missing_log(w);
    if (leaving_has(c->data_dir, RETURNED_FILE) && !is_scaled_away(w, c->cluster_peer_address, scale.replicas) &&
        !scale_watch_drain_undo(c)) {
        return UNDO_MS;
    }
    return POLL_MS;
}

static void scale_watch_run(void *arg)
{
    struct scale_watch *w = arg;
    while (job_sleep(&w->job, scale_look(w)) == OK) {
    }
}

enum err scale_watch_start(const struct config *c, struct node *n, struct scale_watch **out)
{
    if (c->cluster_statefulset[0] == '\0') {
        *out = NULL;
        return OK;
    }
    struct scale_watch *w = mem_zalloc(sizeof(*w));
    TRY_ALLOC(w);
    w->cfg = c;
    w->node = n;
    w->pods = UINT32_MAX;
    leaving_return(c->data_dir);
    stop_mark_reset(c->data_dir);
    metric_register(&metric_scaled_away);
    if (job_start(&w->job, "pb-scale-watch", scale_watch_run, w) != OK) {
        mem_free(w);
        return ERR_NOMEM;
    }
    __atomic_store_n(out, w, __ATOMIC_RELEASE);
    return OK;
}

void scale_watch_stop(struct scale_watch *w)
{
    if (w == NULL) {
        return;
    }
    job_stop(&w->job);
    mem_free(w);
}
