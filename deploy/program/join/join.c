#include "deploy/program/join/join.h"

#include "deploy/config/connections/kubernetes.h"
#include "deploy/config/node_keys.h"
#include "deploy/config/server_config.h"
#include "deploy/program/join/calls.h"
#include "deploy/program/join/cluster_wait.h"
#include "deploy/program/join/reasons.h"
#include "deploy/program/join/waiting.h"
#include "deploy/program/service/signals.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "storage/directory/nodes.h"

#define WAIT_PAUSE_MS 500
#define WATCH_PAUSE_MS 1000 /* JOIN_LISTEN_MS counts on it */
#define WATCHERS_A_PAUSE 4  /* the more members are up, the more seldom each asks the seeds */

struct join {
    const struct config *cfg;
    const struct rpc_tls *tls;
    struct cluster_addresses self;
    struct survey *survey;
    struct waiting *waiting; /* NULL: the port is closed, or the node's */
    uint64_t waiting_since_ms;
    struct join_plan plan;
    struct join_survey last;
    struct u128 token;
    struct node_identity claimed;
    struct reasons reasons;
    bool was_staying; /* node.leaving has been absent since the start; one from before is that of a former pod */
    /* The watch. */
    bool watches;
    struct job job;
    bool sets_aside; /* when the node has stopped */
    bool outside;    /* atomic, as the next */
    bool must_restart;
};

static enum err keys_check(const struct config *c, struct buf *why)
{
    struct cluster_addresses self;
    uint32_t ordinal;
    if (cluster_addresses(c, &self) != OK) {
        return EXPLAIN(why, ERR_INVAL,
                       "an address of this node is too long: cluster.peer_address, cluster.rpc_address and "
                       "cluster.events_address (or, where one is empty, cluster.peer_listen, storage.listen and "
                       "storage.publish) must each be shorter than %d bytes",
                       CLUSTER_ADDRESS_BYTES_MAX);
    }
    if (c->cluster_peer_listen[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "cluster.start = %s needs cluster.peer_listen", c->cluster_start);
    }
    if (c->cluster_statefulset[0] == '\0' && c->cluster_seeds[strspn(c->cluster_seeds, ", ")] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "cluster.start = %s needs cluster.seeds or cluster.statefulset",
                       c->cluster_start);
    }
    if (c->cluster_statefulset[0] != '\0' && !kubernetes_ordinal(c, self.rpc, &ordinal)) {
        return EXPLAIN(why, ERR_INVAL, "cluster.rpc_address (%s) does not name a pod of the StatefulSet %s", self.rpc,
                       c->cluster_statefulset);
    }
    return OK;
}

/* --- one survey, and the calls that follow from it --- */

static enum err disk_look(struct join *j, struct buf *why)
{
    struct node_identity id;
    j->last = (struct join_survey){.disk = waiting_disk(j->cfg->data_dir), .first = false};
    if (j->last.disk != JOIN_DISK_MEMBER) {
        return OK;
    }
    TRY(node_dir_read(j->cfg->data_dir, &id, why));
    j->last.cluster = id.cluster;
    j->last.node = id.node;
    return OK;
}

static struct join_step survey_run(struct join *j)
{
    struct survey_callers callers = {.n = 0};
    const struct survey_request request = {.pods = join_wants_pods(&j->plan, j->last.disk),
                                           .own = j->waiting != NULL || j->watches,
                                           .run = j->plan.run,
                                           .callers = &callers,
                                           .stopped = &j->job.stopping};
    if (j->waiting != NULL) {
        j->last.listened_ms = clock_mono_ms(clock_system()) - j->waiting_since_ms;
        waiting_callers(j->waiting, &callers);
    }
    survey_take(j->survey, &request, &j->last);
    const bool marked = node_dir_is_leaving(j->cfg->data_dir);
    j->last.leaving = j->last.leaving || (marked && j->was_staying);
    j->was_staying = j->was_staying || !marked;
    const struct join_step step = join_surveyed(&j->plan, &j->last);
    if (j->waiting != NULL) {
        waiting_update(j->waiting, &j->plan, &j->last);
    }
    __atomic_store_n(&j->outside, j->plan.removed || j->plan.foreign, __ATOMIC_RELEASE);
    return step;
}

