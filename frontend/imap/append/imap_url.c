#include "frontend/imap/append/imap_url.h"

#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

static enum err url_unescape(struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.n; i++) {
        int octet = text.p[i];
        if (octet == '%') {
            octet = hex_octet(text, i + 1);
            i += 2;
        }
        if (octet < ' ') {
            return ERR_INVAL;
        }
        TRY(buf_append_u8(out, (uint8_t)octet));
    }
    return OK;
}

/* Takes what stands before the next ";". A "/" just before that belongs to the parameter that follows. */
static struct slice take_value(struct slice *io_rest)
{
    size_t n = slice_find(*io_rest, ';');
    n -= n > 0 && n < io_rest->n && io_rest->p[n - 1] == '/';
    struct slice value = slice_sub(*io_rest, 0, n);
    *io_rest = slice_sub(*io_rest, n, io_rest->n);
    return value;
}

/* False: the text does not go on with this parameter. */
static bool take_parameter(struct slice *io_rest, const char *name, struct slice *out_value)
{
    if (!slice_istarts_with(*io_rest, name)) {
        return false;
    }
    *io_rest = slice_sub(*io_rest, strlen(name), io_rest->n);
    *out_value = take_value(io_rest);
    return true;
}

static enum err parse_url_number(struct slice digits, uint32_t least, uint32_t *out)
{
    uint64_t v;
    if (slice_u64(digits, &v) != OK || v < least || v > UINT32_MAX) {
        return ERR_INVAL;
    }
    *out = (uint32_t)v;
    return OK;
}

/* A path without a leading "/" is taken from the root, too. */
static enum err parse_mailbox(struct slice path, struct arena *arena, char **out)
{
    SCOPED_BUF(name, IMAP_URL_BYTES_MAX);
    if (slice_istarts_with(path, "//") || slice_istarts_with(path, "imap://")) {
        return ERR_INVAL;
    }
    if (path.n == 0) {
        return OK;
    }
    TRY(url_unescape(slice_sub(path, path.p[0] == '/', path.n), &name));
    if (name.len > 0 && buf_slice(&name).p[name.len - 1] == '/') {
        buf_truncate(&name, name.len - 1);
    }
    if (name.len == 0) {
        return ERR_INVAL;
    }
    *out = arena_slice_str(arena, buf_slice(&name));
    return *out == NULL ? ERR_NOMEM : OK;
}

/* The section of a URL is that of FETCH, percent-encoded and without its brackets. */
static enum err parse_section(struct slice encoded, struct arena *arena, struct imap_section **out)
{
    struct imap_fetch_arg arg = {.item = NULL};
    struct imap_cursor c;
    SCOPED_BUF(text, IMAP_URL_BYTES_MAX);
    TRY(buf_append_u8(&text, '['));
    TRY(url_unescape(encoded, &text));
    TRY(buf_append_u8(&text, ']'));
    const char *kept = arena_slice_str(arena, buf_slice(&text)); /* the names of fields point into it */
    TRY_ALLOC(kept);
    imap_cursor_init(&c, slice_str(kept), arena, &imap_limits_default);
    if (!imap_parse_section(&c, &arg) || !imap_parse_end(&c)) {
        return ERR_INVAL;
    }
    *out = arg.section;
    return OK;
}

/* partial-range = number ["." nz-number] */
static enum err parse_partial(struct slice range, struct imap_section *io)
{
    size_t dot = slice_find(range, '.');
    uint32_t from;
    uint32_t length = UINT32_MAX;
    TRY(parse_url_number(slice_sub(range, 0, dot), 0, &from));
    if (dot < range.n) {
        TRY(parse_url_number(slice_sub(range, dot + 1, range.n), 1, &length));
    }
    io->partial = true;
    io->from = from;
    io->length = length;
    return OK;
}

/* ["/" enc-mailbox [";UIDVALIDITY=" nz-number]] ["/"] ";UID=" nz-number ["/;SECTION=" enc-section]
 * ["/;PARTIAL=" partial-range] */
enum err imap_url_parse(struct slice text, struct arena *arena, struct imap_url *out)
{
    struct imap_url url = {.mailbox = NULL};
    struct slice section = slice_str("");
    struct slice value;
    if (text.n > IMAP_URL_BYTES_MAX) {
        return ERR_INVAL;
    }
    TRY(parse_mailbox(take_value(&text), arena, &url.mailbox));
    if (url.mailbox != NULL && take_parameter(&text, ";UIDVALIDITY=", &value)) {
        TRY(parse_url_number(value, 1, &url.uidvalidity));
    }
    if (!take_parameter(&text, "/;UID=", &value) && (url.mailbox != NULL || !take_parameter(&text, ";UID=", &value))) {
        return ERR_INVAL;
    }
    TRY(parse_url_number(value, 1, &url.uid));
    if (take_parameter(&text, "/;SECTION=", &section) && section.n == 0) {
        return ERR_INVAL;
    }
    TRY(parse_section(section, arena, &url.section));
    if (take_parameter(&text, "/;PARTIAL=", &value)) {
        TRY(parse_partial(value, url.section));
    }
    if (text.n > 0) {
        return ERR_INVAL;
    }
    *out = url;
    return OK;
}

/* url-resp-text = 1*<any TEXT-CHAR except "]"> */
static enum err write_bad_code(struct slice text, struct buf *out)
{
    TRY(buf_append_str(out, text.n == 0 ? "BADURL \"\"" : "BADURL "));
    for (size_t i = 0; i < size_min(text.n, IMAP_URL_BYTES_MAX); i++) {
        uint8_t b = text.p[i];
        TRY(b < ' ' || b > '~' || b == ']' ? buf_printf(out, "%%%02X", b) : buf_append_u8(out, b));
    }
    return OK;
}

const char *imap_url_bad_code(struct slice text, struct arena *arena)
{
    SCOPED_BUF(code, 4 * IMAP_URL_BYTES_MAX);
    if (write_bad_code(text, &code) != OK) {
        return NULL;
    }
    return arena_slice_str(arena, buf_slice(&code));
}
