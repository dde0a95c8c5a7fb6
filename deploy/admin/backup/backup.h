/* Takes a backup of the cluster, or of some of its shards, into a place (storage/backup). */
#pragma once

#include "deploy/admin/backup/place.h"
#include "storage/backup/take/backup_take.h"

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
    bool verify; /* new files are read again before the manifest names them */
    bool one_shard;
    uint32_t shard;
    uint64_t node; /* only the shards that it leads; 0: any */
    /* For an encrypted backup: its files are taken, and its manifest is to be written. May be NULL. */
    enum err (*before_commit)(void *ctx, struct buf *why);
    void *ctx;
    /* what was done */
    uint64_t began_us;
    struct backup_taken taken;
};

/* The option --rate. */
MUST_CHECK enum err backup_rate_check(struct verb *v, const struct verb_param *p, const char *text,
                                      uint64_t *out_bytes);
#define BACKUP_RATE_PARAM                                                                                              \
    {                                                                                                                  \
        "rate", PARAM_BYTES, PARAM_OPTION, "Maximum number of bytes to transfer per second.",                          \
            .label = "BYTES", .check = backup_rate_check                                                               \
    }

/* What is said of a set that is unsure. */
#define BACKUP_UNSURE "a restore of the latest backup run may lose or duplicate mail that was in transit between shards"
/* A command that has saved a set fails, and says why, if that is unsure or lacks something. */
MUST_CHECK enum err backup_verdict(struct verb *v, const struct backup_set *set);

/* As verb_fail_why, but the error's text follows the reason. */
enum err backup_fail(struct verb *v, enum err e, const struct buf *why);

/* Checks that the cluster may write chains to the place, and returns its id. If a promotion has replaced the cluster,
 * this closes it. That comes before any chain is read, because the new site's chains may need another key. */
MUST_CHECK enum err backup_chains_admit(const struct place *p, struct u128 *out_cluster, struct buf *why);
/* The whole of a backup, up to its manifest. The set may then be unsure, or lack something. */
MUST_CHECK enum err backup_make(struct backup *b, struct buf *why);
/* Says what was done. */
void backup_report(const struct backup *b);
/* Says up to when a backup has the mail. Nothing else would show that its newest manifests have been deleted. */
void backup_say_reach(struct verb *v, const char *dir, const struct backup_set *set);
/* Warns if the place is a folder in a container's own file system, as far as that can be told. */
void backup_warn_ephemeral(const struct place *p);
