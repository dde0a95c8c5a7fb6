#include "deploy/config/node_keys.h"
#include "deploy/program/join/cluster_wait.h"
#include "deploy/program/roles/config_check.h"
#include "deploy/program/roles/role_frontend.h"
#include "deploy/program/roles/role_storage.h"
#include "deploy/program/roles/roles.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/base/version.h"

static enum err all_start(const struct config *c, struct storage *storage, struct frontend **out_front, struct buf *why)
{
    if (cluster_must_wait(c) || (cluster_starts_by_itself(c) && cluster_is_new(c))) {
        return EXPLAIN(why, ERR_INVAL,
                       "cluster.start = %s is meant for `pillarbox storage`; `pillarbox all` can use this value only "
                       "if the data directory already belongs to a cluster",
                       c->cluster_start);
    }
    TRY(storage_tls(c, storage, why));
    TRY(storage_start(c, true, storage, why));
    return frontend_start(c, INPROC_RPC_URL, INPROC_PUB_URL, storage->peer_tls, storage->node, out_front, why);
}

int role_all(struct service *s)
{
    const struct config *c = s->config;
    struct storage storage = {.node = NULL};
    struct frontend *front = NULL;
    SCOPED_BUF(why, 4096);
    enum err e = all_start(c, &storage, &front, &why);
    if (e != OK) {
        storage_stop(&storage);
        if (e == ERR_SHUTDOWN) {
            return 0;
        }
        service_failed(c, PORTS_STORAGE | PORTS_FRONTEND, &why, e);
        log_error("all.start", "the server could not start", LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
        return 1;
    }
    log_info("all.ready", "the storage node and the frontends are ready", LOG_STR("data_dir", c->data_dir),
             LOG_STR("version", PB_VERSION));
    s->data_dir = c->data_dir;
    s->user = front;
    s->ready = frontend_ready;
    s->certificates_reload = frontend_reload;
    s->config_check = config_check_frontend;
    service_run(s);
    log_info("all.stop", "draining");
    frontend_stop(front);
    storage_stop(&storage);
    log_info("all.stopped", "stopped");
    return 0;
}
