/* Takes a text apart at a separator, from the front. */
#pragma once

#include "proto/base/slice.h"

/* Returns what stands before the first separator, or all of the text, and removes it and the separator. */
static inline struct slice piece_cut(struct slice *io_text, uint8_t separator)
{
    struct slice piece = slice_sub(*io_text, 0, slice_find(*io_text, separator));
    *io_text = slice_sub(*io_text, piece.n + 1, io_text->n);
    return piece;
}

/* The same, without white space at the piece's ends. */
static inline struct slice piece_take(struct slice *io_text, uint8_t separator)
{
    return slice_trim(piece_cut(io_text, separator));
}
