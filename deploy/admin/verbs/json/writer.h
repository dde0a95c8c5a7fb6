/* Writes a verb's result as JSON, for `ctl --json` and for the API. A sink (caller.h) passes its four calls on.
 *
 * A dot in a cell's name nests. The cells of one nested object must follow each other. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

#define VERB_CODED_SUFFIX "_coded"

/* A list or an object that has been begun. */
struct verb_json_part {
    bool object;
    size_t n;          /* rows or members so far */
    struct slice nest; /* what the last member's name has up to its last dot */
};

/* It begins zeroed, with `out` set. The owner may empty `out` at any time. */
struct verb_json {
    struct buf *out;
    bool row_lines;   /* the rows of a result that is a list have a line each */
    bool escape_bidi; /* characters that reverse text are escaped, for a terminal */
    bool with_codes;  /* The API also gets the members NAME_coded. */
    enum err error;   /* the first append that failed */

    struct verb_json_part parts[2 * VERB_DEPTH_MAX]; /* a row is an object */
    size_t depth;
};

/* A bracket is written with the first thing in it, so a verb that fails before that has written nothing. */
void verb_json_begin(struct verb_json *j, enum verb_shape shape, const char *name);
void verb_json_row(struct verb_json *j, struct verb *v, const struct verb_value *values, size_t n);
void verb_json_fields(struct verb_json *j, struct verb *v, const struct verb_value *values, size_t n);
void verb_json_end(struct verb_json *j);

/* Appends a string, with U+FFFD for each byte that is not UTF-8. */
MUST_CHECK enum err verb_json_string(struct buf *out, struct slice text);
/* Appends the code and arguments of a phrase as an object. `sentence` is what the reader gets as text, and an argument
 * that it does not contain is left out. The subject may be NULL. */
MUST_CHECK enum err verb_json_phrase(struct buf *out, const struct phrase *p, const char *subject,
                                     const char *sentence);
