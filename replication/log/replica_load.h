/* Brings a replica's next rows into memory (proto/base/kv_load.h). `from` is a key without the replica's number. The
 * limits are those of struct kv_load. */
#pragma once

#include "proto/base/kv_load.h"

/* Rows of any letter, with their values. */
void replica_load(struct kv_txn *t, uint32_t replica, struct slice from, size_t rows_max, size_t bytes_max);
/* Rows with the letter of `from`, which is not empty. Of bodies only the keys are loaded. */
void replica_load_letter(struct kv_txn *t, uint32_t replica, struct slice from, size_t rows_max, size_t bytes_max);
