/* An account's last folder events (FolderEvent of folder_changes.proto), by the MODSEQ of their entries. The events of
 * one entry are dropped together. One more row says how far back the log reaches; an account without events has none.
 */
#ifndef STORAGE_MAILBOX_FOLDER_LOG_H
#define STORAGE_MAILBOX_FOLDER_LOG_H

#include "storage/mailbox/key.h"

#ifdef __cplusplus
extern "C" {
#endif

#define FOLDER_LOG_KEY_BYTES 14
#define FOLDER_LOG_BYTES_MAX (256 * 1024)
#define FOLDER_LOG_ROW_BYTES 256 /* that each row counts beside its value: the log has fewer than 1,024 */

struct folder_log_head {
    uint64_t floor; /* the log has every event above this MODSEQ */
    uint32_t bytes;
    uint32_t next_ordinal; /* orders the events of one entry */
};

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

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_MAILBOX_FOLDER_LOG_H */
