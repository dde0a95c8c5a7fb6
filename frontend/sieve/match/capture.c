/* Finds match variables in the way of Pike: each path through a key carries the positions that it has saved. The paths
 * are kept in the order of preference, and of two that meet the preferred one goes on. */
#include "frontend/sieve/match/nfa.h"

#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define SLOTS_MAX (2 * SIEVE_CAPTURES_MAX)
#define WAYS_BYTES_MAX ((NFA_KEY_SIZE_MAX + 1) * sizeof(struct way))
#define STEPS_OF_POSITION 60
#define VISITS_OF_COPY 4
#define NO_SLOT UINT32_MAX

/* Lists hold only as many slots as the key has. */
struct way {
    uint32_t at;
    uint32_t slots[SLOTS_MAX];
};

/* What is left to do: go on at an instruction, or give a slot its old position back. */
struct frame {
    uint32_t slot;
    uint32_t value;
};

struct finder {
    const struct nfa *nfa;
    const struct nfa_key *key;
    size_t way_bytes;
    struct buf ways;
    struct buf next_ways;
    uint32_t *reached_at; /* by instruction of the key: one more than the last position where it was reached */
    struct frame *stack;
    uint32_t stack_depth;
    uint32_t position;
    uint32_t before;
    struct nfa_char behind;
    uint64_t visits;
    bool found;
    struct way best;
};

static void finder_fini(struct finder *f)
{
    buf_fini(&f->ways);
    buf_fini(&f->next_ways);
    mem_free(f->reached_at);
    mem_free(f->stack);
}

static void finder_go_on(struct finder *f, uint32_t at)
{
    f->stack[f->stack_depth++] = (struct frame){.slot = NO_SLOT, .value = at};
}

static void finder_save(struct finder *f, struct way *way, uint32_t slot)
{
    if (slot < 2 * f->key->n_captures) {
        f->stack[f->stack_depth++] = (struct frame){.slot = slot, .value = way->slots[slot]};
        way->slots[slot] = f->position;
    }
}

static enum err finder_visit(struct finder *f, struct way *way, uint32_t at)
{
    const struct nfa_inst *inst = &nfa_code(f->nfa)[at];
    switch (inst->op) {
    case NFA_CHAR:
    case NFA_CLASS:
    case NFA_NOT_CLASS:
    case NFA_SET:
    case NFA_NOT_SET:
        if (nfa_takes(f->nfa, inst, &f->behind, &f->visits)) {
            way->at = at + 1;
            f->visits += VISITS_OF_COPY;
            return buf_append(&f->next_ways, way, f->way_bytes);
        }
        break;
    case NFA_SPLIT:
        finder_go_on(f, inst->y);
        finder_go_on(f, inst->x);
        break;
    case NFA_JUMP:
        finder_go_on(f, inst->x);
        break;
    case NFA_SAVE:
        finder_save(f, way, inst->x);
        finder_go_on(f, at + 1);
        break;
    case NFA_ASSERT:
        if (nfa_is_at((enum nfa_place)inst->x, f->before, f->behind.classes)) {
            finder_go_on(f, at + 1);
        }
        break;
    case NFA_SURE:
        finder_go_on(f, at + 1);
        break;
    case NFA_MATCH:
        /* Ways that began later than the best match are dropped, so this one begins earlier or is longer. */
        f->found = true;
        f->best = *way;
        f->best.slots[1] = f->position;
        break;
    }
    return OK;
}

static enum err finder_follow(struct finder *f, struct way *way)
{
    if (f->found && way->slots[0] > f->best.slots[0]) {
        return OK;
    }
    finder_go_on(f, way->at);
    while (f->stack_depth > 0) {
        struct frame frame = f->stack[--f->stack_depth];
        f->visits++;
        if (frame.slot != NO_SLOT) {
            way->slots[frame.slot] = frame.value;
        } else if (f->reached_at[frame.value - f->key->start] != f->position + 1) {
            f->reached_at[frame.value - f->key->start] = f->position + 1;
            TRY(finder_visit(f, way, frame.value));
        }
    }
    return OK;
}

/* Takes all ways, and a new one, over the character behind the position. */
static enum err finder_advance(struct finder *f)
{
    struct way way = {0};
    for (size_t at = 0; at < f->ways.len; at += f->way_bytes) {
        memcpy(&way, f->ways.base + at, f->way_bytes);
        TRY(finder_follow(f, &way));
    }
    way = (struct way){.at = f->key->start, .slots = {f->position}};
    TRY(finder_follow(f, &way));
    struct buf used = f->ways;
    f->ways = f->next_ways;
    f->next_ways = used;
    buf_reset(&f->next_ways);
    return OK;
}

static enum err finder_search(struct finder *f, struct slice text, struct sieve_budget *budget)
{
    size_t at = 0;
    f->behind = nfa_edge;
    do {
        f->position = (uint32_t)at;
        f->before = f->behind.classes;
        f->behind = nfa_edge;
        if (at < text.n) {
            f->behind = nfa_char_of(f->nfa, nfa_read(f->nfa, text, &at));
        }
        f->visits = 0;
        TRY(finder_advance(f));
        TRY(sieve_budget_spend(budget, STEPS_OF_POSITION + f->visits * NFA_STEPS_OF_VISIT));
    } while (f->position < text.n && (!f->found || f->ways.len > 0));
    return OK;
}

static enum err capture_with_key(const struct nfa *nfa, const struct nfa_key *key, struct slice text,
                                 struct sieve_budget *budget, struct sieve_captures *out)
{
    SCOPED(finder_fini) struct finder f = {.nfa = nfa, .key = key};
    f.way_bytes = (1 + 2 * (size_t)key->n_captures) * sizeof(uint32_t);
    buf_init(&f.ways, WAYS_BYTES_MAX);
    buf_init(&f.next_ways, WAYS_BYTES_MAX);
    TRY(sieve_budget_spend(budget, STEPS_OF_POSITION + (uint64_t)key->size * NFA_STEPS_OF_VISIT));
    f.reached_at = mem_calloc(key->size, sizeof(*f.reached_at));
    /* A visit takes one frame off the stack, and leaves two at most. */
    f.stack = mem_calloc(key->size + 1, sizeof(*f.stack));
    if (f.reached_at == NULL || f.stack == NULL) {
        return ERR_NOMEM;
    }
    TRY(finder_search(&f, text, budget));
    for (size_t i = 0; f.found && i < key->n_captures; i++) {
        out->at[out->n++] = slice_sub(text, f.best.slots[2 * i], f.best.slots[2 * i + 1]);
    }
    return OK;
}

enum err nfa_capture(const struct nfa *nfa, struct slice text, struct sieve_budget *budget, struct sieve_captures *out)
{
    out->n = 0;
    for (uint32_t i = 0; i < nfa_n_keys(nfa) && out->n == 0; i++) {
        TRY(capture_with_key(nfa, &nfa_keys(nfa)[i], text, budget, out));
    }
    return OK;
}
