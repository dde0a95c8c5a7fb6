/* Shared by the files of the compiler. */
#pragma once

#include "frontend/sieve/engine/sieve_dialect.h"
#include "frontend/sieve/syntax/syntax.h"

struct sieve_compiler {
    const struct sieve_dialect *dialect;
    struct sieve_problem *problem;
    struct buf *code;
    void (*pause)(void);
    /* Bits of extensions. */
    uint64_t required;
    uint64_t probed; /* named by an `ihave` so far */
    uint64_t needs;  /* those of the present call that are only probed */
    /* A wrong call is a problem only if it is reached: behind an `ihave` of something unknown, and in `if false`. */
    bool doubtful;
};

/* By its name in any case. NULL: there is none. */
const struct sieve_command *sieve_command_find(const struct sieve_dialect *dialect, struct slice name);
/* As sieve_extension_find, with the dialect's extension. */
enum sieve_extension sieve_dialect_extension(const struct sieve_dialect *dialect, struct slice name);

/* Fills the call's arguments from the words of the script, and checks them against its command. */
MUST_CHECK enum err sieve_bind(struct sieve_call *call, const struct sieve_word *words);
/* Fails at the argument unless the script may use the extension. `what` are words such as "the tag :copy". */
MUST_CHECK enum err sieve_bind_extension(const struct sieve_call *call, const struct sieve_argument *argument,
                                         enum sieve_extension extension, const char *what);
MUST_CHECK enum err sieve_bind_constants(const struct sieve_call *call, const struct sieve_argument *argument);
/* The argument's strings must name variables that can be set. */
MUST_CHECK enum err sieve_bind_variable_names(const struct sieve_call *call, const struct sieve_argument *argument);
/* Checks the tags of sieve_tags_match, and the constant keys. */
MUST_CHECK enum err sieve_compare_check(struct sieve_call *call);
