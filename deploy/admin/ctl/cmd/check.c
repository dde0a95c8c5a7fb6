#include "storage/check/check.h"

#include <stdio.h>

#include "deploy/admin/backup/data_owner.h"
#include "deploy/admin/backup/offline_store.h"
#include "proto/base/bytes.h"
#include "proto/base/kv_scope.h"
#include "replication/log/key.h"
#include "replication/log/kv_checked.h"
#include "replication/log/replicas.h"
#include "replication/log/saved.h"
#include "replication/offline/check.h"
#include "replication/volume_owner.h"
#include "storage/kv/kv_lmdb.h"
#include "storage/kv/kv_pages.h"
#include "storage/node/local/node_dir.h"
#include "deploy/admin/ctl/ctl.h"

#define FINDINGS_SHOWN 1000
#define PROGRESS_BYTES (1 << 20) /* between two reports */

static const struct verb_param check_params[] = {
    {"shard", PARAM_NUMBER, PARAM_OPTION,
     "Check only the replica of this shard. Shard 0 is the directory shard, which stores domains, aliases and "
     "settings.",
     .label = "SHARD"},
    {"progress", PARAM_FLAG, PARAM_OPTION, "Show progress even if stderr is not a terminal."},
    {NULL},
};

/* Offline: the store itself is read, no node is asked. */
struct checking {
    struct verb *verb;
    char path[1200];
    struct node_identity id;
    uint8_t prefix[5];  /* With --shard: that of the shard's state. */
    struct slice range; /* The rows that are checked begin with these bytes. */

    struct verb_progress progress; /* Its verb is NULL while none is shown. */
    char step[64];
    uint64_t step_bytes;

    struct kv_txn *t;
    struct check_totals totals; /* with those of replication's rows */
    uint64_t shown;
    uint32_t shard;                    /* in hand */
    uint32_t replicas[SHARDS_MAX + 1]; /* their numbers, by shard */
    bool is_checked[SHARDS_MAX + 1];   /* storage_check has read all rows of the replica */
    enum err err;
};

/* --- progress --- */

/* Also removes the progress from a terminal, so that a finding gets a line of its own. */
static void progress_hide(const struct checking *c)
{
    struct verb_progress copy = c->progress;
    if (copy.verb != NULL) {
        verb_progress_end(&copy);
    }
}

static void step_begin(struct checking *c, const char *step)
{
    snprintf(c->step, sizeof(c->step), "%s", step);
    c->step_bytes = 0;
    if (verb_given(c->verb, "progress")) {
        verb_advise(c->verb, "checking %s", step);
    }
    if (verb_given(c->verb, "progress") || ctl_of(c->verb)->has_terminal) {
        c->progress = verb_progress_begin(c->verb, "MiB read", 0);
    }
}

/* `share` is 0 if it is not known. */
static void step_advance(struct checking *c, uint64_t bytes, double share)
{
    const uint64_t before = c->step_bytes;
    c->step_bytes += bytes;
    if (c->progress.verb != NULL && before / PROGRESS_BYTES != c->step_bytes / PROGRESS_BYTES) {
        verb_progress_set(&c->progress, (size_t)(c->step_bytes >> 20), c->step, share);
    }
}

static void on_pages_read(void *ctx, uint64_t bytes, uint64_t file_bytes)
{
    struct checking *c = ctx;
    step_advance(c, bytes - c->step_bytes, c->range.n == 0 ? (double)bytes / (double)file_bytes : 0);
}

static void on_row_read(void *ctx, uint64_t bytes)
{
    step_advance(ctx, bytes, 0);
}

static enum err on_pause(void *ctx, uint64_t bytes, const struct check_totals *so_far)
{
    (void)so_far;
    step_advance(ctx, bytes, 0);
    return OK;
}

/* --- findings --- */

static bool is_shown(struct checking *c)
{
    progress_hide(c);
    if (c->shown++ == FINDINGS_SHOWN) {
        puts("(further findings are only counted)");
    }
    return c->shown <= FINDINGS_SHOWN;
}

static void finding_print(const char *what, struct slice key)
{
    printf("%s: key ", what);
    for (size_t i = 0; i < key.n; i++) {
        printf("%02x", key.p[i]);
    }
    putchar('\n');
}

static void check_show(struct checking *c, const char *what, struct slice key)
{
    if (is_shown(c)) {
        printf("shard %u: ", c->shard);
        finding_print(what, key);
    }
}

static void on_checksum(void *ctx, struct slice key)
{
    if (is_shown(ctx)) {
        finding_print("row: wrong checksum or place", key);
    }
}

/* All replicas have been named before the first row of one is checked. */
static void on_problem(void *ctx, const char *what, struct slice key)
{
    struct checking *c = ctx;
    for (uint32_t shard = 0; key.n >= sizeof(c->replicas[0]) && shard <= SHARDS_MAX; shard++) {
        if (c->replicas[shard] != 0 && c->replicas[shard] == get_be32(key.p)) {
            c->shard = shard;
        }
    }
    check_show(c, what, key);
}

