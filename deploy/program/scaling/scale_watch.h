/* A thread of a storage node that follows the scale of cluster.statefulset.
 *
 * A pod that was scaled away cannot report that its node is still a member, so the pods that stay count such members.
 * And if this pod has come back after it was killed in a drain, the thread undoes that drain. */
#pragma once

#include "deploy/config/config.h"
#include "proto/base/buf.h"

struct node;
struct scale_watch;

/* The node and the configuration outlive it. Without cluster.statefulset *out is NULL. ERR_NOMEM. */
MUST_CHECK enum err scale_watch_start(const struct config *c, struct node *n, struct scale_watch **out);
/* Appends a line for /readyz if members have no pod, and one if the hook delays this pod's end. Any thread, which loads
 * the pointer atomically. Takes NULL. */
void scale_watch_notes(const struct scale_watch *w, struct buf *out);
/* Takes NULL. */
void scale_watch_stop(struct scale_watch *w);
