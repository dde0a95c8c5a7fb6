#include "frontend/verify/dkim/dkim_tags.h"

#include "frontend/verify/lexical.h"
#include "proto/base/b64.h"
#include "proto/base/piece.h"

/* tag-name = ALPHA *ALNUMPUNC */
static bool is_tag_name(struct slice name)
{
    struct slice rest = name;
    return lexical_take_plain(&rest, "_").n > 0 && rest.n == 0 && lexical_is_letter(name.p[0]);
}

static const struct dkim_tag *find_tag(const struct dkim_tags *tags, struct slice name)
{
    for (size_t i = 0; i < tags->n; i++) {
        if (tags->list[i].name.p[0] == name.p[0] && slice_eq(tags->list[i].name, name)) {
            return &tags->list[i];
        }
    }
    return NULL;
}

/* tag-list = tag-spec *( ";" tag-spec ) [ ";" ]
 * tag-spec = [FWS] tag-name [FWS] "=" [FWS] tag-value [FWS] */
bool dkim_tags_parse(struct slice text, struct dkim_tags *out)
{
    out->n = 0;
    while (text.n > 0) {
        struct slice spec = slice_sub(text, 0, slice_find(text, ';'));
        size_t equals = slice_find(spec, '=');
        struct slice name = slice_trim(slice_sub(spec, 0, equals));
        if (equals == spec.n) {
            return slice_trim(text).n == 0;
        }
        if (!is_tag_name(name) || find_tag(out, name) != NULL || out->n == DKIM_TAGS_MAX) {
            return false;
        }
        out->list[out->n++] = (struct dkim_tag){.name = name, .value = slice_sub(spec, equals + 1, spec.n)};
        text = slice_sub(text, spec.n + 1, text.n);
    }
    return true;
}

const struct dkim_tag *dkim_tags_find(const struct dkim_tags *tags, const char *name)
{
    return find_tag(tags, slice_str(name));
}

struct slice dkim_tags_get(const struct dkim_tags *tags, const char *name, const char *otherwise)
{
    const struct dkim_tag *tag = dkim_tags_find(tags, name);
    if (tag == NULL) {
        return slice_str(otherwise);
    }
    return slice_trim(tag->value);
}

bool dkim_list_take(struct slice *rest, struct slice *out)
{
    if (rest->n == 0) {
        return false;
    }
    *out = piece_take(rest, ':');
    return true;
}

bool dkim_list_has(struct slice list, const char *item)
{
    for (struct slice next; dkim_list_take(&list, &next);) {
        if (slice_ieq_str(next, item)) {
            return true;
        }
    }
    return false;
}

enum err dkim_base64_decode(struct slice text, struct buf *out)
{
    uint8_t digits[DKIM_BASE64_BYTES_MAX];
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c == ' ' || c == '\t' || c == '\r' || c == '\n') {
            continue;
        }
        if (n == sizeof(digits)) {
            return ERR_INVAL;
        }
        digits[n++] = c;
    }
    if (n == 0) {
        return ERR_INVAL;
    }
    while (n % 4 != 0) {
        digits[n++] = '=';
    }
    return b64_decode(out, slice_make(digits, n));
}
