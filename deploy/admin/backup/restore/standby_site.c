#include "deploy/admin/backup/restore/standby_site.h"

#include "deploy/admin/backup/branch_runs.h"
#include "deploy/admin/backup/restore/archive_use.h"
#include "deploy/admin/backup/backup.h"
#include "deploy/admin/backup/restore/restore_running.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/failover/follow.h"
#include "storage/backup/failover/followed.h"
#include "storage/backup/failover/promote.h"
#include "storage/backup/failover/promotions.h"

#define POLL_MS 3000
#define RETRY_MS_MAX 30000
#define WATCH_MS_MAX 30000 /* that a promotion waits to see whether another run comes */
#define WATCH_POLL_MS 1000
#define TRIES_MAX 100 /* of a promotion, whose pass a follower may take over every ten minutes */
#define LAG_CHECK_MS 60000
#define LAG_TEXT                                                                                                       \
    "the standby site lags by more than archive.keep, so the primary site may have deleted archived attachments that " \
    "the standby site needs"
#define NO_CHAIN_ADVICE ". Check the URL. Use --as-is and --force only if the backup bucket is lost too"
#define DOUBT_TEXT                                                                                                     \
    "two copies of the primary site have backups in the bucket, and this standby site follows the older branch of "    \
    "backups. Run `pillarbox ctl backup claim` on the copy that serves your users, or delete the other copy's backup " \
    "chains"

struct site {
    struct running running;
    struct verb *verb;
    const struct backup_connection *connection;
    struct followed followed;
    struct failover_status status; /* of the directory */
    struct buf why;
};

static void site_close(struct site *s)
{
    if (s->running.verb != NULL) {
        running_close(&s->running);
    }
    followed_fini(&s->followed);
    buf_fini(&s->why);
}

static enum err status_read(struct site *s)
{
    return failover_status_get(s->connection, (struct shard_id){0}, &s->status, &s->why);
}

static enum err site_open(struct site *s, const struct restore_asked *a, const char *audited)
{
    buf_init(&s->why, BACKUP_WHY_BYTES_MAX);
    if (a->place != NULL && a->place->kind != PLACE_BUCKET) {
        return EXPLAIN(&s->why, ERR_INVAL,
                       "a standby site can only follow backups that are in a bucket, but %s is not a bucket URL",
                       a->from);
    }
    if (a->place != NULL) {
        TRY(place_key_check(a->place, &s->why));
        s->followed.root = place_objects(a->place, PLACE_ITSELF);
    }
    s->running = (struct running){.verb = s->verb, .asked = a};
    s->connection = &s->running.connection.connection;
    TRY(running_open(&s->running, FEATURE_FAILOVER, audited, &s->why));
    return status_read(s);
}

/* ERR_EXPIRED: the site uses the archive, and lags by more than archive.keep. */
static enum err lag_check(struct site *s)
{
    uint64_t keep_ms = s->running.asked->keep_ms;
    const enum err e = archive_use_keep(s->verb, &keep_ms);
    bool is_used = e == OK;
    if (e != ERR_UNSUPPORTED) {
        TRY(e);
    }
    if (u64_minus(clock_wall_ms(clock_system()), s->status.row.reach_ms) <= keep_ms) {
        return OK;
    }
    if (!is_used) {
        TRY(archive_use_has_packs(s->verb, &is_used));
    }
    if (is_used) {
        return ERR_EXPIRED;
    }
    return OK;
}

/* --- a pass --- */

static void reload_tell(void *ctx, struct shard_id shard)
{
    const struct running *r = ctx;
    verb_warn(r->verb,
              "shard %u is now being loaded again from its latest full backup, because the incremental backups do not "
              "cover all changes between the standby site's data and that full backup",
              shard.v);
}

static void unprotected_reload_tell(void *ctx, struct shard_id shard, enum err e)
{
    const struct running *r = ctx;
    verb_warn(r->verb,
              "shard %u is emptied before its full backup is downloaded, because its node %s. If the backup bucket is "
              "lost before the shard is loaded, the standby site cannot be promoted",
              shard.v, e == ERR_FULL ? "has too little free disk space" : "runs an older version of Pillarbox");
}

