#include "frontend/sieve/match/walk.h"

#include "proto/base/mem.h"

#define STEPS_OF_ROUND 30

enum err nfa_walk_init(struct nfa_walk *w, const struct nfa *nfa)
{
    size_t size = nfa_size(nfa);
    w->nfa = nfa;
    w->waiting = mem_calloc(4 * size, sizeof(uint32_t));
    TRY_ALLOC(w->waiting);
    w->reached_in = w->waiting + size;
    w->waits_in = w->reached_in + size;
    w->stack = w->waits_in + size;
    return OK;
}

void nfa_walk_fini(struct nfa_walk *w)
{
    mem_free(w->waiting);
}

void nfa_walk_begin(struct nfa_walk *w)
{
    w->n_waiting = 0;
    w->before = NFA_EDGE;
}

static void walk_reach(struct nfa_walk *w, uint32_t at)
{
    if (w->reached_in[at] != w->round) {
        w->reached_in[at] = w->round;
        w->stack[w->depth++] = at;
    }
}

static void walk_visit(struct nfa_walk *w, uint32_t at, const struct nfa_char *c, uint64_t *io_visits)
{
    const struct nfa_inst *inst = &nfa_code(w->nfa)[at];
    switch (inst->op) {
    case NFA_CHAR:
    case NFA_CLASS:
    case NFA_NOT_CLASS:
    case NFA_SET:
    case NFA_NOT_SET:
        if (nfa_takes(w->nfa, inst, c, io_visits)) {
            w->waiting[w->n_waiting++] = at + 1;
            w->waits_in[at + 1] = w->round;
        }
        break;
    case NFA_SPLIT:
        walk_reach(w, inst->x);
        walk_reach(w, inst->y);
        break;
    case NFA_JUMP:
        walk_reach(w, inst->x);
        break;
    case NFA_SAVE:
        walk_reach(w, at + 1);
        break;
    case NFA_ASSERT:
        if (nfa_is_at((enum nfa_place)inst->x, w->before, c->classes)) {
            walk_reach(w, at + 1);
        }
        break;
    case NFA_SURE:
    case NFA_MATCH:
        w->matched = true;
        break;
    }
}

uint64_t nfa_walk_step(struct nfa_walk *w, const struct nfa_char *c)
{
    w->round++;
    for (uint32_t i = 0; i < w->n_waiting; i++) {
        walk_reach(w, w->waiting[i]);
    }
    /* A match may begin anywhere. */
    for (uint32_t i = 0; i < nfa_n_keys(w->nfa); i++) {
        walk_reach(w, nfa_keys(w->nfa)[i].start);
    }
    w->n_waiting = 0;
    uint64_t visits = 0;
    while (w->depth > 0) {
        visits++;
        walk_visit(w, w->stack[--w->depth], c, &visits);
    }
    w->before = c->classes & NFA_WORD;
    return STEPS_OF_ROUND + visits * NFA_STEPS_OF_VISIT;
}

bool nfa_walk_waits_at(const struct nfa_walk *w, const uint32_t *list, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (w->waits_in[list[i]] != w->round) {
            return false;
        }
    }
    return n == w->n_waiting;
}
