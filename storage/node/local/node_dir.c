#include "storage/node/local/node_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/cluster/level.h"

#define FILE_BYTES_MAX 4096
#define PATH_BYTES_MAX 4096
#define TABLES "node.tables"
#define SCRUB "node.scrub"
#define SCRUB_POSITION SCRUB ".position"
#define STAMPS "node.stamps"
#define RELAYS "node.relays"
#define LOG_PIN "node.hold"
#define SNAPSHOT_MARK "node.snapshot"
#define ASIDE_UNFINISHED "removed-unfinished"

static enum err explain(struct buf *why, enum err e, const char *path, const char *what)
{
    enum err ignored = buf_printf(why, "%s: %s", path, what);
    (void)ignored; /* a courtesy: the error says enough */
    return e;
}

/* Passes on the result of a call that sets errno when it fails. */
static enum err explain_failure(struct buf *why, enum err e, const char *path)
{
    return e == OK ? OK : explain(why, e, path, strerror(errno));
}

static enum err path_join(char *out, const char *dir, const char *name)
{
    int n = snprintf(out, PATH_BYTES_MAX, "%s/%s", dir, name);
    return n > 0 && n < PATH_BYTES_MAX ? OK : ERR_LIMIT;
}

static enum err text_file_read(const char *path, char text[FILE_BYTES_MAX])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? ERR_NOTFOUND : ERR_HERE(ERR_IO);
    }
    ssize_t n = read(fd, text, FILE_BYTES_MAX - 1);
    close(fd);
    if (n < 0) {
        return ERR_HERE(ERR_IO);
    }
    text[n] = '\0';
    return OK;
}

/* The value of "name value\n"; empty when there is no such line. */
static struct slice line_value(const char *text, const char *name)
{
    size_t n = strlen(name);
    for (const char *p = text; *p != '\0'; p += strcspn(p, "\n"), p += *p == '\n') {
        if (strncmp(p, name, n) == 0 && p[n] == ' ') {
            return slice_make(p + n + 1, strcspn(p + n + 1, "\n"));
        }
    }
    return slice_make(NULL, 0);
}

static enum err identity_parse(const char *path, const char *text, struct node_identity *out, struct buf *why)
{
    struct node_identity id;
    uint64_t format;
    uint64_t shards;
    if (slice_u64(line_value(text, "pillarbox-data"), &format) != OK) {
        return explain(why, ERR_HERE(ERR_CORRUPT), path, "not a valid node.id file of a Pillarbox data directory");
    }
    if (format != NODE_DIR_FORMAT && format != NODE_DIR_FORMAT_LEVEL) {
        return explain(why, ERR_UNSUPPORTED, path, "written by another version of Pillarbox");
    }
    uint64_t level = LEVEL_FIRST;
    if (format == NODE_DIR_FORMAT_LEVEL && slice_u64(line_value(text, "level"), &level) != OK) {
        return explain(why, ERR_HERE(ERR_CORRUPT), path, "damaged: a `level` line is expected");
    }
    if (level < LEVEL_FIRST || level > LEVEL_NOW) {
        return explain(why, ERR_UNSUPPORTED, path,
                       "the cluster uses features that this program does not support; run the newer version again");
    }
    if (u128_from_hex(line_value(text, "cluster"), &id.cluster) != OK ||
        slice_u64(line_value(text, "node"), &id.node.v) != OK || id.node.v == 0 ||
        slice_u64(line_value(text, "shards"), &shards) != OK || shards == 0 || shards > SHARDS_MAX) {
        return explain(why, ERR_HERE(ERR_CORRUPT), path,
                       "damaged: the lines `cluster`, `node` and `shards` are expected");
    }
    id.shards = (uint32_t)shards;
    id.made = slice_eq_str(line_value(text, "made"), "yes");
    id.level = (uint8_t)level;
    *out = id;
    return OK;
}

