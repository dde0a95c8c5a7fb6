/* The words of a command line. RFC 5321 separates them by one space, but clients also send several, and tabs. Pure. */
#pragma once

#include "proto/base/slice.h"

static inline bool smtp_is_blank(int c)
{
    return c == ' ' || c == '\t';
}

/* Returns the first word, and removes it and the blanks around it. The word is empty if the text has none. */
struct slice smtp_word_cut(struct slice *io_text);

/* Removes a keyword in any letter case, its colon and the blanks after that, as "FROM:" in MAIL. Returns false, and
 * changes nothing, if the text begins otherwise. */
bool smtp_keyword_cut(struct slice *io_text, const char *keyword);
