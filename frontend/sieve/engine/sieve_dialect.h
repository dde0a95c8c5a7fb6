/* Sieve with further commands, for a program that drives the language from within a script. */
#pragma once

#include "frontend/sieve/engine/sieve_command.h"

struct sieve_dialect {
    const char *extension;                       /* the name of SIEVE_EXT_DIALECT for `require` */
    const struct sieve_command *const *commands; /* ends with NULL */
    /* The variables ${prefix.name}, which can only be read. May be NULL. */
    const char *prefix;
    struct slice (*variable)(struct sieve_call *call, struct slice name);
    void *user;
};

/* As sieve_compile and sieve_run. The dialect may be NULL. A command may call them. */
MUST_CHECK enum err sieve_dialect_compile(const struct sieve_dialect *dialect, struct slice script,
                                          struct buf *out_program, struct sieve_problem *out_problem);
MUST_CHECK enum err sieve_dialect_run(const struct sieve_dialect *dialect, const struct sieve_job *job,
                                      struct arena *arena, struct sieve_result *out);

/* For the dialect's commands, in a run. */
void *sieve_dialect_user(const struct sieve_call *call);
/* What the run would give if it ended now. */
MUST_CHECK enum err sieve_dialect_result(struct sieve_call *call, struct sieve_result *out);
/* Forgets actions, duplicate records, edits of the header and all of sieve_state, and looks at the job's message anew,
 * which the caller may have changed. Variables and flags stay. The job's facts may be changed at any time. */
void sieve_dialect_restart(struct sieve_call *call);
