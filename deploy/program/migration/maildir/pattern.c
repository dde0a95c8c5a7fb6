#include "deploy/program/migration/maildir/pattern.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define WIDTH_MAX 255
#define UID_HEX_DIGITS 8

struct code_variable {
    const char *letter;
    const char *name;
    struct slice value;
    bool personal;
};

struct code {
    size_t offset;
    size_t width;
    bool pads;
    bool hex;
    uint8_t (*to_case)(uint8_t c);
    struct slice variable;
};

struct expansion {
    const struct code_variable *variables; /* ends with {NULL} */
    const char *known;                     /* for messages */
    bool personal;                         /* a personal variable was used whole */
    struct buf *out;
    struct buf *why;
};

static bool take_octet(struct slice *text, char c)
{
    if (text->n == 0 || text->p[0] != (uint8_t)c) {
        return false;
    }
    *text = slice_sub(*text, 1, text->n);
    return true;
}

static size_t take_width(struct slice *text)
{
    size_t width = 0;
    while (text->n > 0 && text->p[0] >= '0' && text->p[0] <= '9' && width <= WIDTH_MAX) {
        width = 10 * width + (size_t)(text->p[0] - '0');
        *text = slice_sub(*text, 1, text->n);
    }
    return width;
}

static bool take_filter(struct slice filter, struct code *c)
{
    if (slice_eq_str(filter, "lower")) {
        c->to_case = ascii_lower;
        return true;
    }
    if (slice_eq_str(filter, "upper")) {
        c->to_case = ascii_upper;
        return true;
    }
    if (!slice_eq_str(piece_take(&filter, '('), "hex")) {
        return false;
    }
    c->hex = true;
    if (filter.n == 0) {
        return true;
    }
    c->pads = true;
    c->width = take_width(&filter);
    return slice_eq_str(filter, ")") && c->width >= UID_HEX_DIGITS; /* Dovecot would cut at a smaller width */
}

static bool take_braces(struct slice *text, struct code *c)
{
    if (slice_find(*text, '}') == text->n) {
        return false;
    }
    struct slice inner = piece_cut(text, '}');
    c->variable = piece_take(&inner, '|');
    while (inner.n > 0) {
        if (!take_filter(piece_take(&inner, '|'), c)) {
            return false;
        }
    }
    return true;
}

static bool take_code(struct slice *text, struct code *c)
{
    c->pads = take_octet(text, '0');
    c->width = take_width(text);
    if (take_octet(text, '.')) {
        c->offset = c->width;
        c->pads = take_octet(text, '0');
        c->width = take_width(text);
    }
    for (;;) {
        if (take_octet(text, 'X')) {
            c->hex = true;
        } else if (take_octet(text, 'L')) {
            c->to_case = ascii_lower;
        } else if (take_octet(text, 'U')) {
            c->to_case = ascii_upper;
        } else if (take_octet(text, '{')) {
            return take_braces(text, c);
        } else {
            c->variable = slice_sub(*text, 0, 1);
            *text = slice_sub(*text, 1, text->n);
            return true;
        }
    }
}

static enum err write_code(const struct code *c, struct slice value, struct buf *out)
{
    char digits[17];
    if (c->hex) {
        uint64_t number;
        TRY(slice_u64(value, &number));
        (void)snprintf(digits, sizeof(digits), "%" PRIx64, number);
        value = slice_str(digits);
    }
    value = slice_sub(value, c->offset, value.n);
    if (!c->pads && c->width > 0) {
        value = slice_sub(value, 0, c->width);
    }
    for (size_t n = value.n; c->pads && n < c->width; n++) {
        TRY(buf_append_u8(out, '0'));
    }
    if (c->to_case == NULL) {
        return buf_append_slice(out, value);
    }
    for (size_t i = 0; i < value.n; i++) {
        TRY(buf_append_u8(out, c->to_case(value.p[i])));
    }
    return OK;
}

static const struct code_variable *variable_of_code(const struct expansion *x, const struct code *c)
{
    for (const struct code_variable *v = x->variables; v->name != NULL; v++) {
        if (slice_eq_str(c->variable, v->letter) || slice_eq_str(c->variable, v->name)) {
            return v;
        }
    }
    return NULL;
}

