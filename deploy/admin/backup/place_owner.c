#include "deploy/admin/backup/place_owner.h"

#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/failover/promotions.h"

enum err place_owner_add(struct place_owner *o, const struct chain_summary *chain, struct buf *why)
{
    if (o->chains == NULL) {
        o->chains = arena_calloc(&o->place->verb->arena, BACKUP_CHAINS_MAX, sizeof(*o->chains));
        TRY_ALLOC(o->chains);
    }
    o->chains[o->n++] = *chain;
    return backup_branches_add(&o->branches, chain, why);
}

enum err place_owner_add_all(struct place_owner *o, const struct backup_chains *all, struct buf *why)
{
    const size_t said = why->len;
    for (size_t i = 0; i < all->n; i++) {
        struct chain_summary chain;
        const enum err e = place_summarize(o->place, all->began_s[i], &chain, why);
        if (backup_error_is_outage(e)) {
            return e;
        }
        buf_truncate(why, said);
        if (e == OK) {
            TRY(place_owner_add(o, &chain, why));
        }
    }
    return OK;
}

/* --- the cluster's branch --- */

/* Sets own.branch to the last run of this branch, if the running cluster may continue all of the branch's chains. */
static bool branch_continue(struct place_owner *o, uint64_t id)
{
    struct backup_branch last = {.id = 0};
    uint64_t claim = 0;
    for (const struct chain_summary *c = o->chains; c < o->chains + o->n; c++) {
        if (c->branch.id != id) {
            continue;
        }
        if (!branch_runs_may_continue(&o->runs, c)) {
            return false;
        }
        claim = u64_max(claim, c->branch.claim);
        if (c->branch.run >= last.run) {
            last = c->branch;
        }
    }
    o->own.branch = last;
    o->own.branch.claim = claim;
    return true;
}

/* The parent is the branch of this place that the cluster's history has used last. */
static void parent_find(struct place_owner *o)
{
    uint64_t used_ms = 0;
    for (size_t i = 0; i < o->branches.n; i++) {
        const struct backup_branch *tip = &o->branches.at[i].tip.branch;
        const Pb__BranchRuns *record = branch_runs_find(&o->runs, tip->id);
        if (record != NULL && record->used_ms >= used_ms) {
            used_ms = record->used_ms;
            o->own.branch.parent = tip->id;
            o->own.branch.parent_run = record->confirmed;
            if (branch_runs_include(&o->runs, tip)) {
                o->own.branch.parent_run = tip->run;
            }
        }
    }
}

/* A promotion is the operator's decision that this site replaces all others, so it counts as a claim. */
static enum err promotion_claim(struct place_owner *o, struct buf *why)
{
    const struct backup_objects root = place_objects(o->place, PLACE_ITSELF);
    struct u128 latest = {{0}};
    bool is_replaced;
    if (o->place->kind == PLACE_BUCKET && o->branches.n > 0) {
        TRY(promotions_find_successor(&root, &o->own.cluster, &latest, &is_replaced, why));
    }
    o->own.branch.claim += u128_eq(&latest, &o->own.cluster);
    return OK;
}

static const struct branch_summary *own_summary(const struct place_owner *o)
{
    for (size_t i = 0; i < o->branches.n; i++) {
        if (chains_share_branch(&o->branches.at[i].tip, &o->own)) {
            return &o->branches.at[i];
        }
    }
    return NULL;
}

/* A bucket has no lock, so two runs of one cluster may start a branch at once. They derive the same id from what they
 * both know. Two copies that have already written to the place know different tokens, and so get different ids. */
static uint64_t new_branch_id(const struct place_owner *o)
{
    uint64_t parts[] = {hash_stable(o->place->url, strlen(o->place->url)), get_le64(o->own.cluster.b),
                        o->runs.copy_mark, 0};
    if (o->place->kind != PLACE_BUCKET) {
        return branch_id_new();
    }
    for (size_t i = 0; i < o->n; i++) {
        const Pb__BranchRuns *record = branch_runs_find(&o->runs, o->chains[i].branch.id);
        parts[3] += o->chains[i].branch.id;
        if (record != NULL && record->n_tokens > 0) {
            parts[3] += record->tokens[0];
        }
    }
    return hash_stable(parts, sizeof(parts)) | 1;
}

