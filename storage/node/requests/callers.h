/* This module decides which requests each kind of caller may send to a storage node. Each method's row in
 * proto/rpc/method_table.h names its callers, and some callers are limited to certain arguments. Restricted callers
 * are MX frontends and relays with their own CA.
 *
 * Guarantees: The `forward` flag is cleared in the requests of frontends and restricted callers, because the next
 * node would grant a forwarded request the rights of this node.
 *
 * Threads: Any thread may call these functions. They take no locks.
 *
 * Failures: A forbidden request fails with ERR_PERM, which the caller must send as the reply. Each refusal is
 * counted in a metric, and at most one per second is logged. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/mailbox/restricted.h"
#include "storage/node/local/node_common.h"

struct callers {
    const struct node_common *node;
    bool frontend_here; /* True if calls from within this process have only a frontend's rights. */
    const char *mx_hosts;
    uint64_t refused_ms; /* When a forbidden request was last logged. Accessed atomically. */
};

#define CALLERS_OPERATOR_REMEDY                                                                                        \
    "a frontend's certificate permits only serving mail; set cluster.operator_ca on the storage nodes, and give ctl "  \
    "and backups a certificate of that CA; give an API server a certificate of cluster.api_ca"

void callers_init(struct callers *c, const struct node_common *node, bool frontend_here, const char *mx_hosts);
/* Returns whether the request comes from ctl or an API server that uses a frontend's certificate. */
bool callers_frontend_administers(const struct rpc_request *r);
/* Returns whether the request comes from an MX frontend, from a relay with restricted rights, or from neither. */
enum restricted callers_restricted(const struct rpc_request *r);
/* Checks whether the client that sent the request has the right to do so. Returns ERR_PERM if not, or a decoding
 * error if the request is malformed and comes from an MX frontend or a relay with restricted rights. Sets
 * *out_mx_mail to true if the request is from an MX frontend and would queue outgoing mail, in which case it must be
 * passed to mx_mail_take. */
MUST_CHECK enum err callers_allow(struct callers *c, struct rpc_request *r, bool *out_mx_mail);
/* Returns whether the client's right to send this request also depends on stored data. If so, callers_check must be
 * called before the request is proposed. */
bool callers_needs_check(const struct callers *c, const struct rpc_request *r);
/* Checks a frontend's CREDENTIALS_SET request against the snapshot `t`. A frontend may replace credentials only
 * after it has verified the password against an imported hash or at the account's old server. Returns ERR_PERM if
 * the credentials may not be replaced, ERR_STALE if their version has changed, or an error from reading the store. */
MUST_CHECK enum err callers_check(struct callers *c, const struct rpc_request *r, struct kv_txn *t);
