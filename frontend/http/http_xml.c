#include "frontend/http/http_xml.h"

#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/message/utf8.h"

#define CODE_POINT_MAX 0x10ffff

static const struct {
    uint8_t character;
    const char *name;
} xml_entities[] = {{'&', "amp"}, {'<', "lt"}, {'>', "gt"}, {'"', "quot"}, {'\'', "apos"}};
#define ENTITIES (sizeof(xml_entities) / sizeof(xml_entities[0]))

static enum err xml_character_write(struct slice c, struct buf *out)
{
    if (c.n == 0 || c.p[0] < ' ' || slice_eq_str(c, "\xef\xbf\xbe") || slice_eq_str(c, "\xef\xbf\xbf")) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < ENTITIES; i++) {
        if (c.p[0] == xml_entities[i].character) {
            return buf_printf(out, "&%s;", xml_entities[i].name);
        }
    }
    return buf_append_slice(out, c);
}

enum err http_xml_escape(struct slice text, struct buf *out)
{
    while (text.n > 0) {
        const size_t n = utf8_character_bytes(text);
        TRY(xml_character_write(slice_sub(text, 0, n), out));
        text = slice_sub(text, n, text.n);
    }
    return OK;
}

/* CharRef = '&#' [0-9]+ ';' | '&#x' [0-9a-fA-F]+ ';' */
static enum err xml_number_read(struct slice digits, struct buf *out)
{
    uint8_t bytes[4];
    uint32_t c = 0;
    int base = 10;
    if (slice_istarts_with(digits, "x")) {
        base = 16;
        digits = slice_sub(digits, 1, digits.n);
    }
    for (size_t i = 0; i < digits.n && c <= CODE_POINT_MAX; i++) {
        const int digit = hex_value(digits.p[i]);
        if (digit < 0 || digit >= base) {
            return ERR_INVAL;
        }
        c = c * (uint32_t)base + (uint32_t)digit;
    }
    if (c == 0 || c > CODE_POINT_MAX) {
        return ERR_INVAL;
    }
    return buf_append(out, bytes, utf8_put(bytes, c));
}

static enum err xml_reference_read(struct slice name, struct buf *out)
{
    if (slice_istarts_with(name, "#")) {
        return xml_number_read(slice_sub(name, 1, name.n), out);
    }
    for (size_t i = 0; i < ENTITIES; i++) {
        if (slice_eq_str(name, xml_entities[i].name)) {
            return buf_append_u8(out, xml_entities[i].character);
        }
    }
    return ERR_INVAL;
}

enum err http_xml_unescape(struct slice text, struct buf *out)
{
    while (slice_find(text, '&') < text.n) {
        TRY(buf_append_slice(out, piece_cut(&text, '&')));
        TRY(xml_reference_read(piece_cut(&text, ';'), out));
    }
    return buf_append_slice(out, text);
}

enum err http_xml_text(struct slice document, const char *name, struct buf *out)
{
    while (document.n > 0) {
        struct slice text = piece_cut(&document, '<');
        struct slice tag = piece_cut(&text, '>');
        struct slice element = piece_take(&tag, ' ');
        if (slice_find(element, ':') < element.n && element.p[0] != '/') {
            (void)piece_cut(&element, ':');
        }
        if (slice_ieq_str(element, name)) {
            return http_xml_unescape(slice_trim(text), out);
        }
    }
    return ERR_NOTFOUND;
}

/* Drops the text up to the end of the first `mark`, or all of it. */
static struct slice xml_after(struct slice text, const char *mark)
{
    while (text.n > 0 && !slice_istarts_with(text, mark)) {
        text = slice_sub(text, 1, text.n);
    }
    return slice_sub(text, strlen(mark), text.n);
}

/* Misc = Comment | PI | S */
static struct slice xml_skip_misc(struct slice text)
{
    for (;;) {
        text = slice_trim(text);
        if (slice_istarts_with(text, "<?")) {
            text = xml_after(text, "?>");
        } else if (slice_istarts_with(text, "<!--")) {
            text = xml_after(text, "-->");
        } else {
            return text;
        }
    }
}

/* ETag = '</' Name S? '>' */
static enum err xml_take_content(struct slice *io_text, struct http_xml_element *element)
{
    for (struct slice rest = *io_text; rest.n > 0;) {
        (void)piece_cut(&rest, '<');
        const size_t from_tag = rest.n;
        const struct slice tag = piece_cut(&rest, '>');
        if (tag.n < from_tag && tag.p[0] == '/' && slice_eq(slice_trim(slice_sub(tag, 1, tag.n)), element->name)) {
            element->content = slice_sub(*io_text, 0, io_text->n - from_tag - 1);
            *io_text = rest;
            return OK;
        }
    }
    return ERR_INVAL;
}

/* element = EmptyElemTag | STag content ETag */
enum err http_xml_next(struct slice *io_text, struct http_xml_element *out)
{
    struct slice rest = xml_skip_misc(*io_text);
    if (rest.n == 0 || rest.p[0] != '<' || slice_find(rest, '>') == rest.n) {
        return ERR_INVAL;
    }
    const struct slice tag = piece_cut(&rest, '>');
    size_t name_end = 1;
    while (name_end < tag.n && tag.p[name_end] > ' ' && tag.p[name_end] != '/') {
        name_end++;
    }
    struct http_xml_element element = {.name = slice_sub(tag, 1, name_end)};
    if (tag.p[tag.n - 1] != '/') {
        TRY(xml_take_content(&rest, &element));
    }
    *io_text = xml_skip_misc(rest);
    *out = element;
    return OK;
}

struct slice http_xml_child(struct slice content, const char *name)
{
    for (struct http_xml_element child; http_xml_next(&content, &child) == OK;) {
        if (slice_eq_str(child.name, name)) {
            return child.content;
        }
    }
    return slice_str("");
}
