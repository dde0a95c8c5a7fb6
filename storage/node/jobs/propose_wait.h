/* This module lets a background thread propose writes and wait for their results. A write goes to the local volume
 * if this node leads its shard, and otherwise by RPC to the shard's leader. Writes that are added before one wait
 * can share a commit.
 *
 * Guarantees: Every write that is added gets a status. OK means that its entry is committed and was applied
 * successfully.
 *
 * Threads: The waiting functions block, so the writer thread must never call them. The writer thread must keep
 * running until they return.
 *
 * Failures: Nothing is retried here. After ERR_TIMEOUT, ERR_UNAVAILABLE or ERR_CLOSED the write may still have been
 * applied. A caller whose write is not idempotent must therefore retry with the same proposal_spec.request_id. */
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
    struct job *wakes; /* A job to wake when the last pending write has completed, or NULL. */
};

/* One of the writes that a struct propose_wait is waiting for. */
struct propose_step {
    struct propose_wait *wait;
    enum err status;
    struct buf *result; /* Receives the operation's encoded result. May be NULL. */
};

void propose_wait_init(struct propose_wait *w);
void propose_wait_fini(struct propose_wait *w);
/* Blocks until every write that was added to `w` has completed and has its status. */
void propose_wait_all(struct propose_wait *w);
/* Returns whether every write that was added to `w` has completed. It does not block. */
bool propose_wait_is_over(struct propose_wait *w);

/* Proposes the write `spec`, and adds it to `wait` without blocking. Everything that `spec` points to must stay
 * valid until the write has completed. Then s->status holds its status, and the encoded result has been appended to
 * `result`, which may be NULL. With ERR_MOVED, the result is the account's new shard as a 32-bit little-endian
 * number. */
void propose_wait_add(const struct worker *by, struct proposal_spec *spec, struct propose_wait *wait,
                      struct propose_step *s, struct buf *result);
/* Proposes one write, waits for it, and returns its status. The encoded result is appended to `result`, which may be
 * NULL. */
MUST_CHECK enum err propose_and_wait(const struct worker *by, struct proposal_spec *spec, struct buf *result);
/* Encodes `op`, proposes it, waits for it, and returns its status. The encoded operation may have at most 4 KiB, and
 * its result is discarded. */
MUST_CHECK enum err propose_op_and_wait(const struct worker *by, struct proposal_spec *spec,
                                        const ProtobufCMessage *op);
