/* The file node.stopping in the data directory, by which `pillarbox prestop` tells its node that Kubernetes stops the
 * pod. The hook locks a byte of it for each state, so a hook that is killed leaves nothing behind, and a full disk is
 * no obstacle. The file's time says when the last hook ended, which covers the moment until the node has stopped. */
#pragma once

#include <stdbool.h>

/* --- the hook --- */

struct stop_mark {
    int fd; /* -1: the file cannot be made, and the node learns nothing */
};

struct stop_mark stop_mark_open(const char *data_dir);
/* Whether the hook keeps the pod running, since a shard needs it for its majority. */
void stop_mark_set_delayed(const struct stop_mark *m, bool delayed);
void stop_mark_close(struct stop_mark *m);

/* --- the node; any thread --- */

/* Forgets the hook of the former pod. */
void stop_mark_reset(const char *data_dir);
bool stop_mark_is_set(const char *data_dir);
bool stop_mark_is_delayed(const char *data_dir);
