/* Primitives of IMAP's grammar (RFC 3501, 9) over the text of one complete command. Pure: bytes in; values as views of
 * the text or copies in the arena out. Every function returns false after the first failure and leaves the reason,
 * which the client gets with BAD; nothing is logged. The text must stay while the results are used.
 *
 * The primitives also accept forms whose meaning is clear: any number of spaces and tabs between arguments, no space
 * after a string or a list, strings in place of numbers and sets, and wildcards and backslashes without quotes. */
#pragma once

#include <stdbool.h>

#include "frontend/imap_syntax/imap_enabled.h"
#include "frontend/imap_syntax/imap_limits.h"
#include "proto/base/arena.h"
#include "proto/base/slice.h"

struct imap_cursor {
    const uint8_t *p;
    const uint8_t *end;
    const uint8_t *delimited; /* behind the last string or parenthesis, where an argument may begin without a space */
    struct arena *arena;
    const struct imap_limits *limits;
    const char *reason; /* of the failure, NULL before it */
    bool more;          /* the text ends within a literal that has not come yet: not an error of the client */
    const char *code;   /* If the failure is no syntax error, the reply is NO with this response code. Else NULL. */
    uint32_t depth;     /* of nesting, now */
    unsigned enabled;   /* IMAP_ENABLED_* of the session; none after imap_cursor_init */

    const char *shared_prefix; /* the session's, with IMAP_ENABLED_DOTS; NULL after imap_cursor_init */
    bool plain_shares;         /* the text has a share's name that is not escaped (frontend/backend/share_spelling.h) */
};

void imap_cursor_init(struct imap_cursor *c, struct slice text, struct arena *arena, const struct imap_limits *limits);

/* Sets the reason unless there is one; always false. */
bool imap_parse_fail(struct imap_cursor *c, const char *reason);
bool imap_parse_over_limit(struct imap_cursor *c, const char *reason);
bool imap_parse_nomem(struct imap_cursor *c);
/* Returns an array in the arena with the n items of `array` and space for one more. Only this function may have
 * allocated `array`, which is ignored if n is 0. Returns NULL, and fails the cursor, if the arena is full. */
void *imap_parse_grow(struct imap_cursor *c, void *array, size_t n, size_t item_bytes);

/* The next byte, 0 at the end (NUL is never valid outside of literals). */
static inline uint8_t imap_peek(const struct imap_cursor *c)
{
    return c->p < c->end ? *c->p : 0;
}

/* Takes the byte if it is there; no failure otherwise. */
static inline bool imap_take(struct imap_cursor *c, char ch)
{
    if (c->p < c->end && *c->p == (uint8_t)ch) {
        c->p++;
        return true;
    }
    return false;
}

static inline bool imap_at_string(const struct imap_cursor *c)
{
    return imap_peek(c) == '"' || imap_peek(c) == '{';
}

bool imap_parse_char(struct imap_cursor *c, char ch);
void imap_skip_spaces(struct imap_cursor *c);
/* Takes the spaces before the next argument. Returns false, without a failure, at the end of the list or the text.
 * After an opening parenthesis it tells whether the list has a first item. */
bool imap_take_sp(struct imap_cursor *c);
/* The same, and an argument must follow. */
bool imap_parse_sp(struct imap_cursor *c);
/* A list's parentheses, with the spaces inside them. */
bool imap_take_open(struct imap_cursor *c);
bool imap_parse_open(struct imap_cursor *c);
bool imap_take_close(struct imap_cursor *c);
bool imap_parse_close(struct imap_cursor *c);
/* Only spaces may follow. */
bool imap_parse_end(struct imap_cursor *c);
/* Takes the word if the text goes on with it (any case) and it ends there: SP, parenthesis, bracket or the end. */
bool imap_take_word(struct imap_cursor *c, const char *word);
/* The same for a word that may also come as a string. */
bool imap_take_option(struct imap_cursor *c, const char *word);

bool imap_parse_tag(struct imap_cursor *c, struct slice *out);
bool imap_parse_atom(struct imap_cursor *c, struct slice *out);
/* Takes the "~" of a literal8, if one follows. */
bool imap_take_binary_mark(struct imap_cursor *c);
/* quoted or literal; quoted pairs are resolved. */
bool imap_parse_string(struct imap_cursor *c, struct slice *out);
bool imap_parse_astring(struct imap_cursor *c, struct slice *out);
/* An astring, or NIL, which gives p = NULL. */
bool imap_parse_nstring(struct imap_cursor *c, struct slice *out);

/* Takes an astring, and confines the cursor to its value. `out_rest` is the text behind the astring. */
bool imap_value_enter(struct imap_cursor *c, struct slice *out_rest);
/* The whole value must have been taken. The cursor continues with `rest`. */
bool imap_value_leave(struct imap_cursor *c, struct slice rest);

bool imap_parse_number(struct imap_cursor *c, uint32_t *out);
bool imap_parse_nz_number(struct imap_cursor *c, uint32_t *out);
/* mod-sequence-value and mod-sequence-valzer (RFC 7162): up to 2^63 - 1. */
bool imap_parse_number63(struct imap_cursor *c, uint64_t *out);
/* The header of a literal that ends the text: "{n}" CRLF. Its bytes are the caller's business. */
bool imap_parse_literal_header(struct imap_cursor *c, uint64_t *out_bytes, bool *out_sync);

/* Stands for a mailbox name that is empty or wrongly encoded: no mailbox has this name. */
#define IMAP_NO_NAME "\x01"
/* A mailbox name as UTF-8, from modified UTF-7 unless the session has IMAP_ENABLED_UNICODE. INBOX in any case becomes
 * "INBOX"; a final separator is dropped. The name keeps its prefix, but has "/" whatever the session's separator is. */
bool imap_parse_mailbox(struct imap_cursor *c, char **out);
/* list-mailbox, as UTF-8 with "/", INBOX untouched. */
bool imap_parse_pattern(struct imap_cursor *c, char **out);

/* For lists: counts the depth; leave is needed only on the way of success. */
bool imap_parse_enter(struct imap_cursor *c);
void imap_parse_leave(struct imap_cursor *c);

/* sequence-set, which may end in a comma. 0 stands for "*"; first <= last unless "*" takes part. */
struct imap_range {
    uint32_t first;
    uint32_t last;
};
struct imap_set {
    struct imap_range *ranges;
    size_t n;
    bool star;  /* "*" is in it */
    bool saved; /* it is "$", the saved result of a search (RFC 5182), and has no ranges */
};
bool imap_parse_set(struct imap_cursor *c, struct imap_set *out);

#define IMAP_KEYWORDS_MAX 1024 /* of a mailbox, and in one command */

struct imap_flags {
    uint64_t system; /* bits of proto/mail/flags.h */
    char **keywords;
    size_t n_keywords;
};
/* Without regard to case. */
bool imap_flags_have(const struct imap_flags *f, struct slice name);
/* "(\Seen $Forwarded)" */
bool imap_parse_flag_list(struct imap_cursor *c, struct imap_flags *out);
/* The same, or flags without parentheses, as STORE may have them. */
bool imap_parse_flags(struct imap_cursor *c, struct imap_flags *out);

bool imap_is_atom_char(uint8_t b);
bool imap_is_atom(struct slice s);
static inline bool imap_is_digit(uint8_t b)
{
    return b >= '0' && b <= '9';
}