static enum err lost_self_remove(struct rpc_client *client, struct node_id node)
{
    TRY(join_remove(client, node));
    log_warn("cluster.replaced",
             "the node that previously had this node's peer address lost its data and was removed from the cluster",
             LOG_U64("node", node.v));
    return OK;
}

static enum err call_run(struct join *j, const struct join_step *step)
{
    struct rpc_client *client = survey_client(j->survey, step->via);
    TRY(join_cluster_of(client, &j->claimed));
    if (!u128_eq(&j->claimed.cluster, &j->last.answers[step->via].cluster)) {
        return ERR_UNAVAILABLE;
    }
    if (step->act == JOIN_CLAIM) {
        return join_claim(client, &j->self, &j->token, &j->claimed);
    }
    if (step->act == JOIN_ADD) {
        return join_add(client, &j->self);
    }
    if (step->act == JOIN_REMOVE) {
        return lost_self_remove(client, step->node);
    }
    if (step->act == JOIN_CHECK_SPARE) {
        return join_groups_check(client, j->claimed.shards, step->node, join_group_spare);
    }
    return join_groups_check(client, j->claimed.shards, step->node, join_group_left);
}

/* Returns a step that is no call. */
static struct join_step round_run(struct join *j)
{
    struct join_step step = survey_run(j);
    while (step.act >= JOIN_CLAIM) {
        step = join_called(&j->plan, call_run(j, &step));
    }
    if (step.act == JOIN_WAIT || step.act == JOIN_SERVE) {
        reasons_tell(&j->reasons, &step, j->survey);
    }
    return step;
}

/* --- before the node serves --- */

static void plan_begin(struct join *j)
{
    j->plan =
        (struct join_plan){.restores = strcmp(j->cfg->cluster_start, "restore") == 0, .run = rng_u128(rng_system())};
}

static void port_close(struct join *j)
{
    waiting_close(j->waiting);
    j->waiting = NULL;
}

static enum err port_open(struct join *j, struct buf *why)
{
    if (j->waiting != NULL) {
        return OK;
    }
    if (j->last.disk != JOIN_DISK_MEMBER) {
        TRY(node_dir_claim_token(j->cfg->data_dir, &j->token, why));
        server_config_note(j->cfg);
    }
    TRY(waiting_open(j->cfg, j->tls, &j->plan, &j->last, &j->waiting, why));
    j->waiting_since_ms = clock_mono_ms(clock_system());
    return OK;
}

static enum err found(const struct join *j, struct buf *why)
{
    struct node_identity id;
    char hex[33];
    TRY(node_dir_found(j->cfg->data_dir, (uint32_t)j->cfg->storage_shards, &id, why));
    u128_hex(&id.cluster, hex);
    log_info("cluster.founded", "no seed or pod belongs to a cluster, so this node has founded a new one",
             LOG_STR("cluster", hex), LOG_U64("shards", id.shards), LOG_U64("asked", j->last.n));
    return OK;
}

static enum err set_aside(const struct join *j, struct buf *why)
{
    char folder[NODE_DIR_ASIDE_BYTES_MAX];
    TRY(node_dir_set_aside(j->cfg->data_dir, clock_wall_ms(clock_system()), folder, why));
    log_warn("cluster.removed",
             "this node was removed from the cluster; its data was moved aside, and it will rejoin as a new node",
             LOG_STR("data_dir", j->cfg->data_dir), LOG_STR("folder", folder));
    return OK;
}

/* Carries out a step that writes to the data directory. A restore may have begun there since the survey. */
static enum err disk_change(struct join *j, enum join_act act, struct buf *why)
{
    if (waiting_disk(j->cfg->data_dir) != j->last.disk) {
        return OK;
    }
    if (act == JOIN_FOUND) {
        return found(j, why);
    }
    if (act == JOIN_ADOPT) {
        return cluster_adopt(j->cfg, &j->claimed, why);
    }
    port_close(j);
    TRY(set_aside(j, why));
    plan_begin(j);
    return OK;
}

