/* The keys of :matches and :regex become instructions of a nondeterministic automaton (Thompson, 1968). All paths
 * through them are followed at once, so a character costs at most one visit of each instruction. A character is a code
 * point under i;unicode-casemap, and an octet under the other comparators. */
#pragma once

#include "frontend/sieve/match/match.h"
#include "proto/base/buf.h"

#define NFA_KEY_SIZE_MAX 65536 /* instructions of one key */
#define NFA_STEPS_OF_VISIT 6

enum nfa_class {
    NFA_UPPER = 1 << 0,
    NFA_LOWER = 1 << 1,
    NFA_ALPHA = 1 << 2,
    NFA_DIGIT = 1 << 3,
    NFA_XDIGIT = 1 << 4,
    NFA_PUNCT = 1 << 5,
    NFA_BLANK = 1 << 6,
    NFA_SPACE = 1 << 7,
    NFA_CNTRL = 1 << 8,
    NFA_PRINT = 1 << 9,
    NFA_WORD = 1 << 10,
    NFA_MARK = 1 << 11,
    NFA_EDGE = 1 << 12 /* no character: what lies before and behind the text */
};

struct nfa_char {
    uint32_t code;
    uint32_t upper; /* both are the code itself under i;octet */
    uint32_t lower;
    uint32_t classes;
};

/* A part of a bracket expression: the characters from `low` to `high`, and those of the classes. */
struct nfa_range {
    uint32_t low;
    uint32_t high;
    uint32_t classes;
};

enum nfa_place {
    NFA_AT_BEGIN,
    NFA_AT_END,
    NFA_AT_WORD_BEGIN,
    NFA_AT_WORD_END,
    NFA_AT_BOUNDARY,
    NFA_AT_NO_BOUNDARY,
    NFA_AT_NO_MARK
};

enum nfa_op {
    /* These take one character. */
    NFA_CHAR,      /* whose upper case is x */
    NFA_CLASS,     /* of one of the classes x */
    NFA_NOT_CLASS, /* of none of them */
    NFA_SET,       /* in one of the y ranges from x on */
    NFA_NOT_SET,
    /* These take none. */
    NFA_SPLIT,  /* goes on at x and at y; match variables prefer x */
    NFA_JUMP,   /* to x */
    NFA_SAVE,   /* the position is the begin (x even) or the end of match variable x / 2, if there is one */
    NFA_ASSERT, /* goes on only at the place x */
    NFA_SURE,   /* the key matches, whatever follows */
    NFA_MATCH
};

struct nfa_inst {
    enum nfa_op op;
    uint32_t x;
    uint32_t y;
};

#define NFA_ANY_CHAR ((struct nfa_inst){.op = NFA_NOT_CLASS})

struct nfa_key {
    uint32_t start;
    uint32_t size;
    uint32_t n_captures;
};

struct nfa {
    enum sieve_comparator comparator;
    struct buf code;   /* of struct nfa_inst */
    struct buf ranges; /* of struct nfa_range */
    struct buf keys;   /* of struct nfa_key */
};

struct nfa nfa_make(enum sieve_comparator comparator);
void nfa_fini(struct nfa *nfa);
/* Makes the instructions behind the last key a key, and ends them with NFA_MATCH. ERR_LIMIT: they are too many. */
MUST_CHECK enum err nfa_end_key(struct nfa *nfa, uint32_t n_groups);

static inline MUST_CHECK enum err nfa_emit(struct nfa *nfa, struct nfa_inst inst)
{
    return buf_append(&nfa->code, &inst, sizeof(inst));
}

static inline uint32_t nfa_size(const struct nfa *nfa)
{
    return (uint32_t)(nfa->code.len / sizeof(struct nfa_inst));
}

static inline const struct nfa_inst *nfa_code(const struct nfa *nfa)
{
    return (const struct nfa_inst *)(const void *)nfa->code.base;
}

static inline uint32_t nfa_n_keys(const struct nfa *nfa)
{
    return (uint32_t)(nfa->keys.len / sizeof(struct nfa_key));
}

static inline const struct nfa_key *nfa_keys(const struct nfa *nfa)
{
    return (const struct nfa_key *)(const void *)nfa->keys.base;
}

/* The character at *io_at, which must be within the text and moves behind it. An octet that is no UTF-8 where that is
 * expected is U+FFFD. */
uint32_t nfa_read(const struct nfa *nfa, struct slice text, size_t *io_at);
struct nfa_char nfa_char_of(const struct nfa *nfa, uint32_t code);
extern const struct nfa_char nfa_edge;

/* Whether an instruction that takes a character takes this one. Adds the ranges that it looks at to *io_visits. */
bool nfa_takes(const struct nfa *nfa, const struct nfa_inst *inst, const struct nfa_char *c, uint64_t *io_visits);
/* Whether the place is between characters of these classes. Of `before` only NFA_WORD and NFA_EDGE count. */
bool nfa_is_at(enum nfa_place place, uint32_t before, uint32_t behind);

/* The match variables of the first key that matches: the leftmost match, and the longest one there. */
MUST_CHECK enum err nfa_capture(const struct nfa *nfa, struct slice text, struct sieve_budget *budget,
                                struct sieve_captures *out);
