#include "deploy/program/scaling/prestop.h"

#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>

#include "deploy/program/cluster_tls.h"
#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/kubernetes.h"
#include "deploy/program/launch.h"
#include "deploy/program/scaling/drain_check.h"
#include "deploy/program/scaling/leaving.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/node/node_dir.h"
#include "deploy/program/ctl/ctl.h"
#include "deploy/program/ctl/ctl_words.h"

#define TIMEOUT_MS (10 * 60 * 1000)
#define API_TIMEOUT_MS 10000 /* short: most pods that end are not scaled away */
#define POLL_MS 500

#define TEXT_BYTES_MAX 4096

const char prestop_more[] =
    "It asks the Kubernetes API for the scale of `cluster.statefulset`. If this pod's ordinal is below that, as in an "
    "eviction or a rollout, it ends at once. Otherwise it drains the node, waits, and removes it from the cluster. It "
    "deletes no data.\n"
    "It does not drain if fewer than three nodes would stay. It waits while a node that would stay is down or lacks "
    "room. After `--patience` (10 min) without progress it undoes the drain, and ends with status 1. The node's log "
    "has each step, as an audit line with the verb prestop.";

struct prestop {
    const struct config *cfg;
    struct verb verb;
    uint64_t timeout_ms;
    uint32_t ordinal;
    uint32_t pods; /* the API server's last answer */
    uint64_t node;
    bool removed;
    uint32_t held; /* the fewest shards that the node was seen with */
    uint64_t copy_bytes;
    uint64_t marked_ms;
    uint64_t progress_ms;
    bool waiting; /* the log has the reason */
};

/* Nobody sees the output of a hook, so the node writes the line into its log too. */
static void tell(struct prestop *p, const char *state, struct slice detail)
{
    char subject[32];
    char text[TEXT_BYTES_MAX];
    snprintf(subject, sizeof(subject), "node %" PRIu64, p->node);
    snprintf(text, sizeof(text), "%s: %.*s", state, (int)detail.n, (const char *)detail.p);
    printf("%s: %s\n", subject, text);
    fflush(stdout);
    (void)!verb_audit_access(&p->verb, subject, text); /* a node that does not answer has no log to add to */
}

/* --- the node's row --- */

/* As verb_node_write, with a reason. */
static enum err row_change(struct prestop *p, Pb__NodeMark drain, bool remove, struct buf *why)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    op.node = p->node;
    op.drain = drain;
    op.remove = remove;
    enum err e = verb_node_write(&p->verb, &op, NULL);
    p->removed = e == ERR_NOTFOUND || (e == OK && remove);
    if (e != OK && !p->removed) {
        return EXPLAIN(why, e, "the node table cannot be changed: %s", err_text(e));
    }
    return OK;
}

static enum err drain_begin(struct prestop *p, const Pb__ReadMapResult *map, struct buf *why)
{
    TRY(drain_check(&p->verb, p->cfg, map, p->pods, why));
    p->copy_bytes = drain_copy_bytes(&p->verb, map);
    TRY(leaving_mark(p->cfg->data_dir, why));
    TRY(row_change(p, PB__NODE_MARK__MARK_ON, false, why));
    p->marked_ms = p->progress_ms = clock_mono_ms(clock_system());
    return OK;
}

/* If this fails, the node does it when its pod is back (scale_watch.c). */
static void drain_undo(struct prestop *p)
{
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    if (leaving_has(p->cfg->data_dir, LEAVING_FILE) && row_change(p, PB__NODE_MARK__MARK_OFF, false, &why) == OK &&
        !p->removed) {
        leaving_remove(p->cfg->data_dir, LEAVING_FILE);
    }
}

static enum err drain_follow(struct prestop *p, struct buf *why)
{
    uint32_t held;
    enum err e = verb_node_holds(&p->verb, p->node, &held);
    if (e != OK) {
        return EXPLAIN(why, e, "a shard has no leader: %s", err_text(e));
    }
    if (held < p->held) {
        p->held = held;
        p->progress_ms = clock_mono_ms(clock_system());
        tell(p, "shards left", slice_str(arena_printf(&p->verb.arena, "%" PRIu32, held)));
    }
    if (held > 0) {
        return OK;
    }
    if (clock_mono_ms(clock_system()) - p->marked_ms < VERB_DRAIN_HEARD_MS) {
        p->progress_ms = clock_mono_ms(clock_system());
        return OK;
    }
    TRY(leaving_mark(p->cfg->data_dir, why)); /* also after an operator's drain */
    return row_change(p, PB__NODE_MARK__MARK_KEEP, true, why);
}

/* Does what is next, going by the node's row. An error is an obstacle that may pass. */
static enum err drain_step(struct prestop *p, struct buf *why)
{
    const Pb__ReadMapResult *map;
    if (verb_map(&p->verb, &map) != OK) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the node does not answer");
    }
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        if (row->node == p->node && row->removed) {
            p->removed = true;
            return OK;
        }
        if (row->node == p->node && row->draining) {
            return drain_follow(p, why);
        }
    }
    return drain_begin(p, map, why);
}

/* --- waiting --- */

/* The copy of one large shard may take longer than the timeout. */
static bool copies_progress(struct prestop *p)
{
    const Pb__ReadMapResult *map;
    const uint64_t before = p->copy_bytes;
    if (verb_map(&p->verb, &map) != OK) {
        return false;
    }
    p->copy_bytes = drain_copy_bytes(&p->verb, map);
    return p->copy_bytes > before;
}

