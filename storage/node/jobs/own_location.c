#include "storage/node/jobs/own_location.h"

#include <pthread.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/schema/op.pb-c.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define REPORT_MS 1000 /* the thread has more to do than to wait for another node */
#define PENDING_MS 10000
#define ARENA_BYTES ((size_t)16 << 20)

enum zone_state {
    ZONE_AWAITED, /* the first attempt to find it out has not ended */
    ZONE_OF_ROW,  /* all attempts have failed, so the row keeps its zone */
    ZONE_KNOWN,
};

struct location {
    enum zone_state state;
    char zone[DIR_NODE_ADDRESS_BYTES_MAX + 1];
    char host[DIR_NODE_ADDRESS_BYTES_MAX + 1];
};

struct own_location {
    pthread_mutex_t lock;
    struct location now;
};

static bool name_copy(char out[DIR_NODE_ADDRESS_BYTES_MAX + 1], const char *name)
{
    return snprintf(out, DIR_NODE_ADDRESS_BYTES_MAX + 1, "%s", name == NULL ? "" : name) <= DIR_NODE_ADDRESS_BYTES_MAX;
}

enum err own_location_new(const struct node_config *cfg, struct own_location **out)
{
    struct location at = {.state = cfg->zone_follows ? ZONE_AWAITED : ZONE_KNOWN};
    if (!name_copy(at.zone, cfg->zone) || !name_copy(at.host, cfg->host)) {
        return ERR_LIMIT;
    }
    struct own_location *l = mem_zalloc(sizeof(*l));
    TRY_ALLOC(l);
    l->now = at;
    pthread_mutex_init(&l->lock, NULL);
    *out = l;
    return OK;
}

void own_location_free(struct own_location *l)
{
    if (l != NULL) {
        pthread_mutex_destroy(&l->lock);
        mem_free(l);
    }
}

void own_location_set_zone(struct own_location *l, const char *zone)
{
    pthread_mutex_lock(&l->lock);
    if (zone != NULL) {
        (void)name_copy(l->now.zone, zone); /* the caller has checked it */
        l->now.state = ZONE_KNOWN;
    } else if (l->now.state == ZONE_AWAITED) {
        l->now.state = ZONE_OF_ROW;
    }
    pthread_mutex_unlock(&l->lock);
}

static struct location location_get(struct own_location *l)
{
    pthread_mutex_lock(&l->lock);
    const struct location at = l->now;
    pthread_mutex_unlock(&l->lock);
    return at;
}

static bool row_differs(const struct location *at, const struct node_table_row *row)
{
    return row->host != node_table_name_hash(at->host) ||
           (at->state == ZONE_KNOWN && row->reported_zone != node_table_name_hash(at->zone));
}

/* A location is replaced as a whole, so a node that knows only its host repeats the row's zone. */
static enum err row_zone_take(const struct worker *by, struct location *io)
{
    Pb__ReadMapResult map = PB__READ_MAP_RESULT__INIT;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(node_table_unpack(by->cluster->table, &arena, &map));
    for (size_t i = 0; i < map.n_nodes; i++) {
        if (map.nodes[i]->node == by->node->self.v && map.nodes[i]->location != NULL) {
            (void)name_copy(io->zone, map.nodes[i]->location->zone); /* apply has checked it */
        }
    }
    return OK;
}

static enum err location_propose(const struct worker *by, struct location *at)
{
    Pb__OpNodeSet set = PB__OP_NODE_SET__INIT;
    Pb__NodeLocation location = PB__NODE_LOCATION__INIT;
    if (at->state != ZONE_KNOWN) {
        TRY(row_zone_take(by, at));
    }
    location.zone = at->zone;
    location.host = at->host;
    set.node = by->node->self.v;
    set.location = &location;
    struct proposal_spec spec = {.shard = {0}, .method = METHOD_NODE_SET, .remote_ms = REPORT_MS};
    return propose_op_and_wait(by, &spec, &set.base);
}

void own_location_tick(struct own_location *l, const struct worker *by)
{
    struct location at = location_get(l);
    struct node_table_row row;
    if (node_table_level(by->cluster->table) >= LEVEL_LOCATION &&
        node_table_get(by->cluster->table, by->node->self, &row) == OK && !row.removed && row_differs(&at, &row)) {
        enum err e = location_propose(by, &at);
        (void)e; /* it stays due */
    }
}

bool own_location_is_pending(struct own_location *l, const struct worker *by)
{
    const struct location at = location_get(l);
    struct node_table_row row = {.host = 0};
    if (clock_mono_ms(by->node->clock) - by->node->started_ms >= PENDING_MS) {
        return false;
    }
    enum err e = node_table_get(by->cluster->table, by->node->self, &row);
    (void)e; /* a row that has not arrived yet says nothing */
    return at.state == ZONE_AWAITED || row_differs(&at, &row);
}