static enum err text_read(const char *path, const char *name, char text[FILE_BYTES_MAX])
{
    char file[PATH_BYTES_MAX];
    TRY(path_join(file, path, name));
    return text_file_read(file, text);
}

enum err node_dir_read(const char *path, struct node_identity *out, struct buf *why)
{
    char file[PATH_BYTES_MAX];
    char text[FILE_BYTES_MAX];
    enum err e = text_read(path, "node.id", text);
    if (e == ERR_NOTFOUND) {
        return explain(why, e, path, "holds no Pillarbox data (no node.id)");
    }
    if (e != OK) {
        return explain(why, e, path, strerror(errno));
    }
    TRY(path_join(file, path, "node.id"));
    return identity_parse(file, text, out, why);
}

static enum err synced_write(const char *path, const char *text, size_t n)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0) {
        return ERR_HERE(ERR_IO);
    }
    bool good = write(fd, text, n) == (ssize_t)n && fsync(fd) == 0;
    good = close(fd) == 0 && good;
    return good ? OK : ERR_HERE(ERR_IO);
}

static enum err dir_sync(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return ERR_HERE(ERR_IO);
    }
    bool good = fsync(fd) == 0;
    close(fd);
    return good ? OK : ERR_HERE(ERR_IO);
}

/* Another process may be making the same file: the first one wins, by link. */
static enum err file_name(const char *fresh, const char *file, bool replace)
{
    if ((replace ? rename(fresh, file) : link(fresh, file)) == 0) {
        return OK;
    }
    return errno == EEXIST ? ERR_EXISTS : ERR_HERE(ERR_IO);
}

/* Writes a file that is whole or absent: under another name first, flushed, then its own, and the directory flushed. */
static enum err file_put(const char *path, const char *name, const char *text, bool replace)
{
    char file[PATH_BYTES_MAX];
    char fresh[PATH_BYTES_MAX];
    TRY(path_join(file, path, name));
    if (snprintf(fresh, sizeof(fresh), "%s.%d", file, (int)getpid()) >= (int)sizeof(fresh)) {
        return ERR_LIMIT;
    }
    enum err e = synced_write(fresh, text, strlen(text));
    if (e == OK) {
        e = file_name(fresh, file, replace);
    }
    if (!replace || e != OK) {
        (void)unlink(fresh);
    }
    if (e != OK) {
        return e;
    }
    return dir_sync(path);
}

enum err node_dir_text_put(const char *path, const char *name, const char *text)
{
    return file_put(path, name, text, true);
}

static enum err identity_put(const char *path, const struct node_identity *id, bool replace)
{
    char hex[33];
    char text[FILE_BYTES_MAX];
    char level[32] = "";
    int format = NODE_DIR_FORMAT;
    u128_hex(&id->cluster, hex);
    if (id->level > LEVEL_FIRST) {
        format = NODE_DIR_FORMAT_LEVEL;
        snprintf(level, sizeof(level), "level %u\n", id->level);
    }
    snprintf(text, sizeof(text), "pillarbox-data %d\ncluster %s\nnode %llu\nshards %u\n%s%s", format, hex,
             (unsigned long long)id->node.v, id->shards, id->made ? "made yes\n" : "", level);
    return file_put(path, "node.id", text, replace);
}

/* For a directory that has none. */
static enum err identity_add(const char *path, const struct node_identity *id, struct buf *why)
{
    enum err e = identity_put(path, id, false);
    if (e == ERR_EXISTS) {
        return explain(why, e, path, "has a node.id already");
    }
    return explain_failure(why, e, path);
}

static enum err dir_make(const char *path, struct buf *why)
{
    char parent[PATH_BYTES_MAX];
    if (mkdir(path, 0700) != 0) {
        return errno == EEXIST ? OK : explain(why, ERR_HERE(ERR_IO), path, strerror(errno));
    }
    TRY(path_join(parent, path, ".."));
    return explain_failure(why, dir_sync(parent), parent); /* the folder's own name */
}

