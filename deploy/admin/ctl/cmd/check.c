#include "storage/check/check.h"

#include <stdio.h>

#include "deploy/admin/backup/data_owner.h"
#include "deploy/admin/backup/offline_store.h"
#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "replication/log/kv_checked.h"
#include "replication/log/saved.h"
#include "replication/offline/check.h"
#include "replication/volume_owner.h"
#include "storage/kv/kv_lmdb.h"
#include "storage/kv/kv_pages.h"
#include "storage/node/local/node_dir.h"
#include "deploy/admin/ctl/ctl.h"

#define FINDINGS_SHOWN 1000

/* Offline: the store itself is read, no node is asked. */
struct checking {
    struct kv_txn *t;
    struct check_totals totals;
    uint64_t shown;
    uint32_t shard;                    /* in hand */
    uint32_t replicas[SHARDS_MAX + 1]; /* their numbers, by shard */
    enum err err;
};

static bool is_shown(uint64_t *io_shown)
{
    if ((*io_shown)++ == FINDINGS_SHOWN) {
        puts("(further findings are only counted)");
    }
    return *io_shown <= FINDINGS_SHOWN;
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
    if (is_shown(&c->shown)) {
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

static void on_replica(void *ctx, struct shard_id shard, const uint8_t prefix[5])
{
    struct checking *c = ctx;
    struct check_totals totals = {0};
    struct check_config cfg = {.finding = on_finding, .ctx = c};
    struct saved_span log;
    c->shard = shard.v;
    if (shard.v <= SHARDS_MAX) {
        c->replicas[shard.v] = get_be32(prefix);
    }
    if (saved_span_get(c->t, prefix, &log) == OK) { /* a meta row that cannot be read is repl_check_run's finding */
        cfg.applied_index = log.last;
    }
    enum err e = storage_check(c->t, prefix, &cfg, &totals);
    c->totals.accounts += totals.accounts;
    c->totals.mailboxes += totals.mailboxes;
    c->totals.messages += totals.messages;
    c->totals.emails += totals.emails;
    c->totals.findings += totals.findings;
    if (totals.half_restored) {
        printf("shard %u: it is being restored, and its state is not checked\n", shard.v);
    }
    if (e != OK) {
        printf("shard %u: the check could not go on: %s\n", shard.v, err_text(e));
        c->err = e;
    }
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
static bool check_print(const struct checking *c, const struct repl_check_totals *log)
{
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
static void owner_check(struct checking *c, const struct node_identity *id)
{
    struct volume_owner owner;
    if (volume_owner_get(c->t, &owner) == OK &&
        (!u128_eq(&owner.cluster, &id->cluster) || owner.node.v != id->node.v)) {
        printf("the store is node %llu's or another cluster's, not that of node.id\n",
               (unsigned long long)owner.node.v);
        c->totals.findings++;
    }
}

static enum err store_read(struct kv *kv, const struct node_identity *id, struct checking *c,
                           struct repl_check_totals *log)
{
    struct repl_check cfg = {.ctx = c,
                             .problem = on_problem,
                             .replica = on_replica,
                             .body = on_body,
                             .is_loading = storage_check_is_loading};
    TRY(kv_begin(kv, false, &c->t));
    owner_check(c, id);
    enum err e = repl_check_run(c->t, &cfg, log);
    kv_abort(c->t);
    return e;
}

static enum err check_store(struct verb *v, struct kv *kv, const struct node_identity *id)
{
    struct checking c = {0};
    struct repl_check_totals log = {0};
    uint64_t damaged = 0;
    TRY(verb_report(v, kv_checked_verify(kv, on_checksum, &damaged), ctl_of(v)->data_dir));
    if (damaged > 0) { /* the other checks would stop at the first of them */
        printf("%llu findings in the checksums of rows: nothing else was checked; start the node, and run "
               "`pillarbox ctl scrub start` to repair them\n",
               (unsigned long long)damaged);
        return verb_fail_quietly(v, ERR_HERE(ERR_CORRUPT));
    }
    TRY(verb_report(v, store_read(kv, id, &c, &log), ctl_of(v)->data_dir));
    if (!check_print(&c, &log)) {
        return verb_fail_quietly(v, ERR_HERE(ERR_CORRUPT));
    }
    return OK;
}

static void on_page(void *ctx, uint64_t page, const char *what)
{
    uint64_t *shown = ctx;
    if ((*shown)++ < FINDINGS_SHOWN) {
        printf("volume.mdb: page %llu %s\n", (unsigned long long)page, what);
    }
}

/* LMDB crashes on damaged pages, so rows are read only when all pages are good. */
static enum err pages_check(const char *path, uint64_t *out_damaged, struct buf *why)
{
    struct kv_pages_totals totals = {0};
    uint64_t shown = 0;
    struct kv_pages_config cfg = {.finding = on_page, .ctx = &shown};
    enum err e = kv_pages_verify(path, &cfg, &totals, why);
    *out_damaged = totals.findings;
    return e;
}

static enum err rows_check(struct verb *v, const char *path, const struct node_identity *id, struct buf *why)
{
    struct kv *kv = NULL;
    struct kv_lmdb_config cfg = {.path = path};
    TRY(offline_store_open(&cfg, &kv, why));
    enum err e = check_store(v, kv, id);
    kv_close(kv);
    return e;
}

static enum err dir_check(struct verb *v, const char *dir, struct buf *why)
{
    char path[1200];
    struct node_identity id;
    uint64_t damaged = 0;
    TRY(node_dir_read(dir, &id, why));
    snprintf(path, sizeof(path), "%s/volume.mdb", dir);
    TRY(kv_lmdb_settle(path, why));
    TRY(pages_check(path, &damaged, why));
    if (damaged > 0) {
        printf("%llu findings in the pages of the store: its rows were not read; restore the directory from a copy\n",
               (unsigned long long)damaged);
        return verb_fail_quietly(v, ERR_HERE(ERR_CORRUPT));
    }
    return rows_check(v, path, &id, why);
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
    .run = check_run,
};
