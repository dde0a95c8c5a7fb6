/* The modifiers of `set` (RFC 5229, 4.1; RFC 5435, 6). */
#include "frontend/sieve/engine/sieve_variables.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"

#define STEPS_OF_A_BYTE 8

/* Modifiers of one precedence exclude each other. */
const struct sieve_tag sieve_tags_modifiers[] = {
    {.name = "lower", .group = "change of case"},
    {.name = "upper", .group = "change of case"},
    {.name = "lowerfirst", .group = "change of the first letter"},
    {.name = "upperfirst", .group = "change of the first letter"},
    {.name = "quotewildcard", .group = "kind of quoting"},
    {.name = "quoteregex", .group = "kind of quoting", .extension = SIEVE_EXT_REGEX},
    {.name = "encodeurl", .extension = SIEVE_EXT_ENOTIFY},
    {.name = "length"},
    {.name = NULL},
};

struct modifier {
    const char *name;
    enum err (*apply)(const struct modifier *modifier, struct slice value, struct buf *out);
    uint8_t (*change)(uint8_t c);
    size_t changed_bytes;
    const char *specials;
};

static enum err modify_case(const struct modifier *modifier, struct slice value, struct buf *out)
{
    size_t n = size_min(modifier->changed_bytes, value.n);
    for (size_t i = 0; i < n; i++) {
        TRY(buf_append_u8(out, modifier->change(value.p[i])));
    }
    return buf_append_slice(out, slice_sub(value, n, value.n));
}

static bool is_among(uint8_t c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

/* An invalid byte counts as a character. */
static struct slice take_character(struct slice *io_rest)
{
    struct slice character = slice_sub(*io_rest, 0, size_max(utf8_character_bytes(*io_rest), 1));
    *io_rest = slice_sub(*io_rest, character.n, io_rest->n);
    return character;
}

/* What is too long for a variable is cut before a character and its backslash. */
static enum err modify_quote(const struct modifier *modifier, struct slice value, struct buf *out)
{
    while (value.n > 0) {
        struct slice character = take_character(&value);
        size_t backslashes = is_among(character.p[0], modifier->specials);
        if (out->len + backslashes + character.n > SIEVE_VARIABLE_BYTES_MAX) {
            break;
        }
        TRY(buf_append(out, "\\", backslashes));
        TRY(buf_append_slice(out, character));
    }
    return OK;
}

static enum err percent_encode(struct slice character, struct buf *out)
{
    for (size_t i = 0; i < character.n; i++) {
        char encoded[] = {'%', hex_upper(character.p[i] >> 4), hex_upper(character.p[i])};
        TRY(buf_append(out, encoded, sizeof(encoded)));
    }
    return OK;
}

/* unreserved = ALPHA / DIGIT / "-" / "." / "_" / "~" (RFC 3986, 2.3) */
static enum err modify_url(const struct modifier *modifier, struct slice value, struct buf *out)
{
    while (value.n > 0) {
        struct slice character = take_character(&value);
        uint8_t c = character.p[0];
        bool unreserved = ascii_lower(c) != ascii_upper(c) || is_among(c, modifier->specials);
        if (unreserved && out->len < SIEVE_VARIABLE_BYTES_MAX) {
            TRY(buf_append_u8(out, c));
        } else if (out->len + 3 * character.n <= SIEVE_VARIABLE_BYTES_MAX) {
            TRY(percent_encode(character, out));
        } else {
            break;
        }
    }
    return OK;
}

static enum err modify_length(const struct modifier *modifier, struct slice value, struct buf *out)
{
    (void)modifier;
    uint64_t n = 0;
    for (; value.n > 0; n++) {
        take_character(&value);
    }
    return buf_append_u64_dec(out, n);
}

/* In the order in which they are applied. */
static const struct modifier modifiers[] = {
    {.name = "lower", .apply = modify_case, .change = ascii_lower, .changed_bytes = SIZE_MAX},
    {.name = "upper", .apply = modify_case, .change = ascii_upper, .changed_bytes = SIZE_MAX},
    {.name = "lowerfirst", .apply = modify_case, .change = ascii_lower, .changed_bytes = 1},
    {.name = "upperfirst", .apply = modify_case, .change = ascii_upper, .changed_bytes = 1},
    {.name = "quotewildcard", .apply = modify_quote, .specials = "*?\\"},
    {.name = "quoteregex", .apply = modify_quote, .specials = "\\^$.|?*+()[]{}"},
    {.name = "encodeurl", .apply = modify_url, .specials = "0123456789-._~"},
    {.name = "length", .apply = modify_length},
};

static enum err modifier_apply(struct sieve_call *call, const struct modifier *modifier, struct slice *io_value)
{
    SCOPED_BUF(changed, SIEVE_ARENA_BYTES);
    TRY(sieve_charge(call, STEPS_OF_A_BYTE * io_value->n));
    TRY(modifier->apply(modifier, *io_value, &changed));
    const char *copy = arena_slice_str(call->scratch, buf_slice(&changed));
    TRY_ALLOC(copy);
    *io_value = slice_make(copy, changed.len);
    return OK;
}

enum err sieve_variable_set(struct sieve_call *call, struct slice name, struct slice value)
{
    for (size_t i = 0; i < sizeof(modifiers) / sizeof(modifiers[0]); i++) {
        if (sieve_has_tag(call, modifiers[i].name)) {
            TRY(modifier_apply(call, &modifiers[i], &value));
        }
    }
    return sieve_variable_store(call, name, value);
}
