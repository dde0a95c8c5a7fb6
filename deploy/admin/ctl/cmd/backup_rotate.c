/* One run of a schedule, on a place with chains (storage/backup/backup_chains.h). Only the chains of the running
 * cluster's own branch are continued or removed: after a disaster the others are what is left. */
#include <unistd.h>

#include "deploy/admin/backup/backup.h"
#include "deploy/admin/backup/verify/cold_backup.h"
#include "deploy/admin/backup/overlap.h"
#include "deploy/admin/backup/place_owner.h"
#include "deploy/admin/backup/rotation_record.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_place.h"
#include "deploy/admin/verbs/directory/list.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_verify.h"
#include "storage/backup/encrypted/inherited.h"

#define KEEP_MAX (BACKUP_CHAINS_MAX / 2)
#define INCOMPLETE_CHAINS_MAX 4
#define WHY_BYTES_MAX 8192
/* The logs may not reach back to an older run, and its chain would then get a second full backup. */
#define OVERLAP_AGE_MS_MAX (12 * 3600 * 1000)

static const struct verb_param backup_rotate_params[] = {
    {"folder", PARAM_TEXT, PARAM_ARG,
     "Folder or bucket URL that contains the backup chains. A chain is a full backup with its incremental backups."},
    {"full_every", PARAM_DURATION, PARAM_OPTION,
     "Maximum age of the newest full backup. If that backup is older, a new full backup is taken instead of an "
     "incremental one.",
     .label = "TIME", .otherwise = "7d"},
    {"keep", PARAM_NUMBER, PARAM_OPTION,
     "Number of backup chains to keep. A chain is a full backup with its incremental backups.", .label = "N",
     .otherwise = "2", .min = 1, .max = KEEP_MAX},
    {"quick", PARAM_FLAG, PARAM_OPTION,
     "Do not verify the existing backup files again before adding an incremental backup. For a backup in a bucket, "
     "this check is always skipped."},
    BACKUP_RATE_PARAM,
    {NULL},
};

struct rotation {
    struct verb *verb;
    struct place *place;
    const char *folder;
    uint64_t full_every_ms;
    uint64_t keep;
    uint64_t bytes_per_s;
    bool quick;

    struct place_owner owner;
    bool is_rolling;          /* The cluster has reached LEVEL_ROLLING_BACKUPS. */
    struct backup_chains own; /* of this cluster */
    bool own_is_incomplete[BACKUP_CHAINS_MAX];
    struct backup_chains remains; /* encrypted ones that were never finished, or whose manifests are gone */
    bool resumes;                 /* this cluster's newest chain is unfinished, and next_s is its name */
    bool has_others;
    bool has_removed;
    bool has_given_up;        /* The full backups of an incomplete chain did not fit, and have been deleted. */
    bool newest_lacks_key;    /* The newest chain of the place needs a key that the key file lacks. */
    bool newest_is_long;      /* it will soon have too many files */
    uint64_t newest_reach_ms; /* 0: there is no such chain, or it is damaged */
    bool newest_is_damaged;
    bool predecessor_is_lost; /* The newest chain needs a chain of a replaced site, which cannot be read. */
    uint64_t now_s;
    uint64_t oldest_s;       /* no chain of any cluster in the folder began earlier, nor will this run's */
    uint64_t next_s;         /* the name for a new chain: later than any in the folder */
    uint64_t verified_s;     /* the newest chain that this run has verified whole; 0: none */
    uint64_t good_s;         /* the newest of those that is not unsure, and lacks nothing; 0: none */
    struct backup_set taken; /* the chain of this run */
    uint64_t later_reach_ms; /* The time of the last increment that was taken during pruning, or 0. */
    struct cold_backup cold;
    struct buf why;
};

static void rotation_warn(struct rotation *r, const char *consequence)
{
    verb_warn(r->verb, "%.*s; %s", (int)r->why.len, (const char *)buf_slice(&r->why).p, consequence);
    buf_reset(&r->why);
}

/* --- what the folder has --- */

