/* Reads the octets of any email, archived or not. Nothing here waits for a bucket: the reader has some bytes of packs
 * in memory, and a read that needs others gives ERR_COLD. Its caller then ends the snapshot, has `missed` fetched, and
 * reads again. It calls a codec, so apply must not use it. */
#pragma once

#include "storage/mailbox/archive_location.h"

/* Bytes of a pack. */
struct archive_range {
    struct archive_name pack;
    uint32_t pack_bytes;
    uint32_t offset;
    uint32_t bytes;
};

/* The most that one read misses. */
#define ARCHIVE_RANGE_BYTES_MAX (8u << 20)

struct archive_reader {
    /* Appends the range. ERR_COLD: some of it is not in memory. */
    enum err (*copy)(void *ctx, const struct archive_range *range, struct buf *out);
    void *ctx;
    /* After ERR_COLD: */
    struct archive_range missed; /* without bytes if nothing is to be fetched */
    bool damaged;                /* the bytes were in memory, but are not those that were uploaded */
    uint32_t damaged_offset;     /* of that frame in the pack */
};

/* Octets that lie within the mail. The archive's offsets do not count an email's delivery fields. */
struct archive_octets {
    uint32_t offset;
    uint32_t bytes;
};

/* In all of these the reader may be NULL, and has nothing then. ERR_COLD. ERR_CORRUPT: the store is damaged. */

/* Appends up to 1 MiB. After an error `out` is as it was. */
MUST_CHECK enum err archive_read(struct archive_reader *r, const struct store *s, const struct email_row *email,
                                 struct archive_octets want, struct buf *out);
/* Whether the reader has the first 7 MiB of archived octets among these, and they are sound. */
MUST_CHECK enum err archive_read_check(struct archive_reader *r, const struct store *s, const struct email_row *email,
                                       struct archive_octets want);
/* Appends octets that lie within one frame. */
MUST_CHECK enum err archive_frame_read(struct archive_reader *r, struct account_id a, const Pb__ArchiveLocation *l,
                                       struct archive_octets want, struct buf *out);
