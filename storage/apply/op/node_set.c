/* OpNodeSet: makes, replaces, changes or removes a row of the node table. The founder makes row 1 by itself. ERR_INVAL,
 * ERR_LIMIT (address too long, too many nodes), ERR_NOTFOUND (no live row to change, remove or replace), ERR_EXISTS
 * (another live row has the peer address), ERR_PERM (the last live row can be neither removed nor drained, as no other
 * node could take over its shards). */
#include "storage/apply/context/op.h"
#include "storage/directory/nodes.h"

#define FOUNDER 1
#define FIELD_ZONE 7 /* and the flags */
#define FIELD_LOCATION 10

static char none[] = "";

struct node_set_plan {
    struct dir_nodes table;
    Pb__NodeRow *row; /* as it will be */
    Pb__NodeRow *replaced;
    bool changed;
};

static enum err check_addresses(const Pb__OpNodeSet *req)
{
    TRY(dir_node_address_check(req->peer));
    TRY(dir_node_address_check(req->rpc));
    TRY(dir_node_address_check(req->events));
    return dir_node_address_check(req->zone); /* printable without spaces, too */
}

/* A new row, live. */
static enum err node_set_make(struct op_context *ox, const Pb__OpNodeSet *req, uint64_t id, struct node_set_plan *p)
{
    if (req->peer[0] == '\0') {
        return ERR_INVAL;
    }
    if (dir_nodes_live(&p->table) - (p->replaced != NULL) >= dir_nodes_live_max(ox->head.level)) {
        return ERR_LIMIT;
    }
    p->row = arena_zalloc(ox->arena, sizeof(*p->row));
    TRY_ALLOC(p->row);
    pb__node_row__init(p->row);
    p->row->node = id;
    p->row->peer = req->peer;
    p->row->rpc = req->rpc;
    p->row->events = req->events;
    p->row->zone = req->zone;
    p->changed = true;
    return OK;
}

static enum err plan_new(struct op_context *ox, const Pb__OpNodeSet *req, struct node_set_plan *p)
{
    Pb__NodeRow *taken = dir_nodes_find_peer(&p->table, req->peer);
    if (req->remove) {
        return ERR_INVAL;
    }
    if (req->replace != (taken != NULL)) {
        if (req->replace) {
            return ERR_NOTFOUND;
        }
        return ERR_EXISTS;
    }
    p->replaced = taken;
    return node_set_make(ox, req, dir_nodes_next_id(&p->table).v, p);
}

static enum err plan_founder(struct op_context *ox, const Pb__OpNodeSet *req, struct node_set_plan *p)
{
    if (req->remove || req->replace) {
        return ERR_NOTFOUND;
    }
    if (dir_nodes_find_peer(&p->table, req->peer) != NULL) {
        return ERR_EXISTS;
    }
    TRY(node_set_make(ox, req, FOUNDER, p));
    p->row->claim = pb_bytes(slice_str(DIR_NODE_CLAIM_FOUNDER));
    return OK;
}

static void node_set_mark(Pb__NodeMark how, protobuf_c_boolean *field, struct node_set_plan *p)
{
    bool on = how == PB__NODE_MARK__MARK_KEEP ? *field : how == PB__NODE_MARK__MARK_ON;
    p->changed |= on != *field;
    *field = on;
}

static enum err drain_set(const Pb__OpNodeSet *req, struct node_set_plan *p)
{
    bool was = p->row->draining;
    if (req->drain == PB__NODE_MARK__MARK_ON && !was && !dir_nodes_has_other(&p->table, p->row)) {
        return ERR_PERM;
    }
    node_set_mark(req->drain, &p->row->draining, p);
    return OK;
}

static enum err location_set(struct op_context *ox, const Pb__NodeLocation *to, struct node_set_plan *p)
{
    const Pb__NodeLocation *was = p->row->location;
    TRY(dir_node_address_check(to->zone));
    TRY(dir_node_address_check(to->host));
    if (was != NULL && strcmp(was->zone, to->zone) == 0 && strcmp(was->host, to->host) == 0) {
        return OK;
    }
    Pb__NodeLocation *copy = arena_zalloc(ox->arena, sizeof(*copy)); /* without fields that we do not know */
    TRY_ALLOC(copy);
    pb__node_location__init(copy);
    copy->zone = to->zone;
    copy->host = to->host;
    p->row->location = copy;
    p->changed = true;
    return OK;
}