static bool dir_has(const char *path, const char *name)
{
    char file[PATH_BYTES_MAX];
    return path_join(file, path, name) == OK && access(file, F_OK) == 0;
}

/* Its files (storage/kv/README.md): any of them is somebody's. */
static bool dir_has_store(const char *path)
{
    return dir_has(path, "volume.mdb") || dir_has(path, "volume.mdb-checkpoint") || dir_has(path, "volume.mdb-wal0") ||
           dir_has(path, "volume.mdb-wal1");
}

static enum err first_identity(const char *path, const struct node_identity *id, struct buf *why)
{
    if (dir_has_store(path)) {
        return explain(why, ERR_HERE(ERR_CORRUPT), path,
                       "has a store (volume.mdb, volume.mdb-*) but no node.id: put node.id back, or move all of the "
                       "store's files away");
    }
    return identity_add(path, id, why);
}

static enum err fresh_identity(uint32_t shards, struct node_identity *out, struct buf *why)
{
    if (shards > SHARDS_FIRST_MAX) {
        return EXPLAIN(why, ERR_LIMIT,
                       "a cluster can begin with at most %d shards (storage.shards); `pillarbox ctl shard add` adds "
                       "more, up to %d",
                       SHARDS_FIRST_MAX, SHARDS_MAX);
    }
    *out =
        (struct node_identity){.cluster = rng_u128(rng_system()), .node = {1}, .shards = shards, .level = LEVEL_FIRST};
    return OK;
}

enum err node_dir_found(const char *path, uint32_t shards, struct node_identity *out, struct buf *why)
{
    struct node_identity id;
    TRY(fresh_identity(shards, &id, why));
    TRY(dir_make(path, why));
    if (dir_has(path, "node.id")) {
        return explain(why, ERR_EXISTS, path, "has a node.id already");
    }
    TRY(first_identity(path, &id, why));
    *out = id;
    return OK;
}

enum err node_dir_adopt(const char *path, const struct node_identity *id, struct buf *why)
{
    struct node_identity have;
    if (dir_has(path, "node.id")) {
        TRY(node_dir_read(path, &have, why));
        bool same = u128_eq(&have.cluster, &id->cluster) && have.node.v == id->node.v;
        return same ? OK : explain(why, ERR_EXISTS, path, "belongs to another node or cluster");
    }
    return first_identity(path, id, why);
}

enum err node_dir_level(const char *path, uint8_t level, struct node_identity *io_id, struct buf *why)
{
    struct node_identity id = *io_id;
    id.level = level;
    TRY(explain_failure(why, identity_put(path, &id, true), path));
    *io_id = id;
    return OK;
}

enum err node_dir_restored(const char *path, const struct node_identity *id, struct buf *why)
{
    return identity_add(path, id, why);
}

enum err node_dir_recovered(const char *path, const struct node_identity *id, struct buf *why)
{
    return explain_failure(why, identity_put(path, id, true), path);
}

/* Returns 0 if the file system does not store creation times. */
static uint64_t created_ns_of(const char *path)
{
    struct statx st;
    if (statx(AT_FDCWD, path, 0, STATX_BTIME, &st) != 0 || (st.stx_mask & STATX_BTIME) == 0) {
        return 0;
    }
    return (uint64_t)st.stx_btime.tv_sec * 1000000000 + st.stx_btime.tv_nsec;
}

/* Returns the number in a line of `node.started`, or 0 if there is none. */
static uint64_t started_number(const char *path, const char *name)
{
    char text[FILE_BYTES_MAX];
    uint64_t number;
    if (text_read(path, "node.started", text) != OK || slice_u64(line_value(text, name), &number) != OK) {
        return 0;
    }
    return number;
}

uint64_t node_dir_last_start(const char *path)
{
    return started_number(path, "pillarbox-started");
}

