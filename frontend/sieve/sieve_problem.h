/* Error texts for the author of a script. They may quote any bytes. */
#pragma once

#include <stdarg.h>

#include "frontend/sieve/sieve.h"

/* Makes one line of UTF-8 in place: control characters become spaces, and invalid bytes question marks. */
void sieve_line_clean(uint8_t *text, size_t bytes);
/* Both return ERR_INVAL. */
MUST_CHECK __attribute__((format(printf, 4, 5))) enum err
sieve_problem_set(struct sieve_problem *problem, uint32_t line, uint32_t column, const char *format, ...);
MUST_CHECK __attribute__((format(printf, 4, 0))) enum err sieve_problem_vset(struct sieve_problem *problem,
                                                                             uint32_t line, uint32_t column,
                                                                             const char *format, va_list arguments);
