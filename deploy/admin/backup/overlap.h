/* Takes increments on a thread of its own, while `backup rotate` deletes old chains. Below LEVEL_ROLLING_BACKUPS it
 * also does so during the full backup of the next chain, so that a standby site can follow the logs into that chain. A
 * failed increment only causes a warning. */
#pragma once

#include "deploy/admin/backup/backup.h"

struct overlap;

/* Adds increments to `chain` during a full backup that has not begun. It sets that backup's `before_commit`, which
 * takes a last one. overlap_close is needed also after an error. */
MUST_CHECK enum err overlap_open(struct backup *full, uint64_t chain, struct overlap **out);
/* After the full backup: an increment lets the new chain reach further than the old one. */
void overlap_end(struct overlap *o, uint64_t new_chain);

/* Adds increments to `chain`, and records the time of each in the directory, with oldest_s as the place's oldest chain
 * (rotation_record.h). overlap_close is needed also after an error. */
MUST_CHECK enum err overlap_open_recording(const struct place *p, uint64_t chain, uint64_t bytes_per_s,
                                           uint64_t oldest_s, struct overlap **out);
/* Stops taking increments, and waits for the running one to end. Returns the time that the last complete increment
 * covers, or 0 if there was none. */
uint64_t overlap_stop(struct overlap *o);

void overlap_close(struct overlap **o);