/* The newest manifest shows who owns the place, so only the operator may start a chain without reading it. */
static enum err unreadable_newest_check(struct rotation *r, uint64_t began_s)
{
    cold_backup_find(r->place, began_s, &r->cold);
    if (!cold_backup_is(&r->cold, began_s)) {
        return ERR_HERE(ERR_IO);
    }
    if (r->full_every_ms > 0) {
        return EXPLAIN(&r->why, ERR_COLD,
                       ". No mail was saved in this run, because objects of the newest backup chain have moved to a "
                       "cold storage class. Remove the lifecycle rule that changes the storage class in the backup "
                       "bucket, and start a new backup chain with --full-every 0");
    }
    return OK;
}

static enum err unreadable_sort(struct rotation *r, uint64_t began_s, bool is_newest, enum err e)
{
    if (backup_error_is_outage(e)) {
        return e;
    }
    if (is_newest && e == ERR_IO && r->place->kind == PLACE_BUCKET) {
        TRY(unreadable_newest_check(r, began_s));
    }
    r->newest_lacks_key = r->newest_lacks_key || (is_newest && e == ERR_AUTH);
    if (e == ERR_NOTFOUND && place_is_encrypted(r->place, began_s)) {
        r->remains.began_s[r->remains.n++] = began_s;
        buf_reset(&r->why);
    } else {
        rotation_warn(r, "this backup chain is skipped and left unchanged");
    }
    return OK;
}

static enum err chain_survey(struct rotation *r, uint64_t began_s, bool is_newest)
{
    struct chain_summary chain;
    const enum err e = place_summarize(r->place, began_s, &chain, &r->why);
    if (e != OK) {
        return unreadable_sort(r, began_s, is_newest, e);
    }
    return place_owner_add(&r->owner, &chain, &r->why);
}

static uint64_t files_max(const struct rotation *r, uint64_t began_s)
{
    return r->is_rolling && place_is_encrypted(r->place, began_s) ? BACKUP_MERGED_FILES_MAX : BACKUP_FILES_MAX;
}

/* The chains must come in the order of their age, the newest first. */
static void chain_sort(struct rotation *r, const struct chain_summary *chain)
{
    char path[BACKUP_PATH_BYTES_MAX];
    if (!chains_share_branch(chain, &r->owner.own)) {
        verb_say(r->verb, "%s: of another %s; it stays until you delete it", place_path(r->place, chain->began_s, path),
                 u128_eq(&chain->cluster, &r->owner.own.cluster) ? "copy of this cluster" : "cluster");
        r->has_others = true;
    } else if (chain->unfinished && r->own.n == 0 && !r->resumes) {
        r->resumes = true;
        r->next_s = chain->began_s;
    } else if (chain->unfinished) {
        r->remains.began_s[r->remains.n++] = chain->began_s;
    } else {
        if (r->own.n == 0) {
            r->newest_is_long = chain->files > files_max(r, chain->began_s) / 4 * 3;
            r->newest_reach_ms = chain->reach_ms;
        }
        r->own_is_incomplete[r->own.n] = chain->is_incomplete;
        r->own.began_s[r->own.n++] = chain->began_s;
    }
}

/* If the newest chain cannot be decrypted, the key file is probably wrong. But a copy with a key of its own must not
 * stop the backups of a cluster that can still read its own last run. */
static enum err branch_find(struct rotation *r)
{
    TRY(place_owner_resolve(&r->owner, &r->why));
    if (r->newest_lacks_key && !place_owner_has_last_run(&r->owner)) {
        return EXPLAIN(&r->why, ERR_AUTH,
                       "backup.key_file lacks a key that is needed to read the newest backup chain in %s", r->folder);
    }
    return place_owner_claim_check(&r->owner, &r->why);
}

/* Deletes what a plain increment has left that did not end. */
static enum err newest_clean(struct rotation *r)
{
    if (r->own.n == 0 || place_is_encrypted(r->place, r->own.began_s[0])) {
        return OK;
    }
    return backup_chain_clean(r->folder, r->own.began_s[0], &r->why);
}

static uint64_t oldest_of(const struct rotation *r, const struct backup_chains *all)
{
    if (all->n == 0) {
        return r->now_s;
    }
    return u64_min(r->now_s, all->began_s[all->n - 1]);
}

