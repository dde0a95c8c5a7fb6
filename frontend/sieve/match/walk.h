/* Simulates the NFA of all keys at once, one character at a time. It tells only whether a key matches. */
#pragma once

#include "frontend/sieve/match/nfa.h"

struct nfa_walk {
    const struct nfa *nfa;
    /* All that the text so far has left: the instructions that wait, in no order, and the last character's classes. */
    uint32_t *waiting;
    uint32_t n_waiting;
    uint32_t before;
    bool matched;
    /* For each instruction, the last round in which it was reached, and in which it began to wait. */
    uint32_t round;
    uint32_t *reached_in;
    uint32_t *waits_in;
    uint32_t *stack;
    uint32_t depth;
};

/* The walk must be all zeros before. The automaton must not change from now on. */
MUST_CHECK enum err nfa_walk_init(struct nfa_walk *w, const struct nfa *nfa);
void nfa_walk_fini(struct nfa_walk *w);
void nfa_walk_begin(struct nfa_walk *w);
/* Finds the matches that end before the character, and then takes it. nfa_edge ends the text. Returns the steps. */
uint64_t nfa_walk_step(struct nfa_walk *w, const struct nfa_char *c);
/* Whether the last step has left just these different instructions waiting. */
bool nfa_walk_waits_at(const struct nfa_walk *w, const uint32_t *list, uint32_t n);
