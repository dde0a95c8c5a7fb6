/* Sequence sets and flag lists: the part of the grammar's primitives that makes arrays in the arena. */
#include "frontend/imap_syntax/imap_parse.h"
#include "proto/mail/flags.h"

/* seq-number = nz-number / "*" */
static bool parse_seq_number(struct imap_cursor *c, struct imap_set *set, uint32_t *out)
{
    if (imap_take(c, '*')) {
        set->star = true;
        *out = 0;
        return true;
    }
    if (!imap_is_digit(imap_peek(c))) {
        return imap_parse_fail(c, "Invalid sequence set");
    }
    return imap_parse_nz_number(c, out);
}

/* seq-range = seq-number ":" seq-number, in either order */
static bool parse_range(struct imap_cursor *c, struct imap_set *set, struct imap_range *out)
{
    if (!parse_seq_number(c, set, &out->first)) {
        return false;
    }
    out->last = out->first;
    if (imap_take(c, ':') && !parse_seq_number(c, set, &out->last)) {
        return false;
    }
    if (out->last != 0 && (out->first > out->last || out->first == 0)) {
        uint32_t first = out->first;
        out->first = out->last;
        out->last = first;
    }
    return true;
}

static bool parse_ranges(struct imap_cursor *c, struct imap_set *out)
{
    if (imap_take(c, '$')) {
        *out = (struct imap_set){.saved = true};
        return true;
    }
    /* One pass to count, so that the array is made once: a range has at least one byte and a comma. */
    size_t max = 1;
    for (const uint8_t *p = c->p; p < c->end; p++) {
        if (*p == ',') {
            max++;
        }
    }
    struct imap_set set = {.ranges = arena_calloc(c->arena, max, sizeof(struct imap_range)), .n = 0, .star = false};
    if (set.ranges == NULL) {
        return imap_parse_nomem(c);
    }
    do {
        if (!parse_range(c, &set, &set.ranges[set.n])) {
            return false;
        }
        set.n++;
    } while (imap_take(c, ',') && c->p < c->end);
    *out = set;
    return true;
}

bool imap_parse_set(struct imap_cursor *c, struct imap_set *out)
{
    struct slice rest;
    return imap_value_enter(c, &rest) && parse_ranges(c, out) && imap_value_leave(c, rest);
}

static const struct {
    const char *name;
    uint64_t bit;
} system_flags[] = {
    {"Answered", FLAG_ANSWERED}, {"Flagged", FLAG_FLAGGED}, {"Deleted", FLAG_DELETED},
    {"Seen", FLAG_SEEN},         {"Draft", FLAG_DRAFT},
};

static bool parse_system_flag(struct imap_cursor *c, struct imap_flags *out)
{
    struct slice name;
    if (!imap_parse_atom(c, &name)) {
        return false;
    }
    for (size_t i = 0; i < sizeof(system_flags) / sizeof(system_flags[0]); i++) {
        if (slice_ieq_str(name, system_flags[i].name)) {
            out->system |= system_flags[i].bit;
            return true;
        }
    }
    if (slice_ieq_str(name, "Recent")) {
        return imap_parse_fail(c, "\\Recent cannot be changed");
    }
    return imap_parse_fail(c, "Unknown system flag");
}

bool imap_flags_have(const struct imap_flags *f, struct slice name)
{
    for (size_t i = 0; i < f->n_keywords; i++) {
        if (slice_ieq_str(name, f->keywords[i])) {
            return true;
        }
    }
    return false;
}

static bool parse_flag(struct imap_cursor *c, struct imap_flags *out)
{
    if (imap_take(c, '\\')) {
        return parse_system_flag(c, out);
    }
    struct slice name;
    if (!imap_parse_atom(c, &name)) {
        return false;
    }
    if (imap_flags_have(out, name)) {
        return true;
    }
    if (out->n_keywords == IMAP_KEYWORDS_MAX) {
        return imap_parse_over_limit(c, "Too many keywords");
    }
    char *keyword = arena_slice_str(c->arena, name);
    out->keywords = imap_parse_grow(c, out->keywords, out->n_keywords, sizeof(char *));
    if (keyword == NULL || out->keywords == NULL) {
        return imap_parse_nomem(c);
    }
    out->keywords[out->n_keywords++] = keyword;
    return true;
}

/* A flag may be quoted. It may not be a literal, because APPEND takes the next literal for its message. */
static bool parse_flag_argument(struct imap_cursor *c, struct imap_flags *out)
{
    struct slice rest;
    if (imap_peek(c) != '"') {
        return parse_flag(c, out);
    }
    return imap_value_enter(c, &rest) && parse_flag(c, out) && imap_value_leave(c, rest);
}

static bool parse_further_flags(struct imap_cursor *c, struct imap_flags *out)
{
    while (imap_take_sp(c)) {
        if (!parse_flag_argument(c, out)) {
            return false;
        }
    }
    return true;
}

/* flag-list = "(" [flag *(SP flag)] ")" */
bool imap_parse_flag_list(struct imap_cursor *c, struct imap_flags *out)
{
    *out = (struct imap_flags){.system = 0};
    return imap_parse_open(c) && parse_further_flags(c, out) && imap_parse_close(c);
}

bool imap_parse_flags(struct imap_cursor *c, struct imap_flags *out)
{
    if (imap_peek(c) == '(') {
        return imap_parse_flag_list(c, out);
    }
    *out = (struct imap_flags){.system = 0};
    return parse_flag_argument(c, out) && parse_further_flags(c, out);
}