static enum err chains_find(struct rotation *r)
{
    struct backup_chains all;
    if (r->place->kind == PLACE_FOLDER) {
        TRY(backup_chains_clean(r->folder, &r->why));
    }
    TRY(place_chains(r->place, &all, &r->why));
    r->next_s = r->now_s = clock_wall_ms(clock_system()) / 1000;
    r->oldest_s = oldest_of(r, &all);
    for (size_t i = 0; i < all.n; i++) {
        r->next_s = u64_max(r->next_s, all.began_s[i] + 1);
        TRY(chain_survey(r, all.began_s[i], i == r->remains.n));
    }
    TRY(branch_find(r));
    for (size_t i = 0; i < r->owner.n; i++) {
        chain_sort(r, &r->owner.chains[i]);
    }
    /* The chains of another cluster must not hide that this cluster's own backup cannot be read. */
    cold_backup_find_newest(r->place, &r->own, &r->cold);
    if (r->own.n < all.n) {
        cold_backup_find_newest(r->place, &all, &r->cold);
    }
    return newest_clean(r);
}

static enum err domain_found(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    (void)v;
    (void)item;
    (void)user;
    return ERR_EXISTS;
}

/* When all volumes are lost, an empty cluster may take the old one's place. Its backup must not become the newest. */
static enum err successor_check(struct rotation *r)
{
    if (!r->has_others || r->own.n > 0) {
        return OK;
    }
    enum err e = verb_list_visit(r->verb, PB__READ_DIRECTORY_LIST__WHAT__DOMAINS, "", domain_found, NULL);
    if (e == OK) {
        return EXPLAIN(&r->why, ERR_INVAL,
                       "no backup was taken: this cluster has no domain, so it is empty, and %s contains backups of "
                       "another cluster. If this cluster is meant to replace that cluster, restore those backups first",
                       r->folder);
    }
    if (e != ERR_EXISTS) {
        return e;
    }
    return OK;
}

static void verified_record(struct rotation *r, uint64_t began_s, const struct backup_set *set)
{
    r->verified_s = u64_max(r->verified_s, began_s);
    if (!set->unsure && !backup_set_lacks(set) && backup_set_is_complete(set)) {
        r->good_s = u64_max(r->good_s, began_s);
    }
}

static bool chain_verifies(struct rotation *r, uint64_t began_s)
{
    char path[BACKUP_PATH_BYTES_MAX];
    SCOPED(backup_set_fini) struct backup_set set = {0};
    const char *dir = place_path(r->place, began_s, path);
    struct backup_verified verified = {0};
    if (began_s == r->verified_s) {
        return true;
    }
    if (place_load(r->place, began_s, BACKUP_NOW, &set, &r->why) != OK ||
        backup_verify_from(dir, &set, 0, &verified, &r->why) != OK) {
        rotation_warn(r, "this chain is damaged");
        return false;
    }
    if (verified.broken > 0) {
        verb_warn(r->verb, "%s: parts of messages have wrong checksums; this chain is damaged", dir);
        return false;
    }
    verified_record(r, began_s, &set);
    return true;
}

/* --- pruning --- */

/* Whether there is a chain older than one that this run has found good. Only those may go. */
static bool oldest_may_go(const struct rotation *r)
{
    return r->own.n > 0 && r->own.began_s[r->own.n - 1] < r->good_s && !place_owner_is_disputed(&r->owner);
}

static enum err oldest_remove(struct rotation *r, const char *reason)
{
    char path[BACKUP_PATH_BYTES_MAX];
    const uint64_t began_s = r->own.began_s[--r->own.n];
    TRY(place_remove(r->place, began_s, &r->owner.own.cluster, &r->why));
    r->has_removed = true;
    if (cold_backup_is(&r->cold, began_s)) {
        r->cold.object[0] = '\0';
    }
    verb_say(r->verb, "%s: removed, %s", place_path(r->place, began_s, path), reason);
    return OK;
}

/* An increment verifies no chain in a bucket, but a removal that has failed must not wait for a week. So it goes on, as
 * long as two complete chains stay. */
