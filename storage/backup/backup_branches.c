#include "storage/backup/backup_branches.h"

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "storage/backup/backup_chains.h"

#define LISTED_MAX 8

struct chain_summary chain_summary_of(uint64_t began_s, const struct backup_set *set)
{
    return (struct chain_summary){.began_s = began_s,
                                  .cluster = set->cluster,
                                  .branch = set->branch,
                                  .files = set->n,
                                  .reach_ms = backup_set_reach_ms(set),
                                  .is_incomplete = !backup_set_is_complete(set)};
}

bool chains_share_branch(const struct chain_summary *a, const struct chain_summary *b)
{
    return u128_eq(&a->cluster, &b->cluster) &&
           (a->branch.id == b->branch.id || (a->branch.id == 0 && b->branch.adopts) ||
            (b->branch.id == 0 && a->branch.adopts));
}

size_t chains_to_keep(const bool *is_incomplete, size_t n, size_t keep)
{
    size_t kept = 0;
    for (size_t complete = 0; kept < n && complete < keep; kept++) {
        complete += !is_incomplete[kept] || planted(PLANT_PRUNE_PREDECESSOR);
    }
    return kept;
}

static void branch_extend(struct branch_summary *b, const struct chain_summary *chain)
{
    const uint64_t claim = u64_max(b->tip.branch.claim, chain->branch.claim);
    if (chain->branch.run > b->tip.branch.run) {
        b->tip.branch = chain->branch;
    }
    b->tip.branch.claim = claim;
    b->tip.began_s = u64_max(b->tip.began_s, chain->began_s);
    b->tip.reach_ms = u64_max(b->tip.reach_ms, chain->reach_ms);
    b->oldest_s = u64_min(b->oldest_s, chain->began_s);
}

enum err backup_branches_add(struct backup_branches *all, const struct chain_summary *chain, struct buf *why)
{
    if (chain->unfinished) {
        return OK;
    }
    for (size_t i = 0; i < all->n; i++) {
        if (chains_share_branch(&all->at[i].tip, chain)) {
            branch_extend(&all->at[i], chain);
            return OK;
        }
    }
    if (all->n == BACKUP_BRANCHES_MAX) {
        return EXPLAIN(why, ERR_LIMIT,
                       "the backup location contains chains from more than %d clusters, which is the limit; delete the "
                       "chains of clusters that no longer exist",
                       BACKUP_BRANCHES_MAX);
    }
    all->at[all->n++] = (struct branch_summary){*chain, chain->began_s};
    return OK;
}

uint64_t backup_branches_claim(const struct backup_branches *all)
{
    uint64_t claim = 0;
    for (size_t i = 0; i < all->n; i++) {
        claim = u64_max(claim, all->at[i].tip.branch.claim);
    }
    return claim;
}

static bool branch_began_after(const struct branch_summary *later, const struct branch_summary *earlier)
{
    return later->oldest_s >= earlier->tip.reach_ms / 1000 && later->tip.reach_ms > earlier->tip.reach_ms;
}

static bool branch_supersedes(const struct branch_summary *later, const struct branch_summary *earlier)
{
    const struct backup_branch *l = &later->tip.branch;
    const struct backup_branch *e = &earlier->tip.branch;
    if (l->claim != e->claim) {
        return l->claim > e->claim;
    }
    if (e->id != 0) {
        return l->parent == e->id && l->parent_run >= e->run;
    }
    if (u128_eq(&later->tip.cluster, &earlier->tip.cluster) && l->parent == 0) {
        return l->parent_run >= earlier->tip.reach_ms / 1000;
    }
    /* Chains of level 10 name no run, so only the times can show that another cluster has followed them. */
    return branch_began_after(later, earlier);
}

static bool branch_is_of(const struct branch_summary *b, const struct u128 *cluster)
{
    return cluster == NULL || u128_eq(&b->tip.cluster, cluster);
}

