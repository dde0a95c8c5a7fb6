/* Nodes, shards, zones and backups. */
#include <inttypes.h>
#include <string.h>

#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/health/advice.h"
#include "deploy/admin/verbs/health/evaluate.h"
#include "proto/base/calendar.h"
#include "proto/base/minmax.h"
#include "storage/apply/failover/failover_row.h"

#define LOSSES_S 1800
#define LOSSES 5
#define LOSSES_OVER_S 600 /* without a further one, after which it is a note */
#define VOTERS_REDUNDANT 3

/* --- shards --- */

/* Its peers hear it, so it may go on leading. */
static bool is_silent(const struct health_node *n)
{
    return n->answer == NULL && !n->older && !n->down;
}

static const char *leaderless_action(const struct health_survey *s, const char *otherwise)
{
    size_t up = 0;
    bool silent = false;
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        up += n->answer != NULL || n->older;
        silent = silent || is_silent(n);
    }
    if (up <= s->n_nodes / 2) {
        return otherwise;
    }
    if (silent) {
        return "A node that does not answer may be the leader of these shards. Repair the connection to it, or stop it "
               "so that other nodes take over.";
    }
    return "Most nodes are running, so an election may be in progress. If the problem persists, start the nodes that "
           "are down, because they hold the voters of these shards.";
}

static void lag_evaluate(const struct health_survey *s, struct findings *f)
{
    const Pb__ClusterRow *c = s->map->cluster;
    const uint64_t lag_s = u64_minus(s->map->wall_ms, c->reach_ms) / 1000;
    if (c->reach_ms == 0) {
        finding_add(f, CHECK_STANDBY_SITE_LAGS,
                    "This standby site has not completed its first load of the primary cluster's backups.");
    } else if (lag_s > c->lag_max_ms / 1000) {
        finding_add(f, CHECK_STANDBY_SITE_LAGS, "This standby site is %s behind, and its --lag-max is %s.",
                    findings_duration(f, lag_s), findings_duration(f, c->lag_max_ms / 1000));
    } else {
        finding_add(f, CHECK_STANDBY_SITE, "This is a standby site, and it is %s behind.", findings_duration(f, lag_s));
    }
}

static void failover_evaluate(const struct health_survey *s, struct findings *f)
{
    const Pb__FailoverState state = verb_failover(s->map);
    if (state == FAILOVER_STANDBY_SITE) {
        lag_evaluate(s, f);
    } else if (state == FAILOVER_REPLACED) {
        finding_add(f, CHECK_SITE_REPLACED,
                    "A standby site has replaced this cluster, which no longer serves any users.");
    } else if (verb_is_restoring(s->map) && state == FAILOVER_NONE) {
        finding_add(f, CHECK_RESTORING, "A restore has not finished, and the cluster serves no users until it has.");
    } else if (verb_is_restoring(s->map)) {
        finding_add(f, CHECK_RESTORING, "A promotion has not finished, and the cluster serves no users until it has.")
            ->action = "Wait for `cluster promote`, or run it again if it was interrupted.";
    } else if (state == FAILOVER_DRILL) {
        finding_add(f, CHECK_DRILL, "This standby site is serving in a failover drill. It sends no mail.");
    }
}

static void shards_evaluate(const struct health_survey *s, struct findings *f)
{
    if (s->leaderless == 0) {
        return;
    }
    const char *directory = "";
    uint64_t stopped = s->leaderless;
    if (s->directory_leaderless) {
        directory = ", including the directory shard";
        stopped = s->map->shards;
    }
    struct finding *x = finding_add(f, CHECK_SHARDS_WITHOUT_LEADER, "There is no leader in %zu of %zu shards%s.",
                                    s->leaderless, s->map->n_leaders, directory);
    x->affected = findings_text(f, "Mail is stopped for %s. Other mail servers try again later, and nothing is lost.",
                                advice_share(s, f, stopped));
    x->action = leaderless_action(s, x->action);
}

