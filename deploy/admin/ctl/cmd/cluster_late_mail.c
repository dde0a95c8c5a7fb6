/* Brings the late mail from a replaced site's disks into the running cluster (storage/backup/failover/late.h). */
#include <stdio.h>

#include "deploy/admin/backup/backup_client.h"
#include "deploy/admin/backup/offline_store.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_archive.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/upload.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "storage/archive/archive_window.h"
#include "storage/backup/backup_parallel.h"
#include "storage/backup/backup_set.h"
#include "storage/backup/failover/late.h"
#include "storage/mailbox/secret.h"
#include "storage/node/local/node_dir.h"

#define STORES_MAX 64

static const struct verb_param cluster_late_mail_params[] = {
    {"dir", PARAM_TEXT, PARAM_ARG | PARAM_REPEATED,
     "Data directory of a stopped node of the former primary site, which the standby site has replaced."},
    {"account", PARAM_NUMBER, PARAM_OPTION,
     "Transfer only the mail of the account that has this number in the former primary site.", .label = "N", .min = 1,
     .max = INT64_MAX, .needs = "to"},
    {"to", PARAM_USER, PARAM_OPTION, "User who receives the mail of the account that --account selects.",
     .label = "NAME", .needs = "account"},
    {"force", PARAM_FLAG, PARAM_OPTION,
     "Deliver the mail to the user in --to even if the account that --account selects had a different address.",
     .needs = "to"},
    {NULL},
};

/* Messages of one account that stay on the disks for one reason. */
struct left {
    struct account_id account;
    enum err reason;
    uint64_t messages;
    char name[SECRET_NAME_BYTES_MAX + 1];
};

struct transfer {
    struct verb *verb;
    struct kv *stores[STORES_MAX];
    struct late_config cfg;
    struct late_found found;
    struct archive_buckets buckets;
    struct archive_window archive;
    struct backup_client client;
    struct pack_encoder *encoder;
    struct verb_progress progress;
    uint64_t stored, queued, scheduled, existed, all_left;
    struct left left;
    struct buf why;
};

static void transfer_fini(struct transfer *t)
{
    for (size_t i = 0; i < t->cfg.n_stores; i++) {
        kv_close(t->stores[i]);
    }
    backup_client_close(&t->client);
    archive_window_fini(&t->archive);
    archive_buckets_close(&t->buckets);
    pack_encoder_free(t->encoder);
    buf_fini(&t->why);
}

static enum err store_add(struct transfer *t, const char *dir)
{
    char path[BACKUP_PATH_BYTES_MAX];
    const struct kv_lmdb_config store = {.path = path};
    struct node_identity id;
    const enum err e = node_dir_read(dir, &id, &t->why);
    if (e == ERR_NOTFOUND) {
        buf_reset(&t->why);
        return EXPLAIN(&t->why, e, "%s is not the data directory of a storage node", dir);
    }
    TRY(e);
    if (t->cfg.n_stores == STORES_MAX || (t->cfg.n_stores > 0 && !u128_eq(&id.cluster, &t->cfg.cluster))) {
        return EXPLAIN(&t->why, ERR_INVAL,
                       "%s: one run accepts at most %d data directories, and all must belong to the same cluster", dir,
                       STORES_MAX);
    }
    t->cfg.cluster = id.cluster;
    t->found.shards = u32_max(t->found.shards, id.shards);
    snprintf(path, sizeof(path), "%s/volume.mdb", dir);
    TRY(offline_store_open(&store, &t->stores[t->cfg.n_stores], &t->why));
    t->cfg.n_stores++;
    return OK;
}

/* --- what stays --- */

/* NULL: the error is not about this message. */
static const char *reason_text(enum err e)
{
    switch ((int)e) {
    case ERR_NOTFOUND:
        return "this cluster has no such account; use --account and --to to choose a user who receives the messages";
    case ERR_STALE:
        return "--to names another address than the account had; use --force to deliver the messages to that address "
               "anyway";
    case ERR_LOCKED:
        return "the account is remote or frozen for a migration; run this command again after `account switch`";
    case ERR_CORRUPT:
        return "the messages are damaged; try another node's data directory";
    case ERR_COLD:
        return "the messages' attachments are archived, and either archive.url is not set or the archive lacks them";
    case ERR_EXPIRED:
        return "the entries belong to a scheduled message that is held or not due yet";
    case ERR_INVAL:
    case ERR_LIMIT:
        return err_text(e);
    default:
        return NULL;
    }
}

static void left_say(struct transfer *t)
{
    const struct left *l = &t->left;
    if (l->messages > 0) {
        verb_say(t->verb, "account %llu\t%s\t%llu left\t%s", (unsigned long long)l->account.v,
                 verb_safe(&t->verb->arena, l->name), (unsigned long long)l->messages, reason_text(l->reason));
    }
}

static void left_add(struct transfer *t, const struct late_item *item, enum err reason)
{
    if (t->left.account.v != item->account.v || t->left.reason != reason) {
        left_say(t);
        t->left = (struct left){.account = item->account, .reason = reason};
        snprintf(t->left.name, sizeof(t->left.name), "%s", item->name);
    }
    t->left.messages++;
    t->all_left++;
}

/* --- what goes --- */

