#include "deploy/admin/readers/maildir/format/pattern.h"

#include <limits.h>

#include "deploy/admin/readers/maildir/format/pattern_filter.h"
#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define WIDTH_DIGITS_MAX 9
#define MODIFIERS "HLMNRUX"

struct code_variable {
    const char *letter;
    const char *name;
    struct slice value;
    bool personal;
};

struct code {
    int64_t offset;
    int64_t width;
    bool pads;
    struct slice modifiers;
    struct slice digest; /* of "%{md5:user}" */
    struct slice variable;
    struct slice filters;
};

struct expansion {
    const struct code_variable *variables; /* ends with {NULL} */
    const char *known;                     /* for messages */
    bool personal;                         /* a personal variable was used whole */
    struct buf *out;
    struct buf *why;
};

/* --- a code's text --- */

static bool take_octet(struct slice *text, char c)
{
    if (text->n == 0 || text->p[0] != (uint8_t)c) {
        return false;
    }
    *text = slice_sub(*text, 1, text->n);
    return true;
}

/* Takes the first octets, as far as they are among these. */
static struct slice take_run(struct slice *text, const char *octets, size_t bytes_max)
{
    size_t n = 0;
    while (n < size_min(text->n, bytes_max) && strchr(octets, text->p[n]) != NULL) {
        n++;
    }
    const struct slice run = slice_sub(*text, 0, n);
    *text = slice_sub(*text, n, text->n);
    return run;
}

static void take_width(struct slice *text, struct code *c)
{
    const bool negative = take_octet(text, '-');
    c->pads = take_octet(text, '0');
    uint64_t width = 0;
    c->width = 0;
    if (slice_u64(take_run(text, "0123456789", WIDTH_DIGITS_MAX), &width) == OK) {
        c->width = (int64_t)width;
    }
    if (negative) {
        c->width = -c->width;
    }
}

static bool take_braces(struct slice *text, struct code *c)
{
    const bool closed = slice_find(*text, '}') < text->n;
    const struct slice inner = piece_cut(text, '}');
    const size_t end = size_min(slice_find(inner, '|'), slice_find(inner, '%'));
    c->variable = slice_trim(slice_sub(inner, 0, end));
    c->filters = slice_sub(inner, end, inner.n);
    if (slice_find(c->variable, ':') < c->variable.n) {
        c->digest = piece_cut(&c->variable, ':');
    }
    return closed;
}

static bool take_code(struct slice *text, struct code *c)
{
    take_width(text, c);
    if (take_octet(text, '.')) {
        c->offset = c->width;
        take_width(text, c);
    }
    c->modifiers = take_run(text, MODIFIERS, text->n);
    if (take_octet(text, '{')) {
        return take_braces(text, c);
    }
    c->variable = slice_sub(*text, 0, 1);
    *text = slice_sub(*text, 1, text->n);
    return true;
}

/* --- the modifiers of 2.3 --- */

/* The hash of ELF's symbol tables. */
static uint32_t elf_hash(struct slice text)
{
    uint32_t hash = 0;
    for (size_t i = 0; i < text.n; i++) {
        hash = (hash << 4) + text.p[i];
        hash = (hash ^ (hash >> 24 & 0xf0)) & 0x0fffffff;
    }
    return hash;
}

/* H and N use up the code's numbers: the width is the count of the buckets, and the offset that of the digits. */
static enum err put_into_bucket(uint64_t hash, struct code *c, struct pattern_value *v)
{
    uint8_t digits[U64_DEC_BYTES_MAX];
    if (c->width > 0) {
        hash %= (uint64_t)c->width;
    }
    v->binary = v->personal = false;
    TRY(pattern_value_set(v, slice_make(digits, u64_dec_put(digits, (uint32_t)hash))));
    TRY(pattern_filters_apply(slice_str("hex"), v));
    TRY(pattern_value_pad(v, c->offset));
    c->offset = c->width = 0;
    return OK;
}

static enum err apply_modifier(uint8_t letter, struct code *c, struct pattern_value *v)
{
    static const char *const filters[] = {
        ['L'] = "lower", ['M'] = "md5 | hexlify", ['N'] = "md5", ['R'] = "reverse", ['U'] = "upper", ['X'] = "hex"};
    if (letter == 'H') {
        return put_into_bucket(elf_hash(pattern_value_slice(v)), c, v);
    }
    TRY(pattern_filters_apply(slice_str(filters[letter]), v));
    if (letter == 'N') {
        return put_into_bucket(get_be64(v->bytes), c, v);
    }
    return OK;
}

/* --- a code's value --- */

static enum err compute_code(struct code *c, struct pattern_value *v)
{
    TRY(pattern_filters_apply(c->digest, v));
    TRY(pattern_filters_apply(c->filters, v));
    if (v->binary) {
        TRY(pattern_filters_apply(slice_str("hexlify"), v));
    }
    for (size_t i = 0; i < c->modifiers.n; i++) {
        TRY(apply_modifier(c->modifiers.p[i], c, v));
    }
    if (!c->pads && c->width != 0) {
        pattern_value_cut(v, c->offset, c->width);
        return OK;
    }
    pattern_value_cut(v, c->offset, PATTERN_VALUE_BYTES_MAX);
    return pattern_value_pad(v, c->width);
}

static enum err write_code(struct expansion *x, struct code *c)
{
    const struct code_variable *variable = x->variables;
    while (variable->name != NULL && !slice_eq_str(c->variable, variable->letter) &&
           !slice_eq_str(c->variable, variable->name)) {
        variable++;
    }
    if (variable->name == NULL) {
        return ERR_INVAL;
    }
    struct pattern_value v = {.personal = variable->personal};
    TRY(pattern_value_set(&v, variable->value));
    TRY(compute_code(c, &v));
    x->personal |= v.personal;
    return buf_append_slice(x->out, pattern_value_slice(&v));
}

/* The text begins behind the "%". */
static enum err expand_code(struct expansion *x, struct slice *text)
{
    if (take_octet(text, '%')) {
        return buf_append_u8(x->out, '%');
    }
    const struct slice start = *text;
    struct code c = {0};
    enum err e = ERR_INVAL;
    if (take_code(text, &c)) {
        e = write_code(x, &c);
    }
    if (e == ERR_INVAL) {
        return EXPLAIN(x->why, e, "the code %%%.*s is not supported in this pattern; the supported codes are %s",
                       (int)(start.n - text->n), (const char *)start.p, x->known);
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
        return EXPLAIN(x->why, ERR_INVAL,
                       "for this user's address, the path pattern yields \"%.*s\" in place of %.*s, which is not the "
                       "name of a file",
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
    struct expansion x = {variables, "%d, %n and %u, or %{user | domain}, %{user | username} and %{user}", false, &text,
                          why};
    struct pattern_path path = {NULL};
    bool fixed = true;
    for (struct slice rest = slice_str(pattern); rest.n > 0;) {
        const struct slice component = piece_cut(&rest, '/');
        (void)take_run(&rest, "/", rest.n);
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
    TRY_ALLOC(path.text);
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