/* One step, and a pause. ERR_TIMEOUT: the timeout is over. */
static enum err drain_round(struct prestop *p, struct buf *why)
{
    enum err e = drain_step(p, why);
    if (p->removed) {
        return OK;
    }
    if (e != OK && !p->waiting) {
        tell(p, "waiting", buf_slice(why));
    }
    p->waiting = e != OK;
    if (clock_mono_ms(clock_system()) - p->progress_ms > p->timeout_ms) {
        if (e != OK) {
            return ERR_TIMEOUT;
        }
        if (!copies_progress(p)) {
            return EXPLAIN(why, ERR_TIMEOUT, "the drain makes no progress");
        }
        p->progress_ms = clock_mono_ms(clock_system());
    }
    (void)poll(NULL, 0, POLL_MS);
    return OK;
}

/* The scale may change again meanwhile. If the API server falls silent, its last answer holds. */
static enum err drain_run(struct prestop *p, struct buf *why)
{
    p->marked_ms = p->progress_ms = clock_mono_ms(clock_system());
    while (!p->removed && p->ordinal >= p->pods) {
        arena_reset(&p->verb.arena);
        buf_reset(why);
        if (p->pods < DRAIN_STAYING_MIN) {
            return EXPLAIN(why, ERR_PERM, "only %" PRIu32 " pods would stay", p->pods);
        }
        TRY(drain_round(p, why));
        if (!p->removed && kubernetes_replicas(p->cfg, &p->pods, why) == ERR_NOTFOUND) {
            return ERR_NOTFOUND;
        }
    }
    return OK;
}

static enum err scale_ask(struct prestop *p, struct buf *why)
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + u64_min(p->timeout_ms, API_TIMEOUT_MS);
    for (;;) {
        enum err e = kubernetes_replicas(p->cfg, &p->pods, why);
        if (e != ERR_UNAVAILABLE || clock_mono_ms(clock_system()) + POLL_MS > until_ms) {
            return e;
        }
        buf_reset(why);
        (void)poll(NULL, 0, POLL_MS);
    }
}

/* --- the command --- */

static int prestop_drain(struct prestop *p)
{
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    tell(p, "scaled away", slice_str(arena_printf(&p->verb.arena, "the StatefulSet has %" PRIu32 " pods", p->pods)));
    enum err e = cluster_tls_open(p->cfg, CLUSTER_SIDE_FRONTEND, &p->verb.tls, &why);
    if (e == OK) {
        e = drain_run(p, &why);
    }
    if (p->removed) {
        tell(p, "removed", slice_str("its data stays in its volume"));
        return 0;
    }
    drain_undo(p);
    if (e != OK) {
        tell(p, "not drained", buf_slice(&why));
        return 1;
    }
    tell(p, "stays", slice_str("the StatefulSet was scaled up again"));
    return 0;
}

static int prestop_decide(struct prestop *p)
{
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    if (!kubernetes_ordinal(p->cfg, p->cfg->cluster_peer_address, &p->ordinal)) {
        tell(p, "not drained", slice_str("cluster.peer_address names no pod of cluster.statefulset"));
        return 1;
    }
    enum err e = scale_ask(p, &why);
    if (e == ERR_NOTFOUND || (e == OK && p->ordinal < p->pods)) {
        return 0;
    }
    if (e != OK) {
        tell(p, "not drained, since the scale is not known", buf_slice(&why));
        return 1;
    }
    return prestop_drain(p);
}

/* A node that has not joined a cluster has nothing to hand over. */
static int prestop_node(const struct config *c, uint64_t timeout_ms)
{
    char url[PATH_MAX];
    struct node_identity id;
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    if (c->cluster_statefulset[0] == '\0') {
        return 0;
    }
    enum err e = node_dir_read(c->data_dir, &id, &why);
    if (e == ERR_NOTFOUND) {
        return 0;
    }
    struct prestop p = {.cfg = c, .verb.url = url, .timeout_ms = timeout_ms, .held = UINT32_MAX};
    struct ctl ctl = {.data_dir = c->data_dir};
    int rc = 1;
    snprintf(url, sizeof(url), "ipc://%s/ctl.sock", c->data_dir);
    ctl_caller_init(&ctl);
    const enum err opened = verb_open(&p.verb, &ctl.caller, "prestop");
    if (verb_fail_why(&p.verb, e, &why) == OK && verb_report(&p.verb, opened, NULL) == OK) {
        p.node = id.node.v;
        rc = prestop_decide(&p);
    }
    verb_close(&p.verb);
    return rc;
}

int prestop_run(const struct command *self, int argc, char **argv)
{
    struct config c;
    uint64_t timeout_ms = TIMEOUT_MS;
    const char *timeout = ctl_option(&argc, argv, "--patience");
    if (timeout != NULL && config_ms_parse(timeout, &timeout_ms) != OK) {
        return COMMAND_USAGE;
    }
    int rc = launch_config_load(self, argc, argv, &c);
    if (rc != 0) {
        return rc;
    }
    signal(SIGPIPE, SIG_IGN); /* the kubelet may stop reading */
    rc = prestop_node(&c, timeout_ms);
    config_fini(&c);
    return rc;
}