static void on_finding(void *ctx, const struct check_finding *f)
{
    check_show(ctx, f->what, f->key);
}

/* --- replicas --- */

static void log_totals_add(struct repl_check_totals *sum, const struct repl_check_totals *part)
{
    sum->replicas += part->replicas;
    sum->entries += part->entries;
    sum->bodies += part->bodies;
    sum->body_bytes += part->body_bytes;
    sum->dead_bodies += part->dead_bodies;
    sum->problems += part->problems;
}

static void on_replica(void *ctx, struct shard_id shard, const uint8_t prefix[5])
{
    struct checking *c = ctx;
    struct check_totals totals = {0};
    struct check_config cfg = {.finding = on_finding, .ctx = c, .log_finding = on_finding, .pause = on_pause};
    struct saved_span log;
    char step[sizeof(c->step)];
    snprintf(step, sizeof(step), "shard %u", shard.v);
    step_begin(c, step);
    c->shard = shard.v;
    if (saved_span_get(c->t, prefix, &log) == OK) { /* a meta row that cannot be read is a finding of the log */
        cfg.applied_index = log.last;
    }
    enum err e = storage_check(c->t, prefix, &cfg, &totals);
    progress_hide(c);
    if (shard.v <= SHARDS_MAX) {
        c->replicas[shard.v] = get_be32(prefix);
        c->is_checked[shard.v] = e == OK;
    }
    c->totals.accounts += totals.accounts;
    c->totals.mailboxes += totals.mailboxes;
    c->totals.messages += totals.messages;
    c->totals.emails += totals.emails;
    c->totals.findings += totals.findings;
    log_totals_add(&c->totals.log, &totals.log);
    if (totals.half_restored) {
        printf("shard %u: it is being restored, and its state is not checked\n", shard.v);
    }
    if (e != OK) {
        printf("shard %u: the check could not continue: %s\n", shard.v, err_text(e));
        c->err = e;
    }
}

static bool replica_is_checked(void *ctx, uint32_t replica)
{
    const struct checking *c = ctx;
    for (uint32_t shard = 0; shard <= SHARDS_MAX; shard++) {
        if (c->replicas[shard] == replica) {
            return c->is_checked[shard];
        }
    }
    return false;
}

static void on_body(void *ctx, const uint8_t prefix[5], uint64_t index, uint16_t ordinal, uint64_t bytes, bool dead)
{
    (void)ctx;
    (void)prefix;
    (void)index;
    (void)ordinal;
    (void)bytes;
    (void)dead;
}

/* True: nothing is wrong. */
static bool check_print(const struct checking *c)
{
    const struct repl_check_totals *log = &c->totals.log;
    uint64_t wrong = c->totals.findings + log->problems;
    printf("%llu replicas, %llu log entries, %llu bodies (%llu bytes, %llu waiting to be deleted)\n"
           "%llu accounts, %llu mailboxes, %llu messages, %llu emails\n%llu findings\n",
           (unsigned long long)log->replicas, (unsigned long long)log->entries, (unsigned long long)log->bodies,
           (unsigned long long)log->body_bytes, (unsigned long long)log->dead_bodies,
           (unsigned long long)c->totals.accounts, (unsigned long long)c->totals.mailboxes,
           (unsigned long long)c->totals.messages, (unsigned long long)c->totals.emails, (unsigned long long)wrong);
    return wrong == 0 && c->err == OK;
}

/* repl_check_run reports a row that cannot be read. Older stores have none. */
static void owner_check(struct checking *c)
{
    const struct node_identity *id = &c->id;
    struct volume_owner owner;
    if (volume_owner_get(c->t, &owner) == OK &&
        (!u128_eq(&owner.cluster, &id->cluster) || owner.node.v != id->node.v)) {
        printf("the store is node %llu's or another cluster's; it does not belong to the node that the file node.id "
               "names\n",
               (unsigned long long)owner.node.v);
        c->totals.findings++;
    }
}

static enum err replicas_verify(struct checking *c)
{
    struct repl_check_totals rest;
    const struct repl_check cfg = {.ctx = c,
                                   .problem = on_problem,
                                   .replica = on_replica,
                                   .body = on_body,
                                   .is_loading = storage_check_is_loading,
                                   .skips = replica_is_checked};
    owner_check(c);
    if (c->range.n > 0) {
        c->totals.log.replicas = 1;
        on_replica(c, (struct shard_id){(uint32_t)verb_number(c->verb, "shard")}, c->prefix);
        return OK;
    }
    TRY(repl_check_run(c->t, &cfg, &rest));
    log_totals_add(&c->totals.log, &rest);
    return OK;
}

