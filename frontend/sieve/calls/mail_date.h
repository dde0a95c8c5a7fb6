/* Shared by the tests date and currentdate (RFC 5260). The last two of their arguments are a date part and keys. */
#pragma once

#include "frontend/sieve/engine/sieve_command.h"
#include "proto/message/date.h"

/* For `check`: the date part and the call's :zone, as far as they are constant. */
MUST_CHECK enum err sieve_date_check(struct sieve_call *call, const struct sieve_argument *part);
/* Compares that part of the moment with the keys: in the call's :zone, with :originalzone in the moment's own, and else
 * in the local one. The moment is NULL if there is none, which only :count can match. */
MUST_CHECK enum err sieve_date_compare(struct sieve_call *call, const struct msg_moment *moment,
                                       const struct sieve_argument *part, const struct sieve_argument *keys,
                                       bool *out_result);
