/* The letters behind ":2," in a file's name: capitals for flags, and a to z for the lines of dovecot-keywords. Pure. */
#pragma once

#include "proto/base/buf.h"

#define LETTERS_FILE "dovecot-keywords"
#define LETTERS_KEYWORDS 26

struct letters {
    uint8_t flags;     /* FLAG_ANSWERED to FLAG_DRAFT */
    uint32_t keywords; /* bit 0 is a */
};

struct letters_table {
    struct slice names[LETTERS_KEYWORDS]; /* empty: the file has no such line */
};

struct letters letters_parse(const char *filename);
/* Appends ":2," and the letters. */
MUST_CHECK enum err letters_write(struct letters letters, struct buf *out);

/* The names are views of the text. As in Dovecot, lines of another form mean nothing. Returns the number of the first
 * line that is of another form or cut off, or 0. */
size_t letters_table_parse(struct slice text, struct letters_table *out);
MUST_CHECK enum err letters_table_write(const struct letters_table *table, struct buf *out);

/* Adds a keyword to a list with spaces, unless the list has it. ERR_INVAL: IMAP does not allow it. */
MUST_CHECK enum err letters_keyword_add(struct slice keyword, struct buf *list);
