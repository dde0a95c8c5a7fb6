/* Where the holes of an archived email lie (storage/archive/README.md). Each stored location counts in its pack's row.
 */
#pragma once

#include "proto/schema/archive.pb-c.h"
#include "storage/mailbox/archive_pack.h"
#include "storage/mailbox/pb.h"

#define ARCHIVE_FRAME_BYTES 65536u
#define ARCHIVE_ARENA_BYTES ((size_t)4 << 20) /* for a location, or a pack's contents */

/* Octets of a mail that lie together: one frame, or all between two holes. */
struct archive_span {
    uint32_t offset; /* in the mail */
    uint32_t bytes;
    bool is_frame;
    uint32_t frame;       /* its number, or that of the next frame */
    uint32_t stub_offset; /* if it is no frame */
};

/* Whether it is consistent, and fits a mail of this size. The functions below take only such locations. */
bool archive_location_is_valid(const Pb__ArchiveLocation *l, uint32_t mail_bytes);
uint32_t archive_location_hole_bytes(const Pb__ArchiveLocation *l);
bool archive_location_same_holes(const Pb__ArchiveLocation *a, const Pb__ArchiveLocation *b);
struct archive_name archive_location_pack(const Pb__ArchiveLocation *l, struct account_id a);
/* Where a frame begins in the pack. For the number behind the last frame, where that ends. */
uint32_t archive_location_frame_offset(const Pb__ArchiveLocation *l, size_t frame);
/* The span with an octet that lies within the mail. */
struct archive_span archive_location_span(const Pb__ArchiveLocation *l, uint32_t mail_bytes, uint32_t offset);

/* Of an archived email. ERR_CORRUPT. */
MUST_CHECK enum err archive_location_get(const struct store *s, const struct email_row *email, struct arena *arena,
                                         Pb__ArchiveLocation **out);
/* The account's first one for this email or a later one. ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err archive_location_next(const struct store *s, struct account_id a, uint64_t from,
                                          struct arena *arena, Pb__ArchiveLocation **out);
/* The email must have none. */
MUST_CHECK enum err archive_location_put(const struct store *s, struct account_id a, const Pb__ArchiveLocation *l);
/* It is no error if the email has none. */
MUST_CHECK enum err archive_location_del(const struct store *s, struct account_id a, uint64_t email);
/* Those in an open pack. ERR_NOTFOUND, ERR_CORRUPT. */
MUST_CHECK enum err archive_contents_get(const struct store *s, const struct archive_name *pack, struct arena *arena,
                                         Pb__ArchiveContents **out);