/* The text begins behind the "%". */
static enum err expand_code(struct expansion *x, struct slice *text)
{
    if (take_octet(text, '%')) {
        return buf_append_u8(x->out, '%');
    }
    const struct slice start = *text;
    struct code c = {0};
    const bool valid = take_code(text, &c) && c.width <= WIDTH_MAX;
    const struct code_variable *v = variable_of_code(x, &c);
    enum err e = ERR_INVAL;
    if (valid && v != NULL) {
        x->personal |= v->personal && c.offset == 0 && (c.width == 0 || c.pads);
        e = write_code(&c, v->value, x->out);
    }
    if (e == ERR_INVAL) {
        return EXPLAIN(x->why, e, "the code %%%.*s is not supported; there are %s", (int)(start.n - text->n),
                       (const char *)start.p, x->known);
    }
    return e;
}

static enum err expand_codes(struct expansion *x, struct slice text)
{
    for (;;) {
        const bool last = slice_find(text, '%') == text.n;
        TRY(buf_append_slice(x->out, piece_cut(&text, '%')));
        if (last) {
            return OK;
        }
        TRY(expand_code(x, &text));
    }
}

static enum err expand_component(struct expansion *x, struct slice component)
{
    const size_t start = x->out->len;
    TRY(expand_codes(x, component));
    const struct slice name = slice_sub(buf_slice(x->out), start, x->out->len);
    const bool leaves = name.n == 0 || slice_eq_str(name, ".") || slice_eq_str(name, "..");
    if (!slice_eq(name, component) && (leaves || slice_find(name, '/') < name.n)) {
        return EXPLAIN(x->why, ERR_INVAL, "the address makes \"%.*s\" of %.*s, which is not the name of a file",
                       (int)name.n, (const char *)name.p, (int)component.n, (const char *)component.p);
    }
    return OK;
}

enum err pattern_path(const char *pattern, const char *address, struct arena *arena, struct pattern_path *out,
                      struct buf *why)
{
    const struct mail_address parts = mail_address_split_str(address);
    const struct code_variable variables[] = {{"d", "domain", parts.domain},
                                              {"n", "username", parts.local, true},
                                              {"u", "user", slice_str(address), true},
                                              {NULL}};
    SCOPED_BUF(text, PATH_MAX);
    struct expansion x = {variables, "%d, %n and %u", false, &text, why};
    struct pattern_path path = {NULL};
    bool fixed = true;
    for (struct slice rest = slice_str(pattern); rest.n > 0;) {
        const struct slice component = piece_cut(&rest, '/');
        TRY(expand_component(&x, component));
        if (rest.n > 0) {
            TRY(buf_append_u8(&text, '/'));
        }
        fixed = fixed && slice_find(component, '%') == component.n;
        if (fixed) {
            path.fixed_bytes = text.len;
        }
        if (!path.personal) {
            path.operator_bytes = text.len;
        }
        path.personal = x.personal;
    }
    path.text = arena_slice_str(arena, buf_slice(&text));
    if (path.text == NULL) {
        return ERR_NOMEM;
    }
    *out = path;
    return OK;
}

enum err pattern_uidl(const char *format, const struct pattern_message *m, struct buf *out, struct buf *why)
{
    uint8_t uid[U64_DEC_BYTES_MAX];
    uint8_t uidvalidity[U64_DEC_BYTES_MAX];
    const struct code_variable variables[] = {
        {"u", "uid", slice_make(uid, u64_dec_put(uid, m->uid))},
        {"v", "uidvalidity", slice_make(uidvalidity, u64_dec_put(uidvalidity, m->uidvalidity))},
        {"f", "filename", m->filename},
        {"g", "guid", m->guid},
        {NULL}};
    struct expansion x = {variables, "%u, %v, %f and %g. Other UIDLs can only be read by --imap and --pop3", false, out,
                          why};
    return expand_codes(&x, slice_str(format));
}
