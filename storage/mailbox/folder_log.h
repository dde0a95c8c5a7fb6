/* An account's last folder events (FolderEvent of folder_changes.proto), by the MODSEQ of their entries. The events of
 * one entry are dropped together. One more row says how far back the log reaches, also for each reader: the owner, a
 * grantee or anyone misses only the events that it would have been told of. An account without events has none. */
#pragma once

#include "storage/mailbox/key.h"

#define FOLDER_LOG_KEY_BYTES 14
#define FOLDER_LOG_BYTES_MAX (256 * 1024)
#define FOLDER_LOG_ROW_BYTES 256 /* that each row counts beside its value: the log has fewer than 1,024 */
#define FOLDER_LOG_READERS_MAX 128

struct folder_log_reader {
    uint64_t id;    /* of the owner or a grantee, or GRANTEE_ANYONE */
    uint64_t floor; /* the MODSEQ of its last event that was dropped */
};

struct folder_log_head {
    uint64_t floor; /* the log has every event above this MODSEQ */
    uint32_t bytes;
    uint32_t next_ordinal; /* orders the events of one entry */
    uint64_t common_floor; /* the highest of the readers that had to give way to others; it counts for all */
    uint64_t n_readers;
    struct folder_log_reader readers[FOLDER_LOG_READERS_MAX]; /* the row ends after those in use */
};

/* False: the value is no head. */
bool folder_log_head_decode(struct slice value, struct folder_log_head *out);
/* The log has every event for this reader above the MODSEQ that it returns. */
uint64_t folder_log_floor(const struct folder_log_head *head, uint64_t reader);
/* Zeros if there is none. ERR_CORRUPT. */
MUST_CHECK enum err folder_log_head_get(const struct store *s, struct account_id a, struct folder_log_head *out);
/* modseq is not below that of any earlier event. An entry whose events exceed the log empties it. */
MUST_CHECK enum err folder_log_add(const struct store *s, struct account_id a, uint64_t modseq, struct slice event);

struct folder_log_walk {
    struct scan scan;
    const struct store *store;
    struct key at;
};
/* Walks the events after `since`, oldest first. */
MUST_CHECK enum err folder_log_walk_open(struct folder_log_walk *w, const struct store *s, struct account_id a,
                                         uint64_t since);
/* Appends the packed event. ERR_NOTFOUND at the end. */
MUST_CHECK enum err folder_log_walk_next(struct folder_log_walk *w, uint64_t *out_modseq, struct buf *out);
void folder_log_walk_close(struct folder_log_walk *w);
