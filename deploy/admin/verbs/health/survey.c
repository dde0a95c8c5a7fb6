#include "deploy/admin/verbs/health/survey.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/minmax.h"
#include "proto/rpc/transport/address.h"
#include "storage/directory/nodes.h"

#define NAME_CHARACTERS_MAX 64

const char *health_role_name(Pb__Process__Role role)
{
    static const char *const names[] = {"storage", "frontend", "relay", "api", "mx"};
    return (size_t)role < sizeof(names) / sizeof(names[0]) ? names[role] : "process";
}

/* --- figures --- */

const Pb__Figure *health_figure(const Pb__Process *p, enum figure_id id)
{
    for (size_t i = 0; i < p->n_figures; i++) {
        if (p->figures[i]->id == (uint32_t)id) {
            return p->figures[i];
        }
    }
    return NULL;
}

uint64_t health_figure_value(const Pb__Figure *f)
{
    return f != NULL && f->value > 0 ? (uint64_t)f->value : 0;
}

uint64_t health_value(const Pb__Process *p, enum figure_id id)
{
    return health_figure_value(health_figure(p, id));
}

size_t health_rises(const Pb__Process *p, enum figure_id id, uint32_t within_s)
{
    const Pb__Figure *f = health_figure(p, id);
    size_t n = 0;
    while (f != NULL && n < f->n_rises_s && f->rises_s[n] < within_s) {
        n++;
    }
    return n;
}

uint64_t health_sum(const struct health_survey *s, enum figure_id id)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < s->n_nodes; i++) {
        sum += health_value(s->nodes[i].said->self, id);
    }
    return sum;
}

uint64_t health_max(const struct health_survey *s, enum figure_id id)
{
    uint64_t max = 0;
    for (size_t i = 0; i < s->n_nodes; i++) {
        max = u64_max(max, health_value(s->nodes[i].said->self, id));
    }
    return max;
}

/* --- names --- */

/* An operator pastes commands that have it. NULL without memory. */
static const char *name_make(struct arena *arena, const char *text, size_t length)
{
    char *name = arena_printf(arena, "%.*s", (int)size_min(length, NAME_CHARACTERS_MAX), text);
    for (char *c = name; c != NULL && *c != '\0'; c++) {
        const bool letter = ascii_upper((uint8_t)*c) >= 'A' && ascii_upper((uint8_t)*c) <= 'Z';
        if (!letter && (*c < '0' || *c > '9') && (c == name || strchr(".-", *c) == NULL)) {
            *c = '_';
        }
    }
    return name;
}

/* A node that does not say its name is known by the first label of its address, which in Kubernetes is its pod. */
static const char *node_name(struct arena *arena, const struct health_node *n)
{
    if (n->answer != NULL) {
        return name_make(arena, n->answer->self->name, SIZE_MAX);
    }
    if (rpc_url_has_name(n->row->peer)) {
        const char *host = n->row->peer + strlen("tcp://");
        return name_make(arena, host, strcspn(host, ".:"));
    }
    return name_make(arena, n->host, SIZE_MAX);
}

static enum err answer_empty(struct arena *arena, const Pb__ReadHealthResult **out)
{
    Pb__ReadHealthResult *answer = arena_alloc(arena, sizeof(*answer));
    Pb__Process *self = arena_alloc(arena, sizeof(*self));
    if (answer == NULL || self == NULL) {
        return ERR_NOMEM;
    }
    pb__read_health_result__init(answer);
    pb__process__init(self);
    answer->self = self;
    *out = answer;
    return OK;
}

static enum err node_complete(struct health_node *n, struct arena *arena)
{
    static const Pb__NodeRow no_row = PB__NODE_ROW__INIT;
    if (n->row == NULL) {
        n->row = &no_row;
    }
    n->said = n->answer;
    if (n->said == NULL) {
        TRY(answer_empty(arena, &n->said));
    }
    n->host = n->row->location != NULL ? n->row->location->host : "";
    n->zone = dir_node_zone(n->row);
    n->name = node_name(arena, n);
    TRY_ALLOC(n->name);
    const char *where = n->name[0] != '\0' ? n->name : n->row->peer;
    n->title = arena_printf(arena, "node %" PRIu64 " (%s)", n->id, where);
    TRY_ALLOC(n->title);
    return OK;
}

/* --- processes --- */

/* The reports of one run stand together: the latest first. */
static int by_run(const void *a, const void *b)
{
    const Pb__Process *x = ((const struct health_process *)a)->report;
    const Pb__Process *y = ((const struct health_process *)b)->report;
    if (x->run != y->run) {
        return (x->run > y->run) - (x->run < y->run);
    }
    return (x->silent_ms > y->silent_ms) - (x->silent_ms < y->silent_ms);
}

