#include "deploy/admin/migration/import/body_form.h"

#include "proto/base/piece.h"
#include "proto/message/content.h"
#include "proto/message/delimiter.h"

#define PARAM_BYTES_MAX 1024

/* What follows the first empty line. */
static struct slice text_of(struct slice octets)
{
    while (octets.n > 0) {
        const struct slice line = piece_cut(&octets, '\n');
        if (line.n == 0 || slice_eq_str(line, "\r")) {
            break;
        }
    }
    return octets;
}

static enum reader_parts parts_of(struct slice text, struct slice boundary)
{
    while (text.n > 0) {
        const struct slice line = piece_cut(&text, '\n');
        bool closing = false;
        if (msg_delimiter_possible(line) && msg_delimiter_matches(line, boundary, &closing) && closing) {
            return READER_PARTS_CLOSED;
        }
    }
    return READER_PARTS_OPEN;
}

struct reader_form body_form_of(struct slice octets)
{
    uint8_t params[2][PARAM_BYTES_MAX];
    struct msg_text scratch[] = {{.b = params[0], .cap = PARAM_BYTES_MAX}, {.b = params[1], .cap = PARAM_BYTES_MAX}};
    struct msg_fields fields;
    struct msg_content content;
    const struct slice text = text_of(octets);
    struct reader_form form = {READER_PARTS_NONE, (uint32_t)text.n};
    msg_fields_read(&fields, slice_sub(octets, 0, octets.n - text.n));
    msg_content_read(&content, &fields, MSG_FAMILY_NONE, scratch);
    if (content.kind == MSG_PART_MULTIPART) {
        form.parts = parts_of(text, slice_make(content.boundary, content.boundary_bytes));
    }
    return form;
}
