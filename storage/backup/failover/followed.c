#include "storage/backup/failover/followed.h"

#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/encrypted/encrypted.h"
#include "storage/backup/failover/promotions.h"

#define SCHEDULE_RUNS 16 /* a full backup makes four manifests within seconds */
#define INTERVAL_UNKNOWN_MS 60000
#define INTERVAL_MS_MAX 3600000
#define REFRESHES_PER_CHOICE 20 /* This applies while the bucket has chains of other branches. */
#define RUN_MS 10000            /* from the start of a run to its manifest, beside a further interval */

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
    f->choice.refreshes_left = 0;
}

/* --- the branch --- */

/* *out_is_single: all chains are readable, and belong to the same branch. */
static enum err branches_read(const struct backup_objects *root, const struct backup_chains *all,
                              struct backup_branches *io, bool *out_is_single, struct buf *why)
{
    struct chain_summary newest = {.began_s = 0};
    *out_is_single = true;
    for (size_t i = 0; i < all->n; i++) {
        const struct backup_objects o = objects_of(root, all->began_s[i]);
        struct chain_summary chain = {.unfinished = true};
        const enum err e = encrypted_summarize(&o, all->began_s[i], &chain, why);
        if (backup_error_is_outage(e)) {
            return e;
        }
        buf_reset(why);
        if (i == 0) {
            newest = chain;
        }
        *out_is_single = *out_is_single && e == OK && chains_share_branch(&chain, &newest);
        TRY(backup_branches_add(io, &chain, why));
    }
    return OK;
}

/* A test copy that runs beside the followed cluster does not take over, because that cluster's backups go on. */
static bool is_taken_over(const struct backup_branches *all, const struct branch_summary *own)
{
    for (const struct branch_summary *b = all->at; b < all->at + all->n; b++) {
        if (!u128_eq(&b->tip.cluster, &own->tip.cluster) && b->oldest_s >= own->tip.reach_ms / 1000 &&
            b->tip.reach_ms > own->tip.reach_ms && backup_branch_is_current(all, b, NULL)) {
            return true;
        }
    }
    return !backup_branch_is_current(all, own, NULL);
}

/* A new standby site must not load the chains of a site that has been replaced, because they lack the newer mail. */
static enum err first_choice_check(const struct backup_objects *root, const struct u128 *cluster, struct buf *why)
{
    struct u128 successor;
    bool is_replaced;
    char hex[33];
    TRY(promotions_find_successor(root, cluster, &successor, &is_replaced, why));
    if (!is_replaced) {
        return OK;
    }
    u128_hex(&successor, hex);
    return EXPLAIN(why, ERR_LOCKED,
                   "the promoted site %s has no finished backup in %s yet. The backup chains there are from before its "
                   "promotion, so they lack the mail that it has received since. Run `pillarbox ctl backup rotate` on "
                   "the promoted site first",
                   hex, root->url);
}

static enum err choice_refresh(struct followed *f, const struct backup_chains *all, const struct u128 *cluster,
                               struct buf *why)
{
    struct followed_choice choice = {.chains_hash = hash_stable(all->began_s, all->n * sizeof(all->began_s[0]))};
    struct backup_branches branches = {.n = 0};
    const bool is_first = u128_is_zero(cluster);
    bool is_single;
    if (f->choice.refreshes_left > 0 && f->choice.chains_hash == choice.chains_hash &&
        u128_eq(cluster, &f->choice.tip.cluster)) {
        f->choice.refreshes_left--;
        return OK;
    }
    TRY(branches_read(&f->root, all, &branches, &is_single, why));
    const struct branch_summary *chosen =
        backup_branches_choose(&branches, is_first ? NULL : cluster, &choice.is_in_doubt);
    if (is_first && choice.is_in_doubt) {
        return backup_branches_explain(&branches, f->root.url, why);
    }
    if (is_first && chosen != NULL) {
        TRY(first_choice_check(&f->root, &chosen->tip.cluster, why));
    }
    if (chosen != NULL) {
        choice.tip = chosen->tip;
        choice.is_outdated = is_taken_over(&branches, chosen);
        choice.refreshes_left = is_single ? UINT64_MAX : REFRESHES_PER_CHOICE;
    }
    f->choice = choice;
    return OK;
}

static bool is_of_branch(const struct backup_set *set, const struct chain_summary *tip)
{
    return chains_share_branch(&(struct chain_summary){.cluster = set->cluster, .branch = set->branch}, tip);
}

/* --- manifests --- */

static enum err chain_extend(struct followed_chain *c, struct manifest *m, struct buf *why)
{
    const bool follows = m->head.increments > 0 && strcmp(m->head.parent.text, c->loaded.text) == 0;
    const bool has_predecessors_files =
        c->predecessor.began_s != 0 && strcmp(c->predecessor.manifest.text, m->head.predecessor.manifest.text) == 0;
    c->loaded = m->head.name;
    c->predecessor = m->head.predecessor;
    if (!follows && has_predecessors_files) {
        return encrypted_regather(m, &c->set, why);
    }
    if (!follows) {
        backup_set_fini(&c->set);
        return encrypted_gather(m, true, &c->set, why);
    }
    TRY(backup_set_state_copy(&c->set, &m->set));
    for (size_t i = m->head.n_carried; i < m->set.n; i++) {
        TRY(backup_set_add(&c->set, &m->set.files[i]));
    }
    backup_set_series_fill(&c->set);
    return OK;
}

/* Without a reason: ERR_NOTFOUND if it is not finished, and ERR_EXISTS if it belongs to another branch. */
static enum err chain_refresh(const struct backup_objects *root, const struct chain_summary *tip,
                              struct followed_chain *c, struct buf *why)
{
    const struct backup_objects o = objects_of(root, c->began_s);
    const struct manifest_name known = c->newest;
    SCOPED(manifest_fini) struct manifest m = {.head.n_keys = 0};
    TRY(manifest_find(&o, NULL, &c->newest, why));
    if (c->newest.text[0] == '\0') {
        return ERR_NOTFOUND;
    }
    if (strcmp(c->newest.text, known.text) == 0 && is_of_branch(&c->set, tip)) {
        return OK;
    }
    TRY(encrypted_newest_intact(&o, &c->newest, &m, why));
    buf_reset(why);
    if (m.head.unfinished) {
        return ERR_NOTFOUND;
    }
    if (!is_of_branch(&m.set, tip)) {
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
    *f = (struct followed){.root = before.root, .choice = before.choice};
    TRY(backup_chains_list_bucket(f->root.bucket, f->root.url, &all, why));
    TRY(choice_refresh(f, &all, &cluster, why));
    for (size_t i = 0; i < all.n && f->n < 2 && f->chains[0].predecessor.began_s == 0; i++) {
        struct followed_chain *c = &f->chains[f->n];
        *c = chain_take(&before, all.began_s[i]);
        const enum err e = chain_refresh(&f->root, &f->choice.tip, c, why);
        if (e == OK) {
            f->n++;
            continue;
        }
        chain_fini(c);
        /* If the followed cluster has used a known key since this chain began, then a copy has written the chain. */
        const bool is_foreign = e == ERR_EXISTS || (e == ERR_AUTH && f->choice.tip.reach_ms / 1000 > all.began_s[i]);
        if (e != ERR_NOTFOUND && !is_foreign && (f->n == 0 || (e != ERR_CORRUPT && e != ERR_AUTH))) {
            return e;
        }
        buf_reset(why);
    }
    if (f->n == 0) {
        return backup_objects_explain(&f->root, "", ERR_NOTFOUND,
                                      "has no finished chain of `backup rotate` that this standby site can load", why);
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
