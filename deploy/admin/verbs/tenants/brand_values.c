#include "deploy/admin/verbs/tenants/brand_values.h"

#include "deploy/admin/verbs/context/text.h"
#include "frontend/http/http_url.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/message/utf8.h"

/* Separators of lines, controls of direction, and the two that XML cannot hold. */
static bool character_is_unfit(struct slice c)
{
    if (c.n != 3) {
        return c.n == 0 || verb_text_is_control(c);
    }
    const unsigned code = (c.p[0] & 15u) << 12 | (c.p[1] & 63u) << 6 | (c.p[2] & 63u);
    return (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069) || code >= 0xfffe;
}

bool brand_name_valid(struct slice name)
{
    for (struct slice rest = name; rest.n > 0; rest = slice_sub(rest, utf8_character_bytes(rest), rest.n)) {
        if (character_is_unfit(slice_sub(rest, 0, utf8_character_bytes(rest)))) {
            return false;
        }
    }
    return name.n <= BRAND_NAME_BYTES_MAX && slice_trim(name).n == name.n;
}

bool brand_color_valid(struct slice color)
{
    uint8_t rgb[3];
    return color.n == 1 + 2 * sizeof(rgb) && color.p[0] == '#' && hex_decode(slice_sub(color, 1, color.n), rgb);
}

bool brand_url_valid(struct slice url)
{
    struct http_url parsed;
    for (size_t i = 0; i < url.n; i++) {
        if (url.p[i] <= ' ' || url.p[i] > '~' || strchr("\"<>\\", url.p[i]) != NULL) {
            return false;
        }
    }
    const struct slice base = slice_sub(url, 0, size_min(slice_find(url, '#'), slice_find(url, '?')));
    return url.n <= BRAND_URL_BYTES_MAX &&
           (http_url_parse(base, &parsed) == OK || http_url_parse_as(base, "http://", 80, &parsed) == OK);
}

const char *brand_logo_type(struct slice file)
{
    static const char png[] = "\x89PNG\r\n\x1a\n\0\0\0\rIHDR";
    if (slice_eq(slice_sub(file, 0, sizeof(png) - 1), slice_make(png, sizeof(png) - 1))) {
        return "image/png";
    }
    if (slice_eq_str(slice_sub(file, 0, 3), "\xff\xd8\xff")) {
        return "image/jpeg";
    }
    return NULL;
}
