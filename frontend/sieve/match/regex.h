/* The keys of :regex: extended regular expressions of POSIX (XBD 9.4), with the escapes \w \s \d, their capitals, and
 * \b \B \< \> \` \'. A line break is a character like any other. A key is parsed into a tree, in time and memory that
 * grow with its text; only emitting the tree writes out its repetitions. */
#pragma once

#include "frontend/sieve/match/nfa.h"
#include "proto/base/arena.h"

#define REGEX_BYTES_MAX 65536
#define REGEX_TREE_BYTES_MAX (256 * REGEX_BYTES_MAX)
#define REGEX_UNBOUNDED UINT32_MAX

enum regex_kind { REGEX_INSTRUCTION, REGEX_SEQUENCE, REGEX_CHOICE, REGEX_GROUP, REGEX_REPEAT };

struct regex_node {
    enum regex_kind kind;
    struct nfa_inst inst; /* INSTRUCTION */
    uint32_t number;      /* GROUP */
    uint32_t min;         /* REPEAT */
    uint32_t max;
    uint32_t size;   /* the instructions that it becomes */
    uint32_t height; /* of the tree below it */
    struct regex_node *child;
    struct regex_node *sibling;
};

struct regex_tree {
    const struct regex_node *root;
    uint32_t n_groups;
};

/* The ranges of bracket expressions are added to the automaton. ERR_INVAL: *out_why says what is wrong with the key.
 * ERR_LIMIT: the automaton is full. */
MUST_CHECK enum err regex_parse(struct slice key, struct nfa *nfa, struct arena *arena, struct regex_tree *out,
                                const char **out_why);
/* The same for the bracket expression whose "[" stands before *io_at. */
MUST_CHECK enum err regex_parse_bracket(struct slice key, size_t *io_at, struct nfa *nfa, struct nfa_inst *out,
                                        const char **out_why);
/* Adds the tree to the automaton as a key. ERR_LIMIT: it is full. */
MUST_CHECK enum err regex_emit(const struct regex_tree *tree, struct nfa *nfa);
