#include "storage/backup/failover/followed.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/encrypted/encrypted.h"

#define SCHEDULE_RUNS 16 /* a full backup makes four manifests within seconds */
#define INTERVAL_UNKNOWN_MS 60000
#define INTERVAL_MS_MAX 3600000
#define RUN_MS 10000 /* from the start of a run to its manifest, beside a further interval */

static struct backup_objects objects_of(const struct backup_objects *root, uint64_t began_s)
{
    struct backup_objects o = *root;
    backup_chain_prefix(began_s, &o);
    return o;
}

static void chain_fini(struct followed_chain *c)
{
    backup_set_fini(&c->set);
    *c = (struct followed_chain){.began_s = 0};
}

void followed_fini(struct followed *f)
{
    chain_fini(&f->chains[0]);
    chain_fini(&f->chains[1]);
    f->n = 0;
}

/* --- manifests --- */

static enum err chain_extend(struct followed_chain *c, struct manifest *m, struct buf *why)
{
    const bool follows = m->head.increments > 0 && strcmp(m->head.parent.text, c->loaded.text) == 0;
    c->loaded = m->head.name;
    if (!follows) {
        backup_set_fini(&c->set);
        return encrypted_gather(m, &c->set, why);
    }
    c->set.shards = m->set.shards;
    c->set.unsure = m->set.unsure;
    for (size_t i = m->head.n_carried; i < m->set.n; i++) {
        TRY(backup_set_add(&c->set, &m->set.files[i]));
    }
    return OK;
}

/* Without a reason: ERR_NOTFOUND if it is not finished, and ERR_EXISTS if it is another cluster's. */
static enum err chain_refresh(const struct backup_objects *root, const struct u128 *cluster, struct followed_chain *c,
                              struct buf *why)
{
    const struct backup_objects o = objects_of(root, c->began_s);
    const struct manifest_name known = c->newest;
    SCOPED(manifest_fini) struct manifest m = {.head.n_keys = 0};
    TRY(manifest_find(&o, NULL, &c->newest, why));
    if (c->newest.text[0] == '\0') {
        return ERR_NOTFOUND;
    }
    const bool is_any = u128_is_zero(cluster);
    if (strcmp(c->newest.text, known.text) == 0 && (is_any || u128_eq(cluster, &c->set.cluster))) {
        return OK;
    }
    TRY(encrypted_newest_intact(&o, &c->newest, &m, why));
    buf_reset(why);
    if (m.head.unfinished) {
        return ERR_NOTFOUND;
    }
    if (!is_any && !u128_eq(cluster, &m.set.cluster)) {
        return ERR_EXISTS;
    }
    return chain_extend(c, &m, why);
}

static struct followed_chain chain_take(struct followed *from, uint64_t began_s)
{
    struct followed_chain c = {.began_s = began_s};
    for (size_t i = 0; i < from->n; i++) {
        if (from->chains[i].began_s == began_s) {
            c = from->chains[i];
            backup_set_init(&from->chains[i].set);
        }
    }
    return c;
}

/* The older chain only spares loading everything again, so it may be damaged, or half deleted. */
enum err followed_refresh(struct followed *f, struct u128 cluster, struct buf *why)
{
    struct backup_chains all;
    SCOPED(followed_fini) struct followed before = *f;
    *f = (struct followed){.root = before.root};
    TRY(backup_chains_list_bucket(f->root.bucket, f->root.url, &all, why));
    for (size_t i = 0; i < all.n && f->n < 2; i++) {
        struct followed_chain *c = &f->chains[f->n];
        *c = chain_take(&before, all.began_s[i]);
        const enum err e = chain_refresh(&f->root, &cluster, c, why);
        if (e == OK) {
            cluster = f->chains[f->n++].set.cluster;
            continue;
        }
        chain_fini(c);
        f->is_outdated = f->is_outdated || (e == ERR_EXISTS && f->n == 0);
        if (e != ERR_NOTFOUND && e != ERR_EXISTS && (f->n == 0 || (e != ERR_CORRUPT && e != ERR_AUTH))) {
            return e;
        }
        buf_reset(why);
    }
    if (f->n == 0) {
        return backup_objects_explain(&f->root, "", ERR_NOTFOUND,
                                      "has no finished chain of `backup rotate` that this site can follow", why);
    }
    return OK;
}

const struct followed_chain *followed_target(const struct followed *f)
{
    return &f->chains[f->n == 2 && backup_set_reach_ms(&f->chains[1].set) > backup_set_reach_ms(&f->chains[0].set)];
}

const struct backup_set *followed_other(const struct followed *f)
{
    if (f->n < 2) {
        return NULL;
    }
    return &f->chains[followed_target(f) == f->chains].set;
}

/* --- the schedule --- */

static enum err runs_list(const struct backup_objects *o, struct backup_numbers *io_ms, struct buf *why)
{
    struct manifest_name name;
    TRY(manifest_find(o, NULL, &name, why));
    for (size_t i = 0; i < SCHEDULE_RUNS && name.text[0] != '\0'; i++) {
        TRY(backup_numbers_add(io_ms, manifest_run_ms(name.text + MANIFEST_NUMBER_DIGITS + 1)));
        TRY(manifest_find(o, &name, &name, why));
    }
    return OK;
}

enum err followed_schedule(const struct backup_objects *root, struct followed_schedule *out, struct buf *why)
{
    struct backup_chains all;
    uint64_t interval_ms = 0;
    SCOPED(backup_numbers_fini) struct backup_numbers ms = {.at = NULL};
    *out = (struct followed_schedule){.last_ms = 0};
    TRY(backup_chains_list_bucket(root->bucket, root->url, &all, why));
    for (size_t i = 0; i < all.n && i < 2; i++) {
        const struct backup_objects o = objects_of(root, all.began_s[i]);
        TRY(runs_list(&o, &ms, why));
    }
    if (ms.n == 0) {
        return OK;
    }
    backup_numbers_sort(&ms);
    for (size_t i = u64_minus(ms.n, SCHEDULE_RUNS) + 1; i < ms.n; i++) {
        interval_ms = u64_max(interval_ms, ms.at[i] - ms.at[i - 1]);
    }
    if (interval_ms == 0) {
        interval_ms = INTERVAL_UNKNOWN_MS;
    }
    out->last_ms = ms.at[ms.n - 1];
    out->overdue_ms = out->last_ms + 2 * u64_min(interval_ms, INTERVAL_MS_MAX) + RUN_MS;
    return OK;
}
