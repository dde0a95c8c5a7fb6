#include <inttypes.h>

#include "deploy/admin/verbs/archive/orders.h"
#include "deploy/admin/verbs/cluster/scrub.h"

#define POLL_MS 200
#define QUIET_POLLS 15   /* replicas take a second or two to find that their states differ */
#define REPAIR_POLLS 300 /* a large replica's copy is not waited for */

static const struct verb_param scrub_start_params[] = {
    VERB_SCRUB_NODE_PARAM,
    {"wait", PARAM_FLAG, PARAM_OPTION, "Wait until the scrub has finished, and then show its status."},
    {"no_archive", PARAM_FLAG, PARAM_OPTION,
     "Do not download and verify the archived attachments. A scrub of a single node never verifies them."},
    {NULL},
};

static enum err status_poll(struct verb *v, uint64_t node, Pb__ReadScrubResult **out)
{
    const Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    arena_reset(&v->arena);
    return verb_scrub_report(v, node, verb_scrub(v, node, &req, out));
}

static enum err pass_begin(struct verb *v, const struct verb_node *node, uint64_t *out_started_ms)
{
    Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    Pb__ReadScrubResult *r;
    req.action = PB__READ_SCRUB__ACTION__START;
    if (node->down) {
        return ERR_UNAVAILABLE;
    }
    TRY(verb_scrub_order(v, node->id, &req, "scrub=started", &r));
    const Pb__ScrubPass *pass = r->pass != NULL ? r->pass : r->last; /* a small store may be read already */
    if (pass == NULL) {
        return ERR_STALE;
    }
    *out_started_ms = pass->started_ms;
    return OK;
}

/* Reports its failure. *io_found: the pass has found something. */
static enum err pass_await(struct verb *v, uint64_t node, uint64_t started_ms, bool *io_found)
{
    Pb__ReadScrubResult *r;
    TRY(status_poll(v, node, &r));
    while (r->pass != NULL) {
        backend_pause(POLL_MS);
        TRY(status_poll(v, node, &r));
    }
    if (r->last == NULL || r->last->started_ms < started_ms) {
        return verb_fail(v, ERR_STALE, NULL,
                         CODED("scrub.stopped node",
                               "node %" PRIu64
                               ": its scrub pass was stopped before it finished, so some of its data was not verified"),
                         node);
    }
    *io_found = *io_found || r->last->found > 0;
    return OK;
}

/* A node that does not answer is not asked again. */
static bool is_repairing(struct verb *v, uint64_t node, uint64_t *io_started_ms)
{
    Pb__ReadScrubResult *r;
    bool repairs = false;
    if (status_poll(v, node, &r) != OK) {
        *io_started_ms = 0;
        return false;
    }
    for (size_t i = 0; i < r->n_unsound; i++) {
        repairs = repairs || r->unsound[i]->health < PB__REPLICA_HEALTH__REPLICA_DAMAGED;
    }
    return repairs;
}

/* So that the status tells what came of the findings. io_started_ms 0: the node has failed. */
static void repairs_await(struct verb *v, const struct verb_node_list *nodes, uint64_t *io_started_ms)
{
    for (unsigned polls = 0, quiet = 0; polls < REPAIR_POLLS && quiet < QUIET_POLLS; polls++, quiet++) {
        backend_pause(POLL_MS);
        for (size_t i = 0; i < nodes->n; i++) {
            if (io_started_ms[i] != 0 && is_repairing(v, nodes->at[i].id, &io_started_ms[i])) {
                quiet = 0;
            }
        }
    }
}

static enum err passes_await(struct verb *v, const struct verb_node_list *nodes, uint64_t *io_started_ms)
{
    enum err failed = OK;
    bool found = false;
    for (size_t i = 0; i < nodes->n; i++) {
        if (io_started_ms[i] == 0) {
            continue;
        }
        const enum err e = pass_await(v, nodes->at[i].id, io_started_ms[i], &found);
        if (e != OK) {
            io_started_ms[i] = 0;
            failed = e;
        }
    }
    if (found) {
        repairs_await(v, nodes, io_started_ms);
    }
    TRY(verb_scrub_status(v, nodes));
    return failed;
}

static enum err packs_check_begin(struct verb *v)
{
    Pb__ReadArchiveOrder order = verb_archive_order_of(PB__READ_ARCHIVE_ORDER__KIND__VERIFY);
    struct verb_archive_shards shards;
    order.read = true;
    TRY(verb_archive_shards(v, NULL, &order, &shards));
    return verb_archive_orders_give(v, shards, order);
}

/* A scrub must not wait for a shard that has no leader, or for a bucket. */
static void archive_scrub_begin(struct verb *v)
{
    if (verb_given(v, "no_archive") || verb_given(v, "node") || !verb_archive_is_on(v)) {
        return;
    }
    const enum err e = packs_check_begin(v);
    if (e != OK) {
        verb_warn(v, CODED("scrub.archive_failed error", "cannot start the full check of the archived attachments: %p"),
                  NESTED_ERR(e));
        return;
    }
    verb_advise(v, "The nodes also download and check the archive's packs. `pillarbox ctl health` shows what they "
                   "cannot repair.");
}

static enum err scrub_start_run(struct verb *v)
{
    struct verb_node_list nodes;
    uint64_t started_ms[DIR_NODES_LIVE_MAX] = {0};
    enum err failed = OK;
    TRY(verb_scrub_nodes(v, &nodes));
    for (size_t i = 0; i < nodes.n; i++) {
        const enum err e = pass_begin(v, &nodes.at[i], &started_ms[i]);
        if (e != OK) {
            failed = verb_scrub_report(v, nodes.at[i].id, e);
        }
    }
    archive_scrub_begin(v);
    if (verb_given(v, "wait")) {
        TRY(passes_await(v, &nodes, started_ms));
    }
    return failed;
}

VERB(scrub_start) = {
    .name = "scrub start",
    .group = GROUP_RUNNING,
    .help = "start a scrub, in which each node reads and verifies all its data at storage.scrub_rate; damaged data is "
            "repaired from other replicas",
    .params = scrub_start_params,
    .fields = verb_scrub_cells,
    .forms = FORMS_TEXT,
    .run = scrub_start_run,
    .route = "POST /v1/scrub/start",
    .traits = VERB_LONG,
};
