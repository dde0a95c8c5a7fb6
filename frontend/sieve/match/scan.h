/* A lazy DFA: it caches the steps of an NFA walk. The set of active NFA instructions is a state, and a character leads
 * from one state to another; once that is known, it costs one table look-up. The memory is bounded: when it is full,
 * the cache is emptied. Short texts are walked without it. */
#pragma once

#include "frontend/sieve/match/walk.h"

struct scan_memory;

struct nfa_scan {
    struct nfa_walk walk; /* walk.matched is the result */
    struct sieve_budget *budget;
    uint64_t walked_steps;
    struct scan_memory *memory;
    uint16_t state; /* 0: none, so the walk itself knows where it is */
};

/* The scan must be all zeros before. */
MUST_CHECK enum err nfa_scan_init(struct nfa_scan *s, const struct nfa *nfa, struct sieve_budget *budget);
void nfa_scan_fini(struct nfa_scan *s);
void nfa_scan_begin(struct nfa_scan *s);
/* The piece has whole characters. */
MUST_CHECK enum err nfa_scan_feed(struct nfa_scan *s, struct slice piece);
MUST_CHECK enum err nfa_scan_end(struct nfa_scan *s);
