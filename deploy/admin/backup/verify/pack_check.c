#include "deploy/admin/backup/verify/pack_check.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/scope.h"
#include "storage/archive/archive_lost.h"
#include "storage/archive/archive_window.h"
#include "storage/backup/backup_parallel.h"

#define BATCH_BYTES_MAX ((size_t)64 << 20)
#define CHECK_THREADS 8
#define BAD_COPIES_NAMED 100

struct checked_pack {
    struct backup_pack pack;
    /* OK, ERR_NOTFOUND, ERR_CORRUPT, ERR_COLD, or ERR_UNAVAILABLE if the bucket could not be asked. */
    enum err copies[ARCHIVE_BUCKETS_MAX];
};

/* The packs of one account, sorted by name, while one bucket is checked. */
struct account_packs {
    struct checked_pack *at;
    size_t n;
    size_t bucket;
};

void pack_check_init(struct pack_check *c)
{
    pthread_mutex_init(&c->output_lock, NULL);
    buf_init(&c->batch, BATCH_BYTES_MAX);
}

void pack_check_fini(struct pack_check *c)
{
    pthread_mutex_destroy(&c->output_lock);
    buf_fini(&c->batch);
}

static int pack_name_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct archive_name));
}

/* --- one account --- */

static enum err copy_listed(void *ctx, const struct bucket_item *item)
{
    const struct account_packs *a = ctx;
    struct archive_name name;
    if (!archive_object_parse(item->key, &name)) {
        return OK;
    }
    struct checked_pack *p = bsearch(&name, a->at, a->n, sizeof(*p), pack_name_compare);
    if (p != NULL && item->bytes != p->pack.bytes) {
        p->copies[a->bucket] = ERR_HERE(ERR_CORRUPT);
    } else if (p != NULL) {
        p->copies[a->bucket] = item->cold_class != NULL ? ERR_COLD : OK;
    }
    return OK;
}

/* Returns the state of a listed copy, or the error of its bucket. */
static enum err copy_confirm(const struct pack_check *c, size_t bucket, const struct checked_pack *p, struct buf *why)
{
    const enum err listed = p->copies[bucket];
    if (c->reads && p->pack.has_sha256 && (listed == OK || listed == ERR_COLD)) {
        struct archive_pack row = {.name = p->pack.name, .bytes = p->pack.bytes};
        SCOPED(archive_window_fini) struct archive_window window;
        archive_window_init(&window, c->buckets);
        memcpy(row.sha256, p->pack.sha256, sizeof(row.sha256));
        return archive_window_fetch_pack(&window, bucket, &row, why);
    }
    if (listed == ERR_COLD) {
        return bucket_probe_object(c->buckets->at[bucket], archive_object_of(&p->pack.name).key, why);
    }
    return listed;
}

static void copies_set(const struct account_packs *a, enum err state)
{
    for (size_t i = 0; i < a->n; i++) {
        a->at[i].copies[a->bucket] = state;
    }
}

static enum err copies_check(const struct pack_check *c, struct account_packs *a, struct buf *why)
{
    struct bucket *b = c->buckets->at[a->bucket];
    struct archive_object folder = archive_object_of(&a->at[0].pack.name);
    const struct bucket_listing listing = {.prefix = folder.key, .visit = copy_listed, .ctx = a};
    if (__atomic_load_n(&c->is_down[a->bucket], __ATOMIC_RELAXED)) {
        return ERR_UNAVAILABLE;
    }
    strrchr(folder.key, '/')[1] = '\0';
    copies_set(a, ERR_NOTFOUND);
    TRY(b->list(b, &listing, why));
    for (size_t i = 0; i < a->n; i++) {
        const enum err e = copy_confirm(c, a->bucket, &a->at[i], why);
        if (e != ERR_NOTFOUND && e != ERR_CORRUPT && e != ERR_COLD) {
            TRY(e);
        }
        a->at[i].copies[a->bucket] = e;
        buf_reset(why);
    }
    return OK;
}

static void bucket_give_up(struct pack_check *c, size_t bucket, enum err e, const struct buf *why)
{
    const struct slice reason = why->len > 0 ? buf_slice(why) : slice_str(err_text(e));
    if (!__atomic_exchange_n(&c->is_down[bucket], true, __ATOMIC_RELAXED)) {
        pthread_mutex_lock(&c->output_lock);
        verb_warn(c->verb, "the archive packs in %s could not be checked: %.*s", archive_bucket_name(bucket),
                  (int)reason.n, (const char *)reason.p);
        pthread_mutex_unlock(&c->output_lock);
    }
}

/* The step for an account's first pack checks all packs of that account. */
static enum err account_packs_check(void *user, size_t i, struct buf *why)
{
    struct pack_check *c = user;
    struct checked_pack *all = (void *)c->batch.base;
    struct account_packs a = {.at = all + i};
    const uint64_t account = all[i].pack.name.account.v;
    if (i > 0 && all[i - 1].pack.name.account.v == account) {
        return OK;
    }
    while (i + a.n < c->batch.len / sizeof(*all) && a.at[a.n].pack.name.account.v == account) {
        a.n++;
    }
    for (; a.bucket < c->buckets->n; a.bucket++) {
        const enum err e = copies_check(c, &a, why);
        if (e != OK) {
            copies_set(&a, ERR_UNAVAILABLE);
            bucket_give_up(c, a.bucket, e, why);
            buf_reset(why);
        }
    }
    return OK;
}

