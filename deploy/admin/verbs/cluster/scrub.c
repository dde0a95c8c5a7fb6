#include "deploy/admin/verbs/cluster/scrub.h"

#include <inttypes.h>

#include "deploy/admin/verbs/context/wording.h"
#include "proto/base/hex.h"

enum err verb_scrub_nodes(struct verb *v, struct verb_node_list *out)
{
    const uint64_t only = verb_number(v, "node");
    TRY(verb_report(v, verb_node_list(v, out), NULL));
    if (only == 0) {
        return OK;
    }
    for (size_t i = 0; i < out->n; i++) {
        if (out->at[i].id == only) {
            out->at[0] = out->at[i];
            out->n = 1;
            return OK;
        }
    }
    return verb_fail(v, ERR_NOTFOUND, "node",
                     CODED("scrub.no_member node",
                           "node %" PRIu64 " is not a member of the cluster (see `pillarbox ctl node list`)"),
                     only);
}

static const struct verb_cell node_cells[] = {
    {"node", CELL_NUMBER, "ID of the node.", .before = "node "},
    {"state", CELL_TEXT,
     "State of the node's scrub (the background check of stored data): `running`, `idle` or `unknown`."},
    {"read_bytes", CELL_BYTES, "Amount of data read by the running scrub pass, or by the last pass if none is running.",
     .before = "\tread=", .title = "read"},
    {"used_bytes", CELL_BYTES,
     "Space in use in the node's store. A scrub pass reads somewhat less data than this amount.",
     .before = "\tstore=", .title = "store"},
    {"last", CELL_TIME_MS, "Time at which the last scrub pass finished.", .before = "\tlast="},
    {"next", CELL_TIME_MS, "Time at which the next scrub pass is due.", .before = "\tnext="},
    {"found", CELL_NUMBER, "Number of damaged items found since the node started, by the scrub or by any other read.",
     .before = "\tfound="},
    {"repaired", CELL_NUMBER,
     "Number of damaged database rows and message bodies that were repaired since the node started.",
     .before = "\trepaired="},
    {"rebuilt", CELL_NUMBER, "Number of replicas rebuilt from another node's copy since the node started.",
     .before = "\trebuilt="},
    {"unrepaired", CELL_NUMBER,
     "Number of damaged database rows and message bodies for which no good copy is available.",
     .before = "\tunrepaired="},
    {"checksums", CELL_BOOL, "Whether all database rows in the node's store have checksums.", .before = "\tchecksums="},
    {NULL},
};

static const struct verb_cell replica_cells[] = {
    {"node", CELL_NUMBER, "ID of the node that holds the replica.", .before = "replica\tnode="},
    {"shard", CELL_NUMBER, "Shard number. Shard 0 is the directory shard, which stores domains, aliases and settings.",
     .before = "\tshard="},
    {"health", CELL_TEXT,
     "Health of the replica: `repairing`, `rebuilding`, `damaged` or `disputed` (the shard's replicas differ, and no "
     "majority agrees)."},
    {NULL},
};

static const struct verb_cell damage_cells[] = {
    {"node", CELL_NUMBER, "ID of the node that holds the damaged data.", .before = "damage\tnode="},
    {"shard", CELL_NUMBER, "Number of the shard that contains the damaged data.", .before = "\tshard="},
    {"state", CELL_TEXT,
     "State of the damaged data: `repairing`, `waiting` (for a node that may have a good copy) or `lost`."},
    {"place", CELL_TEXT,
     "Location of the damage. For a message body, this is the index of the Raft log entry and the body's position in "
     "that entry. For a database row, it is the row's key."},
    {"concerns", CELL_TEXT, "The account, folder and message that the damaged data belongs to, as text.",
     .optional = true},
    {"user", CELL_TEXT, "Address of the user who owns the damaged data.", .optional = true, .only = FORM_JSON},
    {"folder", CELL_TEXT, "Folder that contains the damaged data.", .optional = true, .only = FORM_JSON},
    {"uid", CELL_NUMBER, "UID of the damaged message in its folder.", .optional = true, .only = FORM_JSON},
    {NULL},
};

const struct verb_cell verb_scrub_cells[] = {
    {"nodes", CELL_LIST, "Scrub status of each node.", .cells = node_cells},
    {"replicas", CELL_LIST,
     "Replicas that are damaged, are being repaired, or are disputed (they differ, and no majority agrees).",
     .cells = replica_cells},
    {"damage", CELL_LIST, "Damage that has not been repaired, with one row for each affected item.",
     .cells = damage_cells},
    {NULL},
};

/* r NULL: the node has not answered. */
static void node_row(struct verb *v, uint64_t node, const Pb__ReadScrubResult *r)
{
    static const Pb__ReadScrubResult unknown = PB__READ_SCRUB_RESULT__INIT;
    static const Pb__ScrubPass no_pass = PB__SCRUB_PASS__INIT;
    const bool none = r == NULL;
    const char *state = "idle";
    if (none) {
        r = &unknown;
        state = "unknown";
    }
    const Pb__ScrubPass *last = r->last != NULL ? r->last : &no_pass;
    uint64_t read_bytes = last->bytes;
    if (r->pass != NULL) {
        state = "running";
        read_bytes = r->pass->bytes;
    }
    VERB_ROW(v, {"node", .number = node}, {"state", .text = state}, {"read_bytes", .number = read_bytes, .none = none},
             {"used_bytes", .number = r->used_bytes, .none = none}, {"last", .number = last->ended_ms},
             {"next", .number = r->next_ms, .none = r->pass != NULL}, {"found", .number = r->found, .none = none},
             {"repaired", .number = r->repaired, .none = none}, {"rebuilt", .number = r->rebuilt, .none = none},
             {"unrepaired", .number = r->unrepaired, .none = none}, {"checksums", .flag = r->checksums, .none = none});
}

