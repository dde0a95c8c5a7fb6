/* Certificates that are missing, expire or are not valid yet. Many processes have the same one, which is one finding.
 */
#include <string.h>

#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/health/advice.h"
#include "deploy/admin/verbs/health/evaluate.h"

#define ENDINGS_MAX 64
#define FIRST_ORDER_MS 120000 /* after a start, in which it is a note that ACME has obtained none */

struct ending {
    const Pb__Figure *figure; /* of the process in which it expires first */
    const char *title;        /* of that process */
    const char *log_command;
    bool acme;
    bool pod;
    bool critical; /* The expiry is critical in at least one process. */
    size_t processes;
};

struct endings {
    uint64_t now_s;
    size_t n;
    struct ending at[ENDINGS_MAX];
};

/* In a full list, the one that expires last gives way. NULL: that is this one. */
static struct ending *ending_for(struct endings *e, const Pb__Figure *figure)
{
    struct ending *last = e->at;
    for (struct ending *x = e->at; x < e->at + e->n; x++) {
        if (x->figure->id == figure->id && strcmp(x->figure->label, figure->label) == 0) {
            return x;
        }
        if (x->figure->value > last->figure->value) {
            last = x;
        }
    }
    if (e->n < ENDINGS_MAX) {
        last = &e->at[e->n++];
    } else if (last->figure->value <= figure->value) {
        return NULL;
    }
    *last = (struct ending){.figure = figure};
    return last;
}

/* Returns NULL if the process has no such series. */
static const Pb__Figure *series_find(const Pb__Process *p, enum figure_id id, const char *label)
{
    for (size_t i = 0; i < p->n_figures; i++) {
        if (p->figures[i]->id == (uint32_t)id && strcmp(p->figures[i]->label, label) == 0) {
            return p->figures[i];
        }
    }
    return NULL;
}

/* A process without ACME has no series for "acme". */
static const Pb__Figure *missing_figure(const Pb__Process *p, const char *reason)
{
    return series_find(p, FIGURE_CERTIFICATE_MISSING, reason);
}

static void missing_evaluate(const struct health_survey *s, const struct health_process *p, struct findings *f)
{
    struct finding *x;
    if (health_figure_value(missing_figure(p->report, "unconfigured")) > 0) {
        x = finding_add(f, CHECK_CERTIFICATE_MISSING, "%s has no certificate, and refuses passwords without TLS.",
                        p->title);
        x->affected = "Its users cannot log in.";
        x->action =
            "Set tls.certificate and tls.key, or turn ACME on, and restart the process. Behind a proxy that terminates "
            "TLS, set auth.insecure. If the process serves no users, turn off its listeners that accept logins.";
        x->command = NULL;
        return;
    }
    if (verb_failover(s->map) == PB__FAILOVER_STATE__FAILOVER_STANDBY_SITE) {
        return; /* it reads those of ACME once it is promoted */
    }
    if (health_figure_value(missing_figure(p->report, "acme")) > 0) {
        x = finding_add(f, CHECK_CERTIFICATE_MISSING, "%s has no certificate: ACME has obtained none yet.", p->title);
    } else if (health_figure_value(missing_figure(p->report, "self_signed")) > 0) {
        x = finding_add(f, CHECK_CERTIFICATE_MISSING,
                        "%s has only a self-signed certificate: ACME has obtained none yet.", p->title);
        x->affected = "Mail programs refuse to connect, or warn their users.";
    } else {
        return;
    }
    if (p->report->role == PB__PROCESS__ROLE__MX) {
        x->affected = "Mail from servers that verify certificates, as with MTA-STS, is deferred.";
    }
    if (p->report->uptime_ms < FIRST_ORDER_MS) {
        x->severity = HEALTH_NOTE;
    }
}

static bool is_start(const Pb__Figure *figure)
{
    return figure->id == FIGURE_CERTIFICATE_START_S || figure->id == FIGURE_CLUSTER_CERTIFICATE_START_S;
}

/* Returns 0 if the process does not report the lifetime. */
static uint64_t lifetime_s(const Pb__Process *p, const Pb__Figure *expiry)
{
    if (expiry->id == FIGURE_CERTIFICATE_S) {
        return health_figure_value(series_find(p, FIGURE_CERTIFICATE_LIFETIME_S, expiry->label));
    }
    return health_figure_value(series_find(p, FIGURE_CLUSTER_CERTIFICATE_LIFETIME_S, expiry->label));
}

