#include "storage/node/jobs/housekeeper/cold_backup_gauge.h"

#include "proto/base/kv_scope.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "storage/directory/settings.h"

#define LOCATIONS_ARENA_BYTES ((size_t)16 << 20)

METRIC_GAUGE(metric_cold_locations, "pillarbox_backup_cold_locations",
             "Number of backup locations that have a backup chain in an S3 storage class that cannot be read "
             "immediately. Reported by the directory shard's leader.");

/* Returns ERR_NOTFOUND after the last location, and if another node leads the directory. */
static enum err cold_locations_count(const struct worker *by, int64_t *io_count)
{
    struct store s = {.t = NULL};
    SCOPED_ARENA(arena, LOCATIONS_ARENA_BYTES);
    SCOPED_TXN(t);
    if (worker_led_prefix(by, (struct shard_id){0}, s.prefix) != OK) {
        return ERR_NOTFOUND;
    }
    TRY(kv_begin(by->node->kv, false, &t));
    s.t = t;
    for (const char *after = "";;) {
        Pb__Setting *setting;
        TRY(dir_setting_next(&s, PB__SETTING_KIND__SETTING_BACKUP_LOCATION, after, &arena, &setting));
        *io_count += setting->backup_location->cold_object[0] != '\0';
        after = setting->name;
    }
}

void cold_backup_gauge_tick(const struct worker *by)
{
    int64_t count = 0;
    if (cold_locations_count(by, &count) == ERR_NOTFOUND) {
        metric_set(&metric_cold_locations, count);
    }
}
