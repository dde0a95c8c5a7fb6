/* string [MATCH-TYPE] [COMPARATOR] <source> <keys> (RFC 5229, 5) */
#include "frontend/sieve/engine/sieve_command.h"

static enum err string_test(struct sieve_call *call, bool *out_result)
{
    const struct sieve_argument *source = &call->positions[0];
    TRY(sieve_compare_begin(call, &call->positions[1]));
    for (uint32_t i = 0; i < source->n_strings; i++) {
        if (source->strings[i].n > 0 || !sieve_compare_is_counting(call)) {
            TRY(sieve_compare_value(call, source->strings[i]));
        }
    }
    return sieve_compare_end(call, out_result);
}

SIEVE_COMMAND(string) = {
    .name = "string",
    .extension = SIEVE_EXT_VARIABLES,
    .tags = {sieve_tags_match},
    .positions = {{"source", SIEVE_STRINGS}, {"keys", SIEVE_KEYS}},
    .test = string_test,
};
