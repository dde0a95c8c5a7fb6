#include "deploy/admin/backup/place.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "frontend/s3/s3.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/encrypted/encrypted.h"
#include "storage/backup/encrypted/folder_bucket.h"
#include "storage/backup/encrypted/stream_bucket.h"
#include "storage/backup/failover/promotions.h"

#define BUCKET_THREADS 8
#define PROBE_MS 15000
#define MIB_SHIFT 20
#define UNUSED_NAME "versioning-test"

/* --- life --- */

static bool is_url(const char *where)
{
    const char *slash = strchr(where, '/');
    return slash != NULL && slash > where && slash[-1] == ':' && slash[1] == '/';
}

static enum err item_ignore(void *ctx, const struct bucket_item *item)
{
    (void)ctx;
    (void)item;
    return OK;
}

/* A mistyped address should not take as long to fail as an outage in the middle of a run. */
static enum err bucket_probe(struct s3_config cfg, struct buf *why)
{
    const struct bucket_listing listing = {.prefix = BACKUP_MANIFESTS, .shallow = true, .visit = item_ignore};
    struct bucket *b;
    cfg.retry_ms = u64_min(cfg.retry_ms, PROBE_MS);
    TRY(s3_open(&cfg, &b, why));
    const enum err e = b->list(b, &listing, why);
    b->close(b);
    return e;
}

static enum err bucket_connect(struct place *p, const struct place_config *cfg, struct buf *why)
{
    const struct s3_config s3 = {.url = cfg->where,
                                 .credentials_file = cfg->credentials_file,
                                 .retry_ms = cfg->timeout_ms,
                                 .proxy_url = cfg->proxy_url};
    if (cfg->credentials_file[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "a backup in a bucket needs backup.credentials_file to be set");
    }
    TRY(bucket_probe(s3, why));
    return s3_open(&s3, &p->bucket, why);
}

enum err place_open(struct place *p, struct verb *v, const struct place_config *cfg, struct buf *why)
{
    *p = (struct place){.verb = v, .where = cfg->where != NULL ? cfg->where : "-"};
    p->shows_progress = cfg->shows_progress;
    p->url = mem_strdup(p->where);
    p->key_file = mem_strdup(cfg->key_file);
    TRY_ALLOC(p->url);
    TRY_ALLOC(p->key_file);
    for (size_t n = strlen(p->url); n > 0 && p->url[n - 1] == '/'; n--) {
        p->url[n - 1] = '\0';
    }
    if (cfg->key_file[0] != '\0') {
        const enum err e = keyring_read(cfg->key_file, &p->keys, why);
        if (e != OK) {
            return EXPLAIN(why, e, " (backup.key_file)");
        }
    }
    if (cfg->where == NULL) {
        p->kind = PLACE_STREAM;
        p->fd = STDOUT_FILENO;
        return stream_bucket_open(backup_fd_write, &p->fd, &p->bucket);
    }
    if (is_url(p->where)) {
        p->kind = PLACE_BUCKET;
        p->skips_read_back = cfg->skips_read_back;
        return bucket_connect(p, cfg, why);
    }
    return folder_bucket_open(p->where, &p->bucket);
}

void place_close(struct place *p)
{
    if (p->progress.verb != NULL) {
        verb_progress_end(&p->progress);
    }
    if (p->bucket != NULL) {
        p->bucket->close(p->bucket);
    }
    if (p->kind == PLACE_FOLDER && p->fd != 0) {
        (void)close(p->fd);
    }
    keyring_fini(&p->keys);
    mem_free(p->url);
    mem_free(p->key_file);
}

void place_keys_reload(struct place *p)
{
    SCOPED(keyring_fini) struct keyring keys = {.n = 0};
    SCOPED_BUF(quiet, BACKUP_PATH_BYTES_MAX);
    if (keyring_read(p->key_file, &keys, &quiet) == OK) {
        p->keys = keys;
    }
}

enum err place_lock(struct place *p, struct buf *why)
{
    if (p->kind != PLACE_FOLDER) {
        return OK;
    }
    if (mkdir(p->where, 0700) != 0 && errno != EEXIST) {
        return backup_io_explain(p->where, why);
    }
    return backup_dir_lock(p->where, &p->fd, why);
}

