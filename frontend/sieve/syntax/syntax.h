/* The grammar of Sieve (RFC 5228, 8) as a tree. It knows no command by name. */
#pragma once

#include "frontend/sieve/sieve.h"

/* Blocks and tests, one inside the other. */
#define SIEVE_NESTING_MAX 64
#define SIEVE_IDENTIFIER_BYTES_MAX 64

/* A string without its quotes, escapes and stuffed dots. Its lines end with CRLF. */
struct sieve_literal {
    struct sieve_literal *next;
    struct slice text;
    uint32_t line;
    uint32_t column;
};

enum sieve_word_kind { SIEVE_WORD_TAG, SIEVE_WORD_NUMBER, SIEVE_WORD_STRING, SIEVE_WORD_LIST };

/* An argument. */
struct sieve_word {
    struct sieve_word *next;
    enum sieve_word_kind kind;
    uint32_t line;
    uint32_t column;
    uint32_t n_strings;
    struct sieve_literal *strings;
    struct slice tag; /* without the colon */
    uint64_t number;
};

/* A command or a test. */
struct sieve_node {
    struct sieve_node *next;
    struct slice name;
    uint32_t line;
    uint32_t column;
    struct sieve_word *words;
    struct sieve_node *tests;
    struct sieve_node *block;
    bool has_test_list; /* the tests stand in parentheses */
    bool has_block;
};

/* Gives the first command, or NULL. The tree lies in the arena and points into the script. Lines may end with LF or
 * CRLF, and a byte order mark is passed over. `pause` is called before each token.
 * ERR_INVAL: the script has the problem. ERR_NOMEM. */
MUST_CHECK enum err sieve_parse(struct slice script, void (*pause)(void), struct arena *arena,
                                struct sieve_node **out_commands, struct sieve_problem *out_problem);

/* Appends the commands as a script that parses to the same tree. After ERR_LIMIT `out` has the start of it. */
MUST_CHECK enum err sieve_print(const struct sieve_node *commands, struct buf *out);
/* The same for one command or test, without its block or semicolon. */
MUST_CHECK enum err sieve_print_call(const struct sieve_node *node, struct buf *out);
