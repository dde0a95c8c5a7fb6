#include "proto/base/phrase.h"

#include <stdio.h>

#include "proto/base/assert.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define CODE_MARK '\1'
#define CODE_BYTES_MAX 255 /* with the names */
#define NESTING_MAX 8

/* --- reading --- */

static struct slice code_with_names(const struct phrase *p)
{
    return slice_str(phrase_text(p) + strlen(phrase_text(p)) + 1);
}

struct slice phrase_code(const struct phrase *p)
{
    struct slice words = code_with_names(p);
    return piece_cut(&words, ' ');
}

struct phrase_args phrase_args_of(const struct phrase *p)
{
    struct slice words = code_with_names(p);
    const char *values = (const char *)words.p + words.n + 1;
    (void)piece_cut(&words, ' ');
    return (struct phrase_args){.later_names = words, .later_values = values};
}

bool phrase_args_next(struct phrase_args *io)
{
    if (io->later_names.n == 0) {
        return false;
    }
    io->name = piece_cut(&io->later_names, ' ');
    io->value = (const struct phrase *)io->later_values;
    io->later_values += phrase_bytes(io->value).n;
    return true;
}

struct slice phrase_bytes(const struct phrase *p)
{
    if (p == NULL) {
        return slice_make(NULL, 0);
    }
    struct phrase_args args = phrase_args_of(p);
    while (phrase_args_next(&args)) {
    }
    return slice_make(p, (size_t)(args.later_values - phrase_text(p)));
}

/* Removes one phrase from the start of the bytes. Returns false if they end before it does. */
static bool phrase_skip(struct slice *io, unsigned depth)
{
    (void)piece_cut(io, '\0');
    if (depth == NESTING_MAX || slice_find(*io, '\0') >= io->n) {
        return false;
    }
    struct slice words = piece_cut(io, '\0');
    for ((void)piece_cut(&words, ' '); words.n > 0; (void)piece_cut(&words, ' ')) {
        if (!phrase_skip(io, depth + 1)) {
            return false;
        }
    }
    return true;
}

static bool is_one_phrase(struct slice bytes)
{
    return bytes.n <= sizeof(struct phrase_buf) && phrase_skip(&bytes, 0) && bytes.n == 0;
}

const struct phrase *phrase_of_stored(struct slice bytes, const char *text)
{
    if (!is_one_phrase(bytes) || strcmp((const char *)bytes.p, text) != 0) {
        return NULL;
    }
    return (const struct phrase *)bytes.p;
}

const struct phrase *phrase_of_error(enum err e)
{
#define ERR_PHRASE(name, number, text) [number] = PHRASE("error." #name, text),
    static const struct phrase *const all[] = {ERR_LIST(ERR_PHRASE)};
#undef ERR_PHRASE
    return all[err_from_number((unsigned)e)];
}

/* --- formatting --- */

/* As with snprintf, `n` also counts the bytes that did not fit. */
struct phrase_output {
    char *p;
    size_t bytes;
    size_t n;
};

static void output_append(struct phrase_output *o, struct slice bytes)
{
    if (o->n < o->bytes && bytes.n > 0) {
        memcpy(o->p + o->n, bytes.p, size_min(bytes.n, o->bytes - o->n));
    }
    o->n += bytes.n;
}

/* Appends one printf conversion, and leaves `values` as it is. */
__attribute__((format(printf, 2, 0))) static void output_convert(struct phrase_output *o, const char *conversion,
                                                                 va_list values)
{
    const size_t at = size_min(o->n, o->bytes);
    va_list copy;
    va_copy(copy, values);
    o->n += (size_t)vsnprintf(o->p + at, o->bytes - at, conversion, copy);
    va_end(copy);
}

static void conversion_values_skip(const char *conversion, va_list *values)
{
    for (const char *star = strchr(conversion, '*'); star != NULL; star = strchr(star + 1, '*')) {
        (void)va_arg(*values, int);
    }
    if (strchr(conversion, 's') != NULL) {
        (void)va_arg(*values, const char *);
    } else if (strpbrk(conversion, "fg") != NULL) {
        (void)va_arg(*values, double);
    } else if (strpbrk(conversion, "lzjt") != NULL) {
        (void)va_arg(*values, uint64_t);
    } else {
        (void)va_arg(*values, unsigned);
    }
}

