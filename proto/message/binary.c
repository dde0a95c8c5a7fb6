#include "proto/message/binary.h"

#include "proto/base/b64.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/message/content.h"
#include "proto/message/delimiter.h"

#define BASE64_LINE_OCTETS 57 /* they make 76 characters */
#define LINE_END_BYTES 2
#define PARAM_BYTES_MAX 4096

enum place {
    IN_HEADER,
    IN_TEXT,  /* a body that is not binary, a preamble or an epilogue */
    IN_OCTETS /* the body of a binary leaf */
};

struct multipart {
    uint32_t depth;
    enum msg_family family;
    size_t boundary_bytes;
    uint8_t boundary[MSG_BOUNDARY_BYTES_MAX];
};

struct msg_binary {
    enum place place;
    uint32_t depth;         /* of the present part; the message itself has 1 */
    enum msg_family parent; /* of the present part */
    struct buf header;

    /* A line waits here until it is known to be no delimiter. */
    bool line_too_long;
    size_t line_bytes;
    uint8_t line[MSG_DELIMITER_BYTES_MAX + 1];

    /* The last octets are not encoded yet, since a line end among them may belong to a delimiter. */
    size_t n_octets;
    uint8_t octets[BASE64_LINE_OCTETS + LINE_END_BYTES];

    struct msg_fields fields; /* scratch, big for a stack */
    struct msg_content content;
    uint8_t params[2][PARAM_BYTES_MAX];

    uint32_t n_open;
    struct multipart open[]; /* those whose last delimiter has not come, the innermost last */
};

static size_t fixed_bytes(void)
{
    return sizeof(struct msg_binary) + msg_limits_default.depth_max * sizeof(struct multipart);
}

static void part_begin(struct msg_binary *b, uint32_t depth, enum msg_family parent)
{
    b->place = IN_HEADER;
    b->depth = depth;
    b->parent = parent;
}

enum err msg_binary_new(struct msg_binary **out)
{
    struct msg_binary *b = mem_zalloc(fixed_bytes());
    if (b == NULL) {
        return ERR_NOMEM;
    }
    buf_init(&b->header, msg_limits_default.header_bytes_max);
    part_begin(b, 1, MSG_FAMILY_NONE);
    *out = b;
    return OK;
}

void msg_binary_free(struct msg_binary *b)
{
    if (b != NULL) {
        buf_fini(&b->header);
        mem_free(b);
    }
}

size_t msg_binary_memory(const struct msg_binary *b)
{
    return fixed_bytes() + b->header.cap;
}

/* --- binary bodies --- */

static enum err encode_line(struct msg_binary *b, struct buf *out)
{
    TRY(b64_encode(out, slice_make(b->octets, BASE64_LINE_OCTETS)));
    b->n_octets -= BASE64_LINE_OCTETS;
    memmove(b->octets, b->octets + BASE64_LINE_OCTETS, b->n_octets);
    return buf_append_str(out, "\r\n");
}

static enum err octets_write(struct msg_binary *b, struct slice in, struct buf *out)
{
    while (in.n > 0) {
        if (b->n_octets == sizeof(b->octets)) {
            TRY(encode_line(b, out));
        }
        size_t n = size_min(in.n, sizeof(b->octets) - b->n_octets);
        memcpy(b->octets + b->n_octets, in.p, n);
        b->n_octets += n;
        in = slice_sub(in, n, in.n);
    }
    return OK;
}

/* The last line of base64 gets no line end. */
static enum err octets_end(struct msg_binary *b, struct buf *out)
{
    if (b->n_octets > BASE64_LINE_OCTETS) {
        TRY(encode_line(b, out));
    }
    TRY(b64_encode(out, slice_make(b->octets, b->n_octets)));
    b->n_octets = 0;
    return OK;
}

/* The line end in front of a delimiter is not the part's (RFC 2046, 5.1.1). An empty part may lack it. */
static enum err octets_end_at_delimiter(struct msg_binary *b, struct buf *out)
{
    if (b->n_octets == 0) {
        return OK;
    }
    const char *line_end = b->n_octets >= 2 && b->octets[b->n_octets - 2] == '\r' ? "\r\n" : "\n";
    b->n_octets -= strlen(line_end);
    TRY(octets_end(b, out));
    return buf_append_str(out, line_end);
}

/* --- headers --- */

/* A field that is repeated is changed each time, since readers differ in which one they believe. */
static enum err write_relabelled(struct slice header, const char *label, struct buf *out)
{
    struct slice name;
    struct slice value;
    struct slice field;
    while (msg_header_next(&header, &name, &value, &field)) {
        if (msg_field_find(name) == MSG_FIELD_CONTENT_TRANSFER_ENCODING) {
            TRY(buf_printf(out, "%.*s: %s", (int)name.n, (const char *)name.p, label));
            field = slice_sub(field, (size_t)(value.p - field.p) + value.n, field.n); /* its line end */
        }
        TRY(buf_append_slice(out, field));
    }
    return buf_append_slice(out, header);
}

