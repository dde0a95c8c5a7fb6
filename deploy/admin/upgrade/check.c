#include "deploy/admin/upgrade/check.h"

#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/upgrade/steps.h"
#include "deploy/config/open_ports.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"

#define NAMES_SHOWN_MAX 20

static const struct verb_cell step_cells[] = {
    {"id", CELL_TEXT, "Stable identifier of the step."},
    {"required", CELL_BOOL, "Whether mail or backups stop without the step."},
    {"summary", CELL_TEXT, "Description of what the upgrade changes."},
    {"action", CELL_TEXT, "Description of what to do."},
    {"affected", CELL_TEXTS, "Keys, domains, tokens or processes that the step concerns."},
    {NULL},
};

static const struct verb_cell check_fields[] = {
    {"status", CELL_TEXT, "Result of the check: required, incomplete, review or ready."},
    {"not_examined", CELL_TEXTS, "Descriptions of what the check could not examine."},
    {"steps", CELL_LIST, "Steps that this installation needs, the required ones first.", step_cells},
    {NULL},
};

struct needed_step {
    const struct upgrade_step *step;
    struct site_names affected;
    struct needed_step *next;
};

struct check_result {
    struct needed_step *first;
    struct site_names gaps; /* What was not examined. */
    bool required;
    bool incomplete; /* The check has found no configuration, or the running server has not answered. */
};

/* Returns the first few names, and the number of the others. Returns "?" without memory. */
static const char *names_text(struct site *s, const struct site_names *names)
{
    const char *text = "";
    for (size_t i = 0; text != NULL && i < size_min(names->n, NAMES_SHOWN_MAX); i++) {
        text = arena_printf(&s->arena, "%s%s%s", text, i > 0 ? ", " : "", names->list[i]);
    }
    if (text != NULL && names->n > NAMES_SHOWN_MAX) {
        text = arena_printf(&s->arena, "%s and %zu more (--json lists all)", text, names->n - NAMES_SHOWN_MAX);
    }
    return text != NULL ? text : "?";
}

/* --- the steps --- */

static enum err steps_examine(struct site *s, struct check_result *r)
{
    struct needed_step **last = &r->first;
    for (const struct upgrade_step *step = upgrade_steps; step->id != NULL; step++) {
        struct needed_step found = {.step = step};
        if ((step->parts & s->parts) == 0) {
            continue;
        }
        const enum err e = step->find(s, &found.affected);
        if (e != OK) {
            r->incomplete = true;
            s->parts &= ~(unsigned)SITE_DIRECTORY; /* Each further call would wait for its time limit. */
            TRY(site_names_add(s, &r->gaps, "The step %s, because of an error: %s.", step->id, err_text(e)));
        } else if (found.affected.n > 0) {
            *last = arena_dup(&s->arena, &found, sizeof(found));
            TRY_ALLOC(*last);
            last = &(*last)->next;
            r->required = r->required || step->required;
        }
    }
    return OK;
}

/* --- what was not examined --- */

static enum err cluster_gaps_add(struct site *s, struct check_result *r)
{
    if ((s->parts & SITE_PROCESSES) == 0) {
        r->incomplete = r->incomplete || s->asked;
        return site_names_add(s, &r->gaps,
                              "The running cluster, with its domains and tokens. Run the check where `pillarbox ctl` "
                              "works, or give --node and the certificate that you use for ctl.");
    }
    const Pb__ClusterRow *cluster = s->survey.map->cluster;
    if (cluster != NULL && cluster->level >= LEVEL_NOW) {
        return site_names_add(s, &r->gaps, "Domains and tokens, because the cluster has been upgraded already.");
    }
    if ((s->parts & SITE_DIRECTORY) == 0) {
        r->incomplete = true;
        return site_names_add(s, &r->gaps, "Domains and tokens, because the directory shard does not answer.");
    }
    if (cluster != NULL && cluster->level < LEVEL_NOW - 1) {
        return site_names_add(s, &r->gaps, "The steps of earlier releases, although the cluster is at level %u.",
                              cluster->level);
    }
    return OK;
}

static enum err config_gaps_add(struct site *s, struct check_result *r)
{
    struct site_names others = {0};
    for (const struct health_node *n = s->survey.nodes; n < s->survey.nodes + s->survey.n_nodes; n++) {
        if (n->answer == NULL || !site_config_covers(s, n->said->self)) {
            TRY(site_names_add(s, &others, "%s", n->title));
        }
    }
    for (const struct health_process *p = s->survey.processes; p < s->survey.processes + s->survey.n_processes; p++) {
        if (!site_config_covers(s, p->report)) {
            TRY(site_names_add(s, &others, "%s", p->title));
        }
    }
    if (others.n > 0) {
        TRY(site_names_add(s, &r->gaps,
                           "The configuration of other processes. Run the check with each different one: %s.",
                           names_text(s, &others)));
    }
    if ((s->parts & SITE_CONFIG) == 0) {
        r->incomplete = true;
        return site_names_add(s, &r->gaps, "Any server's configuration. Give the server's --config and --set.");
    }
    return OK;
}