/* Chains of level 10 have no run numbers, so a copy compares them with the time of its last recorded run. */
static enum err older_parent_find(struct place_owner *o)
{
    Pb__Setting *setting;
    TRY(verb_setting_get(o->place->verb, PB__SETTING_KIND__SETTING_BACKUP, "*", &setting));
    if (setting != NULL && o->own.branch.parent == 0) {
        o->own.branch.parent_run = (uint64_t)setting->backup->taken_s;
    }
    return OK;
}

/* has_chains: some chain has the cluster's id. has_branch: one of those belongs to a branch. */
static enum err branch_start(struct place_owner *o, bool has_chains, bool has_branch, struct buf *why)
{
    struct backup_branch *own = &o->own.branch;
    own->id = new_branch_id(o);
    own->adopts = !has_branch && (!has_chains || o->runs.copy_mark == 0);
    if (own_summary(o) != NULL) { /* The cluster continues the chains that it wrote below LEVEL_OWNERSHIP. */
        return OK;
    }
    parent_find(o);
    own->claim = backup_branches_claim(&o->branches);
    if (has_chains) {
        return older_parent_find(o);
    }
    return promotion_claim(o, why);
}

enum err place_owner_resolve(struct place_owner *o, struct buf *why)
{
    bool has_chains = false;
    bool has_branch = false;
    TRY(branch_runs_read(o->place->verb, &o->runs));
    if (o->runs.is_copy) {
        return EXPLAIN(why, ERR_PERM, BRANCH_COPY_TEXT);
    }
    for (size_t i = 0; i < o->n; i++) {
        const struct chain_summary *c = &o->chains[i];
        if (!u128_eq(&c->cluster, &o->own.cluster)) {
            continue;
        }
        if (c->branch.id != 0 && branch_continue(o, c->branch.id)) {
            return OK;
        }
        has_chains = true;
        has_branch = has_branch || c->branch.id != 0;
    }
    if (o->runs.is_supported) {
        return branch_start(o, has_chains, has_branch, why);
    }
    if (has_branch) {
        return EXPLAIN(why, ERR_PERM,
                       "cannot back up to %s, because a copy of this cluster with a higher feature level has written "
                       "backups there; finish the upgrade of this cluster, or back up to another location",
                       o->place->where);
    }
    return OK;
}

enum err place_owner_claim_check(const struct place_owner *o, struct buf *why)
{
    if (own_summary(o) == NULL || o->own.branch.claim >= backup_branches_claim(&o->branches)) {
        return OK;
    }
    (void)!branch_run_end(o->place->verb, &o->own.branch, true); /* Health then reports what the error below says. */
    return EXPLAIN(
        why, ERR_PERM,
        "another cluster has claimed %s, so a restore from there would ignore this cluster's backups. If this cluster "
        "serves your users, run `pillarbox ctl backup claim %s`. Otherwise back up this cluster to another location",
        o->place->where, o->place->where);
}

bool place_owner_has_last_run(const struct place_owner *o)
{
    const struct backup_branch *own = &o->own.branch;
    const Pb__BranchRuns *record = branch_runs_find(&o->runs, own->id);
    uint64_t run = own->run;
    if (run == 0) { /* The branch is new, so the last run is on its parent. */
        record = branch_runs_find(&o->runs, own->parent);
        run = own->parent_run;
    }
    return record != NULL && run >= u64_max(record->finished, record->confirmed);
}

/* --- doubt --- */

bool place_owner_is_disputed(const struct place_owner *o)
{
    bool in_doubt;
    (void)backup_branches_choose(&o->branches, &o->own.cluster, &in_doubt);
    return in_doubt;
}

enum err place_owner_run_end(struct place_owner *o, uint64_t chain, const struct backup_set *set, struct buf *why)
{
    const struct chain_summary taken = chain_summary_of(chain, set);
    struct verb *v = o->place->verb;
    bool in_doubt;
    SCOPED_BUF(text, BACKUP_WHY_BYTES_MAX);
    TRY(backup_branches_add(&o->branches, &taken, why));
    const bool is_chosen = backup_branches_choose(&o->branches, NULL, &in_doubt) == own_summary(o) && !in_doubt;
    if (!is_chosen && backup_branches_explain(&o->branches, o->place->url, &text) != OK) {
        verb_warn(v, "%.*s", (int)text.len, (const char *)buf_slice(&text).p);
    }
    if (set->branch.id != 0 && branch_run_end(v, &set->branch, !is_chosen) != OK) {
        verb_warn(v, "could not record the end of this backup run in the cluster's directory shard");
    }
    return OK;
}