/* Leaves in b->content what the header has said. */
static enum err header_pass(struct msg_binary *b, struct buf *out)
{
    struct msg_text scratch[] = {{.b = b->params[0], .cap = PARAM_BYTES_MAX},
                                 {.b = b->params[1], .cap = PARAM_BYTES_MAX}};
    struct slice header = buf_slice(&b->header);
    msg_fields_read(&b->fields, header);
    msg_content_read(&b->content, &b->fields, b->parent, scratch);
    if (b->content.encoding == MSG_ENC_BINARY) {
        TRY(write_relabelled(header, b->content.kind == MSG_PART_LEAF ? "base64" : "8bit", out));
    } else {
        TRY(buf_append_slice(out, header));
    }
    buf_reset(&b->header);
    return OK;
}

static enum err body_begin(struct msg_binary *b)
{
    const struct msg_content *c = &b->content;
    if (c->kind == MSG_PART_LEAF) {
        b->place = c->encoding == MSG_ENC_BINARY ? IN_OCTETS : IN_TEXT;
        return OK;
    }
    if (b->depth > msg_limits_default.depth_max) {
        return ERR_LIMIT;
    }
    if (c->kind == MSG_PART_MESSAGE) {
        part_begin(b, b->depth + 1, MSG_FAMILY_NONE);
        return OK;
    }
    struct multipart *m = &b->open[b->n_open++];
    *m = (struct multipart){.depth = b->depth, .family = c->family, .boundary_bytes = c->boundary_bytes};
    memcpy(m->boundary, c->boundary, c->boundary_bytes);
    b->place = IN_TEXT;
    return OK;
}

/* --- lines --- */

/* Bytes that are no delimiter. */
static enum err content_write(struct msg_binary *b, struct slice bytes, struct buf *out)
{
    if (b->place == IN_OCTETS) {
        return octets_write(b, bytes, out);
    }
    return buf_append_slice(b->place == IN_HEADER ? &b->header : out, bytes);
}

/* The innermost open multipart of which this line is a delimiter, or NULL. */
static const struct multipart *multipart_of(const struct msg_binary *b, struct slice line, bool *out_closing)
{
    line = slice_sub(line, 0, slice_find(line, '\n'));
    if (!msg_delimiter_possible(line)) {
        return NULL;
    }
    for (uint32_t i = b->n_open; i-- > 0;) {
        const struct multipart *m = &b->open[i];
        if (msg_delimiter_matches(line, slice_make(m->boundary, m->boundary_bytes), out_closing)) {
            return m;
        }
    }
    return NULL;
}

/* A delimiter ends all that is open within its multipart. */
static enum err end_parts_within(struct msg_binary *b, const struct multipart *m, bool closing, struct buf *out)
{
    if (b->place == IN_HEADER) {
        TRY(header_pass(b, out));
    } else if (b->place == IN_OCTETS) {
        TRY(octets_end_at_delimiter(b, out));
    }
    b->n_open = (uint32_t)(m - b->open);
    if (closing) {
        b->place = IN_TEXT;
    } else {
        b->n_open++;
        part_begin(b, m->depth + 1, m->family);
    }
    return OK;
}

/* The line that has waited is complete. */
static enum err line_end(struct msg_binary *b, struct buf *out)
{
    struct slice line = slice_make(b->line, b->line_bytes);
    bool closing = false;
    const struct multipart *m = multipart_of(b, line, &closing);
    b->line_bytes = 0;
    if (m != NULL) {
        TRY(end_parts_within(b, m, closing, out));
        return buf_append_slice(out, line);
    }
    TRY(content_write(b, line, out));
    if (b->place == IN_HEADER && (slice_eq_str(line, "\r\n") || slice_eq_str(line, "\n"))) {
        TRY(header_pass(b, out));
        return body_begin(b);
    }
    return OK;
}

/* piece: the rest of a line with its LF, or as much of it as has come. */
static enum err line_feed(struct msg_binary *b, struct slice piece, struct buf *out)
{
    bool ends = piece.p[piece.n - 1] == '\n';
    if (b->line_too_long || piece.n > sizeof(b->line) - b->line_bytes) {
        TRY(content_write(b, slice_make(b->line, b->line_bytes), out));
        b->line_bytes = 0;
        b->line_too_long = !ends;
        return content_write(b, piece, out);
    }
    memcpy(b->line + b->line_bytes, piece.p, piece.n);
    b->line_bytes += piece.n;
    if (ends) {
        return line_end(b, out);
    }
    return OK;
}

enum err msg_binary_feed(struct msg_binary *b, struct slice in, struct buf *out)
{
    while (in.n > 0) {
        struct slice piece = slice_sub(in, 0, slice_find(in, '\n') + 1);
        TRY(line_feed(b, piece, out));
        in = slice_sub(in, piece.n, in.n);
    }
    return OK;
}

enum err msg_binary_finish(struct msg_binary *b, struct buf *out)
{
    TRY(line_end(b, out)); /* the last line may lack its end and still be a delimiter */
    if (b->place == IN_HEADER) {
        return header_pass(b, out);
    }
    return octets_end(b, out);
}
