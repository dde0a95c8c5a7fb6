/* Opens and closes the links of a node. */
#include <errno.h>

#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/rpc/links/links_internal.h"

#define SILENCE_MS_DEFAULT 5000

static enum err config_copy(struct rpc_links *l, const struct rpc_links_config *cfg)
{
    const char *address = cfg->address == NULL ? "" : cfg->address;
    l->cfg = *cfg;
    if (cfg->silence_ms == 0) {
        l->cfg.silence_ms = SILENCE_MS_DEFAULT;
    }
    l->cfg.listen_url = mem_strdup(cfg->listen_url);
    l->cfg.address = mem_strdup(address);
    if (l->cfg.listen_url == NULL || l->cfg.address == NULL) {
        return ERR_NOMEM;
    }
    if (address[0] == '\0' || links_address_ok(address)) {
        return OK;
    }
    return ERR_INVAL;
}

static enum err links_start(struct rpc_links *l, const struct rpc_links_config *cfg, struct buf *why)
{
    enum err e = config_copy(l, cfg);
    if (e == ERR_INVAL) {
        return rpc_socket_error(EINVAL, "announce", cfg->address, why);
    }
    if (e != OK) {
        return e;
    }
    const struct rpc_dialer_config dc = {.tls = cfg->tls,
                                         .from = l->cfg.listen_url,
                                         .queued_bytes_max = LINKS_WINDOW_BYTES,
                                         .silence_ms = l->cfg.silence_ms,
                                         .idle_ms = cfg->idle_ms};
    TRY(rpc_dialer_open(&dc, &l->dialer));
    int error = links_in_start(l);
    if (error != 0) {
        return rpc_socket_error(error, "listen", cfg->listen_url, why);
    }
    return OK;
}

enum err rpc_links_open(const struct rpc_links_config *cfg, struct rpc_links **out, struct buf *why)
{
    ASSERT(cfg->on_frame != NULL && cfg->self.v != 0);
    struct rpc_links *l = mem_zalloc(sizeof(*l));
    TRY_ALLOC(l);
    (void)pthread_mutex_init(&l->mutex, NULL);
    l->listen_fd = -1;
    l->poller = (struct rpc_poller){-1, -1};
    l->epoch = (cfg->started_ms != 0 ? cfg->started_ms : clock_wall_ms(clock_system())) << LINKS_EPOCH_SHIFT;
    list_init(&l->accepted);
    enum err e = links_start(l, cfg, why);
    if (e != OK) {
        rpc_links_close(l);
        return e;
    }
    *out = l;
    return OK;
}

void rpc_links_stop(struct rpc_links *l)
{
    if (l->stopped) {
        return;
    }
    (void)pthread_mutex_lock(&l->mutex);
    __atomic_store_n(&l->stopping, true, __ATOMIC_RELEASE);
    (void)pthread_mutex_unlock(&l->mutex);
    links_in_stop(l); /* adds no node any more */
    for (uint32_t i = 0; i < l->n_nodes; i++) {
        links_node_stop(l->nodes[i]);
    }
    rpc_dialer_close(l->dialer);
    l->stopped = true;
}

void rpc_links_close(struct rpc_links *l)
{
    if (l == NULL) {
        return;
    }
    rpc_links_stop(l);
    for (uint32_t i = 0; i < l->n_nodes; i++) {
        links_node_free(l->nodes[i]);
    }
    (void)pthread_mutex_destroy(&l->mutex);
    mem_free((void *)(uintptr_t)l->cfg.listen_url); /* our copies */
    mem_free((void *)(uintptr_t)l->cfg.address);
    mem_free(l);
}
