/* Converts the description of an encrypted backup's file to its protobuf message and back. Manifests, checkpoints and
 * the requests to nodes all contain these messages. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/backup.pb-c.h"
#include "storage/backup/backup_set.h"

/* The messages point into the entries. ERR_NOMEM. */
MUST_CHECK enum err backup_files_encode(const struct backup_entry *entries, size_t n, struct arena *arena,
                                        Pb__BackupFile ***out);
/* ERR_CORRUPT: a backup with the set's shards and object size cannot have such a file. */
MUST_CHECK enum err backup_file_decode(const Pb__BackupFile *f, const struct backup_set *set, struct backup_entry *out);