static enum err old_chains_remove(struct rotation *r)
{
    const size_t kept = chains_to_keep(r->own_is_incomplete, r->own.n, r->keep);
    const size_t two = chains_to_keep(r->own_is_incomplete, r->own.n, 2);
    if (r->place->kind == PLACE_BUCKET && two > 1 && !r->own_is_incomplete[two - 1]) {
        r->good_s = u64_max(r->good_s, r->own.began_s[two - 1]);
    }
    while (r->own.n > kept && oldest_may_go(r)) {
        TRY(oldest_remove(r, "as older than those to keep"));
    }
    for (size_t i = 0; i < r->remains.n; i++) {
        if (r->remains.began_s[i] < r->good_s) {
            TRY(place_remove(r->place, r->remains.began_s[i], &r->owner.own.cluster, &r->why));
        }
    }
    return OK;
}

/* Deleting a chain in a bucket may take hours, and no other run starts meanwhile. */
static enum err prune_beside_increments(struct rotation *r)
{
    SCOPED(overlap_close) struct overlap *overlap = NULL;
    if (r->place->kind != PLACE_BUCKET || (r->own.n <= r->keep && r->remains.n == 0)) {
        return old_chains_remove(r);
    }
    TRY(overlap_open_recording(r->place, r->own.began_s[0], r->bytes_per_s, r->oldest_s, &overlap));
    const enum err e = old_chains_remove(r);
    r->later_reach_ms = overlap_stop(overlap);
    return e;
}

/* ERR_FULL: only the last good chain is left, and newer ones. */
static enum err room_make(struct rotation *r)
{
    rotation_warn(r, "older backup chains must be removed to free space");
    for (size_t i = 0; i < r->own.n && r->good_s == 0; i++) {
        (void)chain_verifies(r, r->own.began_s[i]);
    }
    if (place_owner_is_disputed(&r->owner)) {
        return EXPLAIN(&r->why, ERR_FULL,
                       "%s is full. Old backup chains cannot be removed to free space, because two copies of this "
                       "cluster have backups there, and it is unclear whose backups must be kept. Run `pillarbox ctl "
                       "backup claim` on the copy of the cluster that serves your users",
                       r->folder);
    }
    if (!oldest_may_go(r)) {
        return EXPLAIN(&r->why, ERR_FULL,
                       "the backup location %s is full. No more space can be freed, because the last good backup chain "
                       "is never removed; add space to the location",
                       r->folder);
    }
    if (place_keeps_versions(r->place, r->own.began_s[r->own.n - 1])) {
        return EXPLAIN(&r->why, ERR_FULL,
                       "the bucket %s is full. No backup chain was removed, because the bucket keeps the versions of "
                       "deleted objects, so a removal would free no space. Raise the bucket's quota, or let a "
                       "lifecycle rule expire its noncurrent versions",
                       r->folder);
    }
    return oldest_remove(r, "to make room");
}

/* --- taking --- */

/* A chain that needs a damaged predecessor cannot be restored, so its time must not silence the alert. */
static void increment_time_record(void *ctx, const struct place *p, const struct backup_set *set)
{
    const struct rotation *r = ctx;
    if (backup_time_counts(set) && (backup_set_is_complete(set) || !set->predecessor_is_damaged) &&
        rotation_record_end(p, r->oldest_s, backup_set_reach_ms(set) / 1000) != OK) {
        verb_warn(p->verb, "an increment is saved, but its time could not be recorded in the cluster");
    }
}

/* `why` is the rotation's own. */
static enum err bases_room_make(void *ctx, struct buf *why)
{
    (void)why;
    return room_make(ctx);
}

static struct backup run_of(struct rotation *r, uint64_t chain, const char *dir, bool incremental)
{
    backup_set_fini(&r->taken);
    return (struct backup){.verb = r->verb,
                           .place = r->place,
                           .chain = chain,
                           .dir = dir,
                           .set = &r->taken,
                           .branch = r->owner.own.branch,
                           .bytes_per_s = r->bytes_per_s,
                           .incremental = incremental,
                           .verify = true,
                           .committed = increment_time_record,
                           .make_room = bases_room_make,
                           .ctx = r};
}