static const char *place_text(struct verb *v, const Pb__Damage *d)
{
    if (d->is_body) {
        return arena_printf(&v->arena, "body %" PRIu64 ".%u", d->index, d->ordinal);
    }
    char *hex = arena_calloc(&v->arena, 2 * d->key.len + 1, 1);
    if (hex == NULL || d->key.len == 0) {
        return "the store";
    }
    hex_encode(slice_make(d->key.data, d->key.len), hex);
    return arena_printf(&v->arena, "row %s", hex);
}

/* name NULL: it has none. */
static void damage_row(struct verb *v, uint64_t node, const Pb__Damage *d, const Pb__DamageName *name)
{
    static const char *const states[] = {[PB__DAMAGE__STATE__REPAIRING] = "repairing",
                                         [PB__DAMAGE__STATE__WAITING] = "waiting",
                                         [PB__DAMAGE__STATE__LOST] = "lost"};
    static const Pb__DamageName no_name = PB__DAMAGE_NAME__INIT;
    const char *state = (size_t)d->state < sizeof(states) / sizeof(states[0]) ? states[d->state] : "unknown";
    const char *concerns = NULL;
    if (name == NULL) {
        name = &no_name;
    } else {
        concerns = verb_damage_text(&v->arena, name);
    }
    VERB_ROW(v, {"node", .number = node}, {"shard", .number = d->shard, .none = !d->has_shard},
             {"state", .text = state}, {"place", .text = place_text(v, d)}, {"concerns", .text = concerns},
             {"user", .text = name->name}, {"folder", .text = name->folder},
             {"uid", .number = name->uid, .none = name->uid == 0});
}

static enum err damage_rows(struct verb *v, uint64_t node)
{
    Pb__Damage **damage;
    Pb__DamageName **names = NULL;
    size_t n;
    size_t n_names;
    TRY(verb_damage_list(v, node, &damage, &n));
    enum err e = verb_damage_names(v, damage, n, &names, &n_names);
    if (e != OK) {
        verb_warn(
            v,
            CODED("scrub.users_unlisted node error",
                  "node %" PRIu64
                  " has damaged data, and the lookup of the affected users failed, so some of them are not listed: %p"),
            node, NESTED_ERR(e));
    }
    for (size_t i = 0; i < n; i++) {
        bool named = false;
        for (size_t k = 0; k < n_names; k++) {
            if (names[k]->damage == i) {
                damage_row(v, node, damage[i], names[k]);
                named = true;
            }
        }
        if (!named) {
            damage_row(v, node, damage[i], NULL);
        }
    }
    return OK;
}

static enum err status_read(struct verb *v, const struct verb_node *node, Pb__ReadScrubResult **out)
{
    const Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    if (node->down) {
        return ERR_UNAVAILABLE;
    }
    return verb_scrub(v, node->id, &req, out);
}

static void slow_scrub_warn(struct verb *v, const Pb__ReadScrubResult *r)
{
    char rate[VERB_SIZE_TEXT_BYTES];
    if (r != NULL && r->needed_rate != 0) {
        verb_warn(
            v,
            CODED("scrub.slow node rate needed_mib",
                  "node %" PRIu64
                  " cannot finish its scrub (the check for damaged data) within storage.scrub_interval, because the "
                  "scrub reads only %s per second; set storage.scrub_rate to %" PRIu64
                  " MiB, or increase storage.scrub_interval"),
            r->node, verb_size_text(r->rate, rate), (r->needed_rate >> 20) + 1);
    }
}

/* Keeps the replies that tell of damage. Returns the last failure. */
static enum err nodes_list(struct verb *v, const struct verb_node_list *nodes, struct verb_unsound *out)
{
    enum err failed = OK;
    verb_list(v, "nodes");
    for (size_t i = 0; i < nodes->n; i++) {
        const struct verb_node *node = &nodes->at[i];
        Pb__ReadScrubResult *r = NULL;
        const enum err e = status_read(v, node, &r);
        node_row(v, node->id, r);
        slow_scrub_warn(v, r);
        if (e != OK) {
            failed = verb_scrub_report(v, node->id, e);
        } else if (r->n_unsound > 0 || r->n_damage > 0) {
            out->nodes[out->n++] = r;
        }
    }
    return failed;
}

static void replicas_list(struct verb *v, const struct verb_unsound *u)
{
    verb_list(v, "replicas");
    for (size_t i = 0; i < u->n; i++) {
        const Pb__ReadScrubResult *r = u->nodes[i];
        for (size_t k = 0; k < r->n_unsound; k++) {
            VERB_ROW(v, {"node", .number = r->node}, {"shard", .number = r->unsound[k]->shard},
                     {"health", .text = verb_health_name(r->unsound[k]->health)});
        }
    }
}

enum err verb_scrub_status(struct verb *v, const struct verb_node_list *nodes)
{
    struct verb_unsound unsound = {.nodes = arena_calloc(&v->arena, nodes->n, sizeof(Pb__ReadScrubResult *))};
    TRY_ALLOC(unsound.nodes);
    const enum err failed = nodes_list(v, nodes, &unsound);
    replicas_list(v, &unsound);
    verb_list(v, "damage");
    for (size_t i = 0; i < unsound.n; i++) {
        const uint64_t node = unsound.nodes[i]->node;
        (void)verb_scrub_report(v, node, damage_rows(v, node));
    }
    verb_end(v);
    if (unsound.n > 0) {
        return verb_end_unhealthy(v, ERR_HERE(ERR_CORRUPT));
    }
    return failed;
}
