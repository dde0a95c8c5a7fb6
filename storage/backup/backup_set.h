/* A backup's directory: files (backup_file.h) and `manifest`, which names them. The manifest is text. It is written
 * under another name after the files are flushed, then flushed and renamed. So each file that it names is complete; a
 * file that it does not name is no part of the backup.
 *
 *     pillarbox-backup 1
 *     cluster 0123456789abcdef0123456789abcdef
 *     shards 64
 *     file 00000-000001.base base 0 0 4711 3 1764500000000 1048576 123456789
 *     file 00000-000002.log log 0 4712 4800 3 1764500100000 2048 987654321
 *     end 2 123456789
 *
 * A file line: name, kind, shard, first entry (0: a full backup), last index, its term, until when (wall clock ms of
 * the source), bytes, crc32c. The last line: how many file lines, crc32c of all before it. Lines of a shard are in the
 * order in which they were taken: each log continues the shard's line before it. A shard that was added later begins
 * with an empty full backup and an empty log, which reach from time 0 to when the cluster was last seen without it.
 *
 * The line of a full backup that lacks damaged rows ends with their number. Behind the file lines, lines of the form
 * "lacks FILE TEXT" then say what these rows belong to.
 *
 * The version is 1 higher if the last run may lack or double a handoff, and 2 higher if a full backup lacks rows. So a
 * program that could not warn of that refuses the backup. The version is 4 higher if a line "branch" follows the line
 * "shards". That line has the members of struct backup_branch in their order, as decimal numbers. The version is 8
 * higher if lines "lagging SHARD" follow the file lines.
 *
 * Only one process may use a directory at a time (backup_dir_lock).
 *
 * An encrypted backup has the same set of files, but keeps them and its manifests as objects (encrypted/README.md). */
#pragma once

#include "storage/backup/backup_numbers.h"
#include "storage/backup/backup_objects.h"

#define BACKUP_MANIFEST_VERSION 1
#define BACKUP_MANIFEST_PLUS_UNSURE 1
#define BACKUP_MANIFEST_PLUS_LACKS 2
#define BACKUP_MANIFEST_PLUS_BRANCH 4
#define BACKUP_MANIFEST_PLUS_LAGGING 8
#define BACKUP_MANIFEST_BYTES_MAX ((size_t)256 << 20)
#define BACKUP_FILES_MAX 2000000        /* that a run adds to; their lines fit into a manifest */
#define BACKUP_MERGED_FILES_MAX 8000000 /* The limit of an encrypted backup, which has many manifests. */
#define BACKUP_NAME_BYTES_MAX 47
#define BACKUP_PATH_BYTES_MAX 4096
#define BACKUP_CLOCKS_MS 600000 /* the most by which the clocks of two leaders differ that take the same requests */
#define BACKUP_NOW UINT64_MAX   /* as late as the backup reaches */

struct backup_entry {
    char name[BACKUP_NAME_BYTES_MAX + 1];
    enum backup_kind kind;
    struct shard_id shard;
    uint64_t first;
    uint64_t index;
    uint64_t term;
    uint64_t wall_ms;
    uint64_t bytes;
    uint32_t crc;
    uint64_t left_out; /* damaged rows that a full backup lacks */
    /* Only an encrypted backup keeps these. BackupFile in proto/schema/backup.proto describes them. */
    uint64_t raw_bytes;
    bool may_merge;
    bool beside_log;
    uint32_t bundle;
    uint32_t offset;
    uint64_t chain_s;
    uint64_t series;
    uint64_t last_ms;
    struct u128 digest;
};

/* An encrypted backup only lists a log without entries, and gives it no name. */
static inline bool backup_entry_is_stored(const struct backup_entry *f)
{
    return f->name[0] != '\0';
}

/* before: the shard's file before it, or NULL. */
static inline bool backup_entry_continues(const struct backup_entry *f, const struct backup_entry *before)
{
    return f->kind == BACKUP_FULL || (before != NULL && f->first == before->index + 1);
}

static inline const char *backup_kind_name(enum backup_kind kind)
{
    return kind == BACKUP_FULL ? "base" : "log";
}

/* Identifies a full backup, and the series of logs that it begins. It is never 0. */
uint64_t backup_entry_id(const struct backup_entry *full);

/* Whether a file may have this name. */
bool backup_name_is_valid(struct slice name);

