/* Runs one transfer on a thread of a node. Whenever the job needs a key or a signature, the thread posts a question
 * and waits for ctl's answer. One other thread calls these functions. */
#pragma once

#include "frontend/backend/gateways.h"
#include "proto/base/job.h"
#include "storage/backup/backup_transfer.h"

#define TRANSFER_ARENA_BYTES ((size_t)16 << 20) /* For an unpacked request or reply. */

enum transfer_state { TRANSFER_RUNS, TRANSFER_ASKS, TRANSFER_ENDED };

/* All members must outlive the worker. */
struct transfer_worker_config {
    const char *data_dir;
    struct gateways *own_node;
    struct job *listener; /* Is woken when the state changes. */
};

struct transfer_worker;

/* Copies the packed ReadBackupTransfer, which must have a job. ERR_INVAL, ERR_NOMEM. */
MUST_CHECK enum err transfer_worker_start(const struct transfer_worker_config *cfg, struct slice request,
                                          struct transfer_worker **out);
enum transfer_state transfer_worker_state(struct transfer_worker *w);
/* Appends the packed ReadBackupTransferResult for the state that the caller has just read. ERR_NOMEM, ERR_LIMIT. */
MUST_CHECK enum err transfer_worker_report(struct transfer_worker *w, enum transfer_state state, struct buf *out);
/* An answer to an earlier question is ignored. */
void transfer_worker_answer(struct transfer_worker *w, const Pb__TransferAnswer *answer);
/* Makes the job fail soon. It does not wait. */
void transfer_worker_cancel(struct transfer_worker *w);
/* Waits for the thread, and frees the worker. Returns whether the job has failed to reach its bucket at all. */
bool transfer_worker_end(struct transfer_worker *w);
