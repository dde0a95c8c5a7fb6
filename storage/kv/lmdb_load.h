/* Implements kv_load (proto/base/kv_load.h) for the LMDB store. It reads the pages of given key ranges into the page
 * cache, one level of the tree at a time, so that a later scan does not wait for each page in turn.
 *
 * Guarantees: Loading changes nothing in the store. At most 128 pages are requested at a time.
 *
 * Threads: The thread that uses the read transaction calls it, and blocks until the pages have been read.
 *
 * Failures: No error is reported. A damaged page only ends the loading of its range. */
#pragma once

#include "proto/base/kv_load.h"

/* Reads the pages of the ranges in `load` into memory. Does nothing if `base` is a write transaction. */
void lmdb_load(struct kv_txn *base, const struct kv_load *load);
