#include "frontend/verify/dkim/arc_sets.h"

#include "frontend/verify/dkim/dkim_tags.h"
#include "proto/base/minmax.h"
#include "proto/message/lex.h"

/* ARC_FIELDS for any other field. */
static size_t kind_of(const struct dkim_header_field *f)
{
    static const char *const names[ARC_FIELDS] = {[ARC_RESULTS] = "ARC-Authentication-Results",
                                                  [ARC_SIGNATURE] = "ARC-Message-Signature",
                                                  [ARC_SEAL] = "ARC-Seal"};
    size_t kind = 0;
    while (kind < ARC_FIELDS && !slice_ieq_str(f->name, names[kind])) {
        kind++;
    }
    return kind;
}

bool arc_sets_present(struct slice header)
{
    for (struct dkim_header_field f; dkim_header_next(&header, &f);) {
        if (kind_of(&f) < ARC_FIELDS) {
            return true;
        }
    }
    return false;
}

/* --- ARC-Authentication-Results --- */

static struct slice take_word(struct msg_lex *l)
{
    msg_lex_skip_cfws(l);
    return msg_lex_token(l);
}

static bool take_sign(struct msg_lex *l, uint8_t c)
{
    msg_lex_skip_cfws(l);
    if (l->p == l->end || *l->p != c) {
        return false;
    }
    l->p++;
    return true;
}

/* arc-info = [CFWS] "i" [CFWS] "=" [CFWS] position [CFWS] ";" authres-payload */
static struct slice results_position(struct slice value)
{
    struct msg_lex l = msg_lex_make(value);
    if (slice_eq_str(take_word(&l), "i") && take_sign(&l, '=')) {
        struct slice position = take_word(&l);
        if (take_sign(&l, ';')) {
            return position;
        }
    }
    return slice_str("");
}

/* Passes a word, a quoted string or a sign, and returns the word. */
static struct slice take_any(struct msg_lex *l)
{
    struct msg_text nowhere = {0};
    struct slice word = take_word(l);
    if (word.n == 0 && l->p < l->end && *l->p == '"') {
        msg_lex_quoted(l, &nowhere);
    } else if (word.n == 0 && l->p < l->end) {
        l->p++;
    }
    return word;
}

/* Passes the next semicolon that is in no comment and in no quoted string. False: there is none. */
static bool next_result(struct msg_lex *l)
{
    while (!take_sign(l, ';')) {
        if (l->p == l->end) {
            return false;
        }
        (void)take_any(l);
    }
    return true;
}

/* The value of header.from in the rest of a result, or nothing. */
static struct slice take_author(struct msg_lex *l)
{
    while (!take_sign(l, ';') && l->p < l->end) {
        if (slice_ieq_str(take_any(l), "header.from") && take_sign(l, '=')) {
            (void)take_sign(l, '"');
            struct slice word = take_word(l);
            return take_sign(l, '@') ? take_word(l) : word;
        }
    }
    return slice_str("");
}

bool arc_results_dmarc_passed(struct slice value, struct slice *out_author)
{
    struct msg_lex l = msg_lex_make(value);
    while (next_result(&l)) {
        if (slice_ieq_str(take_word(&l), "dmarc") && take_sign(&l, '=')) {
            bool passed = slice_ieq_str(take_word(&l), "pass");
            *out_author = take_author(&l);
            return passed;
        }
    }
    return false;
}

/* --- sets --- */

static struct slice tag_of(const struct dkim_header_field *f, const char *name)
{
    struct dkim_tags tags;
    (void)dkim_tags_parse(f->value, &tags); /* a bad list fails when the signature is read */
    return dkim_tags_get(&tags, name, "");
}

/* 0: it has none. */
static uint32_t instance_of(const struct dkim_header_field *f, size_t kind)
{
    uint64_t i = 0;
    struct slice position = kind == ARC_RESULTS ? results_position(f->value) : tag_of(f, "i");
    if (slice_u64(position, &i) != OK) {
        return 0;
    }
    return (uint32_t)u64_min(i, UINT32_MAX);
}

static void place_field(const struct dkim_header_field *f, size_t kind, struct arc_sets *sets)
{
    uint32_t i = instance_of(f, kind);
    sets->highest = u32_max(sets->highest, i);
    if (i == 0 || i > ARC_SETS_MAX) {
        sets->fault = "bad instance";
    } else if (sets->fields[i - 1][kind].whole.n > 0) {
        sets->fault = "a set has a field twice";
    } else {
        sets->fields[i - 1][kind] = *f;
    }
}

static void check_set(uint32_t i, struct arc_sets *sets)
{
    const struct dkim_header_field *set = sets->fields[i - 1];
    struct slice cv = tag_of(&set[ARC_SEAL], "cv");
    if (set[ARC_SEAL].whole.n > 0) {
        sets->ended = slice_ieq_str(cv, "fail");
    }
    if (set[ARC_RESULTS].whole.n == 0 || set[ARC_SIGNATURE].whole.n == 0 || set[ARC_SEAL].whole.n == 0) {
        sets->fault = "a set lacks a field";
    } else if (sets->ended) {
        sets->fault = "chain has failed before";
    } else if (!slice_ieq_str(cv, i == 1 ? "none" : "pass")) {
        sets->fault = "a seal has the wrong status";
    }
}

void arc_sets_collect(struct slice header, struct arc_sets *sets)
{
    for (struct dkim_header_field f; dkim_header_next(&header, &f);) {
        size_t kind = kind_of(&f);
        if (kind < ARC_FIELDS) {
            place_field(&f, kind, sets);
        }
    }
    for (uint32_t i = 1; i <= sets->highest && i <= ARC_SETS_MAX; i++) {
        check_set(i, sets);
    }
}
