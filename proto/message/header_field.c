#include "proto/message/header_field.h"

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

static size_t field_bytes(struct slice text)
{
    size_t n = 0;
    do {
        n += slice_find(slice_sub(text, n, text.n), '\n') + 1;
    } while (n < text.n && is_blank(text.p[n]));
    return n < text.n ? n : text.n;
}

static size_t name_bytes(struct slice field)
{
    size_t n = 0;
    while (n < field.n && field.p[n] > ' ' && field.p[n] < 0x7f && field.p[n] != ':') {
        n++;
    }
    return n;
}

bool header_field_take(struct slice *rest, struct header_field *out)
{
    if (rest->n == 0) {
        return false;
    }
    struct slice text = slice_sub(*rest, 0, field_bytes(*rest));
    *out = (struct header_field){.whole = text, .name = slice_make(text.p, 0), .value = slice_make(text.p, 0)};
    *rest = slice_sub(*rest, text.n, rest->n);
    if (text.n >= 2 && text.p[text.n - 2] == '\r' && text.p[text.n - 1] == '\n') {
        text.n -= 2;
    }
    size_t name = name_bytes(text);
    size_t colon = name;
    while (colon < text.n && is_blank(text.p[colon])) {
        colon++;
    }
    if (name > 0 && colon < text.n && text.p[colon] == ':') {
        out->name = slice_make(text.p, name);
        out->value = slice_sub(text, colon + 1, text.n);
    }
    return true;
}
