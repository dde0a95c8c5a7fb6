/* The tokens of a script (RFC 5228, 8.1). */
#pragma once

#include "frontend/sieve/sieve.h"

enum sieve_token_kind {
    SIEVE_TOKEN_END,
    SIEVE_TOKEN_IDENTIFIER,
    SIEVE_TOKEN_TAG,
    SIEVE_TOKEN_NUMBER,
    SIEVE_TOKEN_STRING,
    SIEVE_TOKEN_SIGN /* one of ; , ( ) [ ] { } */
};

struct sieve_token {
    enum sieve_token_kind kind;
    uint32_t line;
    uint32_t column;
    struct slice text; /* of a string its value, of a tag its name */
    uint64_t number;
};

struct sieve_lexer {
    struct slice rest;
    uint32_t line;
    uint32_t column;
    void (*pause)(void);
    struct arena *arena;
    struct sieve_problem *problem;
    struct sieve_token token;
};

void sieve_lexer_init(struct sieve_lexer *lexer, struct slice script, void (*pause)(void), struct arena *arena,
                      struct sieve_problem *problem);
/* Reads the next token into lexer->token. ERR_INVAL: the script has the problem. ERR_NOMEM. */
MUST_CHECK enum err sieve_lexer_next(struct sieve_lexer *lexer);

/* The length of the identifier or of the digits at the front, or 0. */
size_t sieve_identifier_bytes(struct slice text);
size_t sieve_digits_bytes(struct slice text);
