#include "storage/archive/archive_read.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/encryption/block.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/content_frame.h"

#define CHECK_FRAMES_MAX 112

struct frames {
    uint32_t first;
    uint32_t end;
};

static struct frames frames_of(const Pb__ArchiveLocation *l, struct archive_octets want)
{
    const uint32_t first = archive_location_span(l, UINT32_MAX, want.offset).frame;
    const struct archive_span last = archive_location_span(l, UINT32_MAX, want.offset + want.bytes - 1);
    return (struct frames){first, u32_min(last.frame + last.is_frame, first + CHECK_FRAMES_MAX)};
}

static struct archive_range range_of(struct account_id a, const Pb__ArchiveLocation *l, struct frames f)
{
    const uint32_t offset = archive_location_frame_offset(l, f.first);
    return (struct archive_range){archive_location_pack(l, a), l->pack_bytes, offset,
                                  archive_location_frame_offset(l, f.end) - offset};
}

/* Replaces the content of `out` by the frame's blob. */
static enum err frame_decrypt(struct archive_reader *r, struct account_id a, const Pb__ArchiveLocation *l,
                              uint32_t frame, struct buf *out)
{
    const struct archive_range range = range_of(a, l, (struct frames){frame, frame + 1});
    if (r == NULL) {
        return ERR_COLD;
    }
    r->damaged = false;
    buf_reset(out);
    TRY(r->copy(r->ctx, &range, out));
    const enum err e = encryption_block_decrypt(l->key.data, frame, out);
    if (e == ERR_CORRUPT) { /* that error would start a repair of the store */
        r->damaged = true;
        r->damaged_offset = range.offset;
        return ERR_COLD;
    }
    return e;
}

enum err archive_frame_read(struct archive_reader *r, struct account_id a, const Pb__ArchiveLocation *l,
                            struct archive_octets want, struct buf *out)
{
    const struct archive_span span = archive_location_span(l, UINT32_MAX, want.offset);
    struct frame_reader *decoder;
    struct pack_blob head;
    SCOPED_BUF(blob, PACK_BLOB_STORED_MAX);
    TRY(frame_decrypt(r, a, l, span.frame, &blob));
    TRY(pack_blob_parse(buf_slice(&blob), blob.len, &head));
    if (head.n_frames != 1 || head.raw_bytes != span.bytes) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(frame_reader_of_thread(&decoder));
    return frame_reader_read(decoder, &head.frames[0], slice_sub(buf_slice(&blob), head.frames[0].stored_off, blob.len),
                             want.offset - span.offset, want.bytes, out);
}

static bool may_touch_holes(const struct email_row *email, struct archive_octets want)
{
    return email_is_archived(email) && want.bytes > 0 && want.offset + want.bytes > email->first_hole;
}

static enum err read_begin(struct archive_reader *r, const struct store *s, const struct email_row *email,
                           struct archive_octets want, struct arena *arena, Pb__ArchiveLocation **out)
{
    TRY(archive_location_get(s, email, arena, out));
    if (r != NULL) {
        r->missed = range_of(email->account, *out, frames_of(*out, want));
    }
    return OK;
}

static enum err spans_read(struct archive_reader *r, const struct store *s, const struct email_row *email,
                           struct archive_octets want, struct buf *out)
{
    Pb__ArchiveLocation *l;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(read_begin(r, s, email, want, &arena, &l));
    while (want.bytes > 0) {
        const struct archive_span span = archive_location_span(l, email->body_bytes, want.offset);
        const uint32_t skipped = want.offset - span.offset;
        const uint32_t n = u32_min(want.bytes, span.bytes - skipped);
        if (span.is_frame) {
            TRY(archive_frame_read(r, email->account, l, (struct archive_octets){want.offset, n}, out));
        } else {
            TRY(store_required(content_body_read(s, email_body(email), span.stub_offset + skipped, n, out)));
        }
        want.offset += n;
        want.bytes -= n;
    }
    return OK;
}

enum err archive_read(struct archive_reader *r, const struct store *s, const struct email_row *email,
                      struct archive_octets want, struct buf *out)
{
    const size_t before = out->len;
    if (!may_touch_holes(email, want)) {
        return content_shared_read(s, email, want.offset, want.bytes, out);
    }
    const enum err e = spans_read(r, s, email, want, out);
    if (e != OK) {
        buf_truncate(out, before);
    }
    return e;
}

enum err archive_read_check(struct archive_reader *r, const struct store *s, const struct email_row *email,
                            struct archive_octets want)
{
    Pb__ArchiveLocation *l;
    if (!may_touch_holes(email, want)) {
        return OK;
    }
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    SCOPED_BUF(blob, PACK_BLOB_STORED_MAX);
    TRY(read_begin(r, s, email, want, &arena, &l));
    for (struct frames f = frames_of(l, want); f.first < f.end; f.first++) {
        TRY(frame_decrypt(r, email->account, l, f.first, &blob));
    }
    return OK;
}
