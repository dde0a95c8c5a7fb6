/* What a caller may ask of a storage node: frontends only what they need (METHOD_FRONTEND_LIST, and the
 * list of domains), the API what api_methods.h allows, and restricted callers what the descriptors grant. Any thread.
 */
#pragma once

#include "proto/rpc/server.h"
#include "storage/mailbox/restricted.h"
#include "storage/node/local/node_common.h"

struct callers {
    const struct node_common *node;
    bool operators;     /* they have a CA of their own, which frontends' certificates are not from */
    bool frontend_here; /* calls from this process are a frontend's */
    const char *mx_hosts;
    uint64_t refused_ms; /* atomic: when a refusal was last logged */
};

enum restricted callers_restricted(const struct rpc_request *r);
/* ERR_PERM, and for a restricted caller the errors of decoding. *out_mx_mail: the request is for mx_mail_take. */
MUST_CHECK enum err callers_allow(struct callers *c, struct rpc_request *r, bool *out_mx_mail);
/* Whether the state has to be looked at first: callers_check. */
bool callers_needs_check(const struct callers *c, const struct rpc_request *r);
/* A frontend replaces credentials only where they are an imported hash, which it has just seen the password of. OK,
 * ERR_PERM, and the errors of reading. */
MUST_CHECK enum err callers_check(struct callers *c, const struct rpc_request *r, struct kv_txn *t);