static enum err run_make(struct rotation *r, struct backup *run)
{
    const enum err e = backup_make(run, &r->why);
    if (run->has_given_up) {
        r->has_given_up = true;
        rotation_warn(r, "an increment is taken instead");
        return EXPLAIN(&r->why, e, "%s does not have enough space for a second full backup; add space", r->folder);
    }
    TRY(e);
    backup_report(run);
    return OK;
}

static enum err dir_take(struct rotation *r, uint64_t chain, const char *dir, bool incremental)
{
    struct backup run = run_of(r, chain, dir, incremental);
    SCOPED(overlap_close) struct overlap *overlap = NULL;
    run.may_join = r->own.n == 0 && r->place->kind == PLACE_BUCKET;
    run.predecessor_is_damaged = incremental && r->predecessor_is_lost;
    if (!incremental && !r->is_rolling && r->place->kind == PLACE_BUCKET &&
        r->newest_reach_ms + OVERLAP_AGE_MS_MAX > r->now_s * 1000) {
        TRY(overlap_open(&run, r->own.began_s[0], &overlap));
    }
    TRY(run_make(r, &run));
    if (overlap != NULL) {
        overlap_end(overlap, chain);
    }
    return OK;
}

static const char *verdict_of(const struct rotation *r)
{
    if (cold_backup_is(&r->cold, r->own.began_s[0])) {
        return "but the chain cannot be read";
    }
    if (backup_set_lacks(&r->taken)) {
        return "without what is damaged";
    }
    return r->place->skips_read_back ? "not read back" : "verified";
}

static enum err plain_full_take(struct rotation *r)
{
    char path[BACKUP_PATH_BYTES_MAX];
    enum err e = dir_take(r, r->next_s, backup_chain_path_unfinished(r->folder, r->next_s, path), false);
    if (e != OK) {
        TRY(backup_chains_clean(r->folder, &r->why));
        return e;
    }
    return backup_chain_finish(r->folder, r->next_s, &r->why);
}

static void newest_add(struct rotation *r)
{
    const size_t n = u64_min(r->own.n, BACKUP_CHAINS_MAX - 1);
    memmove(&r->own.began_s[1], &r->own.began_s[0], n * sizeof(r->own.began_s[0]));
    memmove(&r->own_is_incomplete[1], &r->own_is_incomplete[0], n * sizeof(r->own_is_incomplete[0]));
    r->own.n = n + 1;
    r->own.began_s[0] = r->next_s;
}

/* The newest chain has just got its full backup. An earlier run has written a part of one that was resumed. */
static enum err full_end(struct rotation *r, bool was_resumed)
{
    char path[BACKUP_PATH_BYTES_MAX];
    const uint64_t began_s = r->own.began_s[0];
    r->own_is_incomplete[0] = !backup_set_is_complete(&r->taken);
    if (r->own_is_incomplete[0]) { /* A shard lags, which the verdict reports. */
        return OK;
    }
    if (was_resumed && !r->quick && !chain_verifies(r, began_s)) {
        return EXPLAIN(&r->why, ERR_HERE(ERR_IO),
                       "the full backup that was resumed after an interruption has failed verification; the next run "
                       "of `backup rotate` will begin a new chain with a new full backup");
    }
    if (!r->place->skips_read_back) { /* An unverified chain must not replace its predecessor. */
        verified_record(r, began_s, &r->taken);
    }
    verb_say(r->verb, "%s: full backup, %s", place_path(r->place, began_s, path), verdict_of(r));
    return OK;
}

/* Starts a chain that continues the newest one. ERR_NOTFOUND: the manifests of that chain are unreadable. */
static enum err successor_take(struct rotation *r)
{
    char path[BACKUP_PATH_BYTES_MAX];
    struct backup run = run_of(r, r->next_s, place_path(r->place, r->next_s, path), true);
    run.predecessor = r->own.began_s[0];
    run.predecessor_is_damaged = r->newest_is_damaged;
    const enum err e = run_make(r, &run);
    if (!run.has_committed && e == ERR_CORRUPT) {
        rotation_warn(r, "the new chain does not continue this chain");
        return ERR_NOTFOUND;
    }
    if (run.has_committed) {
        newest_add(r);
        r->own_is_incomplete[0] = true;
    }
    TRY(e);
    return full_end(r, false);
}

