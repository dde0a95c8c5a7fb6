#include "storage/node/jobs/maintenance/backup_time.h"

#include "proto/base/metrics.h"

METRIC_GAUGE(metric_taken, "pillarbox_backup_last_success_timestamp_seconds",
             "Up to when the last scheduled backup reaches; 0: there was none");

void backup_time_tick(struct node_table *table)
{
    metric_register(&metric_taken);
    metric_set(&metric_taken, node_table_backup_s(table));
}
