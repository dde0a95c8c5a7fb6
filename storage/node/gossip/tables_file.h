/* The cluster's tables as the bytes of a file. Numbers are little-endian.
 *
 *   "pillarbox-tables 1\n"   cluster id (16)   version (8)
 *   for each row, in order: kind (4)   id (8)   length (4)   value
 *   CRC-32C of all that (4) */
#pragma once

#include "proto/base/id.h"
#include "proto/cluster/tables.h"

#define TABLES_FILE_BYTES_MAX ((size_t)16 << 20)

/* To an empty buffer; its errors. */
MUST_CHECK enum err tables_file_encode(const struct tables *t, uint64_t version, const struct u128 *cluster,
                                       struct buf *out);
/* To empty tables, for tables_advance; the caller frees them in any case. ERR_CORRUPT; ERR_STALE: they are another
 * cluster's; ERR_NOMEM. */
MUST_CHECK enum err tables_file_decode(struct slice bytes, const struct u128 *cluster, struct tables *out,
                                       uint64_t *out_version);
