/* global <names> (RFC 6609, 3.4.1) */
#include "frontend/sieve/engine/sieve_compiler.h"
#include "frontend/sieve/engine/sieve_variables.h"

static enum err global_check(struct sieve_call *call)
{
    const struct sieve_argument *names = &call->positions[0];
    TRY(sieve_bind_variable_names(call, names));
    for (uint32_t i = 0; i < names->n_strings; i++) {
        if (slice_find(names->strings[i], '.') < names->strings[i].n) {
            return sieve_fail_at(call, names, i, "the names after \"global\" must not have a namespace");
        }
    }
    return OK;
}

static enum err global_run(struct sieve_call *call)
{
    for (uint32_t i = 0; i < call->positions[0].n_strings; i++) {
        TRY(sieve_variable_make_global(call, call->positions[0].strings[i]));
    }
    return OK;
}

SIEVE_COMMAND(global) = {
    .name = "global",
    .extension = SIEVE_EXT_INCLUDE,
    .positions = {{"names", SIEVE_STRINGS}},
    .check = global_check,
    .run = global_run,
};
