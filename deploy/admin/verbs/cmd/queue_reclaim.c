#include <inttypes.h>
#include <string.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/cluster/nodes.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "proto/base/scope.h"
#include "proto/mail/queue_lease.h"
#include "proto/schema/queue_admin.pb-c.h"

#define NAMES_MAX 10

static const struct verb_param queue_reclaim_params[] = {
    {"host", PARAM_WORD, PARAM_SUBJECT,
     "Name of the machine on which the failed relay (the process that sends outgoing mail) ran, or that relay's "
     "`relay.pod_name`."},
    {NULL},
};

static const struct verb_cell queue_reclaim_fields[] = {
    {"dead", CELL_NUMBER,
     "Number of unresponsive relay processes on the host, including earlier runs, whose outgoing mail is reassigned to "
     "other relays."},
    {"heard", CELL_NUMBER,
     "Number of relay processes on the host that are still in contact with a storage node. Their outgoing mail is not "
     "reassigned to other relays."},
    {NULL},
};

/* The relays of one host, as all nodes know them. */
struct host_relays {
    size_t n;
    uint64_t ids[QUEUE_DEAD_RELAYS_MAX];
    bool heard[QUEUE_DEAD_RELAYS_MAX]; /* by any node */
};

static enum err node_ask(struct verb *v, uint64_t node, Pb__ReadQueueRelays req, const Pb__ReadQueueRelaysResult **out)
{
    req.node = node;
    return verb_directory_call(v, rpc_queue_relays(&req, out));
}

static enum err node_report(struct verb *v, uint64_t node, enum err e)
{
    if (e == OK) {
        return OK;
    }
    return verb_fail(
        v, e, NULL,
        CODED("reclaim.failed node reason", "the request to reassign the relay's mail failed on node %" PRIu64 ": %p"),
        node,
        NESTED(e == ERR_UNSUPPORTED ? PHRASE("reclaim.older_node",
                                             "this node, or the node that ctl is connected to, runs an older version")
                                    : phrase_of_error(e)));
}

static enum err relays_add(struct verb *v, uint64_t node, Pb__ReadQueueRelays req, struct host_relays *all)
{
    const Pb__ReadQueueRelaysResult *known;
    VERB_OWN_ARENA(v);
    TRY(node_ask(v, node, req, &known));
    for (size_t i = 0; i < known->n_relays; i++) {
        size_t at = 0;
        while (at < all->n && all->ids[at] != known->relays[i]->id) {
            at++;
        }
        if (at < QUEUE_DEAD_RELAYS_MAX) {
            all->n += at == all->n;
            all->ids[at] = known->relays[i]->id;
            all->heard[at] = all->heard[at] || known->relays[i]->heard;
        }
    }
    return OK;
}

static bool is_named_before(const Pb__ReadQueueRelaysResult *known, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (!known->relays[i]->heard && known->relays[i]->host != NULL &&
            strcmp(known->relays[i]->host->name, known->relays[at]->host->name) == 0) {
            return true;
        }
    }
    return false;
}

static enum err host_unknown(struct verb *v)
{
    const Pb__ReadQueueRelays all = PB__READ_QUEUE_RELAYS__INIT;
    const Pb__ReadQueueRelaysResult *known;
    const char *names = "";
    TRY(node_ask(v, 0, all, &known));
    for (size_t i = 0, n = 0; i < known->n_relays && n < NAMES_MAX; i++) {
        const Pb__QueueRelay *r = known->relays[i];
        if (!r->heard && r->host != NULL && !is_named_before(known, i)) {
            names = arena_printf(&v->arena, "%s%s%s", names, n++ == 0 ? "; relays have stopped responding on " : ", ",
                                 verb_safe(&v->arena, r->host->name));
        }
        TRY_ALLOC(names);
    }
    return verb_fail(v, ERR_NOTFOUND, "host",
                     CODED("reclaim.unknown_host host _", "no relay has connected from the host '%s'%s"),
                     verb_safe(&v->arena, verb_text(v, "host")), names);
}

/* Any node may come to lead a shard with their leases. */
static enum err nodes_tell(struct verb *v, const struct verb_node_list *nodes, Pb__ReadQueueRelays req)
{
    struct host_relays unwanted = {.n = 0};
    enum err failed = OK;
    bool audited = false;
    for (size_t i = 0; i < nodes->n; i++) {
        if (nodes->at[i].down) {
            continue;
        }
        if (!audited) {
            verb_audit(v, arena_printf(&v->arena, "host %s", req.host), "", "relays=dead");
            verb_audit_scope(v, NULL, NULL);
            verb_audit_with_read(v->audit);
        }
        const enum err e = relays_add(v, nodes->at[i].id, req, &unwanted);
        audited = audited || e == OK;
        if (e != OK) {
            failed = node_report(v, nodes->at[i].id, e);
        }
    }
    return failed;
}

static enum err queue_reclaim_run(struct verb *v)
{
    struct verb_node_list nodes;
    struct host_relays all = {.n = 0};
    uint64_t dead[QUEUE_DEAD_RELAYS_MAX];
    Pb__ReadQueueRelays req = PB__READ_QUEUE_RELAYS__INIT;
    req.host = (char *)(uintptr_t)verb_text(v, "host");
    TRY(verb_node_list(v, &nodes));
    for (size_t i = 0; i < nodes.n; i++) {
        if (!nodes.at[i].down) {
            TRY(node_report(v, nodes.at[i].id, relays_add(v, nodes.at[i].id, req, &all)));
        }
    }
    if (all.n == 0) {
        return host_unknown(v);
    }
    req.dead = dead;
    for (size_t i = 0; i < all.n; i++) {
        if (!all.heard[i]) {
            dead[req.n_dead++] = all.ids[i];
        }
    }
    if (req.n_dead == 0) {
        return verb_fail(
            v, ERR_LOCKED, "host",
            CODED("reclaim.all_connected",
                  "the host's relays are still in contact with the cluster, so the mail that they are sending was not "
                  "reassigned to other relays; if they have only just failed, repeat this command in 30 seconds"));
    }
    TRY(nodes_tell(v, &nodes, req));
    VERB_FIELDS(v, {"dead", .number = req.n_dead}, {"heard", .number = all.n - req.n_dead});
    verb_say(v, "the mail of the host's silent relays goes to other relays in two seconds");
    if (all.n > req.n_dead) {
        verb_warn(
            v,
            CODED("reclaim.some_connected",
                  "some of the host's relays are still in contact with the cluster, so the mail that they are sending "
                  "was "
                  "not reassigned to other relays; if they have only just failed, repeat this command in 30 seconds"));
    }
    return OK;
}

VERB(queue_reclaim) = {
    .name = "queue reclaim",
    .group = GROUP_SENDING,
    .help = "reassign the mail of a relay that you know has failed to other relays, without waiting for relay.lease; "
            "if the relay is only disconnected, mail can be delivered twice",
    .params = queue_reclaim_params,
    .fields = queue_reclaim_fields,
    .run = queue_reclaim_run,
    .route = "POST /v1/queue/reclaim",
    .role = ROLE_PROVIDER,
    .traits = VERB_LONG,
};
