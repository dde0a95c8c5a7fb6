/* The steps of OpRestore from FOLLOW on. A standby site's shards stay in RESTORING_LOADING, and take their rows and
 * entries by the steps of any restore. */
#pragma once

#include "proto/schema/restore.pb-c.h"
#include "storage/apply/context/op.h"
#include "storage/apply/failover/failover_row.h"

struct failover_work {
    struct op_context *ox;
    const Pb__OpRestore *req;
    struct restoring_row *restoring; /* the caller puts both rows */
    struct failover_row *row;
    bool empty; /* as in OpRestoreResult */
};

/* *out_due is false for a step that was taken before. ERR_STALE: a later pass or the promotion has begun. ERR_NONEMPTY,
 * ERR_EXISTS (it loads another cluster), ERR_LOCKED (a pass is under way), ERR_PERM (it is replaced), ERR_INVAL. */
MUST_CHECK enum err failover_step_check(const struct failover_work *w, bool *out_due);
MUST_CHECK enum err failover_step_take(const struct failover_work *w);

/* A promotion's step AHEAD (failover_ahead.c). It drops the shadow directory, holds the outgoing mail, records the
 * accounts' cuts, and moves the accounts ahead. */
MUST_CHECK enum err failover_ahead(const struct failover_work *w, bool *out_done);
