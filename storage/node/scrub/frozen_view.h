/* A read transaction that shows one replica as it was at one moment, for hours, while the writer goes on changing it.
 *
 * A real read transaction of that length would keep LMDB from reusing any page. So the view uses short ones, and lays
 * over them the old values of the rows that have changed since, which a watch reports (kv_checked_watch.h). Its memory
 * grows with the changed rows, not with the replica. Rows of other replicas are shown as they are now.
 *
 * One thread uses a view, and a store has one view at a time. */
#pragma once

#include "proto/base/kv.h"

struct frozen_view;

/* `kv` is a checked store. The old values may take bytes_max. The view begins suspended. ERR_NOMEM. */
MUST_CHECK enum err frozen_view_open(struct kv *kv, uint32_t replica, size_t bytes_max, struct frozen_view **out);
/* The view's cursors must be closed. Takes NULL. */
void frozen_view_close(struct frozen_view *f);

/* The transaction may be read while the view is not suspended. The caller does not end it. */
struct kv_txn *frozen_view_txn(struct frozen_view *f);
/* Ends the real transaction, which invalidates all slices. Cursors keep their places. */
void frozen_view_suspend(struct frozen_view *f);
/* Begins another real transaction. ERR_LOCKED, only before the first success: the writer is still in the transaction
 * that was open at frozen_view_open, so try again. ERR_LIMIT: the old values need more than bytes_max, and the view is
 * useless. Errors of kv_begin. */
MUST_CHECK enum err frozen_view_resume(struct frozen_view *f);
/* Whether a read has met a row with a wrong checksum. The store has then noted that row for repair. */
bool frozen_view_met_damage(const struct frozen_view *f);
