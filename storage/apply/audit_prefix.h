/* The prefix in front of an operator's write (proto/schema/audit.proto). The entry that makes the change stores its
 * lines, so both happen or neither, and a retry that is answered from its record stores nothing. */
#pragma once

#include "proto/schema/audit.pb-c.h"
#include "storage/apply/context/op.h"

/* Takes the packed prefix off the front of a request. False: it has none, and *io_request stays. */
bool audit_prefix_split(struct slice *io_request, struct slice *out_prefix);

/* Takes the prefix off the entry's operation. *out is NULL if there is none. ERR_INVAL: its lines cannot be stored. */
MUST_CHECK enum err audit_prefix_take(struct op_context *ox, struct slice *io_op, Pb__AuditPrefix **out);
/* After the operation has succeeded. Fails only as the store does. */
MUST_CHECK enum err audit_prefix_store(struct op_context *ox, Pb__AuditPrefix *prefix);
