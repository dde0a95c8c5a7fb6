#include "deploy/program/scaling/prestop.h"

#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>

#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_words.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/cluster/nodes.h"
#include "deploy/config/connections/cluster_tls.h"
#include "deploy/config/connections/kubernetes.h"
#include "deploy/program/launch/launch.h"
#include "deploy/program/scaling/drain_check.h"
#include "deploy/program/scaling/leaving.h"
#include "deploy/program/scaling/stop_check.h"
#include "deploy/program/service/fallback.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/node/local/node_dir.h"
#include "storage/node/local/stop_mark.h"

#define TIMEOUT_MS (10 * 60 * 1000)
#define API_TIMEOUT_MS 10000 /* short: most pods that end are not scaled away */
#define TOGETHER_MS 2000     /* until the hooks of pods that are stopped together have begun */
#define STEADY_MS 3000       /* a change for the better must last so long */
#define ELECTION_MS 10000    /* a shard that has no leader for longer has no majority */
#define SILENCE_MS 30000     /* a node that does not answer for longer is part of no majority */
#define POLL_MS 500

#define TEXT_BYTES_MAX 4096

const char prestop_more[] =
    "The command asks the Kubernetes API for the replica count of `cluster.statefulset`. If this pod's ordinal is "
    "below that count, as in an eviction or a rollout, it does not drain the node. Otherwise it drains the node, waits "
    "for the drain to finish, and removes the node from the cluster. It deletes no data.\nThe command does not drain "
    "if fewer than three nodes would remain. It waits while a remaining node is down or lacks free space. After "
    "`--patience` (10 min) without progress, it cancels the drain and exits with status 1. It also does so if the "
    "replica count cannot be read for 10 s.\nHowever, the command does not exit with the node undrained if a shard "
    "would then lose its majority, counting the other pods that are being stopped. In that case the node keeps serving "
    "and the command keeps trying. Each step appears in the node's log as an audit line with the verb prestop.";

/* Why the pod is stopped, by the API server's last answer. */
enum cause {
    CAUSE_UNKNOWN,
    CAUSE_RESTART, /* another pod will take its place */
    CAUSE_SCALE,
    CAUSE_DELETION, /* of the StatefulSet */
};

struct prestop {
    const struct config *cfg;
    struct verb verb;
    uint64_t timeout_ms;
    uint32_t ordinal;
    struct kubernetes_scale scale; /* the API server's last answer */
    bool refused;                  /* the last request has failed in a way that is no outage */
    enum cause cause;
    uint64_t cause_ms; /* since when */
    uint64_t node;
    bool told; /* the log has a line */
    /* The drain: */
    bool removed;
    uint32_t held; /* the fewest shards that the node was seen with */
    uint64_t copy_bytes;
    uint64_t marked_ms;
    uint64_t progress_ms;
    bool waiting; /* the log has the reason */
    /* The end without a drain: */
    struct stop_mark mark;
    bool delayed;
    bool first_stops;    /* pod 0 has last said that it is being stopped */
    uint64_t stay_ms;    /* when some pod last seemed to stay */
    uint64_t certain_ms; /* when the cost was last known for all shards */
    uint64_t needed_ms;  /* when a shard last needed this node; 0: never */
};

static uint64_t since_ms(uint64_t then_ms)
{
    return clock_mono_ms(clock_system()) - then_ms;
}

/* Nobody sees the output of a hook, so the node writes the line into its log too. */
static void tell(struct prestop *p, const char *state, struct slice detail)
{
    char subject[32];
    char text[TEXT_BYTES_MAX];
    snprintf(subject, sizeof(subject), "node %" PRIu64, p->node);
    snprintf(text, sizeof(text), "%s: %.*s", state, (int)detail.n, (const char *)detail.p);
    printf("%s: %s\n", subject, text);
    fflush(stdout);
    p->told = true;
    (void)!verb_audit_access(&p->verb, subject, text); /* a node that does not answer has no log to add to */
}

static enum err tls_open(struct prestop *p, struct buf *why)
{
    if (p->verb.tls != NULL) {
        return OK;
    }
    return cluster_tls_open(p->cfg, CLUSTER_SIDE_FRONTEND, &p->verb.tls, why);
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
        return EXPLAIN(why, e, "the cluster's list of nodes cannot be changed: %s", err_text(e));
    }
    return OK;
}

