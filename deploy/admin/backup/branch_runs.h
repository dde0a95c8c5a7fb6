/* The directory's record of the backup runs that this cluster has started. Each run is recorded before it writes a
 * manifest. A manifest with a run that the directory lacks was therefore written by another copy of the cluster.
 * Functions that take a verb block, and allocate from its arena. */
#pragma once

#include "deploy/admin/verbs/directory/setting.h"
#include "storage/backup/backup_branches.h"

struct branch_runs {
    bool is_supported;  /* The cluster has reached LEVEL_OWNERSHIP. Otherwise all other members are zero. */
    bool is_copy;       /* The directory's leader has cluster.copy set. */
    uint64_t copy_mark; /* The id of the directory's CopyMark, or 0. */
    const Pb__BackupBranches *stored; /* NULL if no run was ever recorded. */
};

#define BRANCH_COPY_TEXT                                                                                               \
    "cluster.copy declares this cluster to be a test copy, so it adds nothing to existing backups. If this cluster "   \
    "serves your users, remove cluster.copy and restart the nodes"

/* Asks the directory's leader. The cluster must have reached LEVEL_OWNERSHIP. */
MUST_CHECK enum err cluster_origin_read(struct verb *v, Pb__ReadOriginResult *out);
MUST_CHECK enum err branch_runs_read(struct verb *v, struct branch_runs *out);
/* Returns the record of a branch, or NULL. */
const Pb__BranchRuns *branch_runs_find(const struct branch_runs *runs, uint64_t id);
/* Returns whether the run is one of the latest eight that this cluster has started on its branch. */
bool branch_runs_have_token(const struct branch_runs *runs, const struct backup_branch *run);
/* Returns whether the run is part of this cluster's history, which includes that of the cluster it came from. */
bool branch_runs_include(const struct branch_runs *runs, const struct backup_branch *run);
/* Returns whether this running cluster has written the chain's last run, and may continue it. */
bool branch_runs_may_continue(const struct branch_runs *runs, const struct chain_summary *chain);

/* Returns a random id for a new branch. */
uint64_t branch_id_new(void);
/* Records the start of a run. set->branch has the branch's last run, if any, and receives the new one. */
MUST_CHECK enum err branch_run_begin(struct verb *v, const struct branch_runs *runs, bool scheduled,
                                     struct backup_set *set);
/* Records that the run has its manifest, and whether a restore from its place would have to ask for a chain. */
MUST_CHECK enum err branch_run_end(struct verb *v, const struct backup_branch *run, bool in_doubt);
