/* The lines of a Maildir's text files. An editor may have left a byte order mark, CR and spaces. */
#pragma once

#include "proto/base/bom.h"
#include "proto/base/piece.h"

static inline struct slice lines_begin(struct slice text)
{
    return bom_skip(text);
}

/* Takes the next line, without its end. Spaces stay, since a folder's name may end with one. */
static inline struct slice lines_take(struct slice *io_text)
{
    struct slice line = piece_cut(io_text, '\n');
    if (line.n > 0 && line.p[line.n - 1] == '\r') {
        line.n--;
    }
    return line;
}

/* There are at most this many. */
static inline size_t lines_count(struct slice text)
{
    size_t n = 0;
    for (; text.n > 0; n++) {
        (void)piece_cut(&text, '\n');
    }
    return n;
}

/* Whether the last line lacks its end, as it does while a server appends to the file. */
static inline bool lines_are_cut(struct slice text)
{
    return text.n > 0 && text.p[text.n - 1] != '\n';
}

/* The number of the first line that has a NUL byte or no end. 0: there is none. */
static inline size_t lines_first_broken(struct slice text)
{
    const size_t nul = slice_find(text, '\0');
    return nul < text.n || lines_are_cut(text) ? lines_count(slice_sub(text, 0, nul + 1)) : 0;
}

/* Keeps the lowest number of a bad line. 0 stands for none. */
static inline void lines_mark_bad(size_t *io_first, size_t number)
{
    if (number > 0 && (*io_first == 0 || number < *io_first)) {
        *io_first = number;
    }
}

static inline bool lines_number(struct slice word, uint32_t *out)
{
    uint64_t number;
    if (slice_u64(word, &number) != OK || number > UINT32_MAX) {
        return false;
    }
    *out = (uint32_t)number;
    return true;
}
