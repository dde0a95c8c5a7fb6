/* Exports the time of the last scheduled backup, which `ctl backup rotate` has written into the directory. */
#ifndef STORAGE_NODE_CHORES_BACKUP_TIME_H
#define STORAGE_NODE_CHORES_BACKUP_TIME_H

#include "storage/node/node_common.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Reads this node's replica. If that fails, the metric keeps its value. */
void backup_time_tick(const struct node_common *n);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_NODE_CHORES_BACKUP_TIME_H */