static enum err rounds_run(struct join *j, struct buf *why)
{
    for (bool pause = false; !signals_stop_wait(pause ? WAIT_PAUSE_MS : 0);) {
        TRY(disk_look(j, why));
        if (j->last.disk != JOIN_DISK_MEMBER || j->plan.foreign) {
            TRY(port_open(j, why));
        }
        const enum join_act act = round_run(j).act;
        if (act == JOIN_SERVE) {
            return OK;
        }
        if (act != JOIN_WAIT && act != JOIN_SURVEY) {
            TRY(disk_change(j, act, why));
        }
        pause = act == JOIN_WAIT;
    }
    return ERR_SHUTDOWN;
}

enum err join_wait(struct join *j, struct buf *why)
{
    if (node_dir_aside_is_unfinished(j->cfg->data_dir)) {
        TRY(set_aside(j, why));
    }
    enum err e = rounds_run(j, why);
    port_close(j);
    return e;
}

/* --- while it serves --- */

/* Drawn, so that the members' calls are spread evenly. A node that has something to see to does not wait longer. */
static uint64_t watch_pause_ms(const struct join *j)
{
    uint64_t up = 0;
    for (size_t i = 0; i < j->last.n && !join_wants_pods(&j->plan, JOIN_DISK_MEMBER); i++) {
        up = u64_max(up, u64_min(j->last.answers[i].up, DIR_NODES_LIVE_MAX));
    }
    const uint64_t mean_ms = WATCH_PAUSE_MS * up / WATCHERS_A_PAUSE;
    return WATCH_PAUSE_MS + rng_u64(rng_system()) % (2 * u64_minus(mean_ms, 3 * WATCH_PAUSE_MS / 2) + 1);
}

static void watch_run(void *user)
{
    struct join *j = user;
    const struct join_survey own = {.disk = JOIN_DISK_MEMBER, .cluster = j->last.cluster, .node = j->last.node};
    enum join_act act = JOIN_SERVE;
    while (job_sleep(&j->job, act == JOIN_SERVE ? watch_pause_ms(j) : 0) == OK) {
        j->last = own;
        act = round_run(j).act;
        if (act == JOIN_WAIT || act == JOIN_SET_ASIDE) {
            j->sets_aside = act == JOIN_SET_ASIDE;
            __atomic_store_n(&j->must_restart, true, __ATOMIC_RELEASE);
            break;
        }
    }
}

enum err join_watch(struct join *j)
{
    j->watches = true;
    return job_start(&j->job, "pb-join", watch_run, j);
}

void join_watch_end(struct join *j)
{
    job_cancel(&j->job);
}

bool join_belongs(const struct join *j)
{
    return !__atomic_load_n(&j->outside, __ATOMIC_ACQUIRE);
}

bool join_must_restart(const struct join *j)
{
    return __atomic_load_n(&j->must_restart, __ATOMIC_ACQUIRE);
}

void join_notes(const struct join *j, struct buf *out)
{
    reasons_note(&j->reasons, out);
}

/* --- life --- */

enum err join_open(const struct config *c, const struct rpc_tls *tls, struct join **out, struct buf *why)
{
    struct cluster_addresses self;
    struct survey *survey;
    TRY(keys_check(c, why));
    TRY(cluster_addresses(c, &self));
    TRY(survey_open(c, tls, &survey, why));
    struct join *j = mem_zalloc(sizeof(*j));
    if (j == NULL) {
        survey_close(survey);
        return ERR_NOMEM;
    }
    j->cfg = c;
    j->tls = tls;
    j->self = self;
    j->survey = survey;
    plan_begin(j);
    *out = j;
    return OK;
}

void join_close(struct join *j)
{
    if (j == NULL) {
        return;
    }
    job_stop(&j->job);
    SCOPED_BUF(why, 4096);
    if (j->sets_aside && set_aside(j, &why) != OK) {
        log_error("cluster.removed", "this node was removed from the cluster, but its data could not be moved aside",
                  LOG_SLICE("why", buf_slice(&why)));
    }
    survey_close(j->survey);
    mem_free(j);
}
