/* What a backup lacks, because it was damaged and no node had a good copy. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "storage/backup/backup_set.h"

/* Puts the names into the set, for its files from `first` on. If the cluster does not tell them, there are none. */
MUST_CHECK enum err lacks_record(struct verb *v, struct backup_set *set, size_t first);
/* Warns of what a restore to that time lacks. */
void lacks_tell(struct verb *v, const struct backup_set *set, uint64_t until_ms);
/* By shard, in the arena: whether its last full backup lacks something that is not damaged any more. */
MUST_CHECK enum err lacks_renewals(struct verb *v, const struct backup_set *set, bool **out);
