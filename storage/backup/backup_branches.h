/* Decides which of the chains in one place are the current backups. The chains that one running cluster has written
 * form a branch. A restored or copied cluster starts a branch of its own, so a place can hold several.
 * deploy/docs/adr/0024 explains the rules. These functions do no I/O. */
#pragma once

#include "storage/backup/backup_set.h"

#define BACKUP_BRANCHES_MAX 256

/* What the newest manifest of a chain says. */
struct chain_summary {
    uint64_t began_s;
    struct u128 cluster;
    struct backup_branch branch;
    uint64_t files;
    uint64_t reach_ms;
    bool unfinished;
    bool is_incomplete; /* It takes increments, but a restore still needs its predecessor. */
};

struct branch_summary {
    /* The newest finished chain, but with the latest run, the highest claim and the furthest reach of all chains. */
    struct chain_summary tip;
    uint64_t oldest_s; /* When the oldest finished chain began. */
};

/* The branches that have a finished chain. All zero is an empty set. */
struct backup_branches {
    size_t n;
    struct branch_summary at[BACKUP_BRANCHES_MAX];
};

/* Summarises a set whose full backup is finished. */
struct chain_summary chain_summary_of(uint64_t began_s, const struct backup_set *set);
bool chains_share_branch(const struct chain_summary *a, const struct chain_summary *b);

/* Returns how many of these chains, the newest first, must stay so that `keep` complete ones do. An incomplete chain
 * thereby protects its predecessors. */
size_t chains_to_keep(const bool *is_incomplete, size_t n, size_t keep);

/* Adds a chain, unless it is unfinished. ERR_LIMIT, with a reason: there are too many branches. */
MUST_CHECK enum err backup_branches_add(struct backup_branches *all, const struct chain_summary *chain,
                                        struct buf *why);
/* Returns the highest claim of any branch. */
uint64_t backup_branches_claim(const struct backup_branches *all);
/* Returns whether no other branch supersedes this one. If `cluster` is not NULL, only its branches are compared. */
bool backup_branch_is_current(const struct backup_branches *all, const struct branch_summary *branch,
                              const struct u128 *cluster);
/* Returns the current branch, or NULL if there is no branch. If several are current, it returns the oldest and sets
 * *out_in_doubt. If `cluster` is not NULL, only its branches are considered. */
const struct branch_summary *backup_branches_choose(const struct backup_branches *all, const struct u128 *cluster,
                                                    bool *out_in_doubt);
/* Returns the branch that holds the current branch's history at this time: that branch itself, or one from which it
 * descends. NULL: none has a chain that is old enough. Sets *out_in_doubt if several current branches disagree. */
const struct branch_summary *backup_branches_choose_at(const struct backup_branches *all, uint64_t until_s,
                                                       bool *out_in_doubt);
/* Appends the newest chain of each current branch to `why`, says how to resolve the doubt, and returns ERR_LOCKED. */
MUST_CHECK enum err backup_branches_explain(const struct backup_branches *all, const char *place, struct buf *why);
