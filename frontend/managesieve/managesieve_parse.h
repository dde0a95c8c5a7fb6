/* The words of a whole command (RFC 5804, 4): atoms, quoted strings and literals. Pure. */
#pragma once

#include "proto/base/buf.h"

#define MANAGESIEVE_WORDS_MAX 3 /* a command's name and two arguments */

struct managesieve_word {
    bool is_string; /* else an atom, which may be a number */
    struct slice text;
};

struct managesieve_words {
    struct managesieve_word at[MANAGESIEVE_WORDS_MAX];
    size_t n; /* 0: an empty line */
};

/* Returns what is wrong, in words for the client, or NULL. The words lie in the command's text, in which quoted strings
 * lose their backslashes. */
const char *managesieve_parse(struct buf *command, struct managesieve_words *out);
