/* This module provides a read transaction that shows one replica as it was at one moment, for hours if necessary,
 * while the writer keeps changing it. A real read transaction of that length would keep LMDB from reusing any page.
 * So the view uses short transactions, and overlays them with the old values of the rows that have changed since. A
 * watch on the store reports those values (kv_checked_watch.h).
 *
 * Guarantees: The replica's rows never appear to change, but rows of other replicas are shown in their current
 * state. Memory use grows with the changed rows and not with the size of the replica, and is limited to bytes_max.
 *
 * Threads: Only one thread may use a view, and a store can have only one view at a time. The writer thread only
 * appends old values under a mutex, and never waits for the view's reads.
 *
 * Failures: If the old values exceed bytes_max, the view becomes unusable and must be closed. The writer is not
 * affected. */
#pragma once

#include "proto/base/kv.h"

struct frozen_view;

/* Opens a read view that keeps showing `replica` as it is now, while the writer thread continues to change it. `kv`
 * must be a kv_checked store. The view saves the old values of changed rows, in at most bytes_max of memory. It
 * starts suspended, so call frozen_view_resume before reading. Returns ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err frozen_view_open(struct kv *kv, uint32_t replica, size_t bytes_max, struct frozen_view **out);
/* Closes the view, which may be NULL. All its cursors must have been closed. */
void frozen_view_close(struct frozen_view *f);

/* Returns the view's transaction, which may be read only while the view is not suspended. The caller must not commit
 * or abort it. */
struct kv_txn *frozen_view_txn(struct frozen_view *f);
/* Ends the underlying LMDB transaction, which invalidates all slices that were read through the view. Cursors keep
 * their positions. */
void frozen_view_suspend(struct frozen_view *f);
/* Begins a new underlying LMDB read transaction, so that the view can be read. Returns ERR_LOCKED if the writer
 * thread is still in the transaction that was open when frozen_view_open was called. That can happen only until this
 * function has succeeded once, and the caller should retry. Returns ERR_LIMIT if the saved old values of changed
 * rows need more memory than the view's bytes_max, which makes the view unusable. Other errors are ERR_NOMEM and
 * those of kv_begin. */
MUST_CHECK enum err frozen_view_resume(struct frozen_view *f);
/* Returns whether a read through the view has found a row with a wrong checksum. The store has then already recorded
 * that row for repair. */
bool frozen_view_met_damage(const struct frozen_view *f);
