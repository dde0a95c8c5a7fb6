/* The texts of deploy/console/texts, for mail. */
#pragma once

#include "proto/base/buf.h"

/* An array of them ends with {NULL}. */
struct verb_placeholder {
    const char *name; /* "{user}" */
    const char *text;
};

/* Appends the text of a key. language: a tag such as "de-AT"; what has no text there is English. ERR_CORRUPT: there is
 * no such key. */
MUST_CHECK enum err verb_texts_put(struct buf *out, const char *language, const char *key,
                                   const struct verb_placeholder *values);