static bool is_alarming(const Pb__Process *p, const Pb__Figure *figure, uint64_t now_s)
{
    if (is_start(figure)) {
        return health_figure_value(figure) > now_s;
    }
    return (figure->id == FIGURE_CERTIFICATE_S || figure->id == FIGURE_CLUSTER_CERTIFICATE_S) &&
           health_figure_value(figure) < now_s + figures_certificate_warning_s(lifetime_s(p, figure));
}

static void endings_add(struct endings *e, const struct health_process *p, struct findings *f)
{
    for (size_t i = 0; i < p->report->n_figures; i++) {
        const Pb__Figure *figure = p->report->figures[i];
        if (!is_alarming(p->report, figure, e->now_s)) {
            continue;
        }
        struct ending *x = ending_for(e, figure);
        if (x == NULL) {
            continue;
        }
        const uint64_t critical_s = figures_certificate_critical_s(lifetime_s(p->report, figure));
        x->critical = x->critical || health_figure_value(figure) < e->now_s + critical_s;
        if (x->processes++ == 0 || figure->value < x->figure->value) {
            x->pod = p->report->pod;
            x->figure = figure;
            x->title = p->title;
            x->acme = missing_figure(p->report, "acme") != NULL;
            x->log_command = advice_log_command(f, p->report->pod, p->name);
        }
    }
}

static const char *ending_text(const struct ending *x, uint64_t now_s, struct findings *f)
{
    const uint64_t at_s = health_figure_value(x->figure);
    const char *where = x->title;
    if (x->processes > 1) {
        where = findings_text(f, "%s and %zu more", x->title, x->processes - 1);
    }
    if (is_start(x->figure)) {
        return findings_text(f, "is not valid for another %s, on %s", findings_duration(f, at_s - now_s), where);
    }
    if (at_s > now_s) {
        return findings_text(f, "expires in %s, on %s", findings_duration(f, at_s - now_s), where);
    }
    return findings_text(f, "expired %s ago, on %s", findings_duration(f, now_s - at_s), where);
}

static void renewal_advise(const struct ending *x, struct finding *found, struct findings *f)
{
    found->command = x->log_command;
    if (x->pod) {
        found->action = "If the Helm chart created the certificate, run `helm upgrade` with your current values. "
                        "Otherwise check cert-manager, or replace the certificate in its Secret. Pods load the new "
                        "certificate without a restart.";
    }
    if (x->acme && x->figure->id == FIGURE_CERTIFICATE_S) {
        found->action = findings_text(
            f, "%s If the certificate comes from ACME, `pillarbox ctl certificate list` shows why it is not renewed.",
            found->action);
    }
}

static void ending_evaluate(const struct ending *x, uint64_t now_s, struct findings *f)
{
    static const enum health_check_id of_clients[] = {CHECK_CERTIFICATE_EXPIRES_SOON, CHECK_CERTIFICATE_EXPIRES};
    static const enum health_check_id of_cluster[] = {CHECK_CLUSTER_CERTIFICATE_EXPIRES_SOON,
                                                      CHECK_CLUSTER_CERTIFICATE_EXPIRES};
    const char *text = ending_text(x, now_s, f);
    if (x->figure->id == FIGURE_CERTIFICATE_START_S) {
        finding_add(f, CHECK_CERTIFICATE_NOT_YET_VALID, "The certificate for %s %s.", x->figure->label, text);
    } else if (x->figure->id == FIGURE_CLUSTER_CERTIFICATE_START_S) {
        finding_add(f, CHECK_CERTIFICATE_NOT_YET_VALID, "The certificate in %s %s.", x->figure->label, text)->affected =
            "Processes cannot connect to each other, and mail can stop for everybody.";
    } else if (x->figure->id == FIGURE_CERTIFICATE_S) {
        renewal_advise(x, finding_add(f, of_clients[x->critical], "The certificate for %s %s.", x->figure->label, text),
                       f);
    } else {
        renewal_advise(x, finding_add(f, of_cluster[x->critical], "The certificate in %s %s.", x->figure->label, text),
                       f);
    }
}

void evaluate_certificates(const struct health_survey *s, struct findings *f)
{
    struct endings e = {.now_s = s->map->wall_ms / 1000};
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (n->answer != NULL) {
            endings_add(&e, &(struct health_process){n->answer->self, n->name, n->title, true}, f);
        }
    }
    for (size_t i = 0; i < s->n_processes; i++) {
        if (s->processes[i].up) {
            endings_add(&e, &s->processes[i], f);
            missing_evaluate(s, &s->processes[i], f);
        }
    }
    for (size_t i = 0; i < e.n; i++) {
        ending_evaluate(&e.at[i], e.now_s, f);
    }
}
