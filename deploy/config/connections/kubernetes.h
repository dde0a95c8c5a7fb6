/* What a storage pod asks the API server, and what it knows of its StatefulSet (cluster.statefulset): how many pods it
 * should have, and their addresses. */
#pragma once

#include "deploy/config/config.h"

#define KUBERNETES_TIMEOUT_MS 3000
#define KUBERNETES_ZONE_LABEL "topology.kubernetes.io/zone"

struct kubernetes_object {
    const char *kind;        /* "StatefulSet" */
    const char *api;         /* "/apis/apps/v1" */
    const char *resource;    /* "statefulsets" */
    const char *subresource; /* "/scale", or "" */
    const char *name;
    const char *named_by;     /* where the name is from, for the reason: "cluster.statefulset" */
    bool namespaced;          /* it lies in the pod's namespace, */
    const char *in_namespace; /* or in this one, unless that is NULL or empty */
};

/* Asks the API server for an object, with one GET. The files of the service account are read each time, since the
 * kubelet renews them. It blocks the thread for up to KUBERNETES_TIMEOUT_MS, or until another thread sets *stopped
 * (atomic); do not call it on a fiber.
 *
 * ERR_NOTFOUND: there is no such object. ERR_PERM: the service account may not ask. ERR_INVAL: this is no pod, or the
 * name is none. ERR_UNSUPPORTED: ca.crt is empty or absent, so nothing was sent. ERR_UNAVAILABLE: any other failure,
 * which may pass. The reason is in why. */
MUST_CHECK enum err kubernetes_get(const struct config *c, const struct kubernetes_object *o, const bool *stopped,
                                   struct buf *body, struct buf *why);

struct kubernetes_scale {
    uint32_t replicas; /* the pods that the StatefulSet should have */
    uint32_t existing; /* those that it has, with the pending and the terminating ones; UINT32_MAX: not known */
};

/* The StatefulSet's scale, as kubernetes_get asks. */
MUST_CHECK enum err kubernetes_scale_get(const struct config *c, const bool *stopped, struct kubernetes_scale *out,
                                         struct buf *why);
/* The body of that answer. ERR_UNAVAILABLE: it is no Scale. */
MUST_CHECK enum err kubernetes_scale_parse(struct slice text, struct kubernetes_scale *out, struct buf *why);
/* The zone of a Node, which is empty without the label. ERR_UNAVAILABLE: it is no Node. ERR_INVAL: it does not fit. */
MUST_CHECK enum err kubernetes_node_parse(struct slice text, char *out_zone, size_t out_bytes, struct buf *why);
/* *out_end says how the Pod with this uid has ended, and stays as it is while it may run. A pod that is being deleted
 * runs until its kubelet says otherwise, and so does one whose machine does not answer. ERR_UNAVAILABLE: it is no Pod.
 */
MUST_CHECK enum err kubernetes_pod_parse(struct slice text, const char *uid, const char **out_end, struct buf *why);

/* The ordinal of the pod that an address names: 3 for "tcp://NAME-3.service:2102". False: it names no pod of the
 * StatefulSet. */
bool kubernetes_ordinal(const struct config *c, const char *address, uint32_t *out);
/* The same address of the pod with another ordinal. ERR_INVAL: it names no pod. ERR_LIMIT: out is too small. */
MUST_CHECK enum err kubernetes_address(const struct config *c, const char *address, uint32_t ordinal, char *out,
                                       size_t out_bytes);