static enum err inherited_chains_check(struct rotation *r)
{
    char path[BACKUP_PATH_BYTES_MAX];
    SCOPED(backup_set_fini) struct backup_set set = {0};
    uint64_t checked_s = 0;
    TRY(place_load(r->place, r->own.began_s[0], BACKUP_NOW, &set, &r->why));
    for (const struct backup_entry *f = set.files; f < set.files + set.n && f->chain_s != 0; f++) {
        if (f->chain_s != checked_s) {
            checked_s = f->chain_s;
            verb_say(r->verb, "%s: do not delete this chain yet, because a restore of this cluster needs it",
                     place_path(r->place, checked_s, path));
            TRY(inherited_chain_check(&set, checked_s, &r->why));
        }
    }
    return OK;
}

/* The chains of a replaced site are the operator's to delete, so each run says which of them are still needed. */
static enum err inherited_chains_tell(struct rotation *r)
{
    const enum err e = inherited_chains_check(r);
    if (backup_error_is_outage(e)) {
        return e;
    }
    r->predecessor_is_lost = e != OK;
    if (r->predecessor_is_lost) {
        rotation_warn(r, "this cluster cannot be restored until its full backup is finished");
    }
    return OK;
}

/* Returns how many of the cluster's newest chains are incomplete. */
static size_t incomplete_count(const struct rotation *r)
{
    size_t n = 0;
    while (n < r->own.n && r->own_is_incomplete[n]) {
        n++;
    }
    return n;
}

static enum err increment_add(struct rotation *r)
{
    char path[BACKUP_PATH_BYTES_MAX];
    const bool was_incomplete = r->own_is_incomplete[0];
    if (incomplete_count(r) == r->own.n) {
        TRY(inherited_chains_tell(r));
    }
    if (was_incomplete) {
        verb_say(r->verb, "%s: resuming its full backup", place_path(r->place, r->own.began_s[0], path));
        verb_flush(r->verb);
    }
    enum err e = dir_take(r, r->own.began_s[0], place_path(r->place, r->own.began_s[0], path), true);
    if (e != OK) {
        TRY(newest_clean(r));
        return e;
    }
    if (was_incomplete) {
        r->verified_s = 0;
        return full_end(r, true);
    }
    if (r->verified_s == r->own.began_s[0]) {
        verified_record(r, r->verified_s, &r->taken);
    }
    verb_say(r->verb, "%s: increment, %s", path, verdict_of(r));
    return OK;
}

/* A promoted site's first manifest continues the replaced site's chain. The shards are copied afterwards. */
static enum err joined_chain_complete(struct rotation *r)
{
    char path[BACKUP_PATH_BYTES_MAX];
    verb_say(r->verb, "%s: continues the backups of the replaced site, so this site can now be restored",
             place_path(r->place, r->own.began_s[0], path));
    increment_time_record(r, r->place, &r->taken);
    r->own_is_incomplete[0] = true;
    r->owner.own.branch = r->taken.branch;
    return increment_add(r);
}

