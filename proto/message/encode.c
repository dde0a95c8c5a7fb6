#include "proto/message/encode.h"

#include "proto/base/b64.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/message/field.h"
#include "proto/message/message.h"
#include "proto/message/transfer.h"

#define COLUMNS_MAX 76
#define ESCAPE_BYTES 3

/* --- base64 --- */

static enum err base64_line(struct msg_encoder *e, struct buf *out)
{
    TRY(b64_encode(out, slice_make(e->octets, MSG_BASE64_LINE_OCTETS)));
    e->n_octets -= MSG_BASE64_LINE_OCTETS;
    memmove(e->octets, e->octets + MSG_BASE64_LINE_OCTETS, e->n_octets);
    return buf_append_str(out, "\r\n");
}

static enum err base64_feed(struct msg_encoder *e, struct slice in, struct buf *out)
{
    while (in.n > 0) {
        if (e->n_octets == sizeof(e->octets)) {
            TRY(base64_line(e, out));
        }
        size_t n = size_min(in.n, sizeof(e->octets) - e->n_octets);
        memcpy(e->octets + e->n_octets, in.p, n);
        e->n_octets += n;
        in = slice_sub(in, n, in.n);
    }
    return OK;
}

static enum err base64_finish(struct msg_encoder *e, struct buf *out)
{
    if (e->n_octets > MSG_BASE64_LINE_OCTETS) {
        TRY(base64_line(e, out));
    }
    return b64_encode(out, slice_make(e->octets, e->n_octets));
}

/* Decoders pass over what is left out here. */
static enum err base64_repair(struct msg_encoder *e, uint8_t c, struct buf *out)
{
    if (c == '\n') {
        e->column = 0;
        return buf_append_str(out, "\r\n");
    }
    if (c <= ' ' || c >= 0x7f || c == '-') {
        return OK;
    }
    if (e->column == COLUMNS_MAX) {
        e->column = 0;
        TRY(buf_append_str(out, "\r\n"));
    }
    e->column++;
    return buf_append_u8(out, c);
}

/* --- quoted-printable --- */

/* Makes a soft line break unless so many bytes fit in front of one. */
static enum err printable_room(struct msg_encoder *e, size_t bytes, struct buf *out)
{
    if (e->column + bytes < COLUMNS_MAX) {
        return OK;
    }
    e->column = 0;
    return buf_append_str(out, "=\r\n");
}

static enum err printable_escape(struct msg_encoder *e, uint8_t c, struct buf *out)
{
    const char escape[ESCAPE_BYTES] = {'=', hex_upper(c >> 4), hex_upper(c)};
    TRY(printable_room(e, ESCAPE_BYTES, out));
    e->column += ESCAPE_BYTES;
    return buf_append(out, escape, ESCAPE_BYTES);
}

static enum err printable_put(struct msg_encoder *e, uint8_t c, struct buf *out)
{
    TRY(printable_room(e, 1, out));
    if ((c < ' ' && c != '\t') || c >= 0x7f || c == '=' || (c == '-' && e->column == 0)) {
        return printable_escape(e, c, out);
    }
    e->column++;
    return buf_append_u8(out, c);
}

static enum err printable_line_end(struct msg_encoder *e, struct buf *out)
{
    e->column = 0;
    return buf_append_str(out, "\r\n");
}

/* Writes the octets that have waited. White space must not be the last thing in a line. */
static enum err printable_flush(struct msg_encoder *e, bool line_ends, struct buf *out)
{
    for (size_t i = 0; i < e->n_octets; i++) {
        bool last = line_ends && i + 1 == e->n_octets;
        TRY(last ? printable_escape(e, e->octets[i], out) : printable_put(e, e->octets[i], out));
    }
    e->n_octets = 0;
    return OK;
}

