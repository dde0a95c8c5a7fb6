/* This module lets the Kubernetes hook `pillarbox prestop` tell its node that the pod is being stopped. The hook
 * locks one byte of the file `node.stopping` in the data directory for each state that it reports. When the hook
 * ends, it sets the file's modification time, which covers the gap until the node has stopped.
 *
 * Guarantees: The states are file locks, so a hook that is killed leaves no stale state behind, and no data has to
 * be written to a full disk.
 *
 * Threads: The hook and the node are separate processes. Any thread of the node may query the file, and no call
 * waits for a lock.
 *
 * Failures: Errors are ignored. If the file cannot be created or opened, the node sees no stop in progress. */
#pragma once

#include <stdbool.h>

/* --- The prestop hook calls the following functions. --- */

struct stop_mark {
    /* The open file `node.stopping`, or -1 if it could not be created. In that case the node is not told that its
     * pod is stopping. */
    int fd;
};

/* Creates `node.stopping` if necessary, and marks the node as stopping. */
struct stop_mark stop_mark_open(const char *data_dir);
/* Tells the node whether the Kubernetes prestop hook is keeping the pod running because a shard needs this node for
 * its majority. */
void stop_mark_set_delayed(const struct stop_mark *m, bool delayed);
/* Releases the locks on the file `node.stopping`, and sets the file's modification time to record when the prestop
 * hook ended. */
void stop_mark_close(struct stop_mark *m);

/* --- The node calls the following functions, from any thread. --- */

/* Clears the time at which the previous pod's prestop hook ended from the file `node.stopping`, so that the new pod
 * does not appear to be stopping. */
void stop_mark_reset(const char *data_dir);
/* Returns whether a prestop hook is running, or has ended within the last 15 s. */
bool stop_mark_is_set(const char *data_dir);
/* Returns whether a running prestop hook is delaying the stop because a shard needs this node. */
bool stop_mark_is_delayed(const char *data_dir);
