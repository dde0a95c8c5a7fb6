#include "proto/message/attachments.h"

#include "proto/message/view.h"

/* False: the others are all at least as large. */
static bool smaller_remove(struct msg_attachments *a, uint32_t bytes)
{
    uint32_t *end = a->ranges + 2 * (size_t)a->n;
    uint32_t *smallest = a->ranges;
    for (uint32_t *range = a->ranges; range < end; range += 2) {
        if (range[1] < smallest[1]) {
            smallest = range;
        }
    }
    if (smallest[1] >= bytes) {
        return false;
    }
    a->n--;
    a->bytes -= smallest[1];
    memmove(smallest, smallest + 2, (size_t)(end - smallest - 2) * sizeof(*end));
    return true;
}

static bool is_attachment(const struct msg_part *part, struct msg_view_hints hints)
{
    enum msg_view_kind kind;
    return part->kind == MSG_PART_LEAF && part->body_bytes >= MSG_ATTACHMENT_BYTES_MIN &&
           msg_view_kind_by_hints(hints, part, &kind) && kind == MSG_VIEW_NONE;
}

enum err msg_attachments_find(const struct msg_record *r, struct msg_attachments *out)
{
    uint64_t end = 0;
    out->n = 0;
    out->bytes = 0;
    if (msg_record_lacks(r, MSG_LACKS_ENVELOPE | MSG_LACKS_BODYSTRUCTURE | MSG_LACKS_PARTS)) {
        return OK;
    }
    const struct msg_view_hints hints = msg_view_hints_of(r);
    for (uint32_t i = 0; i < r->n_parts; i++) {
        struct msg_part part;
        TRY(msg_part_at(r, i, &part));
        if (!is_attachment(&part, hints) || (out->n == MSG_ATTACHMENTS_MAX && !smaller_remove(out, part.body_bytes))) {
            continue;
        }
        if (part.body_off <= end || (uint64_t)part.body_off + part.body_bytes > r->size_bytes) {
            return ERR_HERE(ERR_CORRUPT);
        }
        end = (uint64_t)part.body_off + part.body_bytes;
        out->ranges[2 * (size_t)out->n] = part.body_off;
        out->ranges[2 * (size_t)out->n++ + 1] = part.body_bytes;
        out->bytes += part.body_bytes;
    }
    return OK;
}
