#include "proto/message/delimiter.h"

#include "proto/message/lex.h"

static bool is_padding(struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        if (s.p[i] != ' ' && s.p[i] != '\t' && s.p[i] != '\r') {
            return false;
        }
    }
    return true;
}

/* delimiter := "--" boundary ; close-delimiter := delimiter "--" ; both with transport-padding. The line must be just
 * that, so a boundary that begins like another one is not taken for it. A boundary that was declared with spaces at its
 * end has them in front of the last "--". */
bool msg_delimiter_matches(struct slice line, struct slice boundary, bool *out_closing)
{
    if (line.n < 2 + boundary.n || memcmp(line.p + 2, boundary.p, boundary.n) != 0) {
        return false;
    }
    struct slice rest = slice_sub(line, 2 + boundary.n, line.n);
    if (is_padding(rest)) {
        *out_closing = false;
        return true;
    }
    *out_closing = true;
    rest = msg_trim(rest);
    return rest.n >= 2 && rest.p[0] == '-' && rest.p[1] == '-' && is_padding(slice_sub(rest, 2, rest.n));
}
