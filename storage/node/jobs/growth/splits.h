/* Drives the splits of the shards that this node leads (deploy/docs/adr/0016): starts the moves of their accounts, some
 * at a time, and tells the directory when none is left. On the thread of growth.h. */
#pragma once

#include "storage/directory/cluster.h"
#include "storage/driver/splitter.h"
#include "storage/node/jobs/worker.h"

/* Zero at first. */
struct splits {
    size_t n;
    struct split_run {
        struct splitter splitter;
        bool queue_checked;
        bool told; /* the log has named the accounts that are left behind */
        bool over; /* the directory was told, though the tables may not show it yet */
    } at[DIR_SPLITS_MAX];
};

void splits_tick(struct splits *s, const struct worker *by, const struct dir_cluster *c);
