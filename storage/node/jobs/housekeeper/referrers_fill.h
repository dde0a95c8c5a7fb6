/* Fills the directory's index of referrers (storage/directory/referrers.h) after an upgrade, and after the restore of a
 * backup that lacks it. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Takes steps for a moment, if this node leads the directory. Blocks. */
void referrers_fill_tick(const struct worker *by);
