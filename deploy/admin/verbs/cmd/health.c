#include "deploy/admin/verbs/health/ask.h"
#include "deploy/admin/verbs/health/evaluate.h"
#include "deploy/admin/verbs/health/io_backends.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/minmax.h"

static const struct verb_param health_params[] = {
    {"ignore_warnings", PARAM_FLAG, PARAM_OPTION,
     "Exit with status 0 if there are warnings but no critical findings. The warnings are still shown.",
     .summary = "Has no effect in the API. Warnings are always included in the findings."},
    {NULL},
};

static const struct verb_cell finding_cells[] = {
    {"id", CELL_TEXT, "Stable identifier of the health check that produced the finding."},
    {"severity", CELL_TEXT, "Severity of the finding: critical, warning or note."},
    {"area", CELL_TEXT,
     "Part of the service that the finding concerns: nodes, shards, frontends, disks, damage, zones, backup, archive, "
     "certificates, queue, accounts or logins."},
    {"summary", CELL_TEXT, "Description of the problem that the health check found."},
    {"affected", CELL_TEXT, "Description of who is affected by the problem that the health check found."},
    {"action", CELL_TEXT, "Recommended action to resolve the problem."},
    {"command", CELL_TEXT, "First command to run to address the problem, if there is one."},
    {"alert", CELL_TEXT, "Name of the Prometheus alert for the same condition, if there is one."},
    {NULL},
};

static const struct verb_cell process_cells[] = {
    {"role", CELL_TEXT, "Role of the process: storage, frontend, mx, relay or api."},
    {"name", CELL_TEXT, "Name of the machine or pod on which the process runs."},
    {"node", CELL_NUMBER, "Id of the storage node. Null for other kinds of process."},
    {"host", CELL_TEXT, "Host of the storage node, as registered in the cluster. Null for other kinds of process."},
    {"zone", CELL_TEXT, "Zone of the storage node, as registered in the cluster. Null for other kinds of process."},
    {"version", CELL_TEXT, "Software version of the process, if the process has reported it."},
    {"up", CELL_BOOL, "Whether the process answered the health check or has reported within the last 15 seconds."},
    {"address", CELL_TEXT,
     "One of the addresses on which the process listens. It distinguishes processes that have the same name."},
    {"io_backend", CELL_TEXT, "I/O backend of the process, if it reports one: io_uring or epoll."},
    {NULL},
};

static const struct verb_cell health_fields[] = {
    {"status", CELL_TEXT, "Overall status of the service: ok, warning or critical."},
    {"majority", CELL_BOOL, "Whether every shard, including the directory shard (shard 0), has a leader."},
    {"last_backup", CELL_TIME, "Time of the data in the last scheduled backup. Later changes are not in that backup."},
    {"findings", CELL_LIST, "Findings of the health checks, most severe first.", finding_cells},
    {"processes", CELL_LIST, "Storage nodes, and the frontends, relays and API servers that report to those nodes.",
     process_cells},
    {NULL},
};

static const char *const severities[] = {"critical", "warning", "note"};
static const char *const statuses[] = {"critical", "warning", "ok"};

/* --- for programs --- */

