/* A verb's calls to the storage nodes. */
#ifndef DEPLOY_PROGRAM_VERBS_CALL_H
#define DEPLOY_PROGRAM_VERBS_CALL_H

#include <protobuf-c/protobuf-c.h>

#include "deploy/program/verbs/context.h"
#include "proto/base/id.h"
#include "proto/rpc/client.h"
#include "proto/rpc/method.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"

/* Sends one request and waits for its reply. Temporary errors are retried with the same request id for 20 s. If the
 * account has moved meanwhile, the request follows it to its new shard. out_reply (may be NULL) gets the unpacked reply
 * in the arena. Prints nothing. */
MUST_CHECK enum err verb_call(struct verb *v, struct shard_id shard, struct account_id account, enum method method,
                              const ProtobufCMessage *message, ProtobufCMessage **out_reply);
/* The same with attachments. */
struct verb_exchange {
    struct shard_id shard;
    struct account_id account;
    enum method method;
    const ProtobufCMessage *message;
    struct slice attach;
    ProtobufCMessage **out_reply;  /* may be NULL */
    struct buf *out_attach;        /* appended to; may be NULL */
    const struct u128 *request_id; /* of a write that is tried again; NULL: a new one */
};
MUST_CHECK enum err verb_exchange(struct verb *v, const struct verb_exchange *x);
/* The cluster as the node sees it; in the arena. */
MUST_CHECK enum err verb_map(struct verb *v, const Pb__ReadMapResult **out);
/* The cluster's number of account shards. */
MUST_CHECK enum err verb_shards(struct verb *v, uint32_t *out_shards);

#endif /* DEPLOY_PROGRAM_VERBS_CALL_H */
