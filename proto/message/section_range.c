#include "proto/message/section_range.h"

#include "proto/base/minmax.h"

static struct msg_range message_range(const struct msg_record *r, enum msg_section_kind kind)
{
    if (kind == MSG_SECTION_ALL) {
        return (struct msg_range){0, r->size_bytes};
    }
    if (kind == MSG_SECTION_TEXT) {
        return (struct msg_range){r->header_bytes, r->size_bytes - r->header_bytes};
    }
    return (struct msg_range){0, r->header_bytes};
}

static enum err part_range(const struct msg_record *r, struct msg_section_path path, struct msg_range *out)
{
    struct msg_part part;
    TRY(msg_part_find(r, path.part, path.n_part, &part));
    if (path.kind == MSG_SECTION_HEADER || path.kind == MSG_SECTION_TEXT) { /* of the message inside of the part */
        if (part.kind != MSG_PART_MESSAGE || part.index + 1 >= r->n_parts) {
            return ERR_NOTFOUND;
        }
        TRY(msg_part_at(r, part.index + 1, &part));
    }
    if (path.kind == MSG_SECTION_ALL || path.kind == MSG_SECTION_TEXT) {
        *out = (struct msg_range){part.body_off, part.body_bytes};
    } else {
        *out = (struct msg_range){part.header_off, part.header_bytes};
    }
    return OK;
}

enum err msg_section_range(const struct msg_record *r, struct msg_section_path path, struct msg_range *out)
{
    struct msg_range range = message_range(r, path.kind);
    if (path.n_part > 0) {
        TRY(part_range(r, path, &range));
    }
    if (range.from > r->size_bytes || range.length > r->size_bytes - range.from) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = range;
    return OK;
}

struct msg_range msg_range_clip(struct msg_range whole, uint64_t from, uint64_t length)
{
    const uint32_t skip = (uint32_t)u64_min(from, whole.length);
    return (struct msg_range){whole.from + skip, (uint32_t)u64_min(length, whole.length - skip)};
}
