/* Chooses how many UIDs each mailbox skips in a restore, so that no two restores assign the same ones. */
#include "deploy/admin/backup/restore/restore.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/failover/promotions.h"
#include "storage/mailbox/ahead.h"

uint32_t restore_uids_choose(const struct restore_asked *a, const struct backup_set *set, const struct u128 *cluster,
                             uint8_t level)
{
    const uint64_t age_ms = u64_minus(clock_wall_ms(clock_system()), set->files[0].wall_ms);
    uint32_t uids = ahead_uids_for_age(age_ms);
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    if (a->chains == NULL) {
        return uids;
    }
    const struct backup_objects root = place_objects(a->chains, PLACE_ITSELF);
    if (a->is_copy || level < LEVEL_OWNERSHIP) {
        cluster = NULL; /* The records are only read. */
    }
    if (promotions_add_restore(&root, cluster, &set->cluster, &uids, &why) != OK) {
        verb_advise(a->place->verb,
                    "The restore is not recorded in the backup location, so the UIDs for new mail are derived from the "
                    "current time (%.*s).",
                    (int)why.len, (const char *)buf_slice(&why).p);
    }
    return uids;
}