/* --- batches --- */

static void pack_count(struct pack_check *c, const struct checked_pack *p)
{
    bool is_readable = false;
    bool is_unknown = c->buckets->n == 0;
    for (size_t i = 0; i < c->buckets->n; i++) {
        if (p->copies[i] == OK) {
            is_readable = true;
        } else if (p->copies[i] == ERR_UNAVAILABLE) {
            is_unknown = true;
        } else if (c->counts.bad_copies++ < BAD_COPIES_NAMED) {
            verb_warn(c->verb, "%s: the archive pack %s is %s", archive_bucket_name(i),
                      archive_object_of(&p->pack.name).key, archive_lost_reason(p->copies[i]));
        }
    }
    c->counts.needed++;
    c->counts.lost += !is_readable && !is_unknown;
    c->counts.unchecked += !is_readable && is_unknown;
    c->counts.unhashed += c->reads && !p->pack.has_sha256;
}

/* Returns false if the two mentions are of different packs. */
static bool mention_merge(struct backup_pack *io, const struct backup_pack *other)
{
    if (!archive_name_eq(&io->name, &other->name)) {
        return false;
    }
    const bool is_needed = io->is_needed || other->is_needed;
    if (other->has_sha256) {
        *io = *other;
    }
    io->is_needed = is_needed;
    return true;
}

/* Leaves each needed pack once, sorted by name. Returns their number. */
static size_t mentions_reduce(struct checked_pack *all, size_t n)
{
    size_t kept = 0;
    qsort(all, n, sizeof(*all), pack_name_compare);
    for (size_t i = 0; i < n; kept += all[kept].pack.is_needed) {
        struct checked_pack first = all[i++];
        while (i < n && mention_merge(&first.pack, &all[i].pack)) {
            i++;
        }
        all[kept] = first;
    }
    return kept;
}

static enum err pack_batch_check(struct pack_check *c)
{
    struct checked_pack *all = (void *)c->batch.base;
    SCOPED_BUF(why, BACKUP_WHY_BYTES_MAX);
    if (c->batch.len == 0) {
        return OK;
    }
    const size_t n = mentions_reduce(all, c->batch.len / sizeof(*all));
    buf_truncate(&c->batch, n * sizeof(*all));
    TRY(backup_parallel(CHECK_THREADS, n, account_packs_check, c, &why));
    for (size_t i = 0; i < n; i++) {
        pack_count(c, &all[i]);
    }
    buf_reset(&c->batch);
    return OK;
}

/* A log mentions a pack once for each message, usually in a row. */
static enum err pack_batch_add(struct pack_check *c, const struct backup_pack *pack)
{
    const struct checked_pack added = {.pack = *pack};
    struct checked_pack *all = (void *)c->batch.base;
    if (c->batch.len > 0 && mention_merge(&all[c->batch.len / sizeof(added) - 1].pack, pack)) {
        return OK;
    }
    if (c->batch.len + sizeof(added) > c->batch.limit_bytes) {
        TRY(pack_batch_check(c));
    }
    return buf_append(&c->batch, &added, sizeof(added));
}

void pack_check_add(struct pack_check *c, const struct backup_pack *pack)
{
    if (c->error == OK) {
        c->error = pack_batch_add(c, pack);
    }
}

enum err pack_check_finish(struct pack_check *c, const char *dir)
{
    TRY(c->error);
    TRY(pack_batch_check(c));
    const struct pack_counts n = c->counts;
    c->counts = (struct pack_counts){.needed = 0};
    if (n.needed == 0) {
        return OK;
    }
    verb_say(c->verb, "archive packs: %" PRIu64 " needed, %" PRIu64 " unreadable, %" PRIu64 " not checked", n.needed,
             n.lost, n.unchecked);
    if (c->buckets->n == 0) {
        verb_warn(
            c->verb,
            "%s: a restore also needs the archive, which holds attachments that are not in this backup. The archive "
            "could not be checked, because ctl needs archive.url and a readable archive.credentials_file to access it",
            dir);
        if (c->reads) {
            return ERR_COLD;
        }
        return OK;
    }
    if (n.unhashed > 0) {
        verb_warn(c->verb, "%s: %" PRIu64 " archive objects could be checked only by their size, not by their content",
                  dir, n.unhashed);
    }
    if (n.lost > 0) {
        verb_warn(c->verb,
                  "%s: some archive objects that this backup needs are unreadable, so a restore would lack archived "
                  "attachments, either at the backup's latest point in time or at an earlier one",
                  dir);
    }
    if (n.lost + n.unchecked > 0) {
        return ERR_COLD;
    }
    return OK;
}
