/* The byte order mark of UTF-8. Editors on Windows begin a file with it, and it is no part of the text. */
#pragma once

#include "proto/base/buf.h"

#define UTF8_BOM "\xef\xbb\xbf"

static inline struct slice bom_skip(struct slice text)
{
    return slice_istarts_with(text, UTF8_BOM) ? slice_sub(text, strlen(UTF8_BOM), text.n) : text;
}

static inline void bom_drop(struct buf *text)
{
    buf_consume(text, text->len - bom_skip(buf_slice(text)).n);
}
