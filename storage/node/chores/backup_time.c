#include "storage/node/chores/backup_time.h"

#include "proto/base/kv_scope.h"
#include "proto/base/metrics.h"
#include "storage/directory/settings.h"

#define ARENA_BYTES (64 * 1024)

METRIC_GAUGE(metric_taken, "pillarbox_backup_last_success_timestamp_seconds",
             "Up to when the last scheduled backup reaches; 0: there was none");

static enum err setting_read(const struct node_common *n, struct arena *arena, Pb__Setting **out)
{
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    struct store s = {.t = t};
    TRY(volume_state_prefix(n->volume, (struct shard_id){0}, s.prefix));
    return dir_setting_get(&s, PB__SETTING_KIND__SETTING_BACKUP, "*", arena, out);
}

void backup_time_tick(const struct node_common *n)
{
    Pb__Setting *setting;
    SCOPED_ARENA(arena, ARENA_BYTES);
    metric_register(&metric_taken);
    if (setting_read(n, &arena, &setting) == OK && setting->backup != NULL) {
        metric_set(&metric_taken, setting->backup->taken_s);
    }
}
