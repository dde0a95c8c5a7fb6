#include "storage/directory/nodes.h"

#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/mailbox/pb.h"

static void node_key(struct key *k, const struct store *s, struct node_id id)
{
    dir_key(k, s, DIRECTORY_NODES);
    key_u64(k, id.v);
}

static enum err row_unpack(struct slice rest, struct slice value, struct arena *a, Pb__NodeRow **out)
{
    ProtobufCMessage *m;
    if (rest.n != 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(pb_unpack_stored(&pb__node_row__descriptor, value, a, &m));
    *out = (Pb__NodeRow *)(void *)m;
    if ((*out)->node == 0 || (*out)->node != get_be64(rest.p)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static enum err nodes_load(struct scan *sc, struct arena *a, struct dir_nodes *out)
{
    struct slice rest;
    struct slice value;
    enum err e;
    out->n = 0;
    while ((e = scan_next(sc, &rest, &value)) == OK) {
        if (out->n == DIR_NODES_ROWS_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(row_unpack(rest, value, a, &out->rows[out->n]));
        out->n++;
    }
    return store_optional(e);
}

enum err dir_nodes_get(const struct store *s, struct arena *a, struct dir_nodes *out)
{
    struct key k;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&k, s, DIRECTORY_NODES);
    TRY(scan_open(&sc, s, &k));
    return nodes_load(&sc, a, out);
}

enum err dir_node_put(const struct store *s, const Pb__NodeRow *row)
{
    struct key k;
    uint8_t *p;
    node_key(&k, s, (struct node_id){row->node});
    TRY(kv_reserve(s->t, key_slice(&k), pb__node_row__get_packed_size(row), &p));
    pb__node_row__pack(row, p);
    return OK;
}

enum err dir_node_del(const struct store *s, struct node_id id)
{
    struct key k;
    node_key(&k, s, id);
    return store_del_must(s, &k);
}

/* --- in the table --- */

Pb__NodeRow *dir_nodes_find(const struct dir_nodes *t, struct node_id id)
{
    for (size_t i = 0; i < t->n; i++) {
        if (t->rows[i]->node == id.v) {
            return t->rows[i];
        }
    }
    return NULL;
}

Pb__NodeRow *dir_nodes_find_peer(const struct dir_nodes *t, const char *peer)
{
    for (size_t i = 0; i < t->n; i++) {
        if (!t->rows[i]->removed && strcmp(t->rows[i]->peer, peer) == 0) {
            return t->rows[i];
        }
    }
    return NULL;
}

size_t dir_nodes_live(const struct dir_nodes *t)
{
    size_t live = 0;
    for (size_t i = 0; i < t->n; i++) {
        live += !t->rows[i]->removed;
    }
    return live;
}

bool dir_nodes_has_other(const struct dir_nodes *t, const Pb__NodeRow *row)
{
    for (size_t i = 0; i < t->n; i++) {
        const Pb__NodeRow *r = t->rows[i];
        if (r != row && !r->removed && r->claim.len > 0 && !r->draining) {
            return true;
        }
    }
    return false;
}

struct node_id dir_nodes_next_id(const struct dir_nodes *t)
{
    uint64_t last = t->n > 0 ? t->rows[t->n - 1]->node : 1;
    return (struct node_id){last + 1};
}

size_t dir_nodes_live_max(uint32_t level)
{
    return level < LEVEL_MANY_NODES ? DIR_NODES_FEW_MAX : DIR_NODES_LIVE_MAX;
}

Pb__NodeRow *dir_nodes_surplus(const struct dir_nodes *t, uint32_t level)
{
    if (t->n < (level < LEVEL_MANY_NODES ? DIR_NODES_FEW_ROWS_MAX : DIR_NODES_ROWS_MAX)) {
        return NULL;
    }
    for (size_t i = 0; i + 1 < t->n; i++) {
        if (t->rows[i]->removed && t->rows[i]->node != 1) {
            return t->rows[i];
        }
    }
    return NULL;
}

const char *dir_node_zone(const Pb__NodeRow *row)
{
    return row->zone[0] != '\0' || row->location == NULL ? row->zone : row->location->zone;
}

const char *dir_node_host(const Pb__NodeRow *row)
{
    return row->location == NULL ? "" : row->location->host;
}

enum err dir_node_address_check(const char *address)
{
    size_t n = 0;
    for (; address[n] != '\0'; n++) {
        if (n == DIR_NODE_ADDRESS_BYTES_MAX) {
            return ERR_LIMIT;
        }
        if (address[n] <= ' ' || address[n] > '~') {
            return ERR_INVAL;
        }
    }
    return OK;
}

bool dir_node_address_set(char **field, char *address)
{
    if (address[0] == '\0' || strcmp(*field, address) == 0) {
        return false;
    }
    *field = address;
    return true;
}