static void conversion_expand(const char *conversion, va_list *values, struct phrase_output *text,
                              struct phrase_output *args)
{
    if (strcmp(conversion, "%%") == 0) {
        output_append(text, slice_str("%"));
    } else if (strcmp(conversion, "%p") == 0) {
        const struct phrase *nested = va_arg(*values, const void *);
        output_append(text, slice_str(phrase_text(nested)));
        output_append(args, phrase_bytes(nested));
    } else {
        output_convert(text, conversion, *values);
        output_convert(args, conversion, *values);
        output_append(args, slice_make("\0", 2));
        conversion_values_skip(conversion, values);
    }
}

/* Writes the text with its NUL, and a phrase for each conversion. Returns the format's code with the names. */
static struct slice format_expand(const char *format, va_list given, struct phrase_output *text,
                                  struct phrase_output *args)
{
    struct slice code = slice_str("");
    va_list values;
    va_copy(values, given);
    if (format[0] == CODE_MARK) {
        code = slice_make(format + 1, (size_t)(strchr(format + 1, CODE_MARK) - format - 1));
        format += code.n + 2;
    }
    while (format[0] != '\0') {
        char conversion[16] = "";
        size_t n = strcspn(format, "%");
        output_append(text, slice_make(format, n));
        if (n == 0) {
            n = strcspn(format + 1, "%cdfgiopsuxX") + 2;
            ASSERT(n < sizeof(conversion));
            memcpy(conversion, format, n);
            conversion_expand(conversion, &values, text, args);
        }
        format += n;
    }
    va_end(values);
    text->p[size_min(text->n, text->bytes - 1)] = '\0';
    return code;
}

size_t phrase_vprint(char *out, size_t bytes, const char *format, va_list values)
{
    struct phrase_output text = {out, bytes, 0};
    (void)format_expand(format, values, &text, &(struct phrase_output){out, 0, 0});
    return text.n;
}

/* Completes the phrase whose text is in `io`. */
static const struct phrase *phrase_finish(struct phrase_buf *io, struct slice code, struct slice args)
{
    struct phrase_output o = {io->bytes, sizeof(io->bytes), strlen(io->bytes) + 1};
    code = slice_sub(code, 0, CODE_BYTES_MAX);
    output_append(&o, code);
    output_append(&o, slice_make("", 1));
    output_append(&o, args);
    if (!is_one_phrase(slice_make(o.p, o.n))) {
        io->bytes[strlen(io->bytes) + 1 + piece_cut(&code, ' ').n] = '\0';
    }
    return phrase_in(io);
}

const struct phrase *phrase_vformat(struct phrase_buf *out, const char *format, va_list values)
{
    char arg_bytes[sizeof(out->bytes)];
    struct phrase_output text = {out->bytes, PHRASE_TEXT_BYTES, 0};
    struct phrase_output args = {arg_bytes, sizeof(arg_bytes), 0};
    const struct slice code = format_expand(format, values, &text, &args);
    if (strcmp(format, "%p") == 0 && args.n <= args.bytes) {
        memcpy(out->bytes, arg_bytes, args.n);
        return phrase_in(out);
    }
    return phrase_finish(out, code, slice_make(arg_bytes, size_min(args.n, args.bytes)));
}

const struct phrase *phrase_format(struct phrase_buf *out, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    const struct phrase *p = phrase_vformat(out, format, values);
    va_end(values);
    return p;
}

const struct phrase *phrase_of_text(struct phrase_buf *out, const char *code, struct slice text)
{
    (void)snprintf(out->bytes, PHRASE_TEXT_BYTES, "%.*s", (int)text.n, (const char *)text.p);
    return phrase_finish(out, slice_str(code), slice_str(""));
}

const struct phrase *phrase_reword(struct phrase_buf *out, const struct phrase *p, const char *text)
{
    const size_t args_at = (size_t)(phrase_args_of(p).later_values - phrase_text(p));
    (void)snprintf(out->bytes, PHRASE_TEXT_BYTES, "%s", text);
    return phrase_finish(out, code_with_names(p), slice_sub(phrase_bytes(p), args_at, SIZE_MAX));
}

const struct phrase *phrase_new(struct arena *a, const char *format, ...)
{
    struct phrase_buf made;
    va_list values;
    va_start(values, format);
    const struct slice bytes = phrase_bytes(phrase_vformat(&made, format, values));
    va_end(values);
    const struct phrase *kept = arena_dup(a, bytes.p, bytes.n);
    if (kept == NULL) {
        return phrase_of_error(ERR_NOMEM);
    }
    return kept;
}
