/* The variables of a run (RFC 5229), and the global ones of RFC 6609. */
#pragma once

#include "frontend/sieve/engine/sieve_command.h"

#define SIEVE_VARIABLE_NAME_BYTES_MAX 128
#define SIEVE_VARIABLES_MAX 1024 /* of a script, and as many global ones */
/* For the variables of a script and of all that it is including, and as much again for the global ones. */
#define SIEVE_SCOPE_BYTES_MAX (8 * 1024 * 1024)
#define SIEVE_GLOBAL_PREFIX "global"

struct sieve_variable;

/* All zeros but for the arena's limit at first. Freeing the arena frees it. */
struct sieve_scope {
    struct arena arena;
    struct sieve_variable **buckets;
    struct sieve_variable *matches; /* ${0}, ${1}, ... */
    uint32_t n_variables;
    uint32_t n_matches;
};

/* The result lies in the call's scratch arena. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err sieve_variables_expand(struct sieve_call *call, struct slice text, struct slice *out);
/* As sieve_variable_set, without modifiers. */
MUST_CHECK enum err sieve_variable_store(struct sieve_call *call, struct slice name, struct slice value);
/* From now on the name means the global variable in the running script. */
MUST_CHECK enum err sieve_variable_make_global(struct sieve_call *call, struct slice name);
MUST_CHECK enum err sieve_variables_capture(struct sieve_call *call, const struct sieve_captures *captures);
/* As much of the value as a variable holds. */
struct slice sieve_variable_cut(struct slice value);
