#include "storage/method/fetch_content.h"

#include "proto/base/minmax.h"
#include "storage/mailbox/pb.h"

#define BETWEEN_BYTES_MAX (32u << 10) /* that nobody has asked for: about the cost of another call */

static struct msg_range asked_range(const Pb__FetchSection *s, const struct email_row *email,
                                    const struct msg_record *record)
{
    const struct msg_section_path path = {s->part, s->n_part, (enum msg_section_kind)s->kind};
    struct msg_range whole = {0, email_bytes(email)};
    if ((path.n_part > 0 || path.kind != MSG_SECTION_ALL) &&
        (record == NULL || msg_section_range(record, path, &whole) != OK)) {
        whole.length = 0;
    }
    return msg_range_clip(whole, s->offset, s->length);
}

static struct msg_range range_around_sections(const Pb__ReadFetch *req, const struct email_row *email,
                                              const struct msg_record *record)
{
    uint32_t from = UINT32_MAX;
    uint32_t end = 0;
    uint64_t asked_bytes = 0;
    for (size_t i = 0; i < req->n_sections; i++) {
        const struct msg_range r = asked_range(req->sections[i], email, record);
        if (r.length > 0) {
            from = u32_min(from, r.from);
            end = u32_max(end, r.from + r.length);
            asked_bytes += r.length;
        }
    }
    if (asked_bytes == 0 || end - from > asked_bytes + BETWEEN_BYTES_MAX) {
        return (struct msg_range){0, 0};
    }
    return (struct msg_range){from, end - from};
}

struct msg_range fetch_content_range(const Pb__ReadFetch *req, const struct email_row *email,
                                     const struct msg_record *record)
{
    struct msg_range range = {0, email_bytes(email)};
    if (req->n_sections > 0) {
        range = range_around_sections(req, email, record);
    }
    const uint32_t end = range.from + range.length;
    if (end > email_bytes(email) ||
        (email_is_archived(email) && delivery_fields_body_offset(&email->fields, end) > email->first_hole)) {
        return (struct msg_range){0, 0};
    }
    return range;
}

Pb__PackedAttachment *fetch_content_describe(const struct packed_reply *packed, const struct buf *attachment,
                                             Pb__PackedAttachment *storage)
{
    if (packed->saved_bytes == 0) {
        return NULL;
    }
    pb__packed_attachment__init(storage);
    storage->bytes = (uint32_t)(attachment->len + packed->saved_bytes);
    storage->frames = pb_bytes(buf_slice(&packed->frames));
    storage->moves = pb_bytes(buf_slice(&packed->moves));
    return storage;
}
