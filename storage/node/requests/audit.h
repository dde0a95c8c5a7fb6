/* This module writes the audit log, which has a line for each change that an operator makes through this node. The
 * caller describes the change in an Audit message in front of the request (proto/schema/audit.proto). For a write,
 * the module also adds a prefix to the request, so that applying the entry stores the audit lines in the shard
 * (storage/audit).
 *
 * Guarantees: The lines are logged after the request has succeeded and before its reply is sent, regardless of the
 * log level. A retry of one of the last 256 audited requests is not logged again.
 *
 * Threads: Any thread may call audit_take. The lines are logged on the thread that sends the reply.
 *
 * Failures: A write whose outcome is unknown, for example after a timeout or a change of leader, is logged as
 * audit.unsure. Other failed requests are not logged. If audit_take fails, the request must not be executed. */
#pragma once

#include "proto/rpc/server.h"

struct audit;
struct cluster;

MUST_CHECK enum err audit_new(const struct cluster *c, struct audit **out);
/* Frees `a`, which may be NULL. All audited requests must have been answered. */
void audit_free(struct audit *a);

/* Prepares the audit logging of a request. The request's method must be a valid one. The function removes the Audit
 * message, which describes the change, from the front of the request, and arranges for the audit lines to be logged
 * when the reply is sent. If the lines must also be stored in the shard, it adds an audit prefix to the request,
 * from which they are stored when the log entry is applied.
 *
 * The caller must reply with any error that is returned. Returns ERR_INVAL if the Audit message cannot be decoded or
 * lists too many changes, ERR_PERM if a client other than a node supplied an audit prefix, ERR_LIMIT if the prefix
 * does not fit into the RPC frame, ERR_OVERLOAD if the log cannot buffer the lines now, and ERR_NOMEM if memory is
 * exhausted. */
MUST_CHECK enum err audit_take(struct audit *a, struct rpc_request *r);
