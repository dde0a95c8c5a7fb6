/* Declares that the running cluster owns a place of chains. The claim is stored in the manifest of an increment. */
#include "deploy/admin/backup/backup.h"
#include "deploy/admin/backup/place_owner.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_place.h"
#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"

static const struct verb_param backup_claim_params[] = {
    {"folder", PARAM_TEXT, PARAM_ARG,
     "Folder or bucket URL that contains the backup chains. A chain is a full backup with its incremental backups."},
    {NULL},
};

static enum err claimed_chain_find(struct place_owner *owner, uint64_t *out_chain, struct buf *why)
{
    struct backup_chains all;
    TRY(place_chains(owner->place, &all, why));
    TRY(place_owner_add_all(owner, &all, why));
    TRY(place_owner_resolve(owner, why));
    for (size_t i = 0; i < owner->n; i++) {
        if (!owner->chains[i].unfinished && chains_share_branch(&owner->chains[i], &owner->own)) {
            *out_chain = owner->chains[i].began_s;
            return OK;
        }
    }
    return EXPLAIN(why, ERR_NOTFOUND,
                   "this cluster has no finished backup chain in %s: run `pillarbox ctl backup rotate` first",
                   owner->place->where);
}

static enum err place_claim(struct verb *v, struct place *place, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    struct place_owner owner = {.place = place};
    SCOPED(backup_set_fini) struct backup_set set = {0};
    struct backup run = {
        .verb = v, .place = place, .set = &set, .incremental = true, .verify = true, .leaves_bases = true};
    bool is_rolling;
    TRY(backup_chains_admit(place, &owner.own.cluster, &is_rolling, why));
    TRY(place_lock(place, why));
    TRY(claimed_chain_find(&owner, &run.chain, why));
    TRY(verb_audit_access(v, "cluster", arena_printf(&v->arena, "claim=%s", place->where)));
    run.dir = place_path(place, run.chain, path);
    run.branch = owner.own.branch;
    run.branch.claim = backup_branches_claim(&owner.branches) + 1;
    TRY(backup_make(&run, why));
    return place_owner_run_end(&owner, run.chain, &set, why);
}

static enum err backup_claim_run(struct verb *v)
{
    SCOPED(place_close) struct place place = {.bucket = NULL};
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    TRY(verb_require(v, FEATURE_OWNERSHIP));
    TRY(ctl_place_open(v, verb_text(v, "folder"), &place));
    TRY(verb_fail_why(v, place_claim(v, &place, &why), &why));
    verb_say(v, "this cluster has claimed %s, and a restore from there now uses its chains", place.where);
    return OK;
}

CTL_CMD(backup_claim) = {
    .name = "backup claim",
    .group = GROUP_RUNNING,
    .help = "make restores from a backup location use this cluster's backups, if a copy of the cluster has written "
            "backups there too",
    .params = backup_claim_params,
    .run = backup_claim_run,
};
