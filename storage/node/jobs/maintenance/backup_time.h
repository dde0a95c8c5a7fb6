/* Exports the time of the last scheduled backup, which `ctl backup rotate` has written into the directory. */
#pragma once

#include "storage/node/cluster/node_table.h"

void backup_time_tick(struct node_table *table);
