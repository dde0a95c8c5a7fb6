/* This module encodes and decodes the file `node.tables`, which stores the cluster's tables. Numbers are
 * little-endian, and their sizes are given in bytes:
 *
 *     "pillarbox-tables 1\n"   cluster id (16)   version (8)
 *     for each row, in order:  kind (4)   id (8)   length (4)   value
 *     CRC-32C of all preceding bytes (4)
 *
 * Guarantees: Decoding verifies the checksum and the cluster id before it returns any row.
 *
 * Threads: The functions do no I/O, keep no state and take no locks.
 *
 * Failures: Decoding refuses a file that is damaged or belongs to another cluster. The node then fetches the tables
 * again. */
#pragma once

#include "proto/base/id.h"
#include "proto/cluster/tables.h"

#define TABLES_FILE_BYTES_MAX ((size_t)16 << 20)

/* Encodes the cluster's node and shard tables as the contents of the file `node.tables`. `out` must be empty.
 * Returns the buffer's error if they do not fit. */
MUST_CHECK enum err tables_file_encode(const struct tables *t, uint64_t version, const struct u128 *cluster,
                                       struct buf *out);
/* Decodes `bytes` into `out`, which must be empty and can then be passed to tables_advance. The caller must free
 * `out` even after an error. Returns ERR_CORRUPT if the file is damaged, ERR_STALE if it belongs to another cluster,
 * and ERR_NOMEM if memory is exhausted. */
MUST_CHECK enum err tables_file_decode(struct slice bytes, const struct u128 *cluster, struct tables *out,
                                       uint64_t *out_version);
