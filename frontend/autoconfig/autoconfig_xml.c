#include "frontend/autoconfig/autoconfig_xml.h"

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

enum err autoconfig_xml_escape(struct slice text, struct buf *out)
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

static enum err xml_unescape(struct slice text, struct buf *out)
{
    while (slice_find(text, '&') < text.n) {
        TRY(buf_append_slice(out, piece_cut(&text, '&')));
        TRY(xml_reference_read(piece_cut(&text, ';'), out));
    }
    return buf_append_slice(out, text);
}

enum err autoconfig_xml_text(struct slice document, const char *name, struct buf *out)
{
    while (document.n > 0) {
        struct slice text = piece_cut(&document, '<');
        struct slice tag = piece_cut(&text, '>');
        struct slice element = piece_take(&tag, ' ');
        if (slice_find(element, ':') < element.n && element.p[0] != '/') {
            (void)piece_cut(&element, ':');
        }
        if (slice_ieq_str(element, name)) {
            return xml_unescape(slice_trim(text), out);
        }
    }
    return ERR_NOTFOUND;
}