static enum err pass_run(struct site *s, struct follow_config cfg)
{
    const struct followed_chain *target = followed_target(&s->followed);
    cfg.load = running_config(&s->running, &target->set);
    cfg.manifest = (struct manifest_link){target->began_s, target->loaded};
    cfg.other = followed_other(&s->followed);
    cfg.reloads = reload_tell;
    cfg.reloads_unprotected = unprotected_reload_tell;
    const enum err e = follow_pass(s->connection, &cfg, &s->why);
    verb_progress_end(&s->running.progress);
    s->running.progress = verb_progress_begin(s->verb, "MiB restored", 0);
    if (e == ERR_UNSUPPORTED) {
        return EXPLAIN(&s->why, e, ". The standby site must be upgraded before the primary site");
    }
    if (e != OK) {
        followed_fini(&s->followed); /* the bucket may have lost something since */
        return e;
    }
    return status_read(s);
}

/* --- following --- */

struct follower {
    struct site *site;
    const struct follow_asked *asked;
    struct u128 cluster;
    struct manifest_name loaded;
    uint64_t warned; /* a hash of the last failure; 0: the last round had none */
    bool has_read;   /* the bucket's chains, with these keys and credentials */
    bool is_over;
    bool lags;             /* by more than archive.keep */
    uint64_t lag_check_ms; /* when that is asked next */
};

static enum err news_load(struct follower *f)
{
    struct site *s = f->site;
    char time[BACKUP_TIME_BYTES];
    place_keys_reload(s->running.asked->place);
    TRY(followed_refresh(&s->followed, f->cluster, &s->why));
    const struct followed_chain *target = followed_target(&s->followed);
    f->has_read = true;
    f->cluster = target->set.cluster;
    if (strcmp(target->loaded.text, f->loaded.text) != 0) {
        TRY(pass_run(s, (struct follow_config){.lag_max_ms = u64_max(f->asked->lag_max_ms, 1000)}));
        f->loaded = target->loaded;
        backup_time_text(s->status.row.reach_ms, time);
        verb_say(s->verb, "the standby site has the mail up to %s", time);
        verb_flush(s->verb);
    }
    if (s->followed.choice.is_in_doubt) {
        return EXPLAIN(&s->why, ERR_LOCKED, DOUBT_TEXT);
    }
    if (s->followed.choice.is_outdated) {
        return EXPLAIN(&s->why, ERR_INVAL,
                       "the newest backup chain does not belong to the cluster that this standby site follows. Use "
                       "--afresh to discard the standby site's mail and follow the other cluster instead");
    }
    return OK;
}

static void lag_tell(struct follower *f)
{
    const uint64_t now_ms = clock_mono_ms(clock_system());
    const struct failover_row *row = &f->site->status.row;
    if (now_ms < f->lag_check_ms || row->state != FAILOVER_STANDBY_SITE || row->reach_ms == 0) {
        return;
    }
    const bool lags = lag_check(f->site) == ERR_EXPIRED;
    if (lags && !f->lags) {
        verb_warn(f->site->verb, LAG_TEXT ". Until the standby site catches up, a promotion needs --force");
    }
    f->lags = lags;
    f->lag_check_ms = now_ms + LAG_CHECK_MS;
}

static enum err follower_round(struct follower *f)
{
    struct site *s = f->site;
    const Pb__ReadMapResult *map;
    arena_reset(&s->verb->arena);
    buf_reset(&s->why);
    TRY(backup_client_map(&s->running.connection, &map));
    if (verb_failover(map) == FAILOVER_PROMOTED || verb_failover(map) == FAILOVER_DRILL) {
        f->is_over = !verb_is_restoring(map) || f->asked->once;
        if (f->is_over) {
            verb_say(s->verb, "the site %s, and follows no more",
                     verb_failover(map) == FAILOVER_DRILL ? "is in a drill" : "has been promoted");
        }
        return OK;
    }
    const enum err e = news_load(f);
    lag_tell(f);
    return e;
}

/* A key or credentials that stop working may be about to be replaced. Those that never worked are a mistake. */
static bool is_lasting(const struct follower *f, enum err e)
{
    return f->asked->once || e == ERR_NONEMPTY || e == ERR_EXISTS || (!f->has_read && (e == ERR_AUTH || e == ERR_PERM));
}

static void standby_site_failure_tell(struct follower *f, enum err e)
{
    struct slice why = buf_slice(&f->site->why);
    if (why.n == 0) {
        why = slice_str(err_text(e));
    }
    const uint64_t failure = hash_stable(why.p, why.n) | 1;
    if (failure != f->warned && e != ERR_STALE) {
        verb_warn(f->site->verb, "%.*s; trying again", (int)why.n, (const char *)why.p);
    }
    f->warned = failure;
}

