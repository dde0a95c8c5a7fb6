#include "proto/base/quoted.h"

enum err quoted_append(struct buf *out, struct slice text)
{
    TRY(buf_append_u8(out, '"'));
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '"' || text.p[i] == '\\') {
            TRY(buf_append_u8(out, '\\'));
        }
        TRY(buf_append_u8(out, text.p[i]));
    }
    return buf_append_u8(out, '"');
}
