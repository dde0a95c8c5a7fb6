/* A verb's calls to the storage nodes, by the frontends' client (frontend/backend/gateway.h). */
#pragma once

#include "deploy/admin/verbs/context/context.h"
#include "frontend/backend/backend.h"

/* Sends one request and waits for its reply. Temporary errors are retried with the same request id for 20 s. If the
 * account has moved meanwhile, the request follows it to its new shard. The reply is allocated in the
 * verb's arena. Returns ERR_UNSUPPORTED if some node runs an older program. */
MUST_CHECK enum err verb_call(struct verb *v, struct shard_id shard, struct account_id account,
                              struct method_call call);
/* verb_call for a request to the directory. */
MUST_CHECK enum err verb_directory_call(struct verb *v, struct method_call call);
/* The general form of verb_call, with attachments and options. */
struct verb_exchange {
    struct shard_id shard;
    struct account_id account;
    struct method_call call;
    struct slice attach;
    struct arena *arena;    /* for the reply; NULL: the verb's */
    struct buf *out_attach; /* appended to; may be NULL */
    enum feature needs;     /* these three as in struct backend_request */
    bool once;
    uint32_t timeout_ms;
};
MUST_CHECK enum err verb_exchange(struct verb *v, const struct verb_exchange *x);
/* Each call checks the features that it needs. This is for a verb whose first writes need less than its later ones. */
MUST_CHECK enum err verb_require(struct verb *v, enum feature feature);
/* Confirms a customer's reads. ERR_EXPIRED: its tenant has lost a domain or a user since its rights were read. */
MUST_CHECK enum err verb_scope_confirm(struct verb *v);
/* The client itself, for code that was written for frontends. It knows the cluster's features and time of now. */
MUST_CHECK enum err verb_backend(struct verb *v, struct backend **out);
/* The cluster as the node sees it; in the arena. */
MUST_CHECK enum err verb_map(struct verb *v, const Pb__ReadMapResult **out);
/* The cluster's number of account shards. */
MUST_CHECK enum err verb_shards(struct verb *v, uint32_t *out_shards);