static enum err follower_run(struct follower *f)
{
    for (uint32_t pause_ms = POLL_MS;; backend_pause(pause_ms)) {
        const enum err e = follower_round(f);
        if (f->is_over || is_lasting(f, e)) {
            return e;
        }
        pause_ms = u32_min(pause_ms + POLL_MS, RETRY_MS_MAX);
        if (e != OK) {
            standby_site_failure_tell(f, e);
        } else {
            pause_ms = POLL_MS;
            f->warned = 0;
        }
    }
}

enum err standby_site_follow(struct verb *v, const struct restore_asked *a, const struct follow_asked *follow)
{
    SCOPED(site_close) struct site s = {.verb = v};
    struct follower f = {.site = &s, .asked = follow};
    TRY(verb_fail_why(v, site_open(&s, a, "restore=follow"), &s.why));
    if (!a->afresh && s.status.row.state == FAILOVER_STANDBY_SITE) {
        f.cluster = s.status.row.cluster;
    }
    return verb_fail_why(v, follower_run(&f), &s.why);
}

/* --- the promotion --- */

static enum err silence_check(struct site *s)
{
    struct followed_schedule first;
    char last[BACKUP_TIME_BYTES];
    char overdue[BACKUP_TIME_BYTES];
    TRY(followed_schedule(&s->followed.root, &first, &s->why));
    struct followed_schedule now = first;
    while (now.last_ms == first.last_ms && now.overdue_ms <= clock_wall_ms(clock_system()) + WATCH_MS_MAX) {
        if (now.overdue_ms <= clock_wall_ms(clock_system())) {
            return OK;
        }
        backend_pause(WATCH_POLL_MS);
        TRY(followed_schedule(&s->followed.root, &now, &s->why));
    }
    backup_time_text(now.last_ms, last);
    backup_time_text(now.overdue_ms, overdue);
    return EXPLAIN(&s->why, ERR_LOCKED,
                   "the standby site was not promoted, because backups still arrive from the primary site, which may "
                   "therefore still be running. Its last backup run began at %s, and the next is not overdue until %s. "
                   "If you are sure that the primary site is down or isolated, use --force",
                   last, overdue);
}

/* A damaged chain does not fail this check. The last pass reports it. */
static enum err followed_branch_check(struct site *s, const struct promote_asked *asked)
{
    if (followed_refresh(&s->followed, s->status.row.cluster, &s->why) == ERR_NOTFOUND && !asked->force) {
        return EXPLAIN(&s->why, ERR_NOTFOUND, NO_CHAIN_ADVICE);
    }
    buf_reset(&s->why);
    if (s->followed.n > 0 && !asked->as_is) {
        backup_lagging_tell(s->verb, &followed_target(&s->followed)->set);
        verb_flush(s->verb);
    }
    if (s->followed.choice.is_in_doubt && !asked->as_is) {
        return EXPLAIN(&s->why, ERR_LOCKED, DOUBT_TEXT ". --as-is promotes the standby site with the mail that it has");
    }
    if (s->followed.choice.is_outdated && !asked->replaces_site) {
        return EXPLAIN(&s->why, ERR_LOCKED,
                       "another cluster has taken over the backups in the bucket, and this standby site has not loaded "
                       "that cluster's mail. Load it with `restore --follow --afresh` before you promote this site. If "
                       "the other cluster was only a test, use --replace-site to promote this site without that mail");
    }
    return OK;
}

static enum err rivals_check(struct site *s, const struct promote_asked *asked, const struct u128 *own)
{
    struct u128 successor = {{0}};
    bool is_replaced = false;
    char hex[33];
    if (!asked->replaces_site) {
        TRY(promotions_find_successor(&s->followed.root, &s->status.row.cluster, &successor, &is_replaced, &s->why));
    }
    if (is_replaced && !u128_eq(&successor, own)) {
        u128_hex(&successor, hex);
        return EXPLAIN(&s->why, ERR_LOCKED,
                       "another standby site, %s, has been promoted already, so this site lacks the mail that the "
                       "promoted site has received since. Load that mail with `restore --follow --afresh`. If the "
                       "promoted site is lost, use --replace-site to promote this site in its place",
                       hex);
    }
    TRY(followed_branch_check(s, asked));
    if (asked->force || is_replaced) {
        return OK;
    }
    return silence_check(s);
}

