/* An encrypted backup as a whole (README.md). All functions block. Besides the errors of the bucket they give, with a
 * reason:
 *
 *   ERR_NOTFOUND     there is no manifest
 *   ERR_AUTH         a key is missing
 *   ERR_CORRUPT      an object is missing or damaged
 *   ERR_UNSUPPORTED  a later version has written it */
#pragma once

#include "storage/backup/backup_branches.h"
#include "storage/backup/encrypted/manifest.h"

/* Replaces *io by the newest manifest, or by the newest intact one if that is damaged. */
MUST_CHECK enum err encrypted_newest(const struct backup_objects *o, struct manifest *io, struct buf *why);
/* Replaces *io by the newest manifest, from `name` down, whose recent uploads are all there. The files of an unfinished
 * one are not looked at. `why` also gets the reason why `name` itself was passed over. */
MUST_CHECK enum err encrypted_newest_intact(const struct backup_objects *o, const struct manifest_name *name,
                                            struct manifest *io, struct buf *why);
/* Fills an empty set with all files, for a restore to that time. These include the files of the chain's predecessor
 * if that is needed. The set needs backup_set_fini also after an error. ERR_STALE: the full backup is unfinished. */
MUST_CHECK enum err encrypted_load(const struct backup_objects *o, uint64_t until_ms, struct backup_set *io,
                                   struct buf *why);
/* The same for BACKUP_NOW, from a finished manifest, which is used up. If `looks_back` is set, the predecessor of a
 * complete chain is added too, provided that it is still readable. */
MUST_CHECK enum err encrypted_gather(struct manifest *m, bool looks_back, struct backup_set *io, struct buf *why);
/* Replaces a set that was gathered from another manifest with the same predecessor, which is not read again. */
MUST_CHECK enum err encrypted_regather(struct manifest *m, struct backup_set *io, struct buf *why);
/* Reads all copies of the manifests that a restore needs. */
MUST_CHECK enum err encrypted_verify_manifests(const struct backup_objects *o, struct buf *why);
/* ERR_NONEMPTY: there is an object. */
MUST_CHECK enum err encrypted_check_empty(const struct backup_objects *o, struct buf *why);
/* Deletes the backup's objects, and no others. */
MUST_CHECK enum err encrypted_remove(const struct backup_objects *o, struct buf *why);
/* Reads the newest manifest of the chain that began at this time. */
MUST_CHECK enum err encrypted_summarize(const struct backup_objects *o, uint64_t began_s, struct chain_summary *out,
                                        struct buf *why);
