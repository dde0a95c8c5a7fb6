/* Below LEVEL_COPY_STEPS an OpPurge undoes a COPY that a crash has cut, although users have seen its messages
 * (storage/apply/copy/copy_record.h). So the leader first completes such a copy by a last step without messages, which
 * nodes of every level apply alike. The housekeeping thread. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Before each OpPurge, which has to wait after an error. Does nothing from LEVEL_COPY_STEPS on. */
MUST_CHECK enum err idle_copies_complete(const struct worker *by, struct shard_id shard);
