#include "deploy/admin/readers/maildir/format/pattern_filter.h"

#include <inttypes.h>
#include <openssl/digest.h>
#include <stdio.h>

#include "proto/base/bytes.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

#define ARGUMENTS_MAX 2

struct filter_call {
    struct slice name;
    char kinds[ARGUMENTS_MAX + 1];  /* for each argument 'n', a number, or 't', a text */
    int64_t numbers[ARGUMENTS_MAX]; /* a missing first one is 0, and a missing second one has no limit */
    size_t n_numbers;
    struct slice text;
};

/* --- values --- */

enum err pattern_value_set(struct pattern_value *v, struct slice text)
{
    if (text.n > sizeof(v->bytes)) {
        return ERR_LIMIT;
    }
    if (text.n > 0) {
        memmove(v->bytes, text.p, text.n);
    }
    v->n = text.n;
    return OK;
}

void pattern_value_cut(struct pattern_value *v, int64_t offset, int64_t length)
{
    size_t from = (size_t)offset;
    if (offset < 0) {
        from = u64_minus(v->n, (uint64_t)-offset);
    }
    size_t to = from + (size_t)length;
    if (length < 0) {
        to = u64_minus(v->n, (uint64_t)-length);
    }
    const struct slice kept = slice_sub(pattern_value_slice(v), from, to);
    memmove(v->bytes, kept.p, kept.n);
    v->n = kept.n;
    v->personal &= offset == 0 && length >= PATTERN_VALUE_BYTES_MAX;
}

/* Adds bytes at this position until the value has the width. */
static enum err fill_value(struct pattern_value *v, size_t at, int64_t width, uint8_t filler)
{
    if (width < 0 || width > PATTERN_VALUE_BYTES_MAX) {
        return ERR_INVAL;
    }
    const size_t missing = u64_minus((uint64_t)width, v->n);
    memmove(v->bytes + at + missing, v->bytes + at, v->n - at);
    memset(v->bytes + at, filler, missing);
    v->n += missing;
    return OK;
}

enum err pattern_value_pad(struct pattern_value *v, int64_t width)
{
    return fill_value(v, 0, width, '0');
}

/* --- texts --- */

static enum err filter_case(const struct filter_call *c, struct pattern_value *v)
{
    uint8_t (*const to_case)(uint8_t) = slice_ieq_str(c->name, "lower") ? ascii_lower : ascii_upper;
    for (size_t i = 0; i < v->n; i++) {
        v->bytes[i] = to_case(v->bytes[i]);
    }
    return OK;
}

static enum err filter_reverse(const struct filter_call *c, struct pattern_value *v)
{
    (void)c;
    for (size_t i = 0; i < v->n / 2; i++) {
        const uint8_t first = v->bytes[i];
        v->bytes[i] = v->bytes[v->n - 1 - i];
        v->bytes[v->n - 1 - i] = first;
    }
    return OK;
}

static enum err filter_username(const struct filter_call *c, struct pattern_value *v)
{
    (void)c;
    return pattern_value_set(v, mail_address_split(pattern_value_slice(v)).local);
}

static enum err filter_domain(const struct filter_call *c, struct pattern_value *v)
{
    (void)c;
    v->personal = false;
    return pattern_value_set(v, mail_address_split(pattern_value_slice(v)).domain);
}

static enum err filter_substr(const struct filter_call *c, struct pattern_value *v)
{
    pattern_value_cut(v, c->numbers[0], c->numbers[1]);
    return OK;
}

static enum err filter_truncate(const struct filter_call *c, struct pattern_value *v)
{
    pattern_value_cut(v, 0, c->numbers[0]);
    return OK;
}

static enum err filter_fill(const struct filter_call *c, struct pattern_value *v)
{
    uint8_t filler = '0';
    if (c->text.n > 1) {
        return ERR_INVAL;
    }
    if (c->text.n == 1) {
        filler = c->text.p[0];
    }
    return fill_value(v, slice_ieq_str(c->name, "lfill") ? 0 : v->n, c->numbers[0], filler);
}

/* --- digests and numbers --- */

static enum err filter_digest(const struct filter_call *c, struct pattern_value *v)
{
    static const struct {
        const char *name;
        const EVP_MD *(*method)(void);
    } digests[] = {
        {"md5", EVP_md5}, {"sha1", EVP_sha1}, {"sha256", EVP_sha256}, {"sha384", EVP_sha384}, {"sha512", EVP_sha512}};
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    for (size_t i = 0; i < sizeof(digests) / sizeof(digests[0]); i++) {
        if (slice_eq_str(c->name, digests[i].name) || slice_eq_str(c->text, digests[i].name)) {
            if (EVP_Digest(v->bytes, v->n, digest, &n, digests[i].method(), NULL) != 1) {
                return ERR_NOMEM;
            }
            v->binary = true;
            return pattern_value_set(v, slice_make(digest, n));
        }
    }
    return ERR_INVAL;
}