/* Returns the file's modification time, or 0 if the file does not exist. */
static uint64_t modified_ms_of(const char *path, const char *name)
{
    char file[PATH_BYTES_MAX];
    struct statx st;
    if (path_join(file, path, name) != OK || statx(AT_FDCWD, file, 0, STATX_MTIME, &st) != 0) {
        return 0;
    }
    return (uint64_t)st.stx_mtime.tv_sec * 1000 + st.stx_mtime.tv_nsec / 1000000;
}

/* Releases up to level 10 record no creation time. But they cannot have run in a directory that was created after their
 * last start, or after the last write to the store. */
static bool is_newer_than_its_files(const char *path)
{
    uint64_t used_ms = node_dir_last_start(path);
    if (used_ms == 0) {
        used_ms = modified_ms_of(path, "volume.mdb");
    }
    return used_ms != 0 && created_ns_of(path) / 1000000 > used_ms;
}

static uint64_t store_created_ns(const char *path)
{
    char store[PATH_BYTES_MAX];
    return path_join(store, path, "volume.mdb") == OK ? created_ns_of(store) : 0;
}

bool node_dir_was_copied(const char *path)
{
    char text[FILE_BYTES_MAX];
    uint64_t created_ns;
    if (dir_has(path, SNAPSHOT_MARK)) {
        return true;
    }
    if (text_read(path, "node.started", text) != OK || slice_u64(line_value(text, "created"), &created_ns) != OK) {
        return is_newer_than_its_files(path);
    }
    const uint64_t store_ns = started_number(path, "store-created");
    return created_ns != created_ns_of(path) || (store_ns != 0 && store_ns != store_created_ns(path)) ||
           slice_eq_str(line_value(text, "copied"), "yes");
}

/* Returns when the original of a copied directory was last in use. The store's modification time tells that only if
 * the copy has preserved it, and only until the node opens the store. */
static uint64_t original_used_ms(const char *path)
{
    const uint64_t recorded_ms = started_number(path, "original-used");
    const uint64_t started_ms = node_dir_last_start(path);
    const uint64_t modified_ms = modified_ms_of(path, "volume.mdb");
    if (recorded_ms != 0) {
        return recorded_ms;
    }
    if (started_ms == 0 || modified_ms < store_created_ns(path) / 1000000) {
        return u64_max(started_ms, modified_ms);
    }
    return started_ms;
}

uint64_t node_dir_age_ms(const char *path, uint64_t wall_ms)
{
    return u64_minus(wall_ms, original_used_ms(path));
}

static void started_put(const char *path, uint64_t wall_ms, bool was_copied)
{
    char text[FILE_BYTES_MAX];
    snprintf(text, sizeof(text),
             "pillarbox-started %llu\ncreated %llu\nstore-created %llu\ncopied %s\noriginal-used %llu\n",
             (unsigned long long)wall_ms, (unsigned long long)created_ns_of(path),
             (unsigned long long)store_created_ns(path), was_copied ? "yes" : "no",
             (unsigned long long)(was_copied ? original_used_ms(path) : 0));
    enum err e = file_put(path, "node.started", text, true);
    (void)e; /* a full disk keeps no node from starting */
}

enum err node_dir_made(const char *path, struct node_identity *io_id, struct buf *why)
{
    struct node_identity id = *io_id;
    id.made = true;
    TRY(explain_failure(why, identity_put(path, &id, true), path));
    *io_id = id;
    if (dir_has(path, "node.started")) { /* Add the new store's creation time to that file. */
        started_put(path, node_dir_last_start(path), node_dir_was_copied(path));
    }
    return OK;
}

uint64_t node_dir_start(const char *path, uint64_t wall_ms)
{
    wall_ms = u64_max(wall_ms, node_dir_last_start(path) + 1);
    started_put(path, wall_ms, node_dir_was_copied(path));
    return wall_ms;
}

void node_dir_copy_settle(const char *path)
{
    char marker[PATH_BYTES_MAX];
    if (path_join(marker, path, SNAPSHOT_MARK) == OK) {
        (void)unlink(marker);
    }
    started_put(path, node_dir_last_start(path), false);
}

