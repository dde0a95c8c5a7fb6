/* Checks that the archive's buckets have the packs that a backup needs. It needs no cluster, and writes nothing.
 * Packs are checked in batches of bounded size, with one listing of each bucket for each account in a batch. */
#pragma once

#include <pthread.h>

#include "deploy/admin/verbs/verb.h"
#include "storage/archive/archive_buckets.h"
#include "storage/backup/backup_packs.h"

/* A pack that is mentioned in two batches is counted twice. */
struct pack_counts {
    uint64_t needed;
    uint64_t lost;      /* The number of packs that are readable in no bucket. */
    uint64_t unchecked; /* No copy was found, but some bucket could not be asked. */
    uint64_t bad_copies;
    uint64_t unhashed; /* Only the size was compared. */
};

struct pack_check {
    struct verb *verb;
    const struct archive_buckets *buckets; /* The list may be empty. */
    bool reads;                            /* Download each pack and compare its hash. */
    /* pack_check_init sets the rest. */
    struct buf batch;
    enum err error;
    pthread_mutex_t output_lock;
    struct pack_counts counts;
    bool is_down[ARCHIVE_BUCKETS_MAX]; /* Atomic. A bucket that has failed is not asked again. */
};

void pack_check_init(struct pack_check *c);
void pack_check_fini(struct pack_check *c);
/* Blocks and may print while a full batch is checked. pack_check_finish returns any error. */
void pack_check_add(struct pack_check *c, const struct backup_pack *pack);
/* Checks the remaining packs, prints the result if the backup needs any, and prepares for the next backup.
 * ERR_COLD: a pack is lost, or could not be checked because a bucket failed. ERR_NOMEM. */
MUST_CHECK enum err pack_check_finish(struct pack_check *c, const char *dir);
