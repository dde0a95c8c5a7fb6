/* Parts of a large list that wait for the OpAliasSet which makes them visible together. A part is identified by the
 * index of the log entry that has stored it. OpPurge deletes the parts that an interrupted command has left. */
#pragma once

#include "storage/directory/directory.h"

#define DIR_ALIAS_PARTS_MAX 64 /* of one list */
#define DIR_ALIAS_PART_LIFETIME_MS 3600000u

MUST_CHECK enum err dir_alias_part_put(const struct store *s, uint64_t part, uint64_t now_ms, char *const *targets,
                                       size_t n);
/* ERR_NOTFOUND. */
MUST_CHECK enum err dir_alias_part_get(const struct store *s, uint64_t part, struct arena *a, struct dir_targets *out);
/* Missing parts are ignored. */
MUST_CHECK enum err dir_alias_parts_del(const struct store *s, const uint64_t *parts, size_t n);

/* Sets *io_due if the oldest part has expired. */
MUST_CHECK enum err dir_alias_parts_expiry_due(const struct store *s, uint64_t now_ms, bool *io_due);
/* Deletes up to DIR_ALIAS_PARTS_MAX expired parts. */
MUST_CHECK enum err dir_alias_parts_expire(const struct store *s, uint64_t now_ms);
