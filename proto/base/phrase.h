/* A phrase is an English message together with a stable code and named arguments. Programs that use the API choose
 * translations and behaviour by the code, so a code keeps its meaning and its arguments when the English is reworded.
 *
 *     verb_warn(v, CODED("alias.loop address", "%s leads back to the alias"), target);
 *     return PHRASE("domain.at", "a domain must not contain @");
 *     verb_warn(v, CODED("address.bad address reason", "%s is refused: %p"), target, NESTED(problem));
 *
 * The code is followed by a name for each conversion of the format. An argument that is named `_` only serves the
 * layout or an operator's hint, and is not published. tests/console/texts_test.js checks all codes.
 *
 * A phrase is a flat sequence of bytes: the text, a NUL, the code with the names, a NUL, and then a phrase for each
 * name. An argument that is plain text has an empty code. Pure. */
#pragma once

#include <stdarg.h>

#include "proto/base/arena.h"
#include "proto/base/slice.h"

#define PHRASE_TEXT_BYTES 1024 /* Longer texts are truncated. */

struct phrase;

/* Storage for one phrase. If it is zeroed, it holds an empty text without a code. */
struct phrase_buf {
    char bytes[3 * PHRASE_TEXT_BYTES];
};

/* A constant phrase without arguments. */
#define PHRASE(code, text) ((const struct phrase *)(text "\0" code))

/* A printf format with a code, for the functions below and for those that pass their format on to them. In such a
 * format, %p takes a NESTED phrase and stands for its text. The format "%p" alone yields a copy of that phrase. */
#define CODED(code_and_names, format) "\1" code_and_names "\1" format

static inline const void *phrase_as_argument(const struct phrase *p)
{
    return p;
}

#define NESTED(phrase) phrase_as_argument(phrase)
#define NESTED_ERR(e) phrase_as_argument(phrase_of_error(e))

static inline const char *phrase_text(const struct phrase *p)
{
    return (const char *)p;
}

static inline const struct phrase *phrase_in(const struct phrase_buf *b)
{
    return (const struct phrase *)b->bytes;
}

static inline bool phrase_buf_is_empty(const struct phrase_buf *b)
{
    return b->bytes[0] == '\0';
}

/* Returns an empty slice if the phrase has no code. */
struct slice phrase_code(const struct phrase *p);
/* Returns an empty slice for NULL. */
struct slice phrase_bytes(const struct phrase *p);
/* For a text that is stored or sent together with the bytes of its phrase. Returns that phrase, or NULL if the bytes
 * are missing or malformed, or if the text has since been truncated, masked or replaced. */
const struct phrase *phrase_of_stored(struct slice bytes, const char *text);
/* Returns err_text(e) with a code such as "error.ERR_TIMEOUT". */
const struct phrase *phrase_of_error(enum err e);

/* These four return the phrase in `out`, in which no argument may lie. If the arguments do not fit, only the text and
 * the code are kept. */
__attribute__((format(printf, 2, 3))) const struct phrase *phrase_format(struct phrase_buf *out, const char *format,
                                                                         ...);
__attribute__((format(printf, 2, 0))) const struct phrase *phrase_vformat(struct phrase_buf *out, const char *format,
                                                                          va_list values);
/* For a library's diagnosis, whose wording varies. The code says what has failed, and has no arguments. */
const struct phrase *phrase_of_text(struct phrase_buf *out, const char *code, struct slice text);
/* Keeps the code and the arguments of `p`. */
const struct phrase *phrase_reword(struct phrase_buf *out, const struct phrase *p, const char *text);

/* Returns the phrase in the arena, or that of ERR_NOMEM if the arena is full. */
__attribute__((format(printf, 2, 3))) const struct phrase *phrase_new(struct arena *a, const char *format, ...);
/* Writes only the text, which may have any length. The result is that of vsnprintf. */
__attribute__((format(printf, 3, 0))) size_t phrase_vprint(char *out, size_t bytes, const char *format, va_list values);

/* A cursor over the arguments of a phrase. */
struct phrase_args {
    struct slice name;
    const struct phrase *value;

    struct slice later_names;
    const char *later_values;
};

struct phrase_args phrase_args_of(const struct phrase *p);
/* Sets `name` and `value` to the next argument. Returns false after the last one. */
bool phrase_args_next(struct phrase_args *io);
