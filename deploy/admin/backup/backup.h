/* Takes a backup of the cluster, or of some of its shards, into a place (storage/backup). */
#pragma once

#include "deploy/admin/backup/place.h"
#include "storage/backup/increment/increment.h"
#include "storage/backup/increment/log_merge.h"

struct backup {
    struct verb *verb;
    struct place *place;
    uint64_t chain;         /* or PLACE_ITSELF */
    const char *dir;        /* its path or URL; for a new plain chain, the unfinished one */
    struct backup_set *set; /* empty at first; gets the files that the run continues, and the new ones */
    uint64_t bytes_per_s;   /* 0: as fast as it goes */
    /* The branch of a scheduled run, with its last run (place_owner.h). If its id is 0, the backup keeps its branch. */
    struct backup_branch branch;
    bool incremental;
    bool verify;   /* New files are read back and checked before the manifest lists them. */
    bool may_join; /* A promoted site may continue the replaced site's chain. It needs an encrypted chain. */
    bool one_shard;
    uint32_t shard;
    uint64_t node; /* only the shards that it leads; 0: any */
    /* For an encrypted backup: its files are taken, and its manifest is to be written. May be NULL. */
    enum err (*before_commit)(void *ctx, struct buf *why);
    /* The next four need LEVEL_ROLLING_BACKUPS, and an increment. */
    bool leaves_bases;    /* The full backups that an incomplete chain lacks are left to a later run. */
    uint64_t predecessor; /* If it is not 0, `chain` is a new one that continues this chain. */
    bool predecessor_is_damaged;
    /* An increment has its manifest, and the run goes on or a shard lags. Any thread, with a place of its own. May be
     * NULL. */
    void (*committed)(void *ctx, const struct place *p, const struct backup_set *set);
    /* Frees space for a full backup. An error gives up. May be NULL. */
    enum err (*make_room)(void *ctx, struct buf *why);
    void *ctx;
    /* what was done */
    uint64_t began_us;
    struct backup_taken taken;
    bool has_committed; /* An increment has its manifest, even if the run has failed afterwards. */
    bool has_given_up;  /* The chain's new full backups have been deleted for lack of space. */
};

/* The option --rate. */
MUST_CHECK enum err backup_rate_check(struct verb *v, const struct verb_param *p, const char *text,
                                      uint64_t *out_bytes);
#define BACKUP_RATE_PARAM                                                                                              \
    {                                                                                                                  \
        "rate", PARAM_BYTES, PARAM_OPTION, "Maximum number of bytes to transfer per second.",                          \
            .label = "BYTES", .check = backup_rate_check                                                               \
    }

/* While a run does other work, it takes increments this often. The next scheduled run may start a minute after the
 * last of them, and a standby site must stay within two minutes. */
#define BACKUP_INCREMENT_EVERY_MS 30000

/* Whether the alert on the backup's age may use the set's time, which is that of the shard that is furthest behind. */
static inline bool backup_time_counts(const struct backup_set *set)
{
    return (!set->unsure || set->lagging.n > 0) && !backup_set_lacks(set);
}

/* What is said of a set that is unsure. */
#define BACKUP_UNSURE "a restore of the latest backup run may lose or duplicate mail that was in transit between shards"
/* A command that has saved a set fails, and says why, if that is unsure or lacks something. */
MUST_CHECK enum err backup_verdict(struct verb *v, const struct backup_set *set);

/* As verb_fail_why, but the error's text follows the reason. */
enum err backup_fail(struct verb *v, enum err e, const struct buf *why);

/* Checks that the cluster may write chains to the place, and returns its id and whether it has reached
 * LEVEL_ROLLING_BACKUPS. If a promotion has replaced the cluster,
 * this closes it. That comes before any chain is read, because the new site's chains may need another key. */
MUST_CHECK enum err backup_chains_admit(const struct place *p, struct u128 *out_cluster, bool *out_is_rolling,
                                        struct buf *why);
/* The whole of a backup, up to its manifest. The set may then be unsure, or lack something. */
MUST_CHECK enum err backup_make(struct backup *b, struct buf *why);
/* Warns of each shard that the backup has not saved up to its time. */
void backup_lagging_tell(struct verb *v, const struct backup_set *set);
void backup_lagging_shard_tell(struct verb *v, struct shard_id shard, uint64_t reach_ms);
/* Says what was done. */
void backup_report(const struct backup *b);
/* Says up to when a backup has the mail. Nothing else would show that its newest manifests have been deleted. */
void backup_say_reach(struct verb *v, const char *dir, const struct backup_set *set);
/* Warns if the place is a folder in a container's own file system, as far as that can be told. */
void backup_warn_ephemeral(const struct place *p);
