/* Frontends, relays and the API: whether they run, and what only they know. Also whether each process is confined. */
#include <string.h>

#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/health/advice.h"
#include "deploy/admin/verbs/health/evaluate.h"
#include "deploy/admin/verbs/health/older_frontends.h"
#include "proto/cluster/level.h"

#define STARTING_MS 15000
#define UNAVAILABLE_S 120
#define UNAVAILABLE_OVER_S 30 /* without a further failure, after which it is a note */
#define LOGINS_FAILED_S 300
#define LOGINS_DEGRADED_S 600

static size_t role_count(const struct health_survey *s, Pb__Process__Role role, bool up)
{
    size_t n = 0;
    for (size_t i = 0; i < s->n_processes; i++) {
        n += s->processes[i].report->role == role && s->processes[i].up == up;
    }
    return n;
}

static bool is_any_ready(const struct health_survey *s, Pb__Process__Role role)
{
    for (const struct health_process *p = s->processes; p < s->processes + s->n_processes; p++) {
        if (p->report->role == role && p->up && p->report->ready) {
            return true;
        }
    }
    return false;
}

/* --- whether any frontend runs --- */

/* What the nodes that have answered can know of frontends. */
struct knowledge {
    bool listened;   /* one has been up for long enough to have got all reports */
    bool unreported; /* older frontends or relays run */
    bool older;      /* some node cannot say whether they do */
    bool table_full;
};

static struct knowledge knowledge_of(const struct health_survey *s)
{
    struct knowledge k = {.listened = false};
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        k.older = k.older || n->older;
        if (n->answer != NULL) {
            k.listened = k.listened || n->answer->self->uptime_ms >= PROCESS_SILENT_MS;
            k.unreported = k.unreported || n->answer->unreported;
            k.table_full = k.table_full || n->answer->table_full;
        }
    }
    return k;
}

static void unknown_add(struct findings *f, const char *summary, const char *action)
{
    struct finding *x = finding_add(f, CHECK_UNKNOWN, "%s", summary);
    x->area = "frontends";
    x->action = action;
    x->command = NULL;
}

static void frontends_evaluate(const struct health_survey *s, struct findings *f)
{
    const struct knowledge k = knowledge_of(s);
    const bool none = role_count(s, PB__PROCESS__ROLE__FRONTEND, true) == 0;
    if (k.table_full) {
        unknown_add(f, "More processes are reporting their health than a storage node can list.",
                    "Use the alert rules to monitor the remaining processes.");
    }
    if (k.unreported) {
        unknown_add(f, "A frontend or relay runs an older version, which does not report its health.",
                    "Complete the upgrade. Until then, rely on the alert rules to monitor that process.");
    } else if (none && k.older) {
        unknown_add(
            f,
            "It is not known whether a frontend is running, because older nodes do not receive reports from frontends.",
            "Complete the upgrade.");
    } else if (none && s->directory_leaderless) {
        unknown_add(f,
                    "No frontend is reporting. A frontend that started while the cluster had no majority reports only "
                    "once the majority is back.",
                    "Bring a majority of the nodes back, and check again.");
    } else if (none && !k.listened && role_count(s, PB__PROCESS__ROLE__FRONTEND, false) == 0) {
        unknown_add(f, "No frontend has reported yet to the storage nodes, which have just started.",
                    "Check again in 15 seconds.");
    } else if (none && verb_failover(s->map) != PB__FAILOVER_STATE__FAILOVER_STANDBY_SITE) {
        finding_add(f, CHECK_NO_FRONTEND, "No frontend runs.")->command = advice_state_command(f, s->pods, "");
    }
}

/* --- each process --- */

static void down_evaluate(const struct health_survey *s, const struct health_process *p, struct findings *f)
{
    const size_t others = role_count(s, p->report->role, true);
    struct finding *x = finding_add(f, CHECK_PROCESS_DOWN, "%s has not reported for %s.", p->title,
                                    findings_duration(f, p->report->silent_ms / 1000));
    x->command = advice_state_command(f, p->report->pod, p->name);
    if (p->report->role == PB__PROCESS__ROLE__RELAY) {
        x->affected = findings_text(
            f, "Mail that this relay was sending is delayed. Other relays that are running: %zu.", others);
    } else if (p->report->role == PB__PROCESS__ROLE__API) {
        x->affected =
            findings_text(f, "Users of this server's console or API. Other API servers that are running: %zu.", others);
    } else if (p->report->role == PB__PROCESS__ROLE__MX) {
        x->affected = findings_text(
            f, "Other mail servers must try another MX frontend. MX frontends that are running: %zu.", others);
        x->severity = others == 0 ? HEALTH_CRITICAL : x->severity;
    } else {
        x->affected = findings_text(
            f, "The clients of this frontend must connect to another one. Other frontends that are running: %zu.",
            others);
    }
}

