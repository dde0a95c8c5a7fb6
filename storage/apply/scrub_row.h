/* What a scrub asks about a row of the state (volume_scrub.state_row in replication/volume_health.h). Checksums show
 * only what is there, so a body that has gone missing is found by the row that names it. */
#pragma once

#include "replication/log/body_load.h"

struct body_ref;

/* Whether the row is that of an email or a handoff, and which body it names. The key is without the prefix. Messages,
 * kept and queued ones too, name an email. Uploads are left out: they end within an hour. */
bool storage_row_body(struct slice key, struct slice row, struct body_ref *out);

/* key begins with the prefix, and ctx is not used. ERR_CORRUPT: the row names a body that is not all there, which has
 * been reported (repl_body_report), or a damaged row was met. */
MUST_CHECK enum err storage_scrub_row(void *ctx, struct kv_txn *t, const uint8_t prefix[5], struct slice key,
                                      struct slice row);
/* The body that storage_scrub_row will look at (volume_scrub.state_body). False: the row names none. */
bool storage_scrub_body(struct slice key, struct slice row, struct body_part *out);