/* Is told of the bytes of rows and entries that are written to files, or read from them. Any thread. */
struct backup_progress {
    void (*add)(void *ctx, uint64_t bytes); /* may be NULL */
    void *ctx;
};

/* Identifies the running cluster and the run that last wrote a backup (backup_branches.h). All members are zero below
 * LEVEL_OWNERSHIP, in a stream, and in a folder that `backup rotate` does not manage. */
struct backup_branch {
    uint64_t id;     /* The branch's random id. */
    uint64_t run;    /* The number of the run on this branch. */
    uint64_t token;  /* The run's random value. */
    uint64_t parent; /* The branch from which the cluster was restored or copied, or 0. */
    /* The last run of the parent that the cluster's history includes. For a parent of level 10, which has no id, this
     * is the time in seconds up to which that run reached. */
    uint64_t parent_run;
    uint64_t claim; /* Only the branches with the highest claim in a place are restored. */
    bool adopts;    /* The cluster's chains that name no branch belong to this one. */
};

struct backup_set {
    struct u128 cluster;
    struct backup_branch branch;
    uint32_t shards;  /* account shards at the last run; 0 is the directory */
    bool unsure;      /* a restore to BACKUP_NOW may lack or double mail that was on its way between shards */
    struct buf lacks; /* the lines that begin with that word, without it */
    /* The shards that the last run could not save up to its time, sorted. The set is then unsure too. */
    struct backup_numbers lagging;
    /* The shards whose latest full backup is in an earlier chain, sorted. A restore then needs that chain too. */
    struct backup_numbers unbased;
    bool
        predecessor_is_damaged; /* The chain was started for that reason. It matters only while any shard is unbased. */
    struct buf pending;         /* Full backups of those shards that are not listed yet, as struct backup_entry. */
    struct backup_entry *files;
    size_t n;
    size_t capacity;
    /* Places in `files`, counted from 1; 0: none. */
    uint32_t *tips;   /* by shard: its last file */
    uint32_t *bases;  /* Each shard's last full backup with beside_log. These form a separate list. */
    uint32_t *before; /* by file: the one before it of the same shard */

    struct backup_objects objects; /* where the files are; without a bucket they lie in a directory */
    struct backup_progress progress;
};

static inline bool backup_set_is_encrypted(const struct backup_set *s)
{
    return s->objects.bucket != NULL;
}

/* Whether the chain can be restored without its predecessor. */
static inline bool backup_set_is_complete(const struct backup_set *s)
{
    return s->unbased.n == 0;
}

static inline size_t backup_set_pending_count(const struct backup_set *s)
{
    return s->pending.len / sizeof(struct backup_entry);
}

static inline const struct backup_entry *backup_set_pending_at(const struct backup_set *s, size_t i)
{
    return (const struct backup_entry *)(const void *)s->pending.base + i;
}

static inline void backup_set_progress(const struct backup_set *s, uint64_t bytes)
{
    if (s->progress.add != NULL) {
        s->progress.add(s->progress.ctx, bytes);
    }
}

void backup_set_init(struct backup_set *s);
/* With all that the other one has, but for its files and its progress. ERR_NOMEM. */
MUST_CHECK enum err backup_set_init_like(struct backup_set *s, const struct backup_set *other);
void backup_set_fini(struct backup_set *s);
/* ERR_NOMEM; ERR_INVAL: no cluster has such a shard. */
MUST_CHECK enum err backup_set_add(struct backup_set *s, const struct backup_entry *f);
/* ERR_NOMEM. */
MUST_CHECK enum err backup_set_pending_add(struct backup_set *s, const struct backup_entry *base);
/* Copies every member of the other set except its files, its objects and its progress. ERR_NOMEM. */
MUST_CHECK enum err backup_set_state_copy(struct backup_set *s, const struct backup_set *other);

/* Text and back. ERR_CORRUPT, ERR_UNSUPPORTED (another version), ERR_NOMEM; `name` stands before the reason. */
MUST_CHECK enum err backup_set_print(const struct backup_set *s, struct buf *out);
MUST_CHECK enum err backup_set_parse(const char *name, struct slice text, struct backup_set *s, struct buf *why);

