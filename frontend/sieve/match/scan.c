#include "frontend/sieve/match/scan.h"

#include "proto/base/mem.h"

#define STEPS_WITHOUT_MEMORY 20000
#define STATES_MAX 4096
#define LISTS_BYTES_MAX (4 * 1024 * 1024) /* holds the longest list */
#define CHAINS 1024
#define WIDE_MOVES 4096
#define STEPS_OF_LOOKUP 3
#define STEPS_OF_WIDE_LOOKUP 25
#define STEPS_OF_STATE 200
/* Many states do not fit the processor's cache: a lookup costs one step more for each so many of them. */
#define STATES_FOR_A_STEP 512

struct scan_state {
    uint16_t next[256]; /* by octet, if that is a whole character; 0: unknown */
    uint32_t list_at;
    uint32_t n_waiting;
    uint32_t before;
    uint32_t hash;
    uint16_t chain; /* the next state with the same hash % CHAINS */
};

/* For characters of several octets. A new move takes the place of an old one. */
struct scan_move {
    uint32_t code;
    uint16_t from;
    uint16_t to;
};

struct scan_memory {
    struct buf states; /* their numbers begin with 1 */
    struct buf lists;  /* of the instructions that wait */
    uint16_t chains[CHAINS];
    struct scan_move wide[WIDE_MOVES];
};

enum err nfa_scan_init(struct nfa_scan *s, const struct nfa *nfa, struct sieve_budget *budget)
{
    s->budget = budget;
    return nfa_walk_init(&s->walk, nfa);
}

void nfa_scan_fini(struct nfa_scan *s)
{
    if (s->memory != NULL) {
        buf_fini(&s->memory->states);
        buf_fini(&s->memory->lists);
        mem_free(s->memory);
    }
    nfa_walk_fini(&s->walk);
}

void nfa_scan_begin(struct nfa_scan *s)
{
    s->state = 0;
    nfa_walk_begin(&s->walk);
}

static struct scan_state *scan_state_at(const struct scan_memory *m, uint16_t number)
{
    return (struct scan_state *)(void *)m->states.base + (number - 1);
}

static uint16_t scan_n_states(const struct scan_memory *m)
{
    return (uint16_t)(m->states.len / sizeof(struct scan_state));
}

static const uint32_t *scan_list_of(const struct scan_memory *m, const struct scan_state *state)
{
    return (const void *)slice_sub(buf_slice(&m->lists), state->list_at, m->lists.len).p;
}

static struct scan_move *scan_wide_move(struct scan_memory *m, uint16_t from, uint32_t code)
{
    return &m->wide[(code + from * 251u) % WIDE_MOVES];
}

static enum err scan_memory_new(struct nfa_scan *s)
{
    s->memory = mem_zalloc(sizeof(*s->memory));
    TRY_ALLOC(s->memory);
    buf_init(&s->memory->states, STATES_MAX * sizeof(struct scan_state));
    buf_init(&s->memory->lists, LISTS_BYTES_MAX);
    return OK;
}

static void scan_forget_if_full(struct nfa_scan *s)
{
    struct scan_memory *m = s->memory;
    if (scan_n_states(m) < STATES_MAX && m->lists.len + s->walk.n_waiting * sizeof(uint32_t) <= LISTS_BYTES_MAX) {
        return;
    }
    buf_reset(&m->states);
    buf_reset(&m->lists);
    memset(m->chains, 0, sizeof(m->chains));
    memset(m->wide, 0, sizeof(m->wide));
    s->state = 0;
}

/* The order of the list does not count. */
static uint32_t hash_of_walk(const struct nfa_walk *w)
{
    uint32_t hash = w->before;
    for (uint32_t i = 0; i < w->n_waiting; i++) {
        uint32_t mixed = w->waiting[i] * 0x9e3779b1u;
        hash += (mixed ^ mixed >> 15) * 0x85ebca6bu;
    }
    return hash ^ hash >> 16;
}

