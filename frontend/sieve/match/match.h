/* Compares values with keys: the comparators (RFC 4790, 5051) and the match types (RFC 5228, 2.7; RFC 5231; regex).
 * Knows nothing of scripts or messages. A test makes a matcher of its keys, and shows it one value after the other:
 *
 *     SCOPED(sieve_matcher_free) struct sieve_matcher *m = NULL;
 *     TRY(sieve_matcher_new(how, keys, n_keys, budget, &m, &why));
 *     while (!sieve_matcher_is_decided(m) && there is a value) {
 *         TRY(sieve_matcher_value(m, value));
 *     }
 *     TRY(sieve_matcher_result(m, &matched));
 *
 * Errors of all functions: ERR_LIMIT means that the budget is used up, and nothing else. ERR_NOMEM. After an error a
 * matcher can only be freed. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/slice.h"

/* --- the budget --- */

/* A step is about a nanosecond of work. */
struct sieve_budget {
    uint64_t steps;      /* that are left */
    void (*pause)(void); /* called after each million steps or so; may be NULL */
    uint64_t unpaused;   /* begins as 0 */
};

/* ERR_LIMIT: fewer steps were left, and now none are. */
MUST_CHECK enum err sieve_budget_spend(struct sieve_budget *budget, uint64_t steps);

/* --- how to compare --- */

/* Programs hold the numbers of these three enums. All zeros is the default of RFC 5228. */
enum sieve_comparator {
    SIEVE_ASCII_CASEMAP,
    SIEVE_OCTET,
    SIEVE_ASCII_NUMERIC,
    SIEVE_UNICODE_CASEMAP,
    SIEVE_COMPARATORS
};

enum sieve_match_type {
    SIEVE_MATCH_IS,
    SIEVE_MATCH_CONTAINS,
    SIEVE_MATCH_MATCHES,
    SIEVE_MATCH_REGEX,
    SIEVE_MATCH_VALUE,
    SIEVE_MATCH_COUNT,
    SIEVE_MATCH_TYPES
};

enum sieve_relation { SIEVE_EQ, SIEVE_NE, SIEVE_LT, SIEVE_LE, SIEVE_GT, SIEVE_GE, SIEVE_RELATIONS };

struct sieve_match {
    enum sieve_match_type type;
    enum sieve_comparator comparator;
    enum sieve_relation relation; /* of :value and :count */
};

/* By a name such as "i;octet" or "ge", in any case. ERR_NOTFOUND. */
MUST_CHECK enum err sieve_comparator_find(struct slice name, enum sieve_comparator *out);
MUST_CHECK enum err sieve_relation_find(struct slice name, enum sieve_relation *out);

/* Both give ERR_INVAL with a static text for the script's author, which quotes nothing of the script. The first one
 * refuses numbers that are in no enum, and a comparator that cannot do the match type. The second one also refuses a
 * key that is no regular expression. */
MUST_CHECK enum err sieve_match_check(struct sieve_match how, const char **out_why);
MUST_CHECK enum err sieve_match_check_key(struct sieve_match how, struct slice key, const char **out_why);

/* --- comparing --- */

struct sieve_matcher;

/* The keys are copied. ERR_INVAL: as of the two checks, or the keys are too large together. The budget must live as
 * long as the matcher, which has some megabytes of the heap at most, whatever the size of the values. */
MUST_CHECK enum err sieve_matcher_new(struct sieve_match how, const struct slice *keys, uint32_t n_keys,
                                      struct sieve_budget *budget, struct sieve_matcher **out, const char **out_why);
/* The same for values that are text for a reader: they and the keys are compared in the form of proto/message/canon.h.
 * That does not hold for :value, :count and i;ascii-numeric, nor if a key asks for what this form hides. */
MUST_CHECK enum err sieve_matcher_new_as_read(struct sieve_match how, const struct slice *keys, uint32_t n_keys,
                                              struct sieve_budget *budget, struct sieve_matcher **out,
                                              const char **out_why);
/* Takes the address of the pointer, as SCOPED gives it. The pointer may be NULL. */
void sieve_matcher_free(struct sieve_matcher **matcher);

/* Shows one whole value. With :count each value counts, also an empty one. */
MUST_CHECK enum err sieve_matcher_value(struct sieve_matcher *m, struct slice value);
/* Shows one value in any number of pieces, which may end within a character. It sets no match variables. */
void sieve_matcher_begin(struct sieve_matcher *m);
MUST_CHECK enum err sieve_matcher_feed(struct sieve_matcher *m, struct slice piece);
MUST_CHECK enum err sieve_matcher_end(struct sieve_matcher *m);

/* A value has matched, so the caller may stop, also within a value. What is shown from then on is ignored. */
bool sieve_matcher_is_decided(const struct sieve_matcher *m);
/* Whether the test is true, after the last value. */
MUST_CHECK enum err sieve_matcher_result(struct sieve_matcher *m, bool *out_matched);

/* --- match variables (RFC 5229, 3.2) --- */

#define SIEVE_CAPTURES_MAX 32

struct sieve_captures {
    uint32_t n; /* 0: the match type sets no variables, or nothing has matched: the old ones stay */
    struct slice at[SIEVE_CAPTURES_MAX]; /* ${0}, ${1}, ... */
};

/* Call it before the first value if the script has variables. Finding them costs steps. */
void sieve_matcher_want_captures(struct sieve_matcher *m);
/* Of the first key that has matched the first value that matched. They are parts of that value, in the caller's memory:
 * copy them before it goes. If it has only matched as it is read, they are parts of that form, in the matcher's. */
const struct sieve_captures *sieve_matcher_captures(const struct sieve_matcher *m);
