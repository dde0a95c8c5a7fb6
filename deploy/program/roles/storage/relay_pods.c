#include "deploy/program/roles/storage/relay_pods.h"

#include <string.h>

#include "deploy/config/connections/kubernetes.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

#define POD_BYTES_MAX (2 * 1024 * 1024) /* more than Kubernetes stores of an object */
#define WHY_BYTES_MAX 1024

static enum err pod_ask(const struct config *c, const struct kubernetes_object *pod, const char *uid,
                        const bool *stopped, const char **out_end, struct buf *why)
{
    SCOPED_BUF(body, POD_BYTES_MAX);
    const enum err e = kubernetes_get(c, pod, stopped, &body, why);
    if (e == OK) {
        return kubernetes_pod_parse(buf_slice(&body), uid, out_end, why);
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    *out_end = "the pod is deleted";
    return OK;
}

static bool pod_is_dead(const void *ctx, const char *pod_namespace, const char *name, const char *uid,
                        const bool *stopped)
{
    const struct kubernetes_object pod = {.kind = "Pod",
                                          .api = "/api/v1",
                                          .resource = "pods",
                                          .subresource = "",
                                          .name = name,
                                          .named_by = "relay.pod_name",
                                          .namespaced = true,
                                          .in_namespace = pod_namespace};
    const char *end = NULL;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (pod_ask(ctx, &pod, uid, stopped, &end, &why) != OK && !__atomic_load_n(stopped, __ATOMIC_ACQUIRE)) {
        log_warn("queue.pod_unknown",
                 "a relay has stopped responding, and its pod's state cannot be read from Kubernetes",
                 LOG_STR("pod", name), LOG_SLICE("why", buf_slice(&why)));
    }
    if (end != NULL) {
        log_info("queue.pod_dead", "the pod of an unresponsive relay is dead; its mail is reassigned to other relays",
                 LOG_STR("pod", name), LOG_STR("why", end));
    }
    return end != NULL;
}

struct node_pods relay_pods_of(const struct config *c)
{
    return (struct node_pods){.ctx = c, .is_dead = c->cluster_watch_pods ? pod_is_dead : NULL};
}
