/* Keywords of a mailbox: a table name <-> number. Numbers 0..54 are bits 8..62 of the message row's flags; further ones
 * are bits of an overflow row beside the message, and FLAG_OVERFLOW says that it is there. Names compare without regard
 * to ASCII case.
 *
 * The table never shrinks. Once it has more than KEYWORDS_UNCOUNTED names, the mailbox counts how many messages have
 * each keyword (mailbox_row.counted, keyword_use.c), and a new name takes the number of one that no message has. */
#pragma once

#include "proto/base/arena.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/row.h"

#define KEYWORDS_MAX 1024
#define KEYWORDS_UNCOUNTED 200 /* all that a mailbox takes from entries below level 3 */
#define KEYWORD_BYTES_MAX 255
/* Of a table's names, with 3 bytes for each: it goes with every page of flags. */
#define KEYWORD_TABLE_BYTES_MAX 64000

/* All flags of one message. */
struct flagset {
    uint64_t bits;
    /* Only with FLAG_OVERFLOW, and then not empty: bit j is keyword 55 + j. */
    uint8_t over[FLAG_OVERFLOW_BYTES + FLAG_OVERFLOW_MORE_BYTES];
};

void flagset_init(struct flagset *f, uint64_t system_flags);
void flagset_add_keyword(struct flagset *f, uint16_t keyword);
bool flagset_has_keyword(const struct flagset *f, uint16_t keyword);
bool flagset_eq(const struct flagset *a, const struct flagset *b);
/* a OR b / a AND NOT b. */
void flagset_union(struct flagset *a, const struct flagset *b);
void flagset_subtract(struct flagset *a, const struct flagset *b);
/* Whether it has keywords that FLAG_OVERFLOW_BYTES do not hold. */
bool flagset_has_more(const struct flagset *f);

/* The set of a message whose row has these bits. */
MUST_CHECK enum err flagset_get(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid,
                                uint64_t bits, struct flagset *out);
/* Writes or removes the overflow row as `f` says; `had` are the row's bits before. The message row itself is the
 * caller's. */
MUST_CHECK enum err flagset_put(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t uid,
                                uint64_t had, const struct flagset *f);

/* The names of numbers 0 to n - 1. */
struct keyword_table {
    char **names; /* NUL-terminated, in the arena */
    size_t n;
};
MUST_CHECK enum err keyword_table_get(const struct store *s, struct account_id a, uint32_t mailbox, uint32_t n,
                                      struct arena *arena, struct keyword_table *out);
/* Its number, or -1. */
int keyword_find(const struct keyword_table *t, struct slice name);
/* ERR_INVAL unless it is an IMAP flag-keyword (RFC 3501, 9: an atom; UTF-8 is let through), ERR_LIMIT when too long. */
MUST_CHECK enum err keyword_check(struct slice name);
MUST_CHECK enum err keyword_put(const struct store *s, struct account_id a, uint32_t mailbox, uint16_t keyword,
                                struct slice name);

/* --- how many messages have each keyword, where mailbox_row.counted says so (keyword_use.c) --- */

/* A message had `from` and has `to` now. */
MUST_CHECK enum err keyword_uses_change(const struct store *s, struct account_id a, uint32_t mailbox,
                                        const struct flagset *from, const struct flagset *to);
/* The keywords that some message has, as a flagset. */
MUST_CHECK enum err keyword_uses_get(const struct store *s, struct account_id a, uint32_t mailbox, struct flagset *out);
/* Counts all messages. */
MUST_CHECK enum err keyword_uses_make(const struct store *s, struct account_id a, uint32_t mailbox);
