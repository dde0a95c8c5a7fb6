/* kv_load (proto/base/kv_load.h) for a snapshot of LMDB. */
#pragma once

#include "proto/base/kv_load.h"

void lmdb_load(struct kv_txn *base, const struct kv_load *load);
