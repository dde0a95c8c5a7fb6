/* One file of a backup that is being taken: a shard's state or its log, asked of its nodes. For backup_take.c. Threads
 * may pull different shards at the same time. */
#pragma once

#include <pthread.h>

#include "storage/backup/take/backup_handoffs.h"
#include "storage/backup/take/backup_take.h"

#define BACKUP_REPLY_BYTES_MAX ((size_t)1 << 20)

/* Shared by the threads. */
struct backup_run {
    const struct backup_take_config *cfg;
    struct backup_handoffs *unlogged; /* NULL if the caller does not follow causes by the content of files. */
    uint32_t number;                  /* For the names of all files. 0 gives each file a number of its own. */
    size_t n_earlier;                 /* the first files of the set, which earlier runs have written */
    uint64_t recent_ms;               /* an account that left a shard before this time is in its new shard's files */
    struct backup_numbers known;      /* `shown` of the rounds before; it changes only between them */
    bool has_unnamed_origin;          /* A saved delivery does not name the entry that made its handoff. Atomic. */
    pthread_mutex_t lock;             /* for the set, and for what follows */
    struct backup_taken taken;
    struct backup_numbers left;     /* accounts that have left a shard, as the new files show */
    struct backup_numbers shown;    /* the departures that full backups have shown, each by a number of its own */
    struct backup_numbers handoffs; /* the other steps of the handoffs in the new files, each by a number */
    uint64_t *causes;               /* by shard: its last entry that is the cause of one in the new files; 0: none */
};

/* The work on one shard. */
struct backup_pull {
    struct backup_run *run;
    const struct backup_connection *connection;
    struct shard_id shard;
    struct buf *why;
};

/* A copy of the shard's last file. False: there is none. */
bool backup_pull_tip(const struct backup_pull *p, struct backup_entry *out);
/* The shard's state. If the copy breaks off (another leader, too many writes meanwhile), it is begun again, a few
 * times. */
MUST_CHECK enum err backup_pull_full(const struct backup_pull *p);
/* One attempt at that, for a run without `unlogged`. ERR_STALE, without a reason: the copy has broken off. */
MUST_CHECK enum err backup_pull_rows(const struct backup_pull *p);
/* Saves what the shard's log has after its last file. With an error nothing is added. ERR_NOTFOUND: there is no file,
 * or no replica's log reaches back to it. ERR_STALE: the log is of another history. ERR_CORRUPT: an entry is damaged,
 * and was not repaired within seconds. These three leave `why` alone. */
MUST_CHECK enum err backup_pull_log(const struct backup_pull *p);
static inline bool backup_pull_is_gap(enum err e)
{
    return e == ERR_NOTFOUND || e == ERR_STALE || e == ERR_CORRUPT;
}
/* As backup_pull_log, but only up to the last arrival of one of these accounts. Without one no file is added. */
MUST_CHECK enum err backup_pull_arrivals(const struct backup_pull *p, const struct backup_numbers *accounts);
/* The same for these steps, from backup_run.handoffs. */
MUST_CHECK enum err backup_pull_handoffs(const struct backup_pull *p, const struct backup_numbers *handoffs);
/* The same, but only up to this entry. If the files have it, none is added. */
MUST_CHECK enum err backup_pull_until(const struct backup_pull *p, uint64_t index);
/* The files of a shard that did not exist until a time. Its log goes on from them. */
MUST_CHECK enum err backup_pull_absence(const struct backup_pull *p, uint64_t until_ms);
