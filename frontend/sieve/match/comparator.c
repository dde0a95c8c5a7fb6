/* The names of comparators and relations, what goes together, and the folding of case. */
#include "frontend/sieve/match/method.h"

#include "frontend/sieve/match/regex.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define STEPS_OF_FOLDED_OCTET 2
#define STEPS_OF_UNICODE_OCTET 15

static const char *const comparator_names[SIEVE_COMPARATORS] = {
    [SIEVE_ASCII_CASEMAP] = "i;ascii-casemap",
    [SIEVE_OCTET] = "i;octet",
    [SIEVE_ASCII_NUMERIC] = "i;ascii-numeric",
    [SIEVE_UNICODE_CASEMAP] = "i;unicode-casemap",
};

static const char *const relation_names[SIEVE_RELATIONS] = {
    [SIEVE_EQ] = "eq", [SIEVE_NE] = "ne", [SIEVE_LT] = "lt", [SIEVE_LE] = "le", [SIEVE_GT] = "gt", [SIEVE_GE] = "ge",
};

enum err sieve_comparator_find(struct slice name, enum sieve_comparator *out)
{
    for (unsigned i = 0; i < SIEVE_COMPARATORS; i++) {
        if (slice_ieq_str(name, comparator_names[i])) {
            *out = (enum sieve_comparator)i;
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err sieve_relation_find(struct slice name, enum sieve_relation *out)
{
    for (unsigned i = 0; i < SIEVE_RELATIONS; i++) {
        if (slice_ieq_str(name, relation_names[i])) {
            *out = (enum sieve_relation)i;
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

enum err sieve_match_check(struct sieve_match how, const char **out_why)
{
    if ((unsigned)how.type >= SIEVE_MATCH_TYPES || (unsigned)how.comparator >= SIEVE_COMPARATORS ||
        (unsigned)how.relation >= SIEVE_RELATIONS) {
        *out_why = "the match type or the comparator is unknown";
        return ERR_INVAL;
    }
    bool in_parts =
        how.type == SIEVE_MATCH_CONTAINS || how.type == SIEVE_MATCH_MATCHES || how.type == SIEVE_MATCH_REGEX;
    if (in_parts && how.comparator == SIEVE_ASCII_NUMERIC) {
        *out_why = "the comparator i;ascii-numeric works only with :is, :value and :count";
        return ERR_INVAL;
    }
    return OK;
}

enum err sieve_match_check_key(struct sieve_match how, struct slice key, const char **out_why)
{
    TRY(sieve_match_check(how, out_why));
    if (how.type != SIEVE_MATCH_REGEX) {
        return OK;
    }
    SCOPED(nfa_fini) struct nfa nfa = nfa_make(how.comparator);
    SCOPED_ARENA(arena, REGEX_TREE_BYTES_MAX);
    struct regex_tree tree;
    return regex_parse(key, &nfa, &arena, &tree, out_why);
}

static enum err fold_ascii_case(struct slice text, struct buf *scratch)
{
    if (utf8_is_ascii(text)) {
        return msg_casemap(text, scratch); /* which takes eight octets at once */
    }
    uint8_t *to;
    TRY(buf_reserve(scratch, text.n, &to));
    for (size_t i = 0; i < text.n; i++) {
        to[i] = ascii_upper(text.p[i]);
    }
    buf_commit(scratch, text.n);
    return OK;
}

static enum err fold_unicode_case(struct sieve_budget *budget, struct slice text, struct buf *scratch)
{
    uint64_t high = 0;
    for (size_t i = 0; i < text.n; i++) {
        high += text.p[i] >> 7;
    }
    TRY(sieve_budget_spend(budget, high * STEPS_OF_UNICODE_OCTET));
    TRY(msg_casemap(text, scratch));
    return sieve_budget_spend(budget, scratch->len * STEPS_OF_FOLDED_OCTET);
}

enum err match_fold(const struct match_task *t, struct slice text, struct buf *scratch, struct slice *out)
{
    if (text.n == 0 || t->how.comparator == SIEVE_OCTET || t->how.comparator == SIEVE_ASCII_NUMERIC) {
        *out = text;
        return OK;
    }
    buf_reset(scratch);
    if (t->how.comparator == SIEVE_UNICODE_CASEMAP) {
        TRY(fold_unicode_case(t->budget, text, scratch));
    } else {
        TRY(sieve_budget_spend(t->budget, text.n));
        TRY(fold_ascii_case(text, scratch));
    }
    *out = buf_slice(scratch);
    return OK;
}
