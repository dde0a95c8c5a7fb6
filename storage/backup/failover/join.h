/* Lets the first backup of a promoted site continue the chain that the site has followed (README.md). */
#pragma once

#include "storage/backup/backup_connection.h"
#include "storage/backup/encrypted/encrypted_run.h"

/* Prepares a full backup at LEVEL_ROLLING_BACKUPS that has begun a chain, and has no file yet. Each shard that can
 * continue the replaced site's logs gets a file with its join, so increment_take_first copies only the other shards.
 * The function blocks.
 *
 * The run is unchanged if it returns ERR_NOTFOUND. It gives a reason with that error, unless the cluster was not
 * promoted from the backups in this location. Other errors are those of the bucket and the connection. */
MUST_CHECK enum err join_prepare(const struct backup_connection *l, struct encrypted_run *run, struct buf *why);