static const char *text_or_none(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

static void health_node_give(struct verb *v, const struct health_node *n)
{
    VERB_ROW(v, {"role", .text = health_role_name(PB__PROCESS__ROLE__STORAGE)}, {"name", .text = text_or_none(n->name)},
             {"node", .number = n->id}, {"host", .text = text_or_none(n->host)},
             {"zone", .text = text_or_none(n->zone)}, {"version", .text = text_or_none(n->said->self->version)},
             {"up", .flag = n->answer != NULL || n->older}, {"address", .text = text_or_none(n->row->rpc)},
             {"io_backend", .text = text_or_none(n->said->self->io_backend)});
}

static void cells_give(struct verb *v, const struct health_survey *s, const struct findings *f)
{
    const uint64_t backup_s = health_max(s, FIGURE_BACKUP_S);
    VERB_FIELDS(v, {"status", .text = statuses[findings_worst(f)]},
                {"majority", .flag = s->map != NULL && s->leaderless == 0},
                {"last_backup", .seconds = (int64_t)backup_s, .none = backup_s == 0});
    verb_list(v, "findings");
    for (size_t i = 0; i < f->n; i++) {
        const struct finding *x = &f->at[i];
        VERB_ROW(v, {"id", .text = x->check->id}, {"severity", .text = severities[x->severity]},
                 {"area", .text = x->area}, {"summary", .text = x->summary}, {"affected", .text = x->affected},
                 {"action", .text = x->action}, {"command", .text = x->command}, {"alert", .text = x->check->alert});
    }
    verb_list(v, "processes");
    for (size_t i = 0; i < s->n_nodes; i++) {
        health_node_give(v, &s->nodes[i]);
    }
    for (size_t i = 0; i < s->n_processes; i++) {
        const struct health_process *p = &s->processes[i];
        VERB_ROW(v, {"role", .text = health_role_name(p->report->role)}, {"name", .text = text_or_none(p->name)},
                 {"node", .none = true}, {"host", .text = NULL}, {"zone", .text = NULL},
                 {"version", .text = p->report->version}, {"up", .flag = p->up},
                 {"address", .text = text_or_none(p->report->listen)},
                 {"io_backend", .text = text_or_none(p->report->io_backend)});
    }
}

/* --- for people --- */

static void facts_say(struct verb *v, const struct health_survey *s, struct findings *f)
{
    const uint64_t backup_s = health_max(s, FIGURE_BACKUP_S);
    size_t up[PB__PROCESS__ROLE__MX + 1] = {0};
    for (size_t i = 0; i < s->n_nodes; i++) {
        up[PB__PROCESS__ROLE__STORAGE] += s->nodes[i].answer != NULL || s->nodes[i].older;
    }
    for (size_t i = 0; i < s->n_processes; i++) {
        if ((unsigned)s->processes[i].report->role <= PB__PROCESS__ROLE__MX) {
            up[s->processes[i].report->role] += s->processes[i].up;
        }
    }
    const char *mx = "";
    if (up[PB__PROCESS__ROLE__MX] > 0) {
        mx = findings_text(f, ", %s", findings_count(f, up[PB__PROCESS__ROLE__MX], "MX frontend"));
    }
    verb_say(v, "up        %zu of %s, %s, %s, %s%s", up[PB__PROCESS__ROLE__STORAGE],
             findings_count(f, s->n_nodes, "storage node"),
             findings_count(f, up[PB__PROCESS__ROLE__FRONTEND], "frontend"),
             findings_count(f, up[PB__PROCESS__ROLE__RELAY], "separate relay"),
             findings_count(f, up[PB__PROCESS__ROLE__API], "API server"), mx);
    verb_say(v, "shards    %zu of %zu have a leader", s->map->n_leaders - s->leaderless, s->map->n_leaders);
    if (backup_s > 0) {
        verb_say(v, "backup    %s ago", findings_duration(f, u64_minus(s->map->wall_ms / 1000, backup_s)));
    }
}

static void sentences_say(struct verb *v, const struct health_survey *s, struct findings *f)
{
    verb_say(v, "status    %s", statuses[findings_worst(f)]);
    if (s->map != NULL) {
        facts_say(v, s, f);
        io_backends_say(v, s, 10);
    }
    for (size_t i = 0; i < f->n; i++) {
        const struct finding *x = &f->at[i];
        verb_say(v, "\n%-9s %s\n  affects %s\n  do      %s", severities[x->severity], x->summary, x->affected,
                 x->action);
        if (x->command != NULL) {
            verb_say(v, "  run     %s", x->command);
        }
    }
}

static enum verb_outcome outcome_of(const struct health_survey *s, const struct findings *f)
{
    if (s->map == NULL) {
        return VERB_UNDECIDED;
    }
    if (findings_worst(f) == HEALTH_CRITICAL) {
        return VERB_FAILED;
    }
    return VERB_WARNED;
}

static enum err health_run(struct verb *v)
{
    struct health_survey s;
    struct findings *f = arena_zalloc(&v->arena, sizeof(*f));
    TRY_ALLOC(f);
    f->arena = &v->arena;
    enum err e = health_ask(v, &s);
    if (e != OK) {
        return verb_fail_as(v, VERB_UNDECIDED, verb_report(v, e, NULL));
    }
    TRY(health_evaluate(&s, f));
    if ((verb_form(v) & FORMS_TEXT) != 0) {
        sentences_say(v, &s, f);
    } else {
        cells_give(v, &s, f);
    }
    const bool ignored = findings_worst(f) == HEALTH_WARNING && verb_given(v, "ignore_warnings");
    if (findings_worst(f) == HEALTH_NOTE || ignored || verb_end_unhealthy(v, ERR_UNAVAILABLE) == OK) {
        return OK;
    }
    return verb_fail_as(v, outcome_of(&s, f), ERR_UNAVAILABLE);
}

VERB(health) = {
    .name = "health",
    .group = GROUP_RUNNING,
    .help = "check the whole service, and report who is affected by each problem and what to do (exit status 1 for "
            "critical, 4 for warning, 3 if no node answers)",
    .summary = "check the whole service, and report who is affected by each problem and what to do",
    .params = health_params,
    .fields = health_fields,
    .forms = FORM_JSON,
    .run = health_run,
    .route = "GET /v1/health",
    .traits = VERB_WITHOUT_MAJORITY,
};
