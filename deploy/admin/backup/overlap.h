/* Increments of the current chain while the next chain's full backup is taken, which may last for days: one each
 * minute, and one at its end. So the backup stays current, and its logs lead a standby site into the next chain. */
#pragma once

#include "deploy/admin/backup/backup.h"

struct overlap;

/* full: has not begun. It gets its `before_commit`. */
MUST_CHECK enum err overlap_open(struct backup *full, uint64_t chain, struct overlap **out);
/* After the full backup: an increment lets the new chain reach further than the old one. A failure is only told. */
void overlap_end(struct overlap *o, uint64_t new_chain);
void overlap_close(struct overlap **o);
