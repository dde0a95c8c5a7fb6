/* Compiles what a client has sent. A large script takes long, so the other connections of the loop go on meanwhile. */
#pragma once

#include "frontend/sieve/sieve.h"

/* As sieve_compile. ERR_OVERLOAD: the script is large, and the process is busy with other large ones. */
MUST_CHECK enum err script_compile(struct slice text, struct buf *out_program, struct sieve_problem *out_problem);
