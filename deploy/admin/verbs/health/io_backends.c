#include "deploy/admin/verbs/health/io_backends.h"

#include "deploy/admin/verbs/health/ask.h"

#define IO_NAMES_MAX 8

const struct verb_cell io_backend_cells[] = {
    {"role", CELL_TEXT, "Role of the process: frontend, mx, relay or api."},
    {"name", CELL_TEXT, "Name of the machine or pod on which the process runs."},
    {"address", CELL_TEXT, "One of the addresses on which the process listens.", .optional = true},
    {"io_backend", CELL_TEXT, "I/O backend that the process uses: io_uring or epoll."},
    {NULL},
};

static void io_backend_say(struct verb *v, const struct health_survey *s, const char *backend, int width)
{
    const char *titles = "";
    size_t n = 0;
    for (const struct health_process *p = s->processes; p < s->processes + s->n_processes; p++) {
        if (p->up && strcmp(p->report->io_backend, backend) == 0 && n++ < IO_NAMES_MAX) {
            titles = arena_printf(&v->arena, "%s%s%s", titles, n > 1 ? ", " : "", p->title);
        }
        if (titles == NULL) {
            return;
        }
    }
    if (n > IO_NAMES_MAX) {
        verb_say(v, CODED("health.backend_more backend processes more", "%-*s%s and %zu more"), width, backend, titles,
                 n - IO_NAMES_MAX);
    } else if (n > 0) {
        verb_say(v, CODED("health.backend backend processes", "%-*s%s"), width, backend, titles);
    }
}

void io_backends_say(struct verb *v, const struct health_survey *s, int width)
{
    io_backend_say(v, s, "io_uring", width);
    io_backend_say(v, s, "epoll", width);
}

void io_backends_show(struct verb *v, int width)
{
    struct health_survey s;
    if (health_ask_processes(v, &s) != OK) {
        return;
    }
    if (verb_form(v) == FORM_LINES) {
        io_backends_say(v, &s, width);
        return;
    }
    verb_list(v, "io_backends");
    for (const struct health_process *p = s.processes; p < s.processes + s.n_processes; p++) {
        if (p->up && p->report->io_backend[0] != '\0') {
            VERB_ROW(v, {"role", .text = health_role_name(p->report->role)}, {"name", .text = p->name},
                     {"address", .text = p->report->listen}, {"io_backend", .text = p->report->io_backend});
        }
    }
}
