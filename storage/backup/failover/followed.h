/* The chains in a bucket that a standby site follows. All functions block, and have the errors of
 * storage/backup/encrypted/encrypted.h. */
#pragma once

#include "storage/backup/backup_branches.h"
#include "storage/backup/backup_chains.h"
#include "storage/backup/encrypted/manifest.h"

struct followed_chain {
    uint64_t began_s;
    struct manifest_name newest;      /* in the bucket */
    struct manifest_name loaded;      /* the newest intact one */
    struct manifest_link predecessor; /* If there is one, the set has its files too, provided that it was readable. */
    struct backup_set set;
};

/* Which branch of the bucket is followed (storage/backup/backup_branches.h). */
struct followed_choice {
    struct chain_summary tip; /* Its cluster is zero if no branch has been found. */
    bool is_outdated;         /* Another cluster has taken over the backups from the followed one. */
    bool is_in_doubt;         /* Two copies of the followed cluster have current branches. The older one is followed. */
    uint64_t chains_hash;     /* The choice is made again when the list of chains changes, */
    uint64_t refreshes_left;  /* and after this many refreshes. */
};

/* The newest finished chain of one branch, and the one before it unless that is its predecessor. */
struct followed {
    struct backup_objects root; /* without a prefix. The caller sets it; the rest is zero at first */
    struct followed_chain chains[2];
    size_t n;
    struct followed_choice choice;
};

/* It can be refreshed again afterwards. */
void followed_fini(struct followed *f);
/* Reads the manifests that are new. If `cluster` is zero, the current branch of any cluster is followed. ERR_NOTFOUND:
 * there is no such chain. ERR_LOCKED: `cluster` is zero, and several branches are current, or a promoted site has not
 * finished its first backup. */
MUST_CHECK enum err followed_refresh(struct followed *f, struct u128 cluster, struct buf *why);
/* The chain that reaches furthest. Right after a full backup that is the older one. */
const struct followed_chain *followed_target(const struct followed *f);
/* NULL: there is only one. */
const struct backup_set *followed_other(const struct followed *f);

/* When the last run of any cluster began, and by when the next one should be there. Both are 0 without a run. */
struct followed_schedule {
    uint64_t last_ms;
    uint64_t overdue_ms;
};
MUST_CHECK enum err followed_schedule(const struct backup_objects *root, struct followed_schedule *out,
                                      struct buf *why);
