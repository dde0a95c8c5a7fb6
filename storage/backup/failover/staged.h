/* Asks nodes to download a shard's new full backup, and to load the shard from that download
 * (storage/backup/restore/backup_staging.h). All functions block. */
#pragma once

#include "storage/backup/restore/backup_upload.h"

/* Has u->node download the base. ERR_UNSUPPORTED: the node cannot run transfers. ERR_FULL: it lacks the space. Errors
 * of the bucket and the connection. */
MUST_CHECK enum err staged_download(const struct backup_upload *u, const struct backup_set *set,
                                    const struct backup_entry *base);
/* Loads the download with this backup_entry_id, from whichever replica's node has it. ERR_NOTFOUND, without a reason:
 * no node could do that. */
MUST_CHECK enum err staged_load(struct backup_upload *u, uint64_t id);
/* Tries to delete the downloads on all nodes that lead one of the shards 0 to `shards`. */
void staged_drop(const struct backup_connection *l, uint32_t shards);
