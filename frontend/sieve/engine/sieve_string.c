#include "frontend/sieve/engine/sieve_string.h"

#include "frontend/sieve/syntax/lexer.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/message/lex.h"
#include "proto/message/utf8.h"

#define CODE_POINT_END 0x110000u

/* Finds the next "${...}" without a further "$" in it, and gives what is between the braces. */
static bool next_braces(struct slice *io_rest, struct slice *out_inside)
{
    struct slice rest = *io_rest;
    size_t start = 0; /* behind an open "${" */
    for (size_t i = 0; i < rest.n; i++) {
        if (rest.p[i] == '$') {
            start = 0;
        } else if (rest.p[i] == '{' && i > 0 && rest.p[i - 1] == '$') {
            start = i + 1;
        } else if (rest.p[i] == '}' && start > 0) {
            *out_inside = slice_sub(rest, start, i);
            *io_rest = slice_sub(rest, i + 1, rest.n);
            return true;
        }
    }
    return false;
}

static struct slice before_braces(struct slice text, struct slice inside)
{
    return slice_sub(text, 0, (size_t)(inside.p - text.p) - strlen("${"));
}

/* --- encoded characters --- */

/* Takes blanks and then hexadecimal digits, whose count it returns. The value stops growing at CODE_POINT_END. */
static size_t take_hex_number(struct slice *io_rest, uint32_t *out_value)
{
    struct slice rest = *io_rest;
    while (rest.n > 0 && msg_is_space(rest.p[0])) {
        rest = slice_sub(rest, 1, rest.n);
    }
    size_t n = 0;
    *out_value = 0;
    for (; n < rest.n && hex_value(rest.p[n]) >= 0; n++) {
        *out_value = u32_min(*out_value * 16 + (uint32_t)hex_value(rest.p[n]), CODE_POINT_END);
    }
    *io_rest = slice_sub(rest, n, rest.n);
    return n;
}

/* "hex:" hex-pair-seq, or "unicode:" unicode-hex-seq */
static bool is_encoding(struct slice inside, const char *kind, size_t digits_max)
{
    if (!slice_istarts_with(inside, kind)) {
        return false;
    }
    struct slice rest = slice_trim(slice_sub(inside, strlen(kind), inside.n));
    do {
        uint32_t value;
        size_t n = take_hex_number(&rest, &value);
        if (n == 0 || n > digits_max) {
            return false;
        }
    } while (rest.n > 0);
    return true;
}

static void add_verbatim(struct msg_text *to, struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        msg_text_add(to, text.p[i]);
    }
}

static enum err add_code_point(struct msg_text *to, uint32_t c)
{
    if (c >= CODE_POINT_END || (c >= 0xd800 && c <= 0xdfff)) {
        return ERR_INVAL;
    }
    uint8_t bytes[4] = {(uint8_t)(0xf0 | c >> 18), (uint8_t)(0x80 | (c >> 12 & 0x3f)),
                        (uint8_t)(0x80 | (c >> 6 & 0x3f)), (uint8_t)(0x80 | (c & 0x3f))};
    size_t n = sizeof(bytes);
    if (c < 0x10000) {
        n = utf8_put(bytes, c);
    }
    add_verbatim(to, slice_make(bytes, n));
    return OK;
}

static enum err add_braces(struct msg_text *to, struct slice inside)
{
    struct slice numbers = slice_sub(inside, slice_find(inside, ':') + 1, inside.n);
    uint32_t value;
    if (is_encoding(inside, "hex:", 2)) {
        while (take_hex_number(&numbers, &value) > 0) {
            msg_text_add(to, (uint8_t)value);
        }
    } else if (is_encoding(inside, "unicode:", SIZE_MAX)) {
        while (take_hex_number(&numbers, &value) > 0) {
            TRY(add_code_point(to, value));
        }
    } else {
        add_verbatim(to, slice_make(inside.p - strlen("${"), inside.n + strlen("${}")));
    }
    return OK;
}

enum err sieve_string_decode(struct slice text, struct arena *arena, struct slice *out)
{
    if (slice_find(text, '$') == text.n) {
        *out = text;
        return OK;
    }
    /* No character is longer than its encoding. */
    struct msg_text decoded = {.b = arena_alloc(arena, text.n), .cap = text.n};
    TRY_ALLOC(decoded.b);
    struct slice inside;
    for (struct slice rest = text; next_braces(&rest, &inside); text = rest) {
        add_verbatim(&decoded, before_braces(text, inside));
        TRY(add_braces(&decoded, inside));
    }
    add_verbatim(&decoded, text);
    *out = msg_text_slice(&decoded);
    return OK;
}

/* --- variables --- */

/* [identifier "." *(variable-name ".")] variable-name, where variable-name = 1*DIGIT / identifier */
bool sieve_variable_name_parse(struct slice text, struct sieve_variable_name *out)
{
    struct slice rest = text;
    struct slice prefix = slice_sub(text, 0, 0);
    for (;;) {
        size_t digits = sieve_digits_bytes(rest);
        size_t n = digits + sieve_identifier_bytes(rest);
        if (n > 0 && n == rest.n) {
            *out = (struct sieve_variable_name){.prefix = prefix, .name = rest, .is_number = digits > 0};
            return true;
        }
        if (n == 0 || rest.p[n] != '.' || (digits > 0 && prefix.n == 0)) {
            return false;
        }
        prefix.n = text.n - rest.n + n;
        rest = slice_sub(rest, n + 1, rest.n);
    }
}

bool sieve_string_next_variable(struct slice *io_rest, struct slice *out_before, struct sieve_variable_name *out)
{
    struct slice rest = *io_rest;
    struct slice inside;
    while (next_braces(&rest, &inside)) {
        if (sieve_variable_name_parse(inside, out)) {
            *out_before = before_braces(*io_rest, inside);
            *io_rest = rest;
            return true;
        }
    }
    return false;
}