enum err place_key_check(const struct place *p, struct buf *why)
{
    if (p->kind == PLACE_BUCKET && p->keys.n == 0) {
        return EXPLAIN(why, ERR_INVAL, "a backup in a bucket is always encrypted: set backup.key_file");
    }
    return OK;
}

/* --- its backups --- */

const char *place_path(const struct place *p, uint64_t chain, char out[BACKUP_PATH_BYTES_MAX])
{
    if (chain == PLACE_ITSELF) {
        return p->where;
    }
    return backup_chain_path(p->kind == PLACE_BUCKET ? p->url : p->where, chain, out);
}

struct backup_objects place_objects(const struct place *p, uint64_t chain)
{
    struct backup_objects o = {
        .bucket = p->bucket, .keys = &p->keys, .url = p->url, .object_bytes = BACKUP_OBJECT_BYTES};
    if (p->kind == PLACE_BUCKET) {
        o.threads = BUCKET_THREADS;
        o.skips_data_read_back = p->skips_read_back;
    }
    if (chain != PLACE_ITSELF) {
        backup_chain_prefix(chain, &o);
    }
    return o;
}

static bool folder_has(const struct place *p, uint64_t chain, const char *name)
{
    char dir[BACKUP_PATH_BYTES_MAX];
    char path[BACKUP_PATH_BYTES_MAX];
    return snprintf(path, sizeof(path), "%s/%s", place_path(p, chain, dir), name) < (int)sizeof(path) &&
           access(path, F_OK) == 0;
}

bool place_is_encrypted(const struct place *p, uint64_t chain)
{
    return p->kind == PLACE_BUCKET || (folder_has(p, chain, BACKUP_MANIFESTS) && !folder_has(p, chain, "manifest"));
}

/* SeaweedFS goes on listing the folder of a chain whose objects are deleted, and a run that is killed at once leaves an
 * empty one on disk. */
enum err place_chains(const struct place *p, struct backup_chains *out, struct buf *why)
{
    const size_t said = why->len;
    size_t kept = 0;
    if (p->kind != PLACE_BUCKET) {
        TRY(backup_chains_list(p->where, out, why));
    } else {
        TRY(backup_chains_list_bucket(p->bucket, p->url, out, why));
    }
    for (size_t i = 0; i < out->n; i++) {
        const struct backup_objects o = place_objects(p, out->began_s[i]);
        const enum err e = encrypted_check_empty(&o, why);
        if (e == ERR_NONEMPTY ||
            (p->kind == PLACE_FOLDER && (e != OK || p->keys.n == 0 || folder_has(p, out->began_s[i], "manifest")))) {
            out->began_s[kept++] = out->began_s[i];
            buf_truncate(why, said);
        } else if (e != OK) {
            return e;
        }
    }
    out->n = kept;
    return OK;
}

enum err place_is_backup(const struct place *p, bool *out, struct buf *why)
{
    const struct backup_objects o = place_objects(p, PLACE_ITSELF);
    struct manifest_name newest;
    if (!place_is_encrypted(p, PLACE_ITSELF)) {
        *out = folder_has(p, PLACE_ITSELF, "manifest");
        return OK;
    }
    TRY(manifest_find(&o, NULL, &newest, why));
    *out = newest.text[0] != '\0';
    return OK;
}

enum err place_backups(const struct place *p, struct backup_chains *out, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    bool is_backup;
    out->n = 0;
    TRY(place_is_backup(p, &is_backup, why));
    if (p->kind == PLACE_BUCKET || folder_has(p, PLACE_ITSELF, ".")) {
        TRY(place_chains(p, out, why));
    }
    if (is_backup && out->n > 0) {
        verb_warn(p->verb,
                  "%s is a backup itself, not just a folder of backup chains, so the backup chains in its subfolders "
                  "are ignored. The newest ignored chain is %s",
                  p->where, place_path(p, out->began_s[0], path));
    }
    if (is_backup || out->n == 0) {
        out->n = 1;
        out->began_s[0] = PLACE_ITSELF;
    }
    return OK;
}