static int by_role_and_title(const void *a, const void *b)
{
    const struct health_process *x = a;
    const struct health_process *y = b;
    if (x->report->role != y->report->role) {
        return (x->report->role > y->report->role) - (x->report->role < y->report->role);
    }
    return strcmp(x->title, y->title);
}

static enum err process_add(struct health_survey *s, const Pb__Process *report, struct arena *arena)
{
    struct health_process p = {.report = report,
                               .name = name_make(arena, report->name, SIZE_MAX),
                               .up = report->silent_ms < PROCESS_SILENT_MS};
    const char *role = report->role == PB__PROCESS__ROLE__API ? "API" : health_role_name(report->role);
    if (report->role == PB__PROCESS__ROLE__MX) {
        role = "MX frontend";
    }
    TRY_ALLOC(p.name);
    if (report->pod || report->listen[0] == '\0') {
        p.title = arena_printf(arena, "%s %s", role, p.name);
    } else {
        p.title = arena_printf(arena, "%s %s (%s)", role, p.name, report->listen);
    }
    TRY_ALLOC(p.title);
    s->processes[s->n_processes++] = p;
    return OK;
}

/* out may be NULL. Returns their number. */
static size_t reports_list(const struct health_survey *s, struct health_process *out)
{
    size_t n = 0;
    for (const struct health_node *node = s->nodes; node < s->nodes + s->n_nodes; node++) {
        for (size_t i = 0; i < node->said->n_processes; i++, n++) {
            if (out != NULL) {
                out[n].report = node->said->processes[i];
            }
        }
    }
    return n;
}

/* Of n reports, those of the first one's run count. A node takes a process that cannot reach it for replaced, so an end
 * counts only if the process has not gone on reporting to another node. */
static bool has_ended(const struct health_process *sorted, size_t n)
{
    const Pb__Process *latest = sorted[0].report;
    for (size_t i = 0; i < n && sorted[i].report->run == latest->run; i++) {
        const Pb__Process *report = sorted[i].report;
        const bool outlived =
            latest->silent_ms < PROCESS_SILENT_MS && report->silent_ms - latest->silent_ms >= PROCESS_SILENT_MS;
        if (report->ended && !outlived) {
            return true;
        }
    }
    return false;
}

/* In place: an entry is written only after it has been read. */
static enum err processes_merge(struct health_survey *s, struct arena *arena)
{
    const size_t n = reports_list(s, NULL);
    const Pb__Process *before = NULL;
    s->n_processes = 0;
    s->processes = arena_calloc(arena, n + 1, sizeof(*s->processes));
    TRY_ALLOC(s->processes);
    qsort(s->processes, reports_list(s, s->processes), sizeof(*s->processes), by_run);
    for (size_t i = 0; i < n; i++) {
        const Pb__Process *report = s->processes[i].report;
        if ((before == NULL || before->run != report->run) && !has_ended(&s->processes[i], n - i)) {
            TRY(process_add(s, report, arena));
        }
        before = report;
    }
    qsort(s->processes, s->n_processes, sizeof(*s->processes), by_role_and_title);
    return OK;
}

/* --- shards --- */

/* A node that has answered says itself what it leads. For an older one the map must do. */
static void led_mark(const struct health_node *n, const Pb__ReadMapResult *map, bool *led)
{
    for (size_t i = 0; n->answer != NULL && i < n->answer->n_leads; i++) {
        if (n->answer->leads[i] < map->n_leaders) {
            led[n->answer->leads[i]] = true;
        }
    }
    for (size_t shard = 0; n->older && shard < map->n_leaders; shard++) {
        led[shard] = led[shard] || map->leaders[shard] == n->id;
    }
}

static enum err leaderless_count(struct health_survey *s, struct arena *arena)
{
    bool *led = arena_calloc(arena, s->map->n_leaders + 1, sizeof(*led));
    TRY_ALLOC(led);
    for (size_t i = 0; i < s->n_nodes; i++) {
        led_mark(&s->nodes[i], s->map, led);
    }
    s->leaderless = 0;
    for (size_t shard = 0; shard < s->map->n_leaders; shard++) {
        s->leaderless += !led[shard];
    }
    s->directory_leaderless = !led[0];
    return OK;
}

enum err health_survey_complete(struct health_survey *s, struct arena *arena)
{
    if (s->map == NULL) {
        return OK;
    }
    for (struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        TRY(node_complete(n, arena));
        s->pods = s->pods || n->said->self->pod;
    }
    TRY(leaderless_count(s, arena));
    return processes_merge(s, arena);
}
