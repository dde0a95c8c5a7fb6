/* Quotas as people write them: "5 GB", "1,5G", "1 048 576", "unlimited". */
#include "deploy/admin/account_files/reader.h"

#define FRACTION_DIGITS_MAX 6
#define GROUPS_MAX 8

/* Runs of digits, and the separator before each but the first: '.', ',', or ' ' for any that only separates
 * thousands. */
struct digits {
    struct slice groups[GROUPS_MAX];
    uint8_t marks[GROUPS_MAX];
    size_t n;
    struct slice unit; /* what follows them */
};

uint64_t import_unit(struct slice name)
{
    static const char *const units[] = {"b byte bytes ", "k kb kib kilobytes ", "m mb mib mo megabytes ",
                                        "g gb gib go gigabytes ", "t tb tib terabytes "};
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (slice_iamong(name, units[i])) {
            return (uint64_t)1 << 10 * i;
        }
    }
    return 0;
}

static size_t digits_count(struct slice text)
{
    size_t n = 0;
    while (n < text.n && text.p[n] >= '0' && text.p[n] <= '9') {
        n++;
    }
    return n;
}

/* Takes a separator off the text if a digit follows it. 0: there is none. */
static uint8_t mark_take(struct slice *io_text)
{
    static const char *const marks[] = {".", ",", " ", "'", "\xc2\xa0", "\xe2\x80\xaf", "\xe2\x80\x99"};
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        struct slice rest = slice_sub(*io_text, strlen(marks[i]), io_text->n);
        if (slice_istarts_with(*io_text, marks[i]) && digits_count(rest) > 0) {
            *io_text = rest;
            return i < 2 ? (uint8_t)marks[i][0] : ' ';
        }
    }
    return 0;
}

static struct digits digits_split(struct slice text)
{
    struct digits d = {.n = 0};
    for (uint8_t mark = ' '; mark != 0 && d.n < GROUPS_MAX; mark = mark_take(&text)) {
        d.marks[d.n] = mark;
        d.groups[d.n] = slice_sub(text, 0, digits_count(text));
        text = slice_sub(text, d.groups[d.n++].n, text.n);
    }
    d.unit = import_trim(text);
    return d;
}

/* "1.234" is about one in some countries, and over a thousand in others. */
static bool is_ambiguous(const struct digits *d)
{
    return d->n == 2 && d->marks[1] != ' ' && d->groups[1].n == 3 && d->groups[0].n <= 3 && d->groups[0].p[0] != '0';
}

/* Takes the fraction off: a last '.' or ',' that is not the thousands separator. */
static struct slice fraction_take(struct digits *d)
{
    uint8_t last = d->marks[d->n - 1];
    if (last == ' ' || (d->n > 2 && last == d->marks[1])) {
        return slice_str("0");
    }
    return d->groups[--d->n];
}

static bool whole_value(const struct digits *d, uint64_t *out)
{
    if (slice_u64(d->groups[0], out) != OK || (d->n > 1 && d->groups[0].n > 3)) {
        return false;
    }
    for (size_t i = 1; i < d->n; i++) {
        uint64_t group;
        if (d->groups[i].n != 3 || d->marks[i] != d->marks[1] || slice_u64(d->groups[i], &group) != OK ||
            __builtin_mul_overflow(*out, 1000, out) || __builtin_add_overflow(*out, group, out)) {
            return false;
        }
    }
    return true;
}

/* The number times the unit. A fraction of a byte or a message is none. */
static bool scaled_value(struct digits d, uint64_t unit, uint64_t *out)
{
    uint64_t whole, part, scale = 1;
    struct slice fraction = slice_sub(fraction_take(&d), 0, FRACTION_DIGITS_MAX);
    if (!whole_value(&d, &whole) || slice_u64(fraction, &part) != OK || (unit == 1 && part != 0)) {
        return false;
    }
    for (size_t i = 0; i < fraction.n; i++) {
        scale *= 10;
    }
    return !__builtin_mul_overflow(whole, unit, out) &&
           !__builtin_add_overflow(*out, (part * unit + scale - 1) / scale, out);
}

/* unit: of a bare number; 0: it is not known. Returns what is wrong, or NULL. */
static const struct phrase *quota_parse(struct slice text, uint64_t unit, uint64_t *out)
{
    *out = 0;
    if (slice_iamong(text, "unlimited none ")) {
        return NULL;
    }
    struct digits d = digits_split(text);
    if (slice_istarts_with(d.unit, "E+")) {
        return PHRASE("import.rounded",
                      "was rounded by a spreadsheet: format the column as text, or write it with a unit, as 5 GB");
    }
    if (d.groups[0].n == 0 || (d.unit.n > 0 && import_unit(d.unit) == 0)) {
        return PHRASE("import.bad_size", "is not a number with a unit from B to TB; use 0 for no limit");
    }
    if (is_ambiguous(&d)) {
        return PHRASE("import.fraction", "may have a fraction or a thousands separator; write it without either");
    }
    if (d.unit.n > 0) {
        unit = import_unit(d.unit);
    }
    if (unit == 0 && import_find_any(text, "123456789") < text.n) {
        return PHRASE("import.no_unit",
                      "has no unit: write one after the number, in the column's name (quota_mb, quota_bytes) or as "
                      "--quota-unit");
    }
    if (!scaled_value(d, unit, out)) {
        return PHRASE("import.not_whole", "is not a whole number of its unit, or is too large");
    }
    return NULL;
}

enum err import_number(struct import_set *s, const struct import_row *r, enum property_id id, uint64_t unit,
                       struct property_value *out)
{
    const struct slice text = r->cells[FIELD_OF(id)];
    if (text.n == 0) {
        return OK;
    }
    const struct phrase *problem = quota_parse(text, unit, &out->number);
    if (user_properties[id].type == VALUE_NUMBER && import_unit(digits_split(text).unit) != 0) {
        problem = id == PROPERTY_MESSAGES ? PHRASE("import.bad_count", "is not a number of messages")
                                          : PHRASE("import.has_unit", "is not a size, and must not have a unit");
    }
    if (problem != NULL && id == PROPERTY_QUOTA) {
        return import_bad(s, r->line, CODED("import.quota value reason", "the quota %s %p"), import_shown(s, text),
                          NESTED(problem));
    }
    if (problem != NULL) {
        return import_bad(s, r->line, CODED("import.number property value reason", "the %s %s %p"),
                          user_properties[id].words, import_shown(s, text), NESTED(problem));
    }
    out->n = 1;
    return OK;
}

enum err import_quotas(struct import_set *s, const struct import_row *r, struct import_entry *out)
{
    uint64_t unit = r->quota_unit != 0 ? r->quota_unit : s->options.quota_unit;
    TRY(import_number(s, r, PROPERTY_QUOTA, unit, &out->values[PROPERTY_QUOTA]));
    return import_number(s, r, PROPERTY_MESSAGES, 1, &out->values[PROPERTY_MESSAGES]);
}
