#include "deploy/program/roles/storage/zone_watch.h"

#include <stdio.h>
#include <string.h>

#include "deploy/config/connections/kubernetes.h"
#include "proto/base/explain.h"
#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/directory/nodes.h"
#include "storage/node/node.h"

#define RETRY_MS 5000                    /* until the Node has been read once */
#define NODE_BYTES_MAX (4 * 1024 * 1024) /* it lists the machine's images. etcd takes objects of 1.5 MiB */
#define TEXT_BYTES_MAX 4096

METRIC_GAUGE(metric_read, "pillarbox_kubernetes_node_read",
             "1 if the last attempt to read the zone from this machine's Kubernetes Node object succeeded.");

struct zone_watch {
    const struct config *cfg;
    struct node *node;
    struct job job;
    /* The thread's own: */
    bool known;      /* the Node has been read */
    enum err failed; /* the last attempt */
    char zone[DIR_NODE_ADDRESS_BYTES_MAX + 1];
};

static enum err zone_read(struct zone_watch *w, char out[DIR_NODE_ADDRESS_BYTES_MAX + 1], struct buf *why)
{
    const struct kubernetes_object node = {.kind = "Node",
                                           .api = "/api/v1",
                                           .resource = "nodes",
                                           .subresource = "",
                                           .name = w->cfg->cluster_host,
                                           .named_by = "cluster.host"};
    SCOPED_BUF(body, NODE_BYTES_MAX);
    TRY(kubernetes_get(w->cfg, &node, &w->job.stopping, &body, why));
    TRY(kubernetes_node_parse(buf_slice(&body), out, DIR_NODE_ADDRESS_BYTES_MAX + 1, why));
    if (dir_node_address_check(out) != OK) {
        return EXPLAIN(why, ERR_INVAL,
                       "the Kubernetes Node's label " KUBERNETES_ZONE_LABEL " is not a valid zone name");
    }
    return OK;
}

static void zone_take(struct zone_watch *w, const char *zone)
{
    if (!w->known || w->failed != OK || strcmp(w->zone, zone) != 0) {
        log_info("kubernetes.zone", "this machine's zone was read from its Kubernetes Node object",
                 LOG_STR("host", w->cfg->cluster_host), LOG_STR("zone", zone));
    }
    w->known = true;
    snprintf(w->zone, sizeof(w->zone), "%s", zone);
}

/* Returns how long to wait. */
static uint64_t zone_look(struct zone_watch *w)
{
    char zone[DIR_NODE_ADDRESS_BYTES_MAX + 1] = "";
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    const enum err e = zone_read(w, zone, &why);
    if (e == OK) {
        zone_take(w, zone);
    } else if (e != w->failed && !job_stopping(&w->job)) {
        log_warn("kubernetes.node_unread",
                 "cannot read this machine's Kubernetes Node object; the storage node's zone is unchanged",
                 LOG_STR("host", w->cfg->cluster_host), LOG_SLICE("why", buf_slice(&why)));
    }
    w->failed = e;
    node_set_zone(w->node, e == OK ? zone : NULL);
    metric_set(&metric_read, e == OK);
    return u64_min(w->cfg->cluster_zone_interval_ms, w->known ? UINT64_MAX : RETRY_MS);
}

static void zone_watch_run(void *arg)
{
    struct zone_watch *w = arg;
    while (job_sleep(&w->job, zone_look(w)) == OK) {
    }
}

bool zone_watch_is_wanted(const struct config *c)
{
    return c->cluster_zone_from_node && c->cluster_zone[0] == '\0';
}

enum err zone_watch_start(const struct config *c, struct node *n, struct zone_watch **out)
{
    if (!zone_watch_is_wanted(c)) {
        *out = NULL;
        return OK;
    }
    struct zone_watch *w = mem_zalloc(sizeof(*w));
    TRY_ALLOC(w);
    w->cfg = c;
    w->node = n;
    if (job_start(&w->job, "pb-zone-watch", zone_watch_run, w) != OK) {
        mem_free(w);
        return ERR_NOMEM;
    }
    *out = w;
    return OK;
}

void zone_watch_stop(struct zone_watch *w)
{
    if (w == NULL) {
        return;
    }
    job_stop(&w->job);
    mem_free(w);
}
