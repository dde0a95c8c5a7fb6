/* The keys of :matches (RFC 5228, 2.7.1). Each wildcard is a match variable, and takes as little as it can (RFC 5229,
 * 3.2). */
#pragma once

#include "frontend/sieve/match/nfa.h"

/* Adds a key to the automaton. ERR_LIMIT: it is too large. */
MUST_CHECK enum err wildcards_compile(struct slice key, struct nfa *nfa);
