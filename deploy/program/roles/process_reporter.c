#include "deploy/program/roles/process_reporter.h"

#include <stdlib.h>

#include "frontend/backend/backend_node.h"
#include "frontend/backend/gateways.h"
#include "proto/base/clock.h"
#include "proto/base/compare.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/cluster/figures.h"
#include "proto/cluster/level.h"
#include "storage/mailbox/pb.h"
#include "proto/base/outage.h"

#define CALL_MS 1500
#define READY_POLL_MS 100
#define ARENA_BYTES (1024 * 1024)
#define LISTEN_CHARACTERS_MAX 128

_Static_assert(GATEWAYS_MAX <= PROCESS_REPORT_NODES, "each gateway gets the report");

/* The calls of one report, which are under way together. */
struct round {
    size_t n;
    bool lacks_leader; /* No call goes to the directory's leader. */
    struct attempt calls[PROCESS_REPORT_NODES + 1];
};

/* All processes choose the same nodes: those with the lowest ids that have a link. The directory's leader
 * gets the report too, because it records the services. */
static void nodes_send(const struct process_reporter *r, const Pb__ReadProcessReport *report, struct arena *arena,
                       struct round *io)
{
    uint64_t ids[NODES_MAX];
    const size_t n = backend_node_ids(r->backend, ids);
    const uint64_t leader = nodes_leader(backend_nodes(r->backend), (struct shard_id){0}, 0);
    io->lacks_leader = true;
    qsort(ids, n, sizeof(ids[0]), compare_u64s);
    for (size_t i = 0; i < n && io->n <= PROCESS_REPORT_NODES; i++) {
        if (io->n == PROCESS_REPORT_NODES && ids[i] != leader) {
            continue;
        }
        const struct backend_node_request req = {
            .node = ids[i], .call = rpc_process_report(report, NULL), .timeout_ms = CALL_MS};
        if (backend_node_send(r->backend, &req, arena, &io->calls[io->n]) == OK) {
            io->n++;
            io->lacks_leader = io->lacks_leader && ids[i] != leader;
        }
    }
}

static enum err gateways_send(const struct process_reporter *r, const Pb__ReadProcessReport *report, struct round *io)
{
    const struct rpc_head head = {
        .method = METHOD_PROCESS_REPORT, .issue_ms = backend_wall_ms(r->backend), .budget_ms = CALL_MS};
    struct rpc_client *clients[GATEWAYS_MAX];
    const size_t n = gateways_connected(r->gateways, clients);
    SCOPED_BUF(meta, ARENA_BYTES);
    TRY(pb_pack(&report->base, &meta));
    for (size_t i = 0; i < n; i++) {
        io->calls[io->n] = (struct attempt){.call = {.head = head, .meta = buf_slice(&meta), .timeout_ms = CALL_MS},
                                            .route = {.client = clients[i]}};
        io->n += attempt_send(&io->calls[io->n]) == OK;
    }
    return OK;
}

/* ERR_UNAVAILABLE: no node has a link, or a process that has just started has none to the directory's leader yet. */
static enum err report_send(const struct process_reporter *r, bool ready)
{
    const uint64_t now_ms = clock_mono_ms(clock_system());
    Pb__ReadProcessReport report = PB__READ_PROCESS_REPORT__INIT;
    Pb__Process self = PB__PROCESS__INIT;
    Pb__ServiceSet services = PB__SERVICE_SET__INIT;
    struct round round = {.n = 0};
    SCOPED_ARENA(arena, ARENA_BYTES);
    report.process = &self;
    self.run = r->run;
    self.role = r->role;
    self.ready = ready;
    self.was_ready = r->was_ready;
    self.relay_hold = r->relay_hold;
    self.level = LEVEL_NOW;
    self.services = &services;
    services.all = r->services.all;
    services.external = r->services.external;
    self.ended = job_stopping(&r->job);
    self.uptime_ms = now_ms - r->started_ms;
    self.listen = arena_printf(&arena, "%.*s", LISTEN_CHARACTERS_MAX, r->listen != NULL ? r->listen : "");
    TRY_ALLOC(self.listen);
    outages_publish();
    TRY(figures_describe(now_ms, &arena, &self));
    if (r->gateways != NULL) {
        TRY(gateways_send(r, &report, &round));
    } else {
        nodes_send(r, &report, &arena, &round);
    }
    for (size_t i = 0; i < round.n; i++) {
        SCOPED_REPLY(reply);
        enum err e = backend_node_wait(&round.calls[i], &arena, &reply);
        (void)e; /* the next report comes soon */
    }
    if (round.n == 0 || (round.lacks_leader && self.uptime_ms < PROCESS_REPORT_MS)) {
        return ERR_UNAVAILABLE;
    }
    return OK;
}

/* A process that has become ready says so at once. */
static void reporter_run(void *arg)
{
    struct process_reporter *r = arg;
    uint64_t due_ms = 0;
    bool said_ready = false;
    do {
        const uint64_t now_ms = clock_mono_ms(clock_system());
        const bool ready = r->ready(r->user);
        r->was_ready = r->was_ready || ready;
        if (ready || said_ready || now_ms >= due_ms) {
            said_ready = report_send(r, ready) == OK && ready;
            due_ms = now_ms + PROCESS_REPORT_MS;
        }
    } while (job_sleep(&r->job, said_ready ? PROCESS_REPORT_MS : READY_POLL_MS) == OK);
    enum err e = report_send(r, false);
    (void)e; /* the nodes then find it silent */
}

enum err process_reporter_start(struct process_reporter *r)
{
    r->run = rng_below(rng_system(), UINT64_MAX) + 1;
    r->started_ms = clock_mono_ms(clock_system());
    return job_start(&r->job, "pb-reporter", reporter_run, r);
}

void process_reporter_end(struct process_reporter *r)
{
    job_cancel(&r->job);
}

void process_reporter_stop(struct process_reporter *r)
{
    job_stop(&r->job);
}