static enum err last_pass_run(struct site *s)
{
    TRY(followed_refresh(&s->followed, s->status.row.cluster, &s->why));
    const struct followed_chain *target = followed_target(&s->followed);
    if (strcmp(target->loaded.text, target->newest.text) != 0) {
        verb_warn(s->verb, "objects of the latest backup runs are missing from the bucket");
    }
    if (target->set.unsure) {
        verb_warn(s->verb, "the backup may be inconsistent: " BACKUP_UNSURE);
    }
    return pass_run(s, (struct follow_config){.urgent = true});
}

static enum err loaded_lag_tell(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    struct failover_status at;
    TRY(failover_status_get(l, shard, &at, why));
    if (at.row.reach_ms != 0) {
        backup_lagging_shard_tell(user, shard, at.row.reach_ms);
    }
    return OK;
}

static enum err following_end(struct site *s, const struct promote_asked *asked)
{
    if (!asked->as_is && !asked->drill) {
        const enum err e = last_pass_run(s);
        if (e == ERR_NOTFOUND) {
            return EXPLAIN(&s->why, e, NO_CHAIN_ADVICE);
        }
        if (e == ERR_CORRUPT) {
            return EXPLAIN(&s->why, e, ". --as-is promotes the standby site with the mail that it has");
        }
        return e;
    }
    if (s->status.row.reach_ms == 0) {
        return EXPLAIN(
            &s->why, ERR_INVAL,
            "the standby site has not completed its first load of the backup; let `restore --follow` finish first");
    }
    TRY(s->connection->each(s->connection, 1, s->status.row.shards, loaded_lag_tell, s->verb, &s->why));
    verb_flush(s->verb);
    if (!asked->as_is) {
        return OK;
    }
    if (s->status.row.complete != s->status.attempt) {
        verb_warn(s->verb,
                  "the standby site has loaded only part of a backup run, so its shards are at different points in "
                  "time. Mail and accounts that were in transit between shards may be missing or duplicated");
    }
    return promote_stop_pass(s->connection, &s->why);
}

static enum err lag_admit(struct site *s, const struct promote_asked *asked)
{
    const enum err e = lag_check(s);
    if (e == ERR_EXPIRED && !asked->force) {
        return EXPLAIN(&s->why, e, LAG_TEXT ". Use --force to promote the standby site anyway");
    }
    if (e == ERR_EXPIRED) {
        verb_warn(s->verb, LAG_TEXT ". Run `pillarbox ctl archive verify` to check for missing attachments");
    }
    if (asked->force) {
        return OK;
    }
    return e;
}