/* A blank, a CR, or both wait for the next octet. */
static enum err printable_encode(struct msg_encoder *e, uint8_t c, struct buf *out)
{
    bool after_cr = e->n_octets > 0 && e->octets[e->n_octets - 1] == '\r';
    if (c == '\n') {
        e->n_octets -= after_cr;
        TRY(printable_flush(e, true, out));
        return printable_line_end(e, out);
    }
    if (c != '\r' || after_cr) {
        TRY(printable_flush(e, false, out));
    }
    if (c == ' ' || c == '\t' || c == '\r') {
        e->octets[e->n_octets++] = c;
        return OK;
    }
    return printable_put(e, c, out);
}

/* An "=" waits with what follows it, until that is an escape, a soft line break, or plain text. */
static enum err printable_repair_escape(struct msg_encoder *e, uint8_t c, struct buf *out, bool *out_taken)
{
    bool has_digit = hex_value(e->octets[e->n_octets - 1]) >= 0;
    bool is_digit = hex_value(c) >= 0;
    *out_taken = true;
    if (has_digit && is_digit) {
        e->n_octets = 0;
        return printable_escape(e, (uint8_t)(hex_value(e->octets[1]) << 4 | hex_value(c)), out);
    }
    if (!has_digit && c == '\n') {
        e->n_octets = 0;
        TRY(buf_append_u8(out, '='));
        return printable_line_end(e, out);
    }
    bool is_padding = !has_digit && (c == ' ' || c == '\t') && e->n_octets < sizeof(e->octets);
    if (is_padding || (is_digit && e->n_octets == 1)) {
        e->octets[e->n_octets++] = c;
        return OK;
    }
    *out_taken = false;
    return printable_flush(e, false, out);
}

static enum err printable_repair(struct msg_encoder *e, uint8_t c, struct buf *out)
{
    bool taken = c == '\r';
    if (!taken && e->n_octets > 0) {
        TRY(printable_repair_escape(e, c, out, &taken));
    }
    if (taken) {
        return OK;
    }
    if (c == '=') {
        e->octets[e->n_octets++] = c;
        return OK;
    }
    return c == '\n' ? printable_line_end(e, out) : printable_put(e, c, out);
}

/* --- all kinds --- */

enum err msg_encoder_feed(struct msg_encoder *e, struct slice in, struct buf *out)
{
    static enum err (*const put[])(struct msg_encoder *, uint8_t, struct buf *) = {
        [MSG_ENCODE_QUOTED_PRINTABLE] = printable_encode,
        [MSG_REPAIR_BASE64] = base64_repair,
        [MSG_REPAIR_QUOTED_PRINTABLE] = printable_repair,
    };
    if (e->kind == MSG_ENCODE_BASE64) {
        return base64_feed(e, in, out);
    }
    for (size_t i = 0; i < in.n; i++) {
        TRY(put[e->kind](e, in.p[i], out));
    }
    return OK;
}

enum err msg_encoder_finish(struct msg_encoder *e, struct buf *out)
{
    if (e->kind == MSG_ENCODE_BASE64) {
        return base64_finish(e, out);
    }
    return printable_flush(e, true, out);
}

/* An empty part may lack the line end. */
enum err msg_encoder_finish_part(struct msg_encoder *e, struct buf *out)
{
    if (e->kind != MSG_ENCODE_BASE64 || e->n_octets == 0) {
        return msg_encoder_finish(e, out);
    }
    const char *line_end = e->n_octets >= 2 && e->octets[e->n_octets - 2] == '\r' ? "\r\n" : "\n";
    e->n_octets -= strlen(line_end);
    TRY(base64_finish(e, out));
    return buf_append_str(out, line_end);
}

enum err msg_header_relabel(struct slice header, const char *encoding, struct buf *out)
{
    struct slice name;
    struct slice value;
    struct slice field;
    while (msg_header_next(&header, &name, &value, &field)) {
        if (msg_field_find(name) == MSG_FIELD_CONTENT_TRANSFER_ENCODING) {
            TRY(buf_printf(out, "%.*s: %s", (int)name.n, (const char *)name.p, encoding));
            field = slice_sub(field, (size_t)(value.p - field.p) + value.n, field.n); /* its line end */
        }
        TRY(buf_append_slice(out, field));
    }
    return buf_append_slice(out, header);
}