static enum err drain_begin(struct prestop *p, const Pb__ReadMapResult *map, struct buf *why)
{
    TRY(drain_check(&p->verb, p->cfg, map, p->scale.replicas, why));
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
    if (since_ms(p->marked_ms) < VERB_DRAIN_HEARD_MS) {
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
    TRY(tls_open(p, why));
    if (verb_map(&p->verb, &map) != OK) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the storage node does not answer");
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

/* One step. ERR_TIMEOUT: the timeout is over. */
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
    if (since_ms(p->progress_ms) > p->timeout_ms) {
        if (e != OK) {
            return ERR_TIMEOUT;
        }
        if (!copies_progress(p)) {
            return EXPLAIN(why, ERR_TIMEOUT, "the drain makes no progress in moving this node's replicas");
        }
        p->progress_ms = clock_mono_ms(clock_system());
    }
    return OK;
}

/* Does what the cause asks for. True: nothing more is to be waited for but the other pods, for the reason in why. */
static bool cause_round(struct prestop *p, struct buf *why)
{
    if (p->cause == CAUSE_UNKNOWN) {
        return since_ms(p->cause_ms) >= u64_min(p->timeout_ms, p->refused ? TOGETHER_MS : API_TIMEOUT_MS);
    }
    buf_reset(why);
    if (p->cause == CAUSE_RESTART) {
        (void)!buf_append_str(why, "the node restarts when the other pods are back");
        return true;
    }
    if (p->scale.replicas < DRAIN_STAYING_MIN) {
        (void)!buf_printf(why, "only %" PRIu32 " pods would stay, which is too few to drain this node",
                          p->scale.replicas);
        return since_ms(p->cause_ms) >= u64_min(p->timeout_ms, TOGETHER_MS);
    }
    return drain_round(p, why) != OK;
}

/* --- the end without a drain --- */

static void delayed_set(struct prestop *p, bool delayed)
{
    p->delayed = delayed;
    stop_mark_set_delayed(&p->mark, delayed);
}

/* A lower pod that is being stopped may have been let go already. So it counts as gone at first, and if that matters,
 * it has STEADY_MS to end. */
static struct stop_check others_check(struct prestop *p)
{
    SCOPED_BUF(unused, TEXT_BYTES_MAX);
    const bool restarts = p->cause == CAUSE_RESTART;
    const struct stop_request request = {.cfg = p->cfg,
                                         .ordinal = p->ordinal,
                                         .pods = p->scale.replicas,
                                         .restarts = restarts,
                                         .in_turn = restarts && p->needed_ms != 0};
    (void)!tls_open(p, &unused); /* without it no member answers */
    const struct stop_check check = stop_check_run(&p->verb, &request);
    p->first_stops = check.first_stops || (p->first_stops && !check.first_stays);
    if (check.cost == STOP_FREE || check.cost == STOP_MAJORITY) {
        p->certain_ms = clock_mono_ms(clock_system());
    }
    if (check.cost == STOP_MAJORITY) {
        p->needed_ms = clock_mono_ms(clock_system());
    }
    return check;
}

static bool some_pod_may_stay(const struct prestop *p, bool answered, const struct stop_check *check)
{
    if (check->some_stay) {
        return true;
    }
    if (answered) {
        /* The pods below the scale are made anew at once, except in a namespace that is being deleted. */
        return p->cause == CAUSE_SCALE && p->scale.existing > check->scaled_away + 1;
    }
    /* Scaling down never stops pod 0. But an uninstall, which deletes the service account too, may have ended that pod
     * before it could be asked. */
    return !p->refused && (check->some_silent || !p->first_stops);
}

/* Whether the whole StatefulSet is being stopped, so that waiting helps nobody. */
static bool all_pods_stop(struct prestop *p, bool answered, const struct stop_check *check)
{
    if (some_pod_may_stay(p, answered, check)) {
        p->stay_ms = clock_mono_ms(clock_system());
    }
    return since_ms(p->stay_ms) >= SILENCE_MS || (since_ms(p->stay_ms) >= STEADY_MS && !check->some_silent);
}

/* A pod that was needed outlasts a longer fault, since its end would make that last. */
static uint64_t doubt_ms_max(const struct prestop *p, enum stop_cost cost)
{
    static const uint64_t usual_ms[] = {[STOP_LEADERLESS] = ELECTION_MS, [STOP_UNKNOWN] = SILENCE_MS};
    if (p->needed_ms != 0) {
        return u64_max(usual_ms[cost], p->timeout_ms);
    }
    return usual_ms[cost];
}

static bool end_is_free(struct prestop *p, const struct stop_check *check, struct slice why)
{
    if (check->cost == STOP_MAJORITY && !p->delayed) {
        char state[128];
        snprintf(state, sizeof(state), "serves on, since %sshard %" PRIu32 " would lose its majority",
                 p->cause == CAUSE_UNKNOWN ? "the scale is not known and " : "", check->shard);
        delayed_set(p, true);
        tell(p, state, why);
    }
    if (check->cost == STOP_MAJORITY || (p->needed_ms != 0 && since_ms(p->needed_ms) < STEADY_MS)) {
        return false;
    }
    return check->cost == STOP_FREE || since_ms(p->certain_ms) >= doubt_ms_max(p, check->cost);
}

/* --- the command --- */

static void cause_enter(struct prestop *p, enum cause cause)
{
    if (cause == p->cause) {
        return;
    }
    if (cause == CAUSE_SCALE) {
        tell(p, "scaled away",
             slice_str(arena_printf(&p->verb.arena, "the StatefulSet has %" PRIu32 " pods", p->scale.replicas)));
    } else if (p->cause == CAUSE_SCALE) {
        drain_undo(p);
    }
    p->cause = cause;
    p->cause_ms = p->marked_ms = p->progress_ms = clock_mono_ms(clock_system());
    p->held = UINT32_MAX;
    p->waiting = false;
    delayed_set(p, false);
}

/* The scale may change at any time. If the API server fails, its last answer holds. */
static enum err cause_ask(struct prestop *p, struct buf *why)
{
    static const bool never = false;
    enum err e = kubernetes_scale_get(p->cfg, &never, &p->scale, why);
    p->refused = e != OK && e != ERR_UNAVAILABLE;
    if (e == ERR_NOTFOUND) {
        cause_enter(p, CAUSE_DELETION);
    } else if (e == OK && p->ordinal < p->scale.replicas) {
        cause_enter(p, CAUSE_RESTART);
    } else if (e == OK) {
        cause_enter(p, CAUSE_SCALE);
    }
    return e;
}

/* True: the pod may end. answered: the API server has just told the scale. */
static bool round_run(struct prestop *p, bool answered, struct buf *why)
{
    if (p->cause == CAUSE_DELETION) {
        return true;
    }
    const bool due = cause_round(p, why);
    if (p->removed || (p->cause == CAUSE_SCALE && p->scale.replicas == 0)) {
        return true;
    }
    if (!due) {
        delayed_set(p, false);
    }
    if (answered && !due && !p->waiting) {
        p->certain_ms = p->stay_ms = clock_mono_ms(clock_system());
        return false;
    }
    const struct stop_check check = others_check(p);
    return all_pods_stop(p, answered, &check) || (due && end_is_free(p, &check, buf_slice(why)));
}

/* Returns the exit status. */
static int end_tell(struct prestop *p, struct slice why)
{
    if (p->removed) {
        tell(p, "removed", slice_str("its data stays in its persistent volume"));
        return 0;
    }
    if (p->cause == CAUSE_UNKNOWN) {
        tell(p, "not drained, since the scale is not known", why);
        return 1;
    }
    if (p->cause == CAUSE_RESTART) {
        if (p->told) {
            tell(p, "stays", slice_str("the StatefulSet has a pod for this node"));
        }
        return 0;
    }
    if (p->cause == CAUSE_SCALE) {
        drain_undo(p);
    }
    if (!p->told) {
        return 0;
    }
    tell(p, "not drained", why);
    return 1;
}

static int prestop_decide(struct prestop *p)
{
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    if (!kubernetes_ordinal(p->cfg, p->cfg->cluster_peer_address, &p->ordinal)) {
        tell(p, "not drained",
             slice_str("cluster.peer_address names no pod of the StatefulSet in cluster.statefulset"));
        return 1;
    }
    p->cause_ms = clock_mono_ms(clock_system());
    enum err e = cause_ask(p, &why);
    p->stay_ms = p->certain_ms = clock_mono_ms(clock_system());
    while (!round_run(p, e == OK, &why)) {
        (void)poll(NULL, 0, POLL_MS);
        arena_reset(&p->verb.arena);
        buf_reset(&why);
        e = cause_ask(p, &why);
    }
    return end_tell(p, buf_slice(&why));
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
    struct prestop p = {.cfg = c, .verb.url = url, .timeout_ms = timeout_ms};
    struct ctl ctl = {.data_dir = c->data_dir};
    int rc = 1;
    snprintf(url, sizeof(url), "ipc://%s/ctl.sock", c->data_dir);
    ctl_caller_init(&ctl);
    const enum err opened = verb_open(&p.verb, &ctl.caller, "prestop");
    if (verb_fail_why(&p.verb, e, &why) == OK && verb_report(&p.verb, opened, NULL) == OK) {
        p.node = id.node.v;
        p.mark = stop_mark_open(c->data_dir);
        rc = prestop_decide(&p);
        stop_mark_close(&p.mark);
    }
    verb_close(&p.verb);
    return rc;
}

int prestop_run(const struct command *self, int argc, char **argv)
{
    struct config_options o = {0};
    struct config c;
    uint64_t timeout_ms = TIMEOUT_MS;
    const char *timeout = ctl_option(&argc, argv, "--patience");
    if (timeout != NULL && config_ms_parse(timeout, &timeout_ms) != OK) {
        return COMMAND_USAGE;
    }
    if (!launch_options_parse(self, argc, argv, &o)) {
        return COMMAND_USAGE;
    }
    o.file = fallback_file_of_node(o.file);
    if (!launch_load_and_warn(&o, &c)) {
        return 2;
    }
    signal(SIGPIPE, SIG_IGN); /* the kubelet may stop reading */
    int rc = prestop_node(&c, timeout_ms);
    config_fini(&c);
    return rc;
}
