/* Where a command's backups lie: a folder, a bucket, or stdout. It holds one backup, or chains of them
 * (storage/backup/backup_chains.h), and each of these is plain or encrypted. All functions block, and have the errors
 * of storage/backup/encrypted/encrypted.h. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "storage/backup/backup_branches.h"
#include "storage/backup/backup_chains.h"

/* A backup is named by the time of its chain, or by this. */
#define PLACE_ITSELF UINT64_MAX

struct place_config {
    const char *where;    /* a path or a URL. NULL: stdout */
    const char *key_file; /* these two may be empty */
    const char *credentials_file;
    uint64_t timeout_ms;
    bool shows_progress;
    const char *proxy_url; /* NULL or empty for direct connections. */
    bool skips_read_back;  /* Applies only to a bucket. */
};

/* It must stay where it is, and outlast the sets that it loads. All zero, it may be closed. */
struct place {
    struct verb *verb;
    const char *where;
    enum place_kind { PLACE_FOLDER, PLACE_BUCKET, PLACE_STREAM } kind;
    struct keyring keys; /* without any, new backups are plain */
    char *key_file;
    struct bucket *bucket;
    char *url;            /* `where` without slashes at its end */
    int fd;               /* of the stream, or of the folder's lock; else 0 */
    bool skips_read_back; /* Uploaded data is not compared, so a new backup does not count as verified. */
    bool shows_progress;
    struct verb_progress progress;
    uint64_t progress_bytes; /* atomic */
};

/* Reads the keys, and makes sure that a bucket answers. */
MUST_CHECK enum err place_open(struct place *p, struct verb *v, const struct place_config *cfg, struct buf *why);
void place_close(struct place *p);
/* For a command that outlasts a change of keys. They stay if their file cannot be read now. */
void place_keys_reload(struct place *p);
/* Makes a folder if it is missing, and locks it until the place is closed. Other places need neither. */
MUST_CHECK enum err place_lock(struct place *p, struct buf *why);
/* ERR_INVAL: it is a bucket, and there is no key. */
MUST_CHECK enum err place_key_check(const struct place *p, struct buf *why);

MUST_CHECK enum err place_chains(const struct place *p, struct backup_chains *out, struct buf *why);
/* Whether the place has a manifest of its own. */
MUST_CHECK enum err place_is_backup(const struct place *p, bool *out, struct buf *why);
/* The backups of the place, the newest first: PLACE_ITSELF, unless it has no manifest but chains. */
MUST_CHECK enum err place_backups(const struct place *p, struct backup_chains *out, struct buf *why);
/* A backup's path or URL, which may lie in `out`. */
const char *place_path(const struct place *p, uint64_t chain, char out[BACKUP_PATH_BYTES_MAX]);
struct backup_objects place_objects(const struct place *p, uint64_t chain);
bool place_is_encrypted(const struct place *p, uint64_t chain);

MUST_CHECK enum err place_summarize(const struct place *p, uint64_t chain, struct chain_summary *out, struct buf *why);
/* Fills an empty set, which needs backup_set_fini also after an error. ERR_STALE: its full backup is unfinished. */
MUST_CHECK enum err place_load(const struct place *p, uint64_t chain, uint64_t until_ms, struct backup_set *io,
                               struct buf *why);
/* Warns of a plain backup where an encrypted one is expected. */
void place_warn_plain(const struct place *p, const char *dir, const struct backup_set *set);
/* Deletes a chain of the cluster `owner`. ERR_PERM: a promotion has replaced that cluster. */
MUST_CHECK enum err place_remove(const struct place *p, uint64_t chain, const struct u128 *owner, struct buf *why);
/* Returns whether the place is a versioned bucket, in which removing this chain would free no space. Returns false if
 * the bucket refuses the test, which deletes an unused key, and may delete the spare copy of the chain's newest
 * manifest. */
bool place_keeps_versions(const struct place *p, uint64_t chain);

/* Shows how many MiB are written to the set's files or read from them, until the place is closed. */
void place_progress_begin(struct place *p, struct backup_set *set, const char *what);
