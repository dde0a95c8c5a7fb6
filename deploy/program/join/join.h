/* A storage node with cluster.start = auto or restore (README.md): it founds or joins a cluster before it serves, and
 * while it serves a thread watches whether it still belongs there. */
#pragma once

#include "deploy/config/config.h"

struct join;
struct rpc_tls;

/* c and tls (may be NULL) outlive it. ERR_INVAL with the reason: the keys of the cluster do not suffice. */
MUST_CHECK enum err join_open(const struct config *c, const struct rpc_tls *tls, struct join **out, struct buf *why);
/* Returns when the data directory has an identity and may be served. Blocks. ERR_SHUTDOWN: SIGTERM or SIGINT came; they
 * must be blocked. Other errors: the directory or the port cannot be used; why has the reason. */
MUST_CHECK enum err join_wait(struct join *j, struct buf *why);
/* Starts the thread, once the node serves. */
MUST_CHECK enum err join_watch(struct join *j);
/* Asks the thread to end; does not wait. */
void join_watch_end(struct join *j);
/* Call this after join_watch_end, and after the node has stopped: it sets the data aside if that is due. j may be NULL.
 */
void join_close(struct join *j);

/* These three may be called from any thread. */
/* False for a node that was removed or is foreign. */
bool join_belongs(const struct join *j);
/* The node is to stop, and the process to start again. */
bool join_must_restart(const struct join *j);
/* Appends a line with what the node waits for. */
void join_notes(const struct join *j, struct buf *out);