/* Adds the finding if the figure has risen within that time. NULL: it has not. */
static struct finding *event_evaluate(const struct health_process *p, struct findings *f, enum health_check_id check,
                                      enum figure_id id, uint32_t within_s, const char *what)
{
    if (health_rises(p->report, id, within_s) == 0) {
        return NULL;
    }
    struct finding *x = finding_add(f, check, "%s %s, most recently %s ago.", p->title, what,
                                    findings_duration(f, health_figure(p->report, id)->rises_s[0]));
    x->command = advice_log_command(f, p->report->pod, p->name);
    return x;
}

static void unready_evaluate(const struct health_survey *s, const struct health_process *p, struct findings *f)
{
    const struct knowledge k = knowledge_of(s);
    const bool served = is_any_ready(s, p->report->role);
    struct finding *x = finding_add(f, CHECK_PROCESS_NOT_READY, "%s runs, but is not ready.", p->title);
    x->command = advice_log_command(f, p->report->pod, p->name);
    if (served && p->report->uptime_ms < STARTING_MS) {
        x->severity = HEALTH_NOTE;
    } else if (!served && p->report->role == PB__PROCESS__ROLE__FRONTEND && !k.unreported && !k.older) {
        x->severity = HEALTH_CRITICAL;
        x->affected = "All users and all other mail servers, since no frontend is ready.";
    } else if (!served && p->report->role == PB__PROCESS__ROLE__MX) {
        x->severity = HEALTH_CRITICAL;
        x->affected = "All other mail servers, since no MX frontend is ready.";
    }
}

static void up_evaluate(const struct health_survey *s, const struct health_process *p, struct findings *f)
{
    struct finding *x = event_evaluate(p, f, CHECK_STORAGE_UNREACHABLE, FIGURE_STORAGE_UNAVAILABLE, UNAVAILABLE_S,
                                       "got no answer from storage");
    if (x != NULL && health_rises(p->report, FIGURE_STORAGE_UNAVAILABLE, UNAVAILABLE_OVER_S) == 0) {
        x->severity = HEALTH_NOTE;
    }
    event_evaluate(p, f, CHECK_EXTERNAL_LOGINS_FAILING, FIGURE_LOGINS_FAILED, LOGINS_FAILED_S,
                   "could not have a login checked by a login URL or an OAuth issuer");
    event_evaluate(p, f, CHECK_LDAP_SERVER_DOWN, FIGURE_LOGINS_DEGRADED, LOGINS_DEGRADED_S,
                   "was told by pillarbox-ldap that an LDAP server does not answer");
    if (!p->report->ready && !s->directory_leaderless) { /* without that leader none is ready */
        unready_evaluate(s, p, f);
    }
}

static void access_rules_evaluate(const struct health_survey *s, struct findings *f)
{
    const char *older = health_older_process(s, HEALTH_ACCESS_ROLES, LEVEL_ACCESS);
    bool used = false;
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        used = used || n->said->has_access_rules;
    }
    if (used && older != NULL) {
        finding_add(f, CHECK_ACCESS_IGNORED,
                    "Logins are restricted, but %s runs an older release that ignores the restrictions.", older);
    }
}

/* --- confinement --- */

/* A process lacks the figure if confine.enabled is false, or if it runs an older release. */
static bool confinement_has_failed(const Pb__Process *p)
{
    const Pb__Figure *confined = health_figure(p, FIGURE_CONFINED);
    return confined != NULL && confined->value == 0;
}

static void unconfined_add(struct findings *f, const Pb__Process *p, const char *name, const char *title)
{
    finding_add(f, CHECK_NOT_CONFINED, "%s is not fully confined, although confine.enabled is true.", title)->command =
        advice_log_command(f, p->pod, name);
}

/* `pillarbox all` reports both as a node and as a frontend. */
static bool is_beside_unconfined_node(const struct health_survey *s, const struct health_process *p)
{
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (p->report->role == PB__PROCESS__ROLE__FRONTEND && strcmp(n->name, p->name) == 0 &&
            confinement_has_failed(n->said->self)) {
            return true;
        }
    }
    return false;
}

static void confinement_evaluate(const struct health_survey *s, struct findings *f)
{
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (confinement_has_failed(n->said->self)) {
            unconfined_add(f, n->said->self, n->name, n->title);
        }
    }
    for (const struct health_process *p = s->processes; p < s->processes + s->n_processes; p++) {
        if (p->up && confinement_has_failed(p->report) && !is_beside_unconfined_node(s, p)) {
            unconfined_add(f, p->report, p->name, p->title);
        }
    }
}

void evaluate_processes(const struct health_survey *s, struct findings *f)
{
    frontends_evaluate(s, f);
    access_rules_evaluate(s, f);
    confinement_evaluate(s, f);
    for (const struct health_process *p = s->processes; p < s->processes + s->n_processes; p++) {
        if (p->up) {
            up_evaluate(s, p, f);
        } else {
            down_evaluate(s, p, f);
        }
    }
}