bool backup_branch_is_current(const struct backup_branches *all, const struct branch_summary *branch,
                              const struct u128 *cluster)
{
    for (const struct branch_summary *other = all->at; other < all->at + all->n; other++) {
        if (other != branch && branch_is_of(other, cluster) && branch_supersedes(other, branch)) {
            return false;
        }
    }
    return true;
}

const struct branch_summary *backup_branches_choose(const struct backup_branches *all, const struct u128 *cluster,
                                                    bool *out_in_doubt)
{
    const struct branch_summary *chosen = NULL;
    size_t n_current = 0;
    for (const struct branch_summary *b = all->at; b < all->at + all->n; b++) {
        if (!branch_is_of(b, cluster)) {
            continue;
        }
        const bool is_current = backup_branch_is_current(all, b, cluster);
        if (n_current == 0 || (is_current && b->oldest_s < chosen->oldest_s)) {
            chosen = b;
        }
        n_current += is_current;
    }
    *out_in_doubt = chosen != NULL && n_current != 1; /* Wrong clocks can make branches supersede each other. */
    return chosen;
}

/* Returns the branch whose history `b` continues, or NULL. Of the branches of level 10, that is the one that reaches
 * furthest among those that began before `b`. */
static const struct branch_summary *branch_parent(const struct backup_branches *all, const struct branch_summary *b)
{
    const struct branch_summary *parent = NULL;
    for (const struct branch_summary *p = all->at; p < all->at + all->n; p++) {
        if (p == b || p->tip.branch.id != b->tip.branch.parent) {
            continue;
        }
        if (p->tip.branch.id != 0 ||
            (p->oldest_s < b->oldest_s && (parent == NULL || p->tip.reach_ms > parent->tip.reach_ms))) {
            parent = p;
        }
    }
    return parent;
}

const struct branch_summary *backup_branches_choose_at(const struct backup_branches *all, uint64_t until_s,
                                                       bool *out_in_doubt)
{
    const struct branch_summary *chosen = NULL;
    bool has_current = false;
    *out_in_doubt = false;
    for (const struct branch_summary *b = all->at; b < all->at + all->n; b++) {
        if (!backup_branch_is_current(all, b, NULL)) {
            continue;
        }
        const struct branch_summary *then = b;
        for (size_t steps = 0; then != NULL && then->oldest_s > until_s && steps < all->n; steps++) {
            then = branch_parent(all, then);
        }
        *out_in_doubt = *out_in_doubt || (has_current && then != chosen);
        chosen = then;
        has_current = true;
    }
    *out_in_doubt = *out_in_doubt || (!has_current && all->n > 0);
    return chosen;
}

enum err backup_branches_explain(const struct backup_branches *all, const char *place, struct buf *why)
{
    size_t listed = 0;
    TRY(buf_printf(why,
                   "%s has chains of several clusters or copies of a cluster, and each backup chain may have mail that "
                   "the others lack:\n",
                   place));
    for (const struct branch_summary *b = all->at; b < all->at + all->n && listed < LISTED_MAX; b++) {
        char path[BACKUP_PATH_BYTES_MAX];
        char reach[BACKUP_TIME_BYTES];
        char cluster[33];
        if (!backup_branch_is_current(all, b, NULL)) {
            continue;
        }
        u128_hex(&b->tip.cluster, cluster);
        backup_time_text(b->tip.reach_ms, reach);
        TRY(buf_printf(why, "  %s: cluster %s%s, reaches up to %s\n", backup_chain_path(place, b->tip.began_s, path),
                       cluster, b->tip.branch.parent != 0 ? " (branched from earlier backups)" : "", reach));
        listed++;
    }
    return EXPLAIN(why, ERR_LOCKED,
                   "To restore now, name one of these chains in --from. To resolve the conflict, run `pillarbox ctl "
                   "backup claim %s` on the cluster that serves your users, or delete the other clusters' chains",
                   place);
}