/* Finds the state that the walk is in, or makes it. */
static enum err scan_state_of_walk(struct nfa_scan *s, uint16_t *out_number)
{
    struct scan_memory *m = s->memory;
    const struct nfa_walk *w = &s->walk;
    uint32_t hash = hash_of_walk(w);
    uint16_t *chain = &m->chains[hash % CHAINS];
    for (uint16_t number = *chain; number != 0; number = scan_state_at(m, number)->chain) {
        const struct scan_state *old = scan_state_at(m, number);
        TRY(sieve_budget_spend(s->budget, NFA_STEPS_OF_VISIT + old->n_waiting * (uint64_t)(old->hash == hash)));
        if (old->hash == hash && old->before == w->before &&
            nfa_walk_waits_at(w, scan_list_of(m, old), old->n_waiting)) {
            *out_number = number;
            return OK;
        }
    }
    struct scan_state state = {.list_at = (uint32_t)m->lists.len,
                               .n_waiting = w->n_waiting,
                               .before = w->before,
                               .hash = hash,
                               .chain = *chain};
    TRY(sieve_budget_spend(s->budget, STEPS_OF_STATE + w->n_waiting));
    TRY(buf_append(&m->lists, w->waiting, w->n_waiting * sizeof(uint32_t)));
    TRY(buf_append(&m->states, &state, sizeof(state)));
    *chain = scan_n_states(m);
    *out_number = *chain;
    return OK;
}

static bool is_wide_character(const struct nfa_scan *s, uint32_t code)
{
    return code >= 0x80 && s->walk.nfa->comparator == SIEVE_UNICODE_CASEMAP;
}

static enum err scan_remember(struct nfa_scan *s, uint32_t code)
{
    if (s->memory == NULL) {
        TRY(scan_memory_new(s));
    }
    scan_forget_if_full(s);
    uint16_t from = s->state;
    TRY(scan_state_of_walk(s, &s->state));
    if (from != 0 && is_wide_character(s, code)) {
        *scan_wide_move(s->memory, from, code) = (struct scan_move){.code = code, .from = from, .to = s->state};
    } else if (from != 0) {
        scan_state_at(s->memory, from)->next[code] = s->state;
    }
    return OK;
}

static enum err scan_walk(struct nfa_scan *s, const struct nfa_char *c)
{
    if (s->state != 0) {
        const struct scan_state *state = scan_state_at(s->memory, s->state);
        s->walk.before = state->before;
        s->walk.n_waiting = state->n_waiting;
        if (state->n_waiting > 0) {
            memcpy(s->walk.waiting, scan_list_of(s->memory, state), state->n_waiting * sizeof(uint32_t));
        }
    }
    uint64_t steps = nfa_walk_step(&s->walk, c);
    s->walked_steps += steps;
    return sieve_budget_spend(s->budget, steps);
}

static enum err scan_character(struct nfa_scan *s, uint32_t code)
{
    TRY(sieve_budget_spend(s->budget, STEPS_OF_WIDE_LOOKUP));
    if (s->state != 0 && is_wide_character(s, code)) {
        const struct scan_move *move = scan_wide_move(s->memory, s->state, code);
        if (move->from == s->state && move->code == code) {
            s->state = move->to;
            return OK;
        }
    }
    struct nfa_char c = nfa_char_of(s->walk.nfa, code);
    TRY(scan_walk(s, &c));
    if (s->walk.matched || s->walked_steps < STEPS_WITHOUT_MEMORY) {
        return OK;
    }
    return scan_remember(s, code);
}

/* Goes on for as long as the tables know the way. No known way passes a match. */
static enum err scan_known_octets(struct nfa_scan *s, struct slice piece, size_t *io_at)
{
    const struct scan_memory *m = s->memory;
    uint16_t state = s->state;
    size_t at = *io_at;
    for (; at < piece.n; at++) {
        uint16_t next = scan_state_at(m, state)->next[piece.p[at]];
        if (next == 0) {
            break;
        }
        state = next;
    }
    uint64_t steps = (at - *io_at) * (STEPS_OF_LOOKUP + (size_t)scan_n_states(m) / STATES_FOR_A_STEP);
    s->state = state;
    *io_at = at;
    return sieve_budget_spend(s->budget, steps);
}

enum err nfa_scan_feed(struct nfa_scan *s, struct slice piece)
{
    size_t at = 0;
    while (at < piece.n && !s->walk.matched) {
        if (s->state != 0) {
            TRY(scan_known_octets(s, piece, &at));
        }
        if (at < piece.n) {
            TRY(scan_character(s, nfa_read(s->walk.nfa, piece, &at)));
        }
    }
    return OK;
}

enum err nfa_scan_end(struct nfa_scan *s)
{
    return scan_walk(s, &nfa_edge);
}
