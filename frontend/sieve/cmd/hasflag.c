/* hasflag [MATCH-TYPE] [COMPARATOR] [<variables>] <flags> (RFC 5232, 4) */
#include "frontend/sieve/engine/sieve_compiler.h"
#include "frontend/sieve/engine/sieve_flags.h"
#include "proto/base/scope.h"

static enum err hasflag_check(struct sieve_call *call)
{
    if (!call->positions[0].given) {
        return OK;
    }
    return sieve_bind_variable_names(call, &call->positions[0]);
}

/* A key with spaces is several keys, unless it is a regular expression. */
static enum err hasflag_begin(struct sieve_call *call, const struct sieve_argument *keys)
{
    if (sieve_has_tag(call, "regex")) {
        return sieve_compare_begin(call, keys);
    }
    SCOPED_BUF(words, SIEVE_ARENA_BYTES);
    for (uint32_t i = 0; i < keys->n_strings; i++) {
        struct slice rest = keys->strings[i];
        struct slice word = rest;
        TRY(sieve_charge(call, 4 * rest.n));
        if (rest.n == 0) {
            TRY(buf_append(&words, &word, sizeof(word)));
        }
        while (sieve_flags_next(&rest, &word)) {
            TRY(buf_append(&words, &word, sizeof(word)));
        }
    }
    struct sieve_argument split = {.strings = arena_dup(call->scratch, words.base, words.len),
                                   .n_strings = (uint32_t)(words.len / sizeof(struct slice))};
    TRY_ALLOC(split.strings);
    return sieve_compare_begin(call, &split);
}

static enum err hasflag_compare(struct sieve_call *call, struct slice flags)
{
    SCOPED_BUF(list, SIEVE_VARIABLE_BYTES_MAX);
    TRY(sieve_flags_add(call, &list, flags));
    struct slice rest = buf_slice(&list);
    struct slice flag;
    while (sieve_flags_next(&rest, &flag)) {
        TRY(sieve_compare_value(call, flag));
    }
    return OK;
}

static enum err hasflag_test(struct sieve_call *call, bool *out_result)
{
    const struct sieve_argument *variables = &call->positions[0];
    TRY(hasflag_begin(call, &call->positions[1]));
    if (!variables->given) {
        TRY(hasflag_compare(call, buf_slice(&sieve_machine_of(call)->flags)));
    }
    for (uint32_t i = 0; i < variables->n_strings; i++) {
        TRY(hasflag_compare(call, sieve_variable_get(call, variables->strings[i])));
    }
    return sieve_compare_end(call, out_result);
}

SIEVE_COMMAND(hasflag) = {
    .name = "hasflag",
    .extension = SIEVE_EXT_IMAP4FLAGS,
    .tags = {sieve_tags_match},
    .positions = {{"variables", SIEVE_STRINGS, .optional = true}, {"flags", SIEVE_KEYS}},
    .check = hasflag_check,
    .test = hasflag_test,
};