static enum err declared_copy_check(struct site *s)
{
    Pb__ReadOriginResult leader;
    const enum err level = verb_require(s->verb, FEATURE_OWNERSHIP);
    if (level == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(level);
    TRY(cluster_origin_read(s->verb, &leader));
    if (leader.is_copy) {
        return EXPLAIN(&s->why, ERR_PERM,
                       "cannot promote this standby site, because cluster.copy declares it to be a test copy, and a "
                       "promotion would make the real primary site stop serving. To test a failover, use --drill. For "
                       "a real failover, remove cluster.copy and restart the nodes");
    }
    return OK;
}

/* The record is written only when the site is sure to be promoted, since it closes the old site. */
static enum err promotion_begin(struct site *s, const struct promote_asked *asked, uint32_t *io_ranges)
{
    struct u128 own;
    if (asked->drill) {
        return following_end(s, asked);
    }
    TRY(running_cluster_id(&s->running, &own));
    TRY(declared_copy_check(s));
    TRY(rivals_check(s, asked, &own));
    TRY(following_end(s, asked));
    TRY(lag_admit(s, asked));
    TRY(promotions_add(&s->followed.root, &own, &s->status.row.cluster, io_ranges, &s->why));
    if (verb_require(s->verb, FEATURE_OWNERSHIP) != OK) {
        return OK;
    }
    return promotions_copy_for_keys(&s->followed.root, &s->why);
}

static enum err promotion_try(struct site *s, const struct promote_asked *asked, struct backup_loaded *out)
{
    struct promote_config cfg = {.ranges = 1, .drill = asked->drill, .as_is = asked->as_is};
    buf_reset(&s->why);
    TRY(status_read(s));
    const uint32_t state = s->status.row.state;
    if (state == FAILOVER_STANDBY_SITE) {
        TRY(promotion_begin(s, asked, &cfg.ranges));
    } else if (state == FAILOVER_DRILL && !asked->drill) {
        return EXPLAIN(&s->why, ERR_INVAL,
                       "the standby site is in a drill (a failover test), and cannot be promoted. To make it a working "
                       "standby site again, empty its data directories, and run `restore --follow`");
    } else if (state != FAILOVER_DRILL && (state != FAILOVER_PROMOTED || asked->drill)) {
        return EXPLAIN(&s->why, ERR_INVAL, "the cluster is not a standby site (see `pillarbox ctl help restore`)");
    }
    const enum err e = promote_run(s->connection, &cfg, out, &s->why);
    if (e == ERR_LOCKED) {
        return EXPLAIN(
            &s->why, e,
            ": the standby site has loaded only part of a backup run. Let `restore --follow` complete that run");
    }
    TRY(e);
    running_end_await(&s->running);
    return status_read(s);
}

/* Journal copies are in the inherited queue too, but they are sent at once. */
static void held_mail_say(struct verb *v, uint32_t shards)
{
    struct verb_queue_counts counts = {.oldest_ms = 0};
    for (uint32_t shard = 1; shard <= shards; shard++) {
        if (verb_queue_count(v, (struct shard_id){shard}, (struct account_id){0}, &counts) != OK) {
            verb_warn(v, "the held mail in the inherited queue could not be counted (see `pillarbox ctl queue list`)");
            return;
        }
    }
    if (counts.recipients[PB__QUEUE_ITEM__STATE__HELD] > 0) {
        verb_say(v,
                 "recipients on hold in the inherited queue: %llu. The old site may have sent their mail (see "
                 "`pillarbox ctl queue list`)",
                 (unsigned long long)counts.recipients[PB__QUEUE_ITEM__STATE__HELD]);
    }
}

static void promotion_say(struct site *s, const struct promote_asked *asked, const struct backup_loaded *loaded)
{
    char time[BACKUP_TIME_BYTES];
    backup_time_text(s->status.row.reach_ms, time);
    verb_say(s->verb, "%s, and has the mail up to %s",
             asked->drill ? "the site serves as a drill, sends nothing" : "the site is promoted, serves", time);
    if (loaded->totals.queued > 0 && !asked->drill) {
        held_mail_say(s->verb, loaded->shards);
    }
    if (!asked->drill && !loaded->before) {
        verb_say(s->verb, "next: send the traffic here, and start this site's own `backup rotate`");
    }
    if (loaded->totals.lost > 0) {
        verb_warn(s->verb,
                  "%llu accounts (such as %s) are missing from this site, because they were moving between shards "
                  "during the backup",
                  (unsigned long long)loaded->totals.lost, loaded->totals.lost_name);
    }
}

/* A promotion that is repeated must not take the archive from the site's own successor. */
static enum err successor_check(struct site *s)
{
    struct u128 own;
    struct u128 successor;
    bool is_replaced;
    TRY(running_cluster_id(&s->running, &own));
    TRY(promotions_find_successor(&s->followed.root, &own, &successor, &is_replaced, &s->why));
    if (is_replaced) {
        return EXPLAIN(&s->why, ERR_LOCKED, "another site has been promoted since this standby site was promoted");
    }
    return OK;
}

static void archive_take(struct site *s, bool again)
{
    verb_flush(s->verb);
    buf_reset(&s->why);
    if (again && archive_use_keep(s->verb, &(uint64_t){0}) != ERR_UNSUPPORTED && successor_check(s) != OK) {
        verb_warn(s->verb, "the archive is not claimed by this cluster: %.*s", (int)s->why.len,
                  (const char *)buf_slice(&s->why).p);
    } else {
        archive_use_claim(s->verb, again);
    }
}

enum err standby_site_promote(struct verb *v, const struct restore_asked *a, const struct promote_asked *promote)
{
    SCOPED(site_close) struct site s = {.verb = v};
    struct backup_loaded loaded = {.before = false};
    enum err e = ERR_STALE;
    TRY(verb_fail_why(v, site_open(&s, a, promote->drill ? "promote=drill" : "promote=yes"), &s.why));
    const bool again = s.status.row.state == FAILOVER_PROMOTED;
    for (int tries = 0; e == ERR_STALE && tries < TRIES_MAX; tries++) {
        e = promotion_try(&s, promote, &loaded);
    }
    TRY(verb_fail_why(v, e, &s.why));
    promotion_say(&s, promote, &loaded);
    if (!promote->drill) {
        archive_take(&s, again);
    }
    if (loaded.before) {
        return OK;
    }
    return verb_audit_access(v, "cluster", promote->drill ? "drill=yes" : "promoted=yes"); /* now it can be stored */
}
