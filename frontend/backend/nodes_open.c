/* Opens the map at its seeds, and closes it. */
#include <string.h>

#include "frontend/backend/nodes_internal.h"
#include "proto/base/mem.h"

#define URL_BYTES_MAX 512

static bool seed_known(const struct nodes *m, const char *url)
{
    for (unsigned i = 0; i < nodes_used(m); i++) {
        if (strcmp(m->nodes[i].rpc, url) == 0) {
            return true;
        }
    }
    return false;
}

static enum err seed_open(struct nodes *m, const char *text, size_t n, struct buf *why)
{
    char url[URL_BYTES_MAX];
    struct node *node;
    if (n >= sizeof(url)) {
        return ERR_LIMIT;
    }
    memcpy(url, text, n);
    url[n] = '\0';
    if (seed_known(m, url)) {
        return OK;
    }
    return node_open(m, url, &node, why);
}

static enum err seeds_open(struct nodes *m, struct buf *why)
{
    const char *between = nodes_seed_separators(m);
    const char *p = m->cfg.seeds;
    for (p += strspn(p, between); *p != '\0'; p += strspn(p, between)) {
        size_t n = strcspn(p, between);
        TRY(seed_open(m, p, n, why));
        p += n;
    }
    m->n_seeds = nodes_used(m);
    if (m->n_seeds == 0) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err nodes_init(struct nodes *m, struct buf *why)
{
    m->events_url = mem_strdup(m->cfg.of_gateway ? "" : m->cfg.events_url);
    m->seeds = mem_strdup(m->cfg.seeds);
    m->routes = mem_sparse(SHARDS_MAX + 1, sizeof(*m->routes));
    if (m->events_url == NULL || m->seeds == NULL || m->routes == NULL) {
        return ERR_NOMEM;
    }
    TRY(seeds_open(m, why));
    TRY(node_subscribe(&m->nodes[0], m->events_url, why));
    return nodes_refresh_start(m);
}

enum err nodes_open(const struct nodes_config *cfg, struct nodes **out, struct buf *why)
{
    struct nodes *m = mem_zalloc(sizeof(*m));
    TRY_ALLOC(m);
    m->cfg = *cfg;
    m->poked = true;
    enum err e = nodes_init(m, why);
    if (e != OK) {
        nodes_close(m);
        return e;
    }
    *out = m;
    return OK;
}

void nodes_close(struct nodes *m)
{
    job_stop(&m->job);
    for (unsigned i = 0; i < m->n_slots; i++) {
        if (node_state(&m->nodes[i]) != NODE_FREE) {
            node_close(&m->nodes[i]);
        }
    }
    tables_fetch_fini(&m->fetch);
    tables_fini(&m->tables);
    mem_sparse_free(m->routes);
    mem_free(m->events_url);
    mem_free(m->seeds);
    mem_free(m);
}