static enum err item_send(struct transfer *t, struct late_item *item, bool *out_existed)
{
    const struct verb_upload_target to = {t->verb, item->shard, {item->op.account}, t->encoder, .over_quota = true};
    const uint32_t size = item->bytes;
    const uint32_t step = size <= BODY_INLINE_MAX ? size : STAGE_CHUNK_BYTES;
    Pb__OpAppend message = PB__OP_APPEND__INIT;
    const Pb__OpLateMailResult *reply = NULL;
    SCOPED(verb_upload_fini) struct verb_upload upload = {0};
    SCOPED_BUF(octets, SIZE_MAX / 2);
    TRY(verb_upload_begin(&upload, &to, size));
    for (uint32_t at = 0; at < size; at += step) {
        buf_reset(&octets);
        TRY(late_item_read(item, at, u32_min(step, size - at), &octets, &t->why));
        TRY(verb_upload_write(&upload, buf_slice(&octets)));
    }
    TRY(verb_upload_finish(&upload, &message));
    Pb__OpLateMail op = item->op;
    op.body = message.body;
    op.record = message.record;
    op.packed = message.packed;
    op.threading = message.threading;
    op.line_end_bytes = message.line_end_bytes;
    TRY(verb_upload_send(&upload, rpc_late_mail(&op, &reply)));
    *out_existed = reply->existed;
    return OK;
}

static enum err item_take(void *ctx, struct late_item *item)
{
    struct transfer *t = ctx;
    bool existed = false;
    enum err e = item->status;
    arena_reset(&t->verb->arena);
    verb_progress_add(&t->progress, 1);
    if (e == OK && verb_given(t->verb, "to") && !verb_given(t->verb, "force") &&
        !slice_ieq_str(slice_str(item->name), verb_text(t->verb, "to"))) {
        e = ERR_STALE; /* a mistyped number must not give one customer's mail to another */
    }
    if (e == OK) {
        e = item_send(t, item, &existed);
    }
    if (e == ERR_UNAVAILABLE && t->why.len > 0) {
        return EXPLAIN(&t->why, e, ". The command can be repeated");
    }
    if (e != OK && reason_text(e) == NULL) {
        return EXPLAIN(&t->why, e, "cannot transfer a message of account %llu: %s. The command can be repeated",
                       (unsigned long long)item->account.v, err_text(e));
    }
    if (e != OK) {
        left_add(t, item, e);
    } else if (existed) {
        t->existed++;
    } else {
        t->stored += item->op.copy != NULL;
        t->queued += item->op.mail != NULL;
        t->scheduled += item->op.scheduled != NULL;
    }
    return OK;
}

/* --- the command --- */

static enum err transfer_run(struct transfer *t, const char *to)
{
    struct verb *v = t->verb;
    const struct verb_texts dirs = verb_texts(v, "dir");
    for (size_t i = 0; i < dirs.n; i++) {
        TRY(store_add(t, dirs.list[i]));
    }
    TRY(verb_require(v, FEATURE_FAILOVER));
    TRY(verb_audit_access(
        v, to,
        arena_printf(&v->arena, "late_mail_from=%s account=%s", dirs.list[0], verb_text_or(v, "account", "all"))));
    TRY(pack_encoder_new(&t->encoder));
    TRY(backup_client_open(&t->client, v, 0));
    t->progress = verb_progress_begin(v, "messages", 0);
    const enum err e = late_find(&t->client.connection, &t->cfg, &t->found, &t->why);
    verb_progress_end(&t->progress);
    left_say(t);
    return e;
}

static enum err cluster_late_mail_run(struct verb *v)
{
    SCOPED(transfer_fini) struct transfer t = {.verb = v};
    const char *to = verb_text_or(v, "to", "cluster");
    buf_init(&t.why, BACKUP_WHY_BYTES_MAX);
    t.cfg = (struct late_config){.stores = t.stores,
                                 .dedupe_ms = ctl_of(v)->dedupe_ms,
                                 .now_ms = clock_wall_ms(clock_system()),
                                 .only = {verb_number(v, "account")},
                                 .archive = &t.archive,
                                 .ctx = &t,
                                 .take = item_take};
    archive_window_init(&t.archive, &t.buckets);
    TRY(ctl_archive_open(v, &t.buckets));
    if (verb_given(v, "to")) {
        TRY(verb_missing(v, verb_account(v, to, &t.cfg.to_shard, &t.cfg.to), to, VERB_NO_USER));
    }
    TRY(verb_fail_why(v, transfer_run(&t, to), &t.why));
    verb_say(v,
             "%u of %u shards read: %llu stored, %llu held in the queue, %llu scheduled, %llu already there, %llu left",
             t.found.shards_read, t.found.shards, (unsigned long long)t.stored, (unsigned long long)t.queued,
             (unsigned long long)t.scheduled, (unsigned long long)t.existed, (unsigned long long)t.all_left);
    if (t.found.shards_read < t.found.shards) {
        verb_warn(v, "the given data directories do not contain all shards of the old cluster; run this command for "
                     "the data directories of its other nodes too");
    }
    if (t.all_left > 0) {
        return verb_fail(v, ERR_NONEMPTY, NULL,
                         "some mail was not transferred; keep the old disks until the mail of the accounts listed "
                         "above has been transferred. You can deliver an account's mail to another account with "
                         "--account and --to, but later runs will still list the original account");
    }
    if (t.cfg.only.v != 0 && t.stored + t.queued + t.scheduled + t.existed == 0) {
        return verb_fail(v, ERR_NOTFOUND, "account",
                         "the given data directories have no mail to transfer for the account in --account; check the "
                         "account number and the data directories");
    }
    return OK;
}

CTL_CMD(cluster_late_mail) = {
    .name = "cluster late-mail",
    .group = GROUP_CLUSTER,
    .help = "after `cluster promote`, transfer the mail that exists only on the former primary site's disks, without "
            "creating duplicates",
    .params = cluster_late_mail_params,
    .usage = "DIR... [--account N --to NAME [--force]]",
    .run = cluster_late_mail_run,
};