static enum err plan_location(struct op_context *ox, const Pb__OpNodeSet *req, struct node_set_plan *p)
{
    if (ox->head.level < LEVEL_LOCATION) {
        return OK;
    }
    if (req->zone_unset && p->row->zone[0] != '\0') {
        p->row->zone = none;
        p->changed = true;
    }
    if (req->location == NULL) {
        return OK;
    }
    return location_set(ox, req->location, p);
}

static enum err plan_change(const Pb__OpNodeSet *req, struct node_set_plan *p)
{
    const Pb__NodeRow *other = dir_nodes_find_peer(&p->table, req->peer);
    if (p->row->removed) {
        return ERR_NOTFOUND;
    }
    if (req->replace) {
        return ERR_INVAL;
    }
    if (req->remove) {
        p->changed = true;
        if (p->row->claim.len > 0 && !dir_nodes_has_other(&p->table, p->row)) {
            return ERR_PERM;
        }
        return OK;
    }
    if (other != NULL && other != p->row) {
        return ERR_EXISTS;
    }
    p->changed |= dir_node_address_set(&p->row->peer, req->peer);
    p->changed |= dir_node_address_set(&p->row->rpc, req->rpc);
    p->changed |= dir_node_address_set(&p->row->events, req->events);
    p->changed |= dir_node_address_set(&p->row->zone, req->zone);
    node_set_mark(req->away, &p->row->away, p);
    return drain_set(req, p);
}

static enum err node_set_plan(struct op_context *ox, const Pb__OpNodeSet *req, struct node_set_plan *p)
{
    TRY(check_addresses(req));
    TRY(dir_nodes_get(&ox->store, ox->arena, &p->table));
    if (req->node == 0) {
        return plan_new(ox, req, p);
    }
    p->row = dir_nodes_find(&p->table, (struct node_id){req->node});
    if (p->row == NULL) {
        if (req->node != FOUNDER) {
            return ERR_NOTFOUND;
        }
        return plan_founder(ox, req, p);
    }
    return plan_change(req, p);
}

static enum err node_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    struct node_set_plan *p = plan;
    TRY(node_set_plan(ox, request, p));
    return plan_location(ox, request, p);
}

/* A removed row keeps its id and its peer address. */
static enum err remove_row(struct op_context *ox, Pb__NodeRow *row)
{
    row->removed = true;
    row->rpc = none;
    row->events = none;
    row->claim = pb_bytes(slice_make(NULL, 0));
    row->zone = none;
    row->location = NULL;
    row->draining = false;
    row->away = false;
    return dir_node_put(&ox->store, row);
}

static enum err put_new(struct op_context *ox, struct node_set_plan *p)
{
    const Pb__NodeRow *surplus = dir_nodes_surplus(&p->table, ox->head.level);
    if (surplus != NULL) {
        TRY(dir_node_del(&ox->store, (struct node_id){surplus->node}));
    }
    if (p->replaced != NULL) {
        TRY(remove_row(ox, p->replaced));
    }
    return dir_node_put(&ox->store, p->row);
}

static enum err node_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpNodeSet *req = request;
    struct node_set_plan *p = plan;
    Pb__OpNodeSetResult answer = PB__OP_NODE_SET_RESULT__INIT;
    ox->changed = p->changed;
    if (p->changed && req->remove) {
        TRY(remove_row(ox, p->row));
    } else if (p->changed) {
        TRY(put_new(ox, p));
    }
    answer.node = p->row->node;
    return pb_pack(&answer.base, result);
}

static uint8_t node_set_level(struct slice request)
{
    const uint32_t highest = op_highest_field(request);
    if (highest >= FIELD_LOCATION) {
        return LEVEL_LOCATION;
    }
    return highest >= FIELD_ZONE ? LEVEL_CLUSTER : LEVEL_FIRST;
}

STORAGE_OP(node_set) = {
    .method = METHOD_NODE_SET,
    .level_of = node_set_level,
    .plan_bytes = sizeof(struct node_set_plan),
    .prepare = node_set_prepare,
    .commit = node_set_commit,
};