static enum err store_read(struct checking *c, struct kv *kv)
{
    TRY(kv_begin(kv, false, &c->t));
    const enum err e = replicas_verify(c);
    kv_abort(c->t);
    return e;
}

static enum err check_store(struct checking *c, struct kv *kv)
{
    struct verb *v = c->verb;
    const struct kv_checked_scan scan = {
        .prefix = c->range, .skips_chunks = true, .found = on_checksum, .progress = on_row_read, .ctx = c};
    step_begin(c, "the checksums of rows");
    TRY(verb_report(v, kv_checked_verify_part(kv, &scan), ctl_of(v)->data_dir));
    if (c->shown > 0) { /* the other checks would stop at the first of them */
        progress_hide(c);
        printf("%llu findings in the checksums of rows: nothing else was checked; start the node, and run `pillarbox "
               "ctl scrub start` to repair the damaged rows\n",
               (unsigned long long)c->shown);
        return verb_fail_quietly(v, ERR_HERE(ERR_CORRUPT));
    }
    TRY(verb_report(v, store_read(c, kv), ctl_of(v)->data_dir));
    progress_hide(c);
    if (!check_print(c)) {
        return verb_fail_quietly(v, ERR_HERE(ERR_CORRUPT));
    }
    return OK;
}

/* --- the file --- */

static void on_page(void *ctx, uint64_t page, const char *what)
{
    struct checking *c = ctx;
    progress_hide(c);
    if (c->shown++ < FINDINGS_SHOWN) {
        printf("volume.mdb: page %llu %s\n", (unsigned long long)page, what);
    }
}

/* LMDB crashes on damaged pages, so rows are read only when their pages are good. */
static enum err pages_check(struct checking *c, const char *step, struct buf *why)
{
    struct kv_pages_totals totals = {0};
    const struct kv_pages_config cfg = {.finding = on_page, .ctx = c, .prefix = c->range, .progress = on_pages_read};
    step_begin(c, step);
    TRY(kv_pages_verify(c->path, &cfg, &totals, why));
    if (totals.findings > 0) {
        progress_hide(c);
        printf(
            "%llu findings in the pages of the store: its rows were not read; restore the data directory from a copy\n",
            (unsigned long long)totals.findings);
        return verb_fail_quietly(c->verb, ERR_HERE(ERR_CORRUPT));
    }
    return OK;
}

static enum err with_store(struct checking *c, enum err (*use)(struct checking *c, struct kv *kv), struct buf *why)
{
    struct kv *kv = NULL;
    struct kv_lmdb_config cfg = {.path = c->path};
    TRY(offline_store_open(&cfg, &kv, why));
    enum err e = use(c, kv);
    kv_close(kv);
    return e;
}

static enum err replica_find(struct checking *c, struct kv *kv)
{
    const uint64_t shard = verb_number(c->verb, "shard");
    uint32_t replica = 0;
    SCOPED_TXN(t);
    TRY(kv_begin(kv, false, &t));
    enum err e = ERR_NOTFOUND;
    if (shard <= SHARDS_MAX) {
        e = replicas_shard_get(t, (struct shard_id){(uint32_t)shard}, &replica);
    }
    if (e == ERR_NOTFOUND) {
        return verb_fail(c->verb, e, "shard", "this node has no replica of shard %llu", (unsigned long long)shard);
    }
    TRY(e);
    key_state_prefix(replica, c->prefix);
    return OK;
}

/* The volume's own rows, whose keys begin with the replica number 0, say which replica the shard has. */
static enum err range_narrow(struct checking *c, struct buf *why)
{
    c->range = slice_make(c->prefix, KEY_REPLICA_BYTES);
    TRY(pages_check(c, "the pages of the node's own rows", why));
    return with_store(c, replica_find, why);
}

static enum err dir_check(struct verb *v, const char *dir, struct buf *why)
{
    struct checking c = {.verb = v, .range = slice_str("")};
    TRY(node_dir_read(dir, &c.id, why));
    snprintf(c.path, sizeof(c.path), "%s/volume.mdb", dir);
    TRY(kv_lmdb_settle(c.path, why));
    if (verb_given(v, "shard")) {
        TRY(range_narrow(&c, why));
    }
    TRY(pages_check(&c, "the pages", why));
    return with_store(&c, check_store, why);
}

static enum err check_run(struct verb *v)
{
    SCOPED_BUF(why, 4096);
    enum err e = dir_check(v, ctl_of(v)->data_dir, &why);
    data_owner_keep(ctl_of(v)->data_dir);
    return verb_fail_why(v, e, &why);
}

CTL_CMD(check) = {
    .name = "check",
    .group = GROUP_RUNNING,
    .help = "verify a stopped node's data directory: checksums, references, counters, indexes",
    .params = check_params,
    .run = check_run,
};