/* Of two replicas only one votes. */
static void redundancy_evaluate(const struct health_survey *s, struct findings *f)
{
    size_t staying = 0;
    size_t pinned = 0;
    if (verb_members(s->map) < 2) {
        return;
    }
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        staying += strcmp(verb_node_state(s->map, n->row), "draining") != 0;
    }
    for (size_t i = 0; i < s->map->n_pins; i++) {
        pinned += s->map->pins[i]->n_nodes > 0 && s->map->pins[i]->n_nodes < VOTERS_REDUNDANT;
    }
    if (staying < VOTERS_REDUNDANT || verb_replicas(s->map) < VOTERS_REDUNDANT) {
        finding_add(
            f, CHECK_NO_REDUNDANCY,
            "Shards have a single voter, so the loss of one node stops service for the users of that node's shards.");
    } else if (pinned > 0) {
        finding_add(f, CHECK_NO_REDUNDANCY,
                    "In %s, pinning to specific nodes leaves too few voters to survive the loss of a node.",
                    findings_count(f, pinned, "shard"));
    }
}

/* Whom the nodes that are down affect. */
static const char *loss_affects(const struct health_survey *s, struct findings *f)
{
    uint64_t without_spare = 0;
    bool known = true;
    if (s->leaderless > 0) {
        return "The users of the shards that have no leader.";
    }
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        without_spare += n->said->without_spare;
        known = known && !n->older;
    }
    if (without_spare == 0 || !known) {
        return "Nobody yet: each shard has a leader.";
    }
    return findings_text(f, "Nobody yet, but the loss of one more node can stop %s.",
                         findings_count(f, without_spare, "shard"));
}

/* --- nodes --- */

static void absent_evaluate(const struct health_survey *s, const struct health_node *n, struct findings *f)
{
    if (n->older) {
        finding_add(f, CHECK_UNKNOWN, "%s runs an older version, which does not report its health.", n->title)->action =
            "Complete the upgrade. Until then, rely on the alert rules to monitor the node's disk, damage and queue.";
        return;
    }
    struct finding *x = finding_add(f, CHECK_NODE_DOWN, "%s %s.", n->title, n->down ? "is down" : "does not answer");
    x->affected = loss_affects(s, f);
    if (is_silent(n)) {
        x->action = findings_text(f,
                                  "If the node is running, check its disk, and the connection to its RPC address %s. "
                                  "Otherwise start it. Do not stop any other node in the meantime.",
                                  n->row->rpc);
    }
    if (s->pods) {
        x->command = advice_state_command(f, true, n->name);
    }
}

static void ailing_evaluate(const struct health_survey *s, const struct health_node *n, struct findings *f)
{
    const char *clock = verb_node_clock(f->arena, s->map, n->row);
    if (clock != NULL) {
        finding_add(f, CHECK_NODE_AILING, "%s is letting other nodes lead its shards, because its clock is off by %s.",
                    n->title, clock);
    } else if (health_value(n->answer->self, FIGURE_FULL) > 0) {
        finding_add(f, CHECK_NODE_AILING, "%s is letting other nodes lead its shards, because its disk is full.",
                    n->title);
    } else {
        finding_add(f, CHECK_NODE_AILING,
                    "%s is letting other nodes lead its shards, because its disk was full or its clock was wrong.",
                    n->title);
    }
}

static void leader_losses_evaluate(const struct health_node *n, struct findings *f)
{
    const Pb__Process *self = n->answer->self;
    if (health_rises(self, FIGURE_LEADER_LOSSES, LOSSES_S) < LOSSES) {
        return;
    }
    struct finding *x =
        finding_add(f, CHECK_LEADER_CHANGES,
                    "%s has lost contact with a leader %d times or more in half an hour, most recently %s ago.",
                    n->title, LOSSES, findings_duration(f, health_figure(self, FIGURE_LEADER_LOSSES)->rises_s[0]));
    x->command = advice_log_command(f, self->pod, n->name);
    if (health_rises(self, FIGURE_LEADER_LOSSES, LOSSES_OVER_S) == 0) {
        x->severity = HEALTH_NOTE;
    }
}

