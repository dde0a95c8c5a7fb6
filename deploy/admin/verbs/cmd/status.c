#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/health/io_backends.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_cell status_field_cells[] = {
    {"version", CELL_TEXT, "Pillarbox version that the node runs."},
    {"node", CELL_NUMBER, "ID of the node."},
    {"uptime_seconds", CELL_NUMBER, "Number of seconds since the node started.", .title = "uptime"},
    {"shards", CELL_NUMBER, "Number of shards of which the node has a replica."},
    {"leads", CELL_NUMBER, "Number of shards that the node leads."},
    {"accounts", CELL_NUMBER, "Number of accounts in the node's replicas."},
    {"messages", CELL_NUMBER, "Number of messages in the node's replicas."},
    {"used_bytes", CELL_BYTES, "Space in use in the node's mail store.", .title = "store used"},
    {"map_bytes", CELL_BYTES, "Maximum size to which the node's mail store may grow.", .title = "store limit"},
    {"file_bytes", CELL_BYTES, "Size of the file that contains the node's mail store.", .title = "store file"},
    {"full", CELL_BOOL, "Whether the node's store is full, so that the node refuses mail."},
    {"io_backends", CELL_LIST,
     "I/O backend (io_uring or epoll) of each running Pillarbox process that reports to the node. Absent if the node "
     "does not list the processes.",
     .cells = io_backend_cells},
    {NULL},
};

struct status_totals {
    uint64_t accounts;
    uint64_t messages;
    size_t leads;
};

static struct status_totals totals_of(const Pb__ReadStatusResult *r)
{
    struct status_totals t = {.leads = 0};
    for (size_t i = 0; i < r->n_shards; i++) {
        t.accounts += r->shards[i]->accounts;
        t.messages += r->shards[i]->messages;
        t.leads += r->shards[i]->leads != 0;
    }
    return t;
}

static void status_lines(struct verb *v, const Pb__ReadStatusResult *r, const struct status_totals *t)
{
    verb_say(v, "version   %s\nnode      %" PRIu64 "\nuptime    %" PRIu64 " s\nshards    %zu, leads %zu", r->version,
             r->node, r->uptime_ms / 1000, r->n_shards, t->leads);
    verb_say(v, "accounts  %" PRIu64 "\nmessages  %" PRIu64, t->accounts, t->messages);
    verb_say(v, "store     %" PRIu64 " MiB used of %" PRIu64 " MiB, file %" PRIu64 " MiB%s", r->used_bytes >> 20,
             r->map_bytes >> 20, r->file_bytes >> 20, r->read_only ? ", FULL: mail is refused" : "");
}

static void status_fields(struct verb *v, const Pb__ReadStatusResult *r, const struct status_totals *t)
{
    const uint64_t s = r->uptime_ms / 1000;
    char uptime[48];
    snprintf(uptime, sizeof(uptime), "%" PRIu64 " d %" PRIu64 " h %" PRIu64 " min", s / 86400, s / 3600 % 24,
             s / 60 % 60);
    VERB_FIELDS(v, {"version", .text = r->version}, {"node", .number = r->node},
                {"uptime_seconds", .number = s, .shown = uptime}, {"shards", .number = r->n_shards},
                {"leads", .number = t->leads}, {"accounts", .number = t->accounts}, {"messages", .number = t->messages},
                {"used_bytes", .number = r->used_bytes}, {"map_bytes", .number = r->map_bytes},
                {"file_bytes", .number = r->file_bytes}, {"full", .flag = r->read_only});
}

static enum err status_run(struct verb *v)
{
    const Pb__ReadStatus req = PB__READ_STATUS__INIT;
    const Pb__ReadStatusResult *r = NULL;
    const Pb__ReadMapResult *map;
    TRY(verb_directory_call(v, rpc_status(&req, &r)));
    const struct status_totals t = totals_of(r);
    if (verb_form(v) == FORM_LINES) {
        status_lines(v, r, &t);
    } else {
        status_fields(v, r, &t);
    }
    io_backends_show(v, 10);
    verb_end(v);
    TRY(verb_map(v, &map));
    for (size_t i = 0; i < map->n_leaders; i++) {
        if (map->leaders[i] == 0) {
            return verb_end_unhealthy(v, ERR_UNAVAILABLE);
        }
    }
    return OK;
}

VERB(status) = {
    .name = "status",
    .group = GROUP_RUNNING,
    .help = "show a node's version and what it stores (exit status 1 if the node knows of no leader for some shard)",
    .summary = "show a node's version and what it stores",
    .fields = status_field_cells,
    .forms = FORMS_ALL,
    .run = status_run,
    .route = "GET /v1/status",
};
