/* The audit log: a line for each change that an operator makes through this node, written when the request has
 * succeeded and before it is answered. The words for it come in front of the request (proto/schema/audit.proto). The
 * log's level does not hide these lines. A write also gets a prefix, by which its entry stores them (storage/audit).
 * Any thread. */
#pragma once

#include "proto/rpc/server.h"

struct audit;
struct cluster;

MUST_CHECK enum err audit_new(const struct cluster *c, struct audit **out);
/* All requests were answered. */
void audit_free(struct audit *a);

/* Takes the words off a request of a known method, puts the prefix in their place, and arranges for its lines. An error
 * is to be the request's answer: ERR_INVAL (the words cannot be read), ERR_PERM (a prefix that no node has made),
 * ERR_LIMIT (the prefix does not fit into the frame), ERR_OVERLOAD (the log has no room for its lines now), ERR_NOMEM.
 */
MUST_CHECK enum err audit_take(struct audit *a, struct rpc_request *r);