static void node_evaluate(const struct health_survey *s, const struct health_node *n, struct findings *f)
{
    const Pb__Process *self = n->answer->self;
    const uint64_t unreached = health_value(self, FIGURE_NODES_DOWN);
    if (unreached > 0 && verb_nodes_down(s->map) == 0) {
        finding_add(f, CHECK_NODE_DOWN, "%s cannot reach %" PRIu64 " of its peers.", n->title, unreached)->affected =
            loss_affects(s, f);
    }
    if (health_value(self, FIGURE_STOP_DELAYED) > 0) {
        finding_add(f, CHECK_NODE_SCALED_AWAY,
                    "%s is being stopped, but keeps serving because it is needed for a majority.", n->title)
            ->affected = "Nobody, until its pod's grace period ends. Then shards lose their majority.";
    }
    if (health_value(self, FIGURE_AILING) > 0) {
        ailing_evaluate(s, n, f);
    }
    leader_losses_evaluate(n, f);
    if (health_value(self, FIGURE_CONFIG_FALLBACK) > 0) {
        finding_add(f, CHECK_CONFIG_REFUSED,
                    "%s is running with its previous configuration, because the new one does not work.", n->title)
            ->command = advice_log_command(f, self->pod, n->name);
    }
    if (health_figure(self, FIGURE_KUBERNETES_UP) != NULL && health_value(self, FIGURE_KUBERNETES_UP) == 0) {
        finding_add(f, CHECK_KUBERNETES_SILENT, "%s cannot read the scale of its StatefulSet from Kubernetes.",
                    n->title)
            ->command = advice_log_command(f, true, n->name);
    }
}

static void scale_evaluate(const struct health_survey *s, struct findings *f)
{
    const uint64_t away = health_max(s, FIGURE_SCALED_AWAY);
    if (away > 0 && verb_nodes_down(s->map) > 0) {
        finding_add(f, CHECK_NODE_SCALED_AWAY,
                    "Storage pods that were removed by scaling down, but are not drained: %" PRIu64 ".", away)
            ->affected = loss_affects(s, f);
    }
}

/* --- placement --- */

/* The directory's leader has these figures, for the zones or hosts with most shards. */
static void risk_evaluate(const struct health_survey *s, const Pb__Process *node, enum figure_id id, const char *kind,
                          struct findings *f)
{
    for (size_t i = 0; i < node->n_figures; i++) {
        const Pb__Figure *x = node->figures[i];
        if (x->id == (uint32_t)id && x->value > 0 && x->label[0] != '\0') {
            finding_add(f, CHECK_SHARDS_AT_RISK, "The loss of %s %s would stop %s.", kind, x->label,
                        findings_count(f, (uint64_t)x->value, "shard"))
                ->affected = findings_text(f, "Nobody yet. After such a loss, mail would stop for %s.",
                                           advice_share(s, f, (uint64_t)x->value));
        }
    }
}

static void risks_evaluate(const struct health_survey *s, const Pb__Process *node, struct findings *f)
{
    if (health_value(node, FIGURE_ZONES_REDUNDANT) > 0) {
        risk_evaluate(s, node, FIGURE_ZONE_SHARDS_AT_RISK, "zone", f);
    }
    if (health_value(node, FIGURE_HOSTS_REDUNDANT) > 0) {
        risk_evaluate(s, node, FIGURE_HOST_SHARDS_AT_RISK, "host", f);
    }
}