/* The shard's last file; NULL: it has none. */
const struct backup_entry *backup_set_tip(const struct backup_set *s, struct shard_id shard);
/* The file of the same shard before one of the set; NULL: it is the first. */
const struct backup_entry *backup_set_before(const struct backup_set *s, const struct backup_entry *f);
/* The shard's last full backup beside the log, from which backup_set_before leads to the earlier ones, or NULL. */
const struct backup_entry *backup_set_last_base(const struct backup_set *s, struct shard_id shard);
/* Sets `series` in the files that lack it. The set must have the beginning of each such series. */
void backup_set_series_fill(struct backup_set *s);
/* The time up to which all shards that have files are saved. */
uint64_t backup_set_reach_ms(const struct backup_set *s);
/* Returns a number for the names of new files. Several shards may share it. The set must not change meanwhile. */
uint32_t backup_set_number(struct backup_set *s);
/* Names a file that has its kind and its shard. */
void backup_set_name(const struct backup_set *s, uint32_t number, struct backup_entry *io_file);
/* Whether a plain backup would give this name to a file that is added later. */
bool backup_set_name_is_later(const struct backup_set *s, const char *name);
/* The account shards that the cluster had when the first file was taken. */
uint32_t backup_set_first_shards(const struct backup_set *s);
/* Above every index of the shard that the backup knows of. */
uint64_t backup_set_index_max(const struct backup_set *s, struct shard_id shard);

/* The full backup from which a shard is restored to that time, if it lacks rows. Else NULL. */
const struct backup_entry *backup_set_lacking(const struct backup_set *s, struct shard_id shard, uint64_t until_ms);
/* Whether a restore to BACKUP_NOW lacks rows. */
bool backup_set_lacks(const struct backup_set *s);
/* Records something that a full backup lacks. The text has no line end. ERR_NOMEM, ERR_LIMIT. */
MUST_CHECK enum err backup_set_lack_add(struct backup_set *s, struct slice file, struct slice text);
/* Takes a file's next text off *io_lacks, which is all of `lacks` at first. False: there is no more. */
bool backup_set_lack_next(struct slice *io_lacks, const struct backup_entry *file, struct slice *out_text);

/* The files that restore a shard: the latest full backup that is not after until_ms, and the logs that continue it. */
struct backup_plan {
    const struct backup_entry *full;
    size_t n_logs;
    size_t n_all;                     /* with those that continue them beyond the time */
    const struct backup_entry **logs; /* After a full backup beside the log, the first may begin before it. */
    size_t n_earlier;                 /* The logs that such a full backup replaces precede logs[0] in the array. */
};
void backup_plan_fini(struct backup_plan *p);
/* ERR_NOTFOUND: the backup has nothing of the shard. ERR_INVAL: until_ms is before or after the time that the backup
 * covers; why says which time that is. */
MUST_CHECK enum err backup_set_plan(const struct backup_set *s, struct shard_id shard, uint64_t until_ms,
                                    struct backup_plan *out, struct buf *why);

/* Returns whether every shard can be restored to this time. */
bool backup_set_covers(const struct backup_set *s, uint64_t until_ms);

/* --- the directory --- */

/* ERR_NOTFOUND: no manifest. ERR_IO, and as backup_set_parse. */
MUST_CHECK enum err backup_dir_load(const char *dir, struct backup_set *s, struct buf *why);
/* Replaces the manifest atomically and durably. ERR_IO, ERR_FULL. */
MUST_CHECK enum err backup_dir_save(const char *dir, const struct backup_set *s, struct buf *why);
/* ERR_NONEMPTY: something is in it besides lost+found, node.claim and what fits `ignored`, a list of patterns for
 * fnmatch that ends with NULL. The list may be NULL. ERR_IO. */
MUST_CHECK enum err backup_dir_check_empty(const char *dir, const char *const *ignored, struct buf *why);
/* Makes the directory (mode 0700) if it is missing. ERR_NONEMPTY as above, ERR_FULL, ERR_IO. */
MUST_CHECK enum err backup_dir_make(const char *dir, struct buf *why);
/* Locks the directory against other processes until the descriptor is closed. ERR_LOCKED, ERR_IO. */
MUST_CHECK enum err backup_dir_lock(const char *dir, int *out_fd, struct buf *why);

/* "2026-11-30 09:15:02 UTC" */
#define BACKUP_TIME_BYTES 32
void backup_time_text(uint64_t wall_ms, char out[BACKUP_TIME_BYTES]);
