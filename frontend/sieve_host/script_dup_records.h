/* Reads an account's duplicate records: what `vacation`, `duplicate` and `redirect` remember
 * (proto/schema/outcome.proto). Deliveries write them. */
#pragma once

#include "frontend/backend/backend.h"

/* The 16 bytes under which a duplicate record of any length is stored. */
struct u128 script_dup_records_key(struct slice text);
/* 0: it is not there. Blocks the fiber, and fails as backend_call does. */
MUST_CHECK enum err script_dup_records_read(struct backend *b, struct account_ref *a, struct slice text,
                                            uint32_t *out_count);
