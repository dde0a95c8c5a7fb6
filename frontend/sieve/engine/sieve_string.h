/* What "${" means in a string: encoded characters (RFC 5228, 2.4.2.4) and variables (RFC 5229, 3). */
#pragma once

#include "proto/base/arena.h"

/* The result is the text itself or lies in the arena. ERR_INVAL: a number is no Unicode character. ERR_NOMEM. */
MUST_CHECK enum err sieve_string_decode(struct slice text, struct arena *arena, struct slice *out);

struct sieve_variable_name {
    struct slice prefix; /* the namespace without its last dot; mostly empty */
    struct slice name;
    bool is_number;
};

/* False: the text is no name of a variable. */
bool sieve_variable_name_parse(struct slice text, struct sieve_variable_name *out);
/* Takes the text before the next variable, and that variable, from *io_rest. False: there is no further one. */
bool sieve_string_next_variable(struct slice *io_rest, struct slice *out_before, struct sieve_variable_name *out);
