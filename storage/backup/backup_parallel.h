/* Steps that mostly wait for a bucket, on several threads. It blocks. */
#pragma once

#include "proto/base/buf.h"

#define BACKUP_WHY_BYTES_MAX 8192

typedef enum err (*backup_parallel_fn)(void *user, size_t i, struct buf *why);

/* Runs the steps 0 to n - 1. It gives the first error and its reason, and no step begins after that. With at most one
 * thread they run in order, on the caller's. */
MUST_CHECK enum err backup_parallel(uint32_t threads, size_t n, backup_parallel_fn step, void *user, struct buf *why);
