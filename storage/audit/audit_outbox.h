/* The audit lines of an account shard, on their way to the directory. A row's key is its position. Positions rise, and
 * follow the entries' time, so they do not begin anew when the outbox has been empty. */
#pragma once

#include "storage/audit/audit_rows.h"

/* The lowest position that a line of this time can have. */
uint64_t audit_outbox_position(uint64_t ms);

MUST_CHECK enum err audit_outbox_add(const struct store *s, const Pb__AuditLine *line, uint64_t entry_ms);
/* The first line at a position or behind it, packed. ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err audit_outbox_next(const struct store *s, uint64_t from, uint64_t *out_position,
                                      struct slice *out_value);
/* Drops up to AUDIT_ADD_LINES_MAX lines that have a lower position. */
MUST_CHECK enum err audit_outbox_drop(const struct store *s, uint64_t before);
