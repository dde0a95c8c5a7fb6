/* Bracket expressions (XBD 9.3.5). Ranges go by the characters' numbers, and each character is its own collating
 * element and equivalence class, as in the POSIX locale. */
#include "frontend/sieve/match/regex.h"

#define UNCLOSED "the regular expression has a [ without its ]"
#define BAD_RANGE "the regular expression has a bad range in [ ]; a literal - must come first or last"

struct bracket {
    struct slice key;
    size_t at;
    struct nfa *nfa;
    const char **why;
};

static const struct {
    const char *name;
    uint32_t classes;
} class_names[] = {
    {"alnum", NFA_ALPHA | NFA_DIGIT},
    {"alpha", NFA_ALPHA},
    {"blank", NFA_BLANK},
    {"cntrl", NFA_CNTRL},
    {"digit", NFA_DIGIT},
    {"graph", NFA_WORD | NFA_PUNCT},
    {"lower", NFA_LOWER},
    {"print", NFA_PRINT},
    {"punct", NFA_PUNCT},
    {"space", NFA_SPACE},
    {"upper", NFA_UPPER},
    {"xdigit", NFA_XDIGIT},
};

static enum err bracket_refuse(struct bracket *b, const char *why)
{
    *b->why = why;
    return ERR_INVAL;
}

static bool bracket_sees(const struct bracket *b, const char *text)
{
    return slice_eq_str(slice_sub(b->key, b->at, b->at + strlen(text)), text);
}

/* Reads "[:name:]" or its like, given its end. */
static enum err bracket_read_name(struct bracket *b, const char *end, struct slice *out)
{
    b->at += 2;
    size_t from = b->at;
    while (!bracket_sees(b, end)) {
        if (b->at == b->key.n) {
            return bracket_refuse(b, UNCLOSED);
        }
        b->at++;
    }
    *out = slice_sub(b->key, from, b->at);
    b->at += 2;
    return OK;
}

static enum err bracket_read_class(struct bracket *b, struct nfa_range *out)
{
    struct slice name;
    TRY(bracket_read_name(b, ":]", &name));
    for (size_t i = 0; i < sizeof(class_names) / sizeof(class_names[0]); i++) {
        if (slice_eq_str(name, class_names[i].name)) {
            *out = (struct nfa_range){.low = 1, .high = 0, .classes = class_names[i].classes};
            return OK;
        }
    }
    return bracket_refuse(b, "the regular expression has an unknown class in [: :]");
}

/* character = "[." one "." "]" / "[=" one "=" "]" / one */
static enum err bracket_read_character(struct bracket *b, uint32_t *out)
{
    if (b->at == b->key.n) {
        return bracket_refuse(b, UNCLOSED);
    }
    if (!bracket_sees(b, "[.") && !bracket_sees(b, "[=")) {
        *out = nfa_read(b->nfa, b->key, &b->at);
        return OK;
    }
    const char end[] = {(char)b->key.p[b->at + 1], ']', 0};
    struct slice name;
    TRY(bracket_read_name(b, end, &name));
    size_t used = 0;
    if (name.n > 0) {
        *out = nfa_read(b->nfa, name, &used);
    }
    if (name.n == 0 || used < name.n) {
        return bracket_refuse(b, "the regular expression must have exactly one character in [. .] or [= =]");
    }
    return OK;
}

static bool bracket_sees_range(const struct bracket *b)
{
    return bracket_sees(b, "-") && !bracket_sees(b, "-]");
}

/* term = "[:" name ":]" / character ["-" character] */
static enum err bracket_read_term(struct bracket *b, struct nfa_range *out)
{
    if (bracket_sees(b, "[:")) {
        return bracket_read_class(b, out);
    }
    struct nfa_range range = {0};
    TRY(bracket_read_character(b, &range.low));
    if (!bracket_sees_range(b)) {
        uint32_t upper = nfa_char_of(b->nfa, range.low).upper;
        *out = (struct nfa_range){.low = upper, .high = upper};
        return OK;
    }
    b->at++;
    if (bracket_sees(b, "[:")) {
        return bracket_refuse(b, BAD_RANGE);
    }
    TRY(bracket_read_character(b, &range.high));
    if (range.low > range.high) { /* [a-Z] is in order where case is ignored */
        range.low = nfa_char_of(b->nfa, range.low).upper;
    }
    if (range.low > range.high) {
        return bracket_refuse(b, BAD_RANGE);
    }
    *out = range;
    return OK;
}

/* bracket = ["^"] 1*term "]". The first term may be a "]". */
enum err regex_parse_bracket(struct slice key, size_t *io_at, struct nfa *nfa, struct nfa_inst *out,
                             const char **out_why)
{
    struct bracket b = {.key = key, .at = *io_at, .nfa = nfa, .why = out_why};
    struct nfa_inst inst = {.op = NFA_SET, .x = (uint32_t)(nfa->ranges.len / sizeof(struct nfa_range))};
    if (bracket_sees(&b, "^")) {
        inst.op = NFA_NOT_SET;
        b.at++;
    }
    do {
        struct nfa_range range;
        TRY(bracket_read_term(&b, &range));
        if (bracket_sees_range(&b)) {
            return bracket_refuse(&b, BAD_RANGE);
        }
        TRY(buf_append(&nfa->ranges, &range, sizeof(range)));
        inst.y++;
    } while (!bracket_sees(&b, "]"));
    *io_at = b.at + 1;
    *out = inst;
    return OK;
}
