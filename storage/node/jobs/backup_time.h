/* Exports the time of the last scheduled backup, which `ctl backup rotate` has written into the directory. */
#ifndef STORAGE_NODE_JOBS_BACKUP_TIME_H
#define STORAGE_NODE_JOBS_BACKUP_TIME_H

#include "storage/node/cluster/node_table.h"

#ifdef __cplusplus
extern "C" {
#endif

void backup_time_tick(struct node_table *table);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_JOBS_BACKUP_TIME_H */