/* The cluster shows that a frontend offers LMTP to other hosts, but not whether it has listed them. */
static enum err lmtp_gap_add(struct site *s, struct check_result *r)
{
    size_t n;
    if ((s->parts & SITE_FRONTEND_CONFIG) != 0 &&
        (s->config.lmtp_proxy_listen[0] != '\0' || open_ports_find(s->config.lmtp_listen, &n) != NULL)) {
        return OK;
    }
    for (const struct health_process *p = s->survey.processes; p < s->survey.processes + s->survey.n_processes; p++) {
        if (site_process_serves_network(p, SERVICE_LMTP)) {
            return site_names_add(s, &r->gaps,
                                  "The key lmtp.networks of %s, which offers LMTP to other hosts. If the key is empty, "
                                  "their mail will be deferred. Run the check with that frontend's configuration.",
                                  p->title);
        }
    }
    return OK;
}

static enum err gaps_add(struct site *s, struct check_result *r)
{
    TRY(cluster_gaps_add(s, r));
    TRY(config_gaps_add(s, r));
    TRY(lmtp_gap_add(s, r));
    return site_names_add(s, &r->gaps,
                          "Your own scripts. Compare those that import accounts, add teams, remove mail or order "
                          "domains with the changelog.");
}

/* --- the result --- */

static const char *status_of(const struct check_result *r)
{
    if (r->required) {
        return "required";
    }
    if (r->incomplete) {
        return "incomplete";
    }
    return r->first != NULL ? "review" : "ready";
}

static void result_say(struct site *s, const struct check_result *r)
{
    struct verb *v = s->verb;
    if (r->required) {
        verb_say(v, "Take the required steps before you upgrade. Without them, mail or backups stop.");
    } else if (r->incomplete) {
        verb_say(v, "The check is incomplete. It has found no required step in what it could examine.");
    } else {
        verb_say(v, "No step is required for the examined configuration.");
    }
    for (const struct needed_step *n = r->first; n != NULL; n = n->next) {
        verb_say(v, "\n%-9s %s\n  affects %s\n  do      %s", n->step->required ? "required" : "review",
                 n->step->summary, names_text(s, &n->affected), n->step->action);
    }
    verb_say(v, "\nNot examined:");
    for (size_t i = 0; i < r->gaps.n; i++) {
        verb_say(v, "  %s", r->gaps.list[i]);
    }
}

static void result_give(struct verb *v, const struct check_result *r)
{
    VERB_FIELDS(v, {"status", .text = status_of(r)}, {"not_examined", .texts = r->gaps.list, .n = r->gaps.n});
    verb_list(v, "steps");
    for (const struct needed_step *n = r->first; n != NULL; n = n->next) {
        VERB_ROW(v, {"id", .text = n->step->id}, {"required", .flag = n->step->required},
                 {"summary", .text = n->step->summary}, {"action", .text = n->step->action},
                 {"affected", .texts = n->affected.list, .n = n->affected.n});
    }
}

static enum err site_examine(struct site *s, struct check_result *r)
{
    const struct ctl *c = ctl_of(s->verb);
    TRY(site_open(s, c->options, c->by_url ? NULL : c->data_dir));
    TRY(steps_examine(s, r));
    return gaps_add(s, r);
}

static enum err upgrade_check_run(struct verb *v)
{
    SCOPED(site_close) struct site s = {.verb = v};
    struct check_result r = {0};
    arena_init(&s.arena, SIZE_MAX / 2);
    const enum err e = site_examine(&s, &r);
    if (e != OK) {
        return verb_fail_as(v, VERB_UNDECIDED, verb_report(v, e, NULL));
    }
    if ((verb_form(v) & FORMS_TEXT) != 0) {
        result_say(&s, &r);
    } else {
        result_give(v, &r);
    }
    if (!r.required && !r.incomplete) {
        return OK;
    }
    verb_end(v);
    return verb_fail_as(v, r.required ? VERB_FAILED : VERB_UNDECIDED, ERR_UNAVAILABLE);
}

const struct verb_def upgrade_check = {
    .name = "upgrade-check",
    .fields = check_fields,
    .forms = FORM_JSON,
    .run = upgrade_check_run,
};
