#include "frontend/sieve/compose/generated_mime.h"

#include "frontend/sieve/compose/generated.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/compose.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define SMTP_LINE_BYTES_MAX 998
#define ENCODING_FIELD "Content-Transfer-Encoding"

struct entity {
    struct slice header;
    struct slice body;
    const char *why;
};

static enum err entity_refuse(struct entity *e, const char *why)
{
    e->why = why;
    return ERR_INVAL;
}

/* A bare CR or LF becomes a line end here, so that no reader sees other lines than those that were checked. */
static enum err put_crlf_lines(struct buf *out, struct slice text)
{
    while (text.n > 0) {
        struct slice line = piece_cut(&text, '\n');
        do {
            TRY(buf_append_slice(out, piece_cut(&line, '\r')));
            TRY(buf_append_str(out, "\r\n"));
        } while (line.n > 0);
    }
    return OK;
}

static bool fits_smtp(struct slice text)
{
    while (text.n > 0) {
        struct slice line = piece_cut(&text, '\n');
        if (line.n > SMTP_LINE_BYTES_MAX + 1 || slice_find(line, '\0') < line.n) {
            return false;
        }
    }
    return true;
}

/* A text that does not begin with fields and an empty line is all body. Dovecot takes such scripts too. */
static enum err entity_split(struct slice text, struct entity *e)
{
    struct slice rest = text;
    struct slice name, value, line;
    while (msg_header_next(&rest, &name, &value, &line)) {
        if (name.n == 0 || rest.n == 0) {
            e->header = slice_str("");
            e->body = text;
            return OK;
        }
    }
    e->header = slice_sub(text, 0, text.n - rest.n);
    e->body = slice_sub(rest, strlen("\r\n"), rest.n);
    if (!utf8_is_ascii(e->header) || !fits_smtp(e->header)) {
        return entity_refuse(e, "its fields must be ASCII, in lines of at most 998 characters");
    }
    return OK;
}

static enum err put_content_fields(struct buf *out, struct slice header)
{
    struct slice name, value, line;
    if (generated_field_find(header, "Content-Type").n == 0) {
        TRY(buf_append_str(out, "Content-Type: text/plain; charset=utf-8\r\n"));
    }
    while (msg_header_next(&header, &name, &value, &line)) {
        if (slice_istarts_with(name, "Content-") && !slice_ieq_str(name, ENCODING_FIELD)) {
            TRY(buf_append_slice(out, line));
        }
    }
    return OK;
}

static bool is_unencoded(struct slice encoding)
{
    return encoding.n == 0 || slice_istarts_with(encoding, "7bit") || slice_istarts_with(encoding, "8bit") ||
           slice_istarts_with(encoding, "binary");
}

static enum err put_entity_body(struct buf *out, struct entity *e)
{
    struct slice type = generated_field_find(e->header, "Content-Type");
    struct slice encoding = generated_field_find(e->header, ENCODING_FIELD);
    bool has_parts = slice_istarts_with(type, "multipart/") || slice_istarts_with(type, "message/");
    if (is_unencoded(encoding) && !has_parts) {
        TRY(buf_append_str(out, ENCODING_FIELD ": quoted-printable\r\n\r\n"));
        return msg_compose_quoted_printable(out, e->body);
    }
    if (!fits_smtp(e->body)) {
        return entity_refuse(e, "it has a line of more than 998 characters, or a NUL");
    }
    if (!is_unencoded(encoding)) {
        TRY(generated_put_field(out, ENCODING_FIELD, encoding));
    } else if (!utf8_is_ascii(e->body)) {
        TRY(buf_append_str(out, ENCODING_FIELD ": 8bit\r\n"));
    }
    TRY(buf_append_str(out, "\r\n"));
    return buf_append_slice(out, e->body);
}

static enum err entity_write(struct buf *out, struct slice text, struct entity *e)
{
    SCOPED_BUF(lines, GENERATED_BYTES_MAX);
    TRY(put_crlf_lines(&lines, text));
    TRY(entity_split(buf_slice(&lines), e));
    TRY(put_content_fields(out, e->header));
    return put_entity_body(out, e);
}

enum err generated_put_entity(struct buf *out, struct slice entity, const char **out_why)
{
    struct entity e = {.why = ""};
    enum err err = entity_write(out, entity, &e);
    *out_why = e.why;
    return err;
}
