/* A task visits the accounts of a shard, or one of them, and then looks at the dead packs. It is done in steps, so that
 * several tasks can share the archiver. */
#pragma once

#include "storage/archive/archiver.h"

/* What a task does, in this order. */
enum archive_work {
    ARCHIVE_WORK_VERIFY = 1 << 0,
    ARCHIVE_WORK_RECALL = 1 << 1,
    ARCHIVE_WORK_REPACK = 1 << 2,
    ARCHIVE_WORK_PACK = 1 << 3,
    ARCHIVE_WORK_KILL = 1 << 4,
    /* After the last account: */
    ARCHIVE_WORK_DELETE = 1 << 5,
    ARCHIVE_WORK_VERIFY_DEAD = 1 << 6,
};

struct archive_task {
    unsigned work; /* 0: it has ended */
    struct shard_id shard;
    struct account_id only; /* 0: all accounts */
    bool packs_all;         /* however little waits */
    bool is_order;          /* an account that is moving is a failure */
    uint64_t read_every;    /* these two as in archive_check */
    uint64_t round;
    /* Its progress, zero at first. */
    uint64_t next_account;
    struct account_id account;
    unsigned left; /* of the work on that account, or on the dead packs */
    bool is_past_accounts;
    uint64_t cursor;
    struct archive_name from;
};

/* After an error the task can go on, with the next part of its work. */
MUST_CHECK enum err archive_task_step(struct archiver *x, struct archive_task *t);