static enum err token_make(const char *path, struct u128 *out, struct buf *why)
{
    char hex[33];
    char text[FILE_BYTES_MAX];
    struct u128 token = rng_u128(rng_system());
    u128_hex(&token, hex);
    snprintf(text, sizeof(text), "pillarbox-claim 1\ntoken %s\n", hex);
    TRY(explain_failure(why, file_put(path, "node.claim", text, true), path));
    *out = token;
    return OK;
}

enum err node_dir_claim_token(const char *path, struct u128 *out, struct buf *why)
{
    char file[PATH_BYTES_MAX];
    char text[FILE_BYTES_MAX];
    TRY(dir_make(path, why));
    enum err e = text_read(path, "node.claim", text);
    if (e == ERR_NOTFOUND) {
        return token_make(path, out, why);
    }
    TRY(explain_failure(why, e, path));
    TRY(path_join(file, path, "node.claim"));
    if (!slice_eq_str(line_value(text, "pillarbox-claim"), "1") ||
        u128_from_hex(line_value(text, "token"), out) != OK) {
        return explain(why, ERR_HERE(ERR_CORRUPT), file, "damaged: a `token` line is expected");
    }
    return OK;
}

enum err node_dir_open(const char *path, uint32_t shards, struct node_identity *out, struct buf *why)
{
    TRY(dir_make(path, why));
    if (!dir_has(path, "node.id")) {
        struct node_identity fresh;
        TRY(fresh_identity(shards, &fresh, why));
        TRY(first_identity(path, &fresh, why));
        *out = fresh;
        return OK;
    }
    TRY(node_dir_read(path, out, why));
    if (out->made && !dir_has(path, "volume.mdb")) {
        return explain(why, ERR_HERE(ERR_CORRUPT), path,
                       "its store (volume.mdb) is gone, and with it this node's Raft votes; put volume.mdb back beside "
                       "the volume.mdb-* files that belong to it, or empty the directory and let the node rejoin "
                       "(`pillarbox ctl node add --replace`)");
    }
    return OK;
}

bool node_dir_is_filled(const char *path)
{
    return dir_has_store(path) || dir_has(path, "restore.unfinished");
}

static enum err bytes_get(const char *path, const char *name, struct buf *out)
{
    char file[PATH_BYTES_MAX];
    TRY(path_join(file, path, name));
    if (!dir_has(path, name)) {
        return ERR_NOTFOUND;
    }
    return file_read(file, out, NULL);
}

/* Only the running node writes these files, and often, so a crash must leave no more than one that is unfinished. */
static enum err bytes_put(const char *path, const char *name, const char *fresh_name, struct slice bytes)
{
    char file[PATH_BYTES_MAX];
    char fresh[PATH_BYTES_MAX];
    TRY(path_join(file, path, name));
    TRY(path_join(fresh, path, fresh_name));
    TRY(synced_write(fresh, (const char *)bytes.p, bytes.n));
    TRY(file_name(fresh, file, true));
    return dir_sync(path);
}

enum err node_dir_tables_get(const char *path, struct buf *out)
{
    return bytes_get(path, TABLES, out);
}

enum err node_dir_tables_put(const char *path, struct slice bytes)
{
    return bytes_put(path, TABLES, TABLES ".new", bytes);
}

enum err node_dir_scrub_get(const char *path, struct buf *out)
{
    return bytes_get(path, SCRUB, out);
}

enum err node_dir_scrub_put(const char *path, struct slice bytes)
{
    return bytes_put(path, SCRUB, SCRUB ".new", bytes);
}

enum err node_dir_scrub_position_get(const char *path, struct buf *out)
{
    return bytes_get(path, SCRUB_POSITION, out);
}

enum err node_dir_scrub_position_put(const char *path, struct slice bytes)
{
    return bytes_put(path, SCRUB_POSITION, SCRUB_POSITION ".new", bytes);
}

