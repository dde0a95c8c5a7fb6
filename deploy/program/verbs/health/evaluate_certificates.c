/* Certificates that expire. Many processes have the same one, which is one finding. */
#include <string.h>

#include "deploy/program/verbs/health/advice.h"
#include "deploy/program/verbs/health/evaluate.h"
#include "proto/base/calendar.h"

#define SOON_S (UINT64_C(14) * DAY_S)
#define CRITICAL_S (UINT64_C(2) * DAY_S)
#define ENDINGS_MAX 64

struct ending {
    const Pb__Figure *figure; /* of the process in which it expires first */
    const char *title;        /* of that process */
    const char *log_command;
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

static void endings_add(struct endings *e, const struct health_process *p, struct findings *f)
{
    for (size_t i = 0; i < p->report->n_figures; i++) {
        const Pb__Figure *figure = p->report->figures[i];
        const bool is_end = figure->id == FIGURE_CERTIFICATE_S || figure->id == FIGURE_CLUSTER_CERTIFICATE_S;
        if (!is_end || health_figure_value(figure) >= e->now_s + SOON_S) {
            continue;
        }
        struct ending *x = ending_for(e, figure);
        if (x != NULL && (x->processes++ == 0 || figure->value < x->figure->value)) {
            x->figure = figure;
            x->title = p->title;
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
    if (at_s > now_s) {
        return findings_text(f, "expires in %s, on %s", findings_duration(f, at_s - now_s), where);
    }
    return findings_text(f, "expired %s ago, on %s", findings_duration(f, now_s - at_s), where);
}

static void ending_evaluate(const struct ending *x, uint64_t now_s, struct findings *f)
{
    static const enum health_check_id of_clients[] = {CHECK_CERTIFICATE_EXPIRES_SOON, CHECK_CERTIFICATE_EXPIRES};
    static const enum health_check_id of_cluster[] = {CHECK_CLUSTER_CERTIFICATE_EXPIRES_SOON,
                                                      CHECK_CLUSTER_CERTIFICATE_EXPIRES};
    const bool critical = health_figure_value(x->figure) < now_s + CRITICAL_S;
    const char *text = ending_text(x, now_s, f);
    if (x->figure->id == FIGURE_CERTIFICATE_S) {
        finding_add(f, of_clients[critical], "The certificate for %s %s.", x->figure->label, text);
    } else {
        finding_add(f, of_cluster[critical], "The certificate in %s %s.", x->figure->label, text)->command =
            x->log_command;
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
        }
    }
    for (size_t i = 0; i < e.n; i++) {
        ending_evaluate(&e.at[i], e.now_s, f);
    }
}