enum err place_summarize(const struct place *p, uint64_t chain, struct chain_summary *out, struct buf *why)
{
    const struct backup_objects o = place_objects(p, chain);
    SCOPED(backup_set_fini) struct backup_set set = {0};
    if (place_is_encrypted(p, chain)) {
        return encrypted_summarize(&o, chain, out, why);
    }
    TRY(place_load(p, chain, BACKUP_NOW, &set, why));
    *out = chain_summary_of(chain, &set);
    return OK;
}

enum err place_load(const struct place *p, uint64_t chain, uint64_t until_ms, struct backup_set *io, struct buf *why)
{
    char path[BACKUP_PATH_BYTES_MAX];
    const struct backup_objects o = place_objects(p, chain);
    if (place_is_encrypted(p, chain)) {
        return encrypted_load(&o, until_ms, io, why);
    }
    return backup_dir_load(place_path(p, chain, path), io, why);
}

void place_warn_plain(const struct place *p, const char *dir, const struct backup_set *set)
{
    if (p->keys.n > 0 && !backup_set_is_encrypted(set)) {
        verb_warn(p->verb,
                  "the backup %s is not encrypted, so its origin cannot be verified with the keys in backup.key_file; "
                  "anyone with write access could have changed it",
                  dir);
    }
}

/* A promoted site builds only on chains whose spare manifest it finds, so this check must follow that deletion. */
static enum err replaced_owner_check(const struct place *p, const struct u128 *owner, struct buf *why)
{
    const struct backup_objects root = place_objects(p, PLACE_ITSELF);
    struct u128 successor;
    bool is_replaced;
    TRY(promotions_find_successor(&root, owner, &successor, &is_replaced, why));
    if (is_replaced) {
        return EXPLAIN(why, ERR_PERM, "a standby site has been promoted, and may need this cluster's backup chains");
    }
    return OK;
}

/* A lock releases the oldest objects first, and deleting only those would leave a damaged chain. In a bucket, removal
 * therefore starts with the youngest object. */
enum err place_remove(const struct place *p, uint64_t chain, const struct u128 *owner, struct buf *why)
{
    const struct backup_objects o = place_objects(p, chain);
    if (p->kind == PLACE_BUCKET) {
        TRY(manifest_spare_remove(&o, why));
        TRY(replaced_owner_check(p, owner, why));
    }
    if (place_is_encrypted(p, chain)) {
        return encrypted_remove(&o, why);
    }
    return backup_chain_remove(p->where, chain, why);
}

/* MinIO creates no delete marker for a key that has never existed. So if the unused key shows none, the test goes on
 * with the object that place_remove would delete first. */
bool place_keeps_versions(const struct place *p, uint64_t chain)
{
    const struct backup_objects o = place_objects(p, chain);
    char key[BUCKET_KEY_BYTES];
    bool keeps = false;
    SCOPED_BUF(ignored, BACKUP_PATH_BYTES_MAX);
    (void)snprintf(key, sizeof(key), "%s" UNUSED_NAME, o.prefix);
    if (p->kind != PLACE_BUCKET || p->bucket->keeps_versions(p->bucket, key, &keeps, &ignored) != OK || keeps) {
        return keeps;
    }
    return manifest_spare_key(&o, key, &ignored) == OK && key[0] != '\0' &&
           p->bucket->keeps_versions(p->bucket, key, &keeps, &ignored) == OK && keeps;
}

/* --- progress --- */

static void progress_count(void *ctx, uint64_t bytes)
{
    struct place *p = ctx;
    const uint64_t all = __atomic_add_fetch(&p->progress_bytes, bytes, __ATOMIC_RELAXED);
    verb_progress_set(&p->progress, (size_t)(all >> MIB_SHIFT), NULL, 0);
}

void place_progress_begin(struct place *p, struct backup_set *set, const char *what)
{
    if (p->shows_progress) {
        p->progress = verb_progress_begin(p->verb, what, 0);
        p->progress_bytes = 0;
        set->progress = (struct backup_progress){.add = progress_count, .ctx = p};
    }
}