/* A width pads in front, or keeps the first digits. */
static enum err filter_hexlify(const struct filter_call *c, struct pattern_value *v)
{
    char digits[PATTERN_VALUE_BYTES_MAX];
    if (2 * v->n > sizeof(digits)) {
        return ERR_LIMIT;
    }
    hex_encode(pattern_value_slice(v), digits);
    TRY(pattern_value_set(v, slice_make(digits, 2 * v->n)));
    v->binary = false;
    if (c->numbers[0] != 0) {
        TRY(pattern_value_pad(v, c->numbers[0]));
        pattern_value_cut(v, 0, c->numbers[0]);
    }
    return OK;
}

/* A width pads in front, or keeps the last digits. */
static enum err filter_hex(const struct filter_call *c, struct pattern_value *v)
{
    char digits[17];
    uint64_t number;
    TRY(slice_u64(pattern_value_slice(v), &number));
    (void)snprintf(digits, sizeof(digits), "%" PRIx64, number);
    TRY(pattern_value_set(v, slice_str(digits)));
    if (c->numbers[0] != 0) {
        TRY(pattern_value_pad(v, c->numbers[0]));
        pattern_value_cut(v, -c->numbers[0], c->numbers[0]);
    }
    return OK;
}

/* Of a digest the last eight bytes are the number. */
static enum err take_remainder(struct slice modulus_text, struct pattern_value *v)
{
    uint8_t digits[U64_DEC_BYTES_MAX];
    uint64_t modulus;
    uint64_t number = 0;
    TRY(slice_u64(modulus_text, &modulus));
    if (modulus == 0 || (!v->binary && slice_u64(pattern_value_slice(v), &number) != OK)) {
        return ERR_INVAL;
    }
    for (size_t i = u64_minus(v->n, sizeof(number)); v->binary && i < v->n; i++) {
        number = number << 8 | v->bytes[i];
    }
    v->binary = v->personal = false;
    return pattern_value_set(v, slice_make(digits, u64_dec_put(digits, number % modulus)));
}

/* --- calls --- */

static const struct {
    const char *names; /* each with a space behind it */
    const char *kinds; /* of the arguments */
    enum err (*run)(const struct filter_call *c, struct pattern_value *v);
} known_filters[] = {
    {"lower upper ", "", filter_case},   {"reverse ", "", filter_reverse},
    {"username ", "", filter_username},  {"domain ", "", filter_domain},
    {"substr ", "n", filter_substr},     {"substr ", "nn", filter_substr},
    {"truncate ", "n", filter_truncate}, {"lfill rfill ", "n", filter_fill},
    {"lfill rfill ", "nt", filter_fill}, {"md5 sha1 sha256 sha384 sha512 ", "", filter_digest},
    {"hash ", "t", filter_digest},       {"hexlify ", "", filter_hexlify},
    {"hexlify ", "n", filter_hexlify},   {"hex ", "", filter_hex},
    {"hex ", "n", filter_hex},
};

static enum err parse_argument(struct slice word, size_t index, struct filter_call *c)
{
    if (word.n >= 2 && (word.p[0] == '\'' || word.p[0] == '"') && word.p[word.n - 1] == word.p[0]) {
        c->kinds[index] = 't';
        c->text = slice_sub(word, 1, word.n - 1);
        return OK;
    }
    const bool negative = slice_istarts_with(word, "-");
    uint64_t number;
    TRY(slice_u64(slice_sub(word, negative, word.n), &number));
    if (number > PATTERN_VALUE_BYTES_MAX) {
        return ERR_INVAL;
    }
    c->kinds[index] = 'n';
    int64_t *kept = &c->numbers[c->n_numbers++];
    *kept = (int64_t)number;
    if (negative) {
        *kept = -*kept;
    }
    return OK;
}

static enum err parse_call(struct slice text, struct filter_call *c)
{
    const bool has_arguments = slice_find(text, '(') < text.n;
    c->name = piece_take(&text, '(');
    if (has_arguments && slice_find(text, ')') + 1 != text.n) {
        return ERR_INVAL;
    }
    struct slice arguments = piece_take(&text, ')');
    for (size_t i = 0; arguments.n > 0; i++) {
        if (i == ARGUMENTS_MAX) {
            return ERR_INVAL;
        }
        TRY(parse_argument(piece_take(&arguments, ','), i, c));
    }
    return OK;
}

static enum err call_filter(struct slice text, struct pattern_value *v)
{
    struct filter_call c = {.numbers = {0, PATTERN_VALUE_BYTES_MAX}};
    TRY(parse_call(text, &c));
    for (size_t i = 0; i < sizeof(known_filters) / sizeof(known_filters[0]); i++) {
        if (slice_iamong(c.name, known_filters[i].names) && strcmp(c.kinds, known_filters[i].kinds) == 0) {
            return known_filters[i].run(&c, v);
        }
    }
    return ERR_INVAL;
}

enum err pattern_filters_apply(struct slice filters, struct pattern_value *io)
{
    while (filters.n > 0) {
        struct slice step = piece_take(&filters, '|');
        const bool divides = slice_find(step, '%') < step.n;
        const struct slice call = piece_take(&step, '%');
        if (call.n > 0) {
            TRY(call_filter(call, io));
        }
        if (divides) {
            TRY(take_remainder(slice_trim(step), io));
        }
    }
    return OK;
}
