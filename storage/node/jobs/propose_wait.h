/* Proposals of the node itself that a thread waits for; several share a commit. They go by RPC to shards that another
 * node leads. For threads that may block, never the volume's. */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <pthread.h>

#include "proto/base/buf.h"
#include "proto/base/job.h"
#include "storage/node/jobs/worker.h"

struct propose_wait {
    pthread_mutex_t lock;
    pthread_cond_t done;
    uint32_t pending;
    struct job *wakes; /* with the last status; may be NULL */
};

/* One write among those waited for. */
struct propose_step {
    struct propose_wait *wait;
    enum err status;
    struct buf *result; /* may be NULL */
};

void propose_wait_init(struct propose_wait *w);
void propose_wait_fini(struct propose_wait *w);
/* Until every step proposed with it has its status. */
void propose_wait_all(struct propose_wait *w);
/* Whether that would return at once. */
bool propose_wait_is_over(struct propose_wait *w);

/* What the spec points to must stay until propose_wait_all; then the step has its status and `result` (may be NULL) the
 * operation's bytes, or with ERR_MOVED the account's shard as le32. */
void propose_wait_add(const struct worker *by, struct proposal_spec *spec, struct propose_wait *wait,
                      struct propose_step *s, struct buf *result);
/* Proposes one write and waits for it. */
MUST_CHECK enum err propose_and_wait(const struct worker *by, struct proposal_spec *spec, struct buf *result);
/* The same with an operation that is to be packed, of at most 4 KiB, and whose result nobody needs. */
MUST_CHECK enum err propose_op_and_wait(const struct worker *by, struct proposal_spec *spec,
                                        const ProtobufCMessage *op);
