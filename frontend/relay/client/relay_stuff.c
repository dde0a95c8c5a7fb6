#include "frontend/relay/client/relay_stuff.h"

#include "proto/base/minmax.h"

/* The bytes at the front that pass unchanged: whole lines, and the beginning of one more. */
static size_t clean_bytes(struct relay_stuff *s, struct slice in)
{
    enum { STRIDE = 1024 }; /* bounds the search, which starts again after each lone CR */
    size_t at = 0;
    while (at < in.n && (s->in_line || in.p[at] != '.')) {
        struct slice line = slice_sub(in, at, at + STRIDE);
        size_t n = slice_find(slice_sub(line, 0, slice_find(line, '\n')), '\r');
        at += n;
        s->in_line = s->in_line || n > 0;
        if (!slice_eq_str(slice_sub(in, at, at + 2), "\r\n")) {
            break;
        }
        at += 2;
        s->in_line = false;
    }
    return at;
}

/* A dot at the start of a line, or a CR or LF that is not followed by the rest of a line's end. */
static enum err write_special(struct relay_stuff *s, uint8_t c)
{
    s->in_line = c == '.';
    s->after_cr = c == '\r';
    if (c == '.') {
        return s->write(s->user, slice_str(".."));
    }
    return s->write(s->user, slice_str("\r\n"));
}

enum err relay_stuff_write(struct relay_stuff *s, struct slice in)
{
    while (in.n > 0) {
        bool written = s->after_cr && in.p[0] == '\n';
        size_t n = clean_bytes(s, in);
        s->after_cr = false;
        if (n > 0) {
            TRY(s->write(s->user, slice_sub(in, 0, n)));
        } else if (!written) {
            TRY(write_special(s, in.p[0]));
        }
        in = slice_sub(in, size_max(n, 1), in.n);
    }
    return OK;
}

enum err relay_stuff_end(struct relay_stuff *s)
{
    if (s->in_line) {
        TRY(s->write(s->user, slice_str("\r\n")));
    }
    return s->write(s->user, slice_str(".\r\n"));
}