static void placement_evaluate(const struct health_survey *s, struct findings *f)
{
    const uint64_t sharing = health_sum(s, FIGURE_SHARING_HOST);
    const uint64_t used = health_max(s, FIGURE_CLUSTER_USED_BYTES);
    const uint64_t capacity = health_max(s, FIGURE_CLUSTER_CAPACITY_BYTES);
    if (sharing > 0) {
        finding_add(f, CHECK_REPLICAS_ON_ONE_HOST, "Two replicas are on the same host in %s.",
                    findings_count(f, sharing, "shard"));
    }
    if (health_max(s, FIGURE_BALANCE_BLOCKED) > 0) {
        finding_add(f, CHECK_CLUSTER_UNEVEN, "The cluster cannot be balanced.");
    }
    if (capacity > 0 && (double)used / (double)capacity > 0.8) {
        finding_add(f, CHECK_CLUSTER_FILLING, "The stores of all nodes together are %.0f%% full.",
                    100 * (double)used / (double)capacity);
    }
}

/* --- backups --- */

/* A node that has just started has no such figure yet. */
static bool backup_is_known(const struct health_survey *s)
{
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (health_figure(n->said->self, FIGURE_BACKUP_S) != NULL) {
            return true;
        }
    }
    return false;
}

/* A limit above a day, such as the default, leaves a new cluster a day for its first backup. The cluster's age is
 * not stored, so the longest uptime of a node stands for it. */
static bool first_backup_is_due(const struct health_survey *s, uint64_t age_max_s)
{
    bool due = age_max_s <= DAY_S;
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        due = due || n->said->self->uptime_ms / 1000 > DAY_S;
    }
    return due;
}

/* Returns the smallest non-zero storage.backup_age_max of all nodes, or 0. The default on one node must not override a
 * stricter value on another. */
static uint64_t backup_age_limit(const struct health_survey *s)
{
    uint64_t limit_s = 0;
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        const uint64_t own_s = health_value(n->said->self, FIGURE_BACKUP_AGE_MAX_S);
        if (own_s > 0 && (limit_s == 0 || own_s < limit_s)) {
            limit_s = own_s;
        }
    }
    return limit_s;
}

static void backup_evaluate(const struct health_survey *s, struct findings *f)
{
    const uint64_t taken_s = health_max(s, FIGURE_BACKUP_S);
    const uint64_t age_max_s = backup_age_limit(s);
    const uint64_t age_s = u64_minus(s->map->wall_ms / 1000, taken_s);
    if (!backup_is_known(s) || (verb_failover(s->map) != FAILOVER_NONE && verb_failover(s->map) != FAILOVER_PROMOTED)) {
        return;
    }
    const bool expected = age_max_s > 0 && health_max(s, FIGURE_IS_COPY) == 0; /* A test copy takes no backups. */
    if (taken_s == 0 && !(expected && first_backup_is_due(s, age_max_s))) {
        finding_add(f, CHECK_NO_BACKUP, "No scheduled backup has ever been made.");
    } else if (taken_s == 0) {
        finding_add(f, CHECK_BACKUP_MISSING, "Backups are expected, and none has ever succeeded.");
    } else if (expected && age_s > age_max_s) {
        finding_add(f, CHECK_BACKUP_OLD, "The last backup is %s old, and storage.backup_age_max is %s.",
                    findings_duration(f, age_s), findings_duration(f, age_max_s));
    }
}

static void callers_evaluate(const struct health_node *n, struct findings *f)
{
    const Pb__Process *self = n->answer->self;
    if (health_rises(self, FIGURE_OPERATOR_REFUSED, EVALUATE_HOUR_S) > 0) {
        finding_add(f, CHECK_OPERATOR_REFUSED,
                    "%s has refused an operator's request that used a frontend's certificate, within the last hour.",
                    n->title)
            ->command = advice_log_command(f, self->pod, n->name);
    }
}

void evaluate_cluster(const struct health_survey *s, struct findings *f)
{
    failover_evaluate(s, f);
    shards_evaluate(s, f);
    redundancy_evaluate(s, f);
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (n->answer == NULL) {
            absent_evaluate(s, n, f);
        } else {
            node_evaluate(s, n, f);
            callers_evaluate(n, f);
            risks_evaluate(s, n->answer->self, f);
        }
    }
    scale_evaluate(s, f);
    placement_evaluate(s, f);
    backup_evaluate(s, f);
}
