#include "storage/node/jobs/maintenance/backup_time.h"

#include "proto/base/metrics.h"

METRIC_GAUGE(metric_taken, "pillarbox_backup_last_success_timestamp_seconds",
             "Point in time that the last scheduled backup covers, as a Unix timestamp. 0 if there has been none.");

void backup_time_tick(struct node_table *table)
{
    metric_register(&metric_taken);
    metric_set(&metric_taken, node_table_backup_s(table));
}
