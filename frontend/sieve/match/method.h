/* The interface between the matcher and each match type. Only this folder includes it. */
#pragma once

#include "frontend/sieve/match/match.h"
#include "proto/base/buf.h"

struct match_task {
    struct sieve_match how;
    struct sieve_budget *budget;
    bool matched;
    const char *why; /* of ERR_INVAL */
    void *state;     /* the method's */
};

/* Keys and values arrive as match_fold gives them, unless the method takes them raw. */
struct match_method {
    bool raw;
    size_t state_bytes; /* zeroed before `init` */
    void (*init)(struct match_task *t);
    /* Spends no steps: ERR_LIMIT means that the keys are too large. */
    enum err (*add_key)(struct match_task *t, struct slice key);
    /* After the last key. May be NULL. */
    enum err (*prepare)(struct match_task *t);
    void (*begin)(struct match_task *t);
    /* Under i;unicode-casemap no piece ends within a character. */
    enum err (*feed)(struct match_task *t, struct slice piece);
    enum err (*end)(struct match_task *t);
    /* Of a value that has matched, as the caller gave it. May be NULL. */
    enum err (*capture)(struct match_task *t, struct slice value, struct sieve_captures *out);
    void (*fini)(struct match_task *t);
};

extern const struct match_method match_by_order; /* :is, :value and :count */
extern const struct match_method match_by_substring;
extern const struct match_method match_by_wildcards;
extern const struct match_method match_by_regex;

/* Whether the key is about blanks or characters without width, so that it must see them. */
bool match_key_is_about_blanks(enum sieve_match_type type, struct slice key);

/* The form in which the comparator compares octets. It is the text itself, or replaces what `scratch` holds. */
MUST_CHECK enum err match_fold(const struct match_task *t, struct slice text, struct buf *scratch, struct slice *out);
