/* A folder of chains, as `ctl backup rotate` keeps it. A chain is a backup's directory (backup_set.h): a full backup
 * and its increments. It needs no other chain once it is complete, and is named after the time at which it began:
 *
 *     20261130T091502Z
 *     20261207T091502Z.unfinished     being written or removed
 *
 * An encrypted chain keeps its name, and its manifest says whether it is unfinished.
 * Entries with other names are left alone. All functions block, and give their reasons in why. */
#pragma once

#include "storage/backup/backup_set.h"

#define BACKUP_CHAINS_MAX 1024

struct backup_chains {
    const char *folder;
    size_t n;
    uint64_t began_s[BACKUP_CHAINS_MAX]; /* the newest first */
};

/* ERR_IO, ERR_LIMIT. */
MUST_CHECK enum err backup_chains_list(const char *folder, struct backup_chains *out, struct buf *why);
/* The same for a bucket, with its errors. */
MUST_CHECK enum err backup_chains_list_bucket(struct bucket *b, const char *url, struct backup_chains *out,
                                              struct buf *why);
/* Deletes the unfinished chains. The caller has locked the folder (backup_dir_lock). */
MUST_CHECK enum err backup_chains_clean(const char *folder, struct buf *why);

/* When the chain began that has this name, which ends in suffix. False: no chain has it. */
bool backup_chain_name_parse(const char *name, const char *suffix, uint64_t *out_s);
/* Both return out. */
const char *backup_chain_path(const char *folder, uint64_t began_s, char out[BACKUP_PATH_BYTES_MAX]);
const char *backup_chain_path_unfinished(const char *folder, uint64_t began_s, char out[BACKUP_PATH_BYTES_MAX]);
/* Gives an unfinished chain its name, durably. */
MUST_CHECK enum err backup_chain_finish(const char *folder, uint64_t began_s, struct buf *why);
/* Makes it unfinished first, so that no part of a chain is ever taken for a whole one. */
MUST_CHECK enum err backup_chain_remove(const char *folder, uint64_t began_s, struct buf *why);
/* Deletes the files of an increment that never got into the manifest. */
MUST_CHECK enum err backup_chain_clean(const char *folder, uint64_t began_s, struct buf *why);