static enum err full_take(struct rotation *r)
{
    char path[BACKUP_PATH_BYTES_MAX];
    if (r->own.n > 0 && r->own.began_s[0] == r->next_s) { /* The chain has started, and then space has run out. */
        return increment_add(r);
    }
    if (r->is_rolling && r->own.n > 0 && r->place->keys.n > 0 && place_is_encrypted(r->place, r->own.began_s[0])) {
        const enum err e = successor_take(r);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    if (r->place->keys.n == 0) {
        TRY(plain_full_take(r));
    } else {
        TRY(dir_take(r, r->next_s, place_path(r->place, r->next_s, path), false));
    }
    newest_add(r);
    if (!backup_set_is_complete(&r->taken)) {
        return joined_chain_complete(r);
    }
    return full_end(r, r->resumes);
}

static enum err take_making_room(struct rotation *r, enum err (*take)(struct rotation *r))
{
    for (;;) {
        enum err e = take(r);
        if (e != ERR_FULL || r->has_given_up) {
            return e;
        }
        TRY(room_make(r));
    }
}

static bool newest_lacks_encryption(const struct rotation *r)
{
    return r->place->keys.n > 0 && !place_is_encrypted(r->place, r->own.began_s[0]);
}

static bool full_is_due(const struct rotation *r)
{
    const uint64_t newest_s = r->own.began_s[0];
    return r->resumes || r->newest_is_long || u64_minus(r->now_s, newest_s) >= r->full_every_ms / 1000 ||
           newest_lacks_encryption(r);
}

/* Gives back the space of an encrypted full backup that does not fit. */
static enum err unfinished_chain_remove(struct rotation *r)
{
    char path[BACKUP_PATH_BYTES_MAX];
    if (place_is_encrypted(r->place, r->next_s)) {
        return place_remove(r->place, r->next_s, &r->owner.own.cluster, &r->why);
    }
    (void)rmdir(place_path(r->place, r->next_s, path)); /* if not even its manifest had room */
    return OK;
}

/* With --full-every 0, the operator may be replacing a leaked key or a damaged file that the incomplete chain has. But
 * a schedule with that option must not pile up chains whose full backups never end. */
static bool incomplete_chain_resumes(struct rotation *r)
{
    if (!r->own_is_incomplete[0] || r->resumes) {
        return false;
    }
    if (r->full_every_ms == 0 && incomplete_count(r) >= INCOMPLETE_CHAINS_MAX) {
        verb_warn(r->verb, "no new chain is started despite --full-every 0, because the last %d chains are incomplete",
                  INCOMPLETE_CHAINS_MAX);
        return true;
    }
    return r->full_every_ms > 0;
}

/* If a full backup does not fit, an increment still saves the new mail. The run fails all the same. */
static enum err rotation_take(struct rotation *r)
{
    if (r->own.n == 0) {
        return take_making_room(r, full_take);
    }
    const uint64_t newest_s = r->own.began_s[0];
    if (incomplete_chain_resumes(r) || (!full_is_due(r) && (r->quick || chain_verifies(r, newest_s)))) {
        const enum err added = take_making_room(r, increment_add);
        if (added != ERR_CORRUPT || !place_is_encrypted(r->place, newest_s)) {
            return added;
        }
        rotation_warn(r, "this chain is damaged");
        r->newest_reach_ms = 0;
    }
    r->newest_is_damaged = r->newest_reach_ms == 0 || !full_is_due(r);
    enum err e = take_making_room(r, full_take);
    if (r->own.began_s[0] != newest_s) { /* The new chain has the latest increments, so it stays. */
        return e;
    }
    if (e == ERR_FULL && newest_lacks_encryption(r)) {
        TRY(unfinished_chain_remove(r));
        return EXPLAIN(&r->why, e,
                       ". Add space for a new full backup. Incremental backups are not possible instead, because "
                       "backup.key_file is set and the existing backup chain is not encrypted");
    }
    if (e == ERR_FULL && r->verified_s == newest_s) {
        rotation_warn(r, "an increment is taken instead");
        TRY(unfinished_chain_remove(r));
        TRY(increment_add(r));
        return EXPLAIN(&r->why, e, "%s does not have enough space for a second full backup; add space", r->folder);
    }
    return e;
}

/* --- the run --- */

/* A full backup may take days, and needs the packs that die meanwhile. */
static void place_record(struct rotation *r)
{
    if (rotation_record_begin(r->place, r->oldest_s) != OK) {
        verb_warn(r->verb, "could not record in the cluster's directory shard that a backup to %s is starting",
                  r->folder);
    }
}

/* Every node exports this time, for the alert on its age. */
static enum err time_record(struct rotation *r)
{
    struct backup_chains left;
    SCOPED_BUF(quiet, WHY_BYTES_MAX);
    if (r->has_removed && place_chains(r->place, &left, &quiet) == OK && left.n > 0) {
        r->oldest_s = oldest_of(r, &left);
    }
    const uint64_t reach_ms = u64_max(backup_set_reach_ms(&r->taken), r->later_reach_ms);
    const enum err e = rotation_record_end(r->place, r->oldest_s, reach_ms / 1000);
    if (e == ERR_UNSUPPORTED || e == ERR_INVAL) { /* an older leader does not know the kind */
        verb_warn(r->verb, "the backup is good, but the cluster could not record when it was taken, because a node "
                           "runs an older version of Pillarbox");
        return OK;
    }
    if (e != OK) {
        return EXPLAIN(&r->why, e, "the backup is good, but its time could not be recorded in the cluster: %s",
                       err_text(e));
    }
    return OK;
}

/* Without a key this only warns, since earlier releases allow it. */
static enum err nesting_check(struct rotation *r)
{
    bool is_backup;
    TRY(place_is_backup(r->place, &is_backup, &r->why));
    if (!is_backup) {
        return OK;
    }
    TRY(buf_printf(
        &r->why,
        "%s is a backup itself, so a restore would use that backup instead of the backup chains in its subfolders",
        r->folder));
    if (r->place->keys.n > 0) {
        return EXPLAIN(&r->why, ERR_NONEMPTY, ": use another folder");
    }
    rotation_warn(r, "use another folder");
    return OK;
}

static enum err rotate_locked(struct rotation *r)
{
    TRY(nesting_check(r));
    TRY(chains_find(r));
    TRY(successor_check(r));
    place_record(r);
    TRY(rotation_take(r));
    TRY(place_owner_run_end(&r->owner, r->own.began_s[0], &r->taken, &r->why));
    TRY(backup_verdict(r->verb, &r->taken));
    const enum err e = prune_beside_increments(r);
    if (e == ERR_PERM || (e != OK && r->place->kind == PLACE_BUCKET)) { /* Stores refuse deletions in many ways. */
        rotation_warn(r, "the old chain stays");
    } else if (e != OK) {
        return e;
    }
    return time_record(r);
}

/* The folder is locked only once the cluster answers. */
static enum err rotate(struct rotation *r)
{
    TRY(backup_chains_admit(r->place, &r->owner.own.cluster, &r->is_rolling, &r->why));
    TRY(place_lock(r->place, &r->why));
    backup_warn_ephemeral(r->place);
    const enum err e = rotate_locked(r);
    if ((e == OK || r->cold.object[0] != '\0') && rotation_record_describe(r->place, r->cold.object) != OK) {
        verb_warn(r->verb,
                  "could not record the name and state of the backup location %s in the cluster's directory shard",
                  r->folder);
    }
    return e;
}

static enum err backup_rotate_run(struct verb *v)
{
    SCOPED(place_close) struct place place = {.bucket = NULL};
    struct rotation r = {.verb = v,
                         .place = &place,
                         .owner.place = &place,
                         .folder = verb_text(v, "folder"),
                         .full_every_ms = verb_number(v, "full_every"),
                         .keep = verb_number(v, "keep"),
                         .bytes_per_s = verb_number(v, "rate"),
                         .quick = verb_given(v, "quick")};
    if (strcmp(r.folder, "-") == 0) {
        return verb_misuse(v, "folder", "backup chains cannot be written to stdout");
    }
    TRY(ctl_place_open(v, r.folder, &place));
    r.quick = r.quick || place.kind == PLACE_BUCKET;
    buf_init(&r.why, WHY_BYTES_MAX);
    enum err e = verb_fail_why(v, rotate(&r), &r.why);
    if (e == OK) {
        e = cold_backup_report(v, &r.cold, r.own.began_s[0]);
    }
    buf_fini(&r.why);
    backup_set_fini(&r.taken);
    return e;
}

CTL_CMD(backup_rotate) = {
    .name = "backup rotate",
    .group = GROUP_RUNNING,
    .help = "run one scheduled backup (a full backup every 7d, and otherwise an incremental one), verify it, and keep "
            "the 2 newest full backups with their increments",
    .params = backup_rotate_params,
    .run = backup_rotate_run,
};