enum err node_dir_stamps_get(const char *path, struct buf *out)
{
    return bytes_get(path, STAMPS, out);
}

enum err node_dir_stamps_put(const char *path, struct slice bytes)
{
    return bytes_put(path, STAMPS, STAMPS ".new", bytes);
}

enum err node_dir_relays_get(const char *path, struct buf *out)
{
    return bytes_get(path, RELAYS, out);
}

enum err node_dir_relays_put(const char *path, struct slice bytes)
{
    return bytes_put(path, RELAYS, RELAYS ".new", bytes);
}

bool node_dir_log_pin_get(const char *path)
{
    return dir_has(path, LOG_PIN);
}

void node_dir_log_pin_put(const char *path, bool pinned)
{
    char file[PATH_BYTES_MAX];
    if (path_join(file, path, LOG_PIN) != OK || pinned == dir_has(path, LOG_PIN)) {
        return;
    }
    if (pinned) {
        (void)!synced_write(file, "", 0);
    } else {
        (void)unlink(file);
    }
}

bool node_dir_is_leaving(const char *path)
{
    return dir_has(path, "node.leaving");
}

/* Operators may keep files of their own in the directory. */
static bool is_of_node(const char *name)
{
    const struct slice s = slice_str(name);
    return slice_istarts_with(s, "volume.mdb") || slice_istarts_with(s, "text.mdb") || slice_eq_str(s, "node.id") ||
           slice_eq_str(s, "node.claim") || slice_eq_str(s, "node.started") || slice_eq_str(s, "node.leaving") ||
           slice_eq_str(s, "node.returned") || slice_eq_str(s, LOG_PIN) || slice_istarts_with(s, TABLES) ||
           slice_istarts_with(s, SCRUB) || slice_istarts_with(s, STAMPS) || slice_istarts_with(s, RELAYS) ||
           slice_eq_str(s, SNAPSHOT_MARK);
}

static enum err files_move(DIR *d, const char *to)
{
    for (const struct dirent *it = readdir(d); it != NULL; it = readdir(d)) {
        char file[PATH_BYTES_MAX];
        TRY(path_join(file, to, it->d_name));
        if (is_of_node(it->d_name) && renameat(dirfd(d), it->d_name, AT_FDCWD, file) != 0) {
            return ERR_HERE(ERR_IO);
        }
    }
    return OK;
}

static enum err aside_fill(const char *path, const char *aside, struct buf *why)
{
    DIR *d = opendir(path);
    if (d == NULL) {
        return explain_failure(why, ERR_HERE(ERR_IO), path);
    }
    enum err e = explain_failure(why, files_move(d, aside), aside);
    closedir(d);
    TRY(e);
    TRY(explain_failure(why, dir_sync(aside), aside));
    return explain_failure(why, dir_sync(path), path);
}

enum err node_dir_set_aside(const char *path, uint64_t wall_ms, char out_folder[NODE_DIR_ASIDE_BYTES_MAX],
                            struct buf *why)
{
    char unfinished[PATH_BYTES_MAX];
    char finished[PATH_BYTES_MAX];
    snprintf(out_folder, NODE_DIR_ASIDE_BYTES_MAX, "removed-%llu", (unsigned long long)wall_ms);
    TRY(path_join(unfinished, path, ASIDE_UNFINISHED));
    TRY(path_join(finished, path, out_folder));
    TRY(dir_make(unfinished, why));
    TRY(aside_fill(path, unfinished, why));
    TRY(explain_failure(why, file_name(unfinished, finished, true), finished));
    return explain_failure(why, dir_sync(path), path);
}

bool node_dir_aside_is_unfinished(const char *path)
{
    return dir_has(path, ASIDE_UNFINISHED);
}

uint64_t node_dir_free_bytes(const char *path)
{
    struct statvfs s;
    if (statvfs(path, &s) != 0) {
        return UINT64_MAX; /* unknown: the write itself will say ENOSPC */
    }
    return (uint64_t)s.f_bavail * s.f_frsize;
}
