#include "proto/message/fold.h"

#include "proto/base/minmax.h"
#include "proto/message/message.h"

#define COLUMNS_WANTED 78
#define BLANKS_MAX 64 /* a longer run at a fold becomes one, so that no line is only white space */

/* It looks at the end of each stretch that a line may fill, and so at few of the octets. */
bool msg_has_long_line(struct slice text, size_t *io_column)
{
    while (text.n > 0) {
        size_t room = MSG_LINE_BYTES_MAX + 1 - *io_column; /* with a CR */
        const uint8_t *lf = memrchr(text.p, '\n', size_min(room + 1, text.n));
        size_t line_bytes = lf != NULL ? (size_t)(lf - text.p) : text.n;
        if (line_bytes > room) {
            return true;
        }
        *io_column = lf != NULL ? 0 : *io_column + text.n;
        text = slice_sub(text, line_bytes + 1, text.n);
    }
    return false;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

/* The last white space behind a word that keeps the line short, or else the first one. 0: there is none. */
static size_t fold_at_blank(struct slice line, size_t first, size_t last)
{
    size_t best = 0;
    for (size_t i = first; i <= last && i < line.n && (best == 0 || i <= COLUMNS_WANTED); i++) {
        if (is_blank(line.p[i]) && !is_blank(line.p[i - 1])) {
            best = i;
        }
    }
    return best;
}

/* Behind the last item of a list that fits, or else in front of the first character that does not. */
static size_t fold_in_word(struct slice line, size_t last)
{
    size_t best = 0;
    bool quoted = false;
    for (size_t i = 0; i < last; i++) {
        uint8_t c = line.p[i];
        quoted = quoted != (c == '"');
        if (!quoted && (c == ',' || c == ';' || (c == '>' && line.p[i + 1] == '<'))) {
            best = i + 1;
        }
    }
    for (size_t back = 0; best == 0 && back < 4; back++) {
        best = (line.p[last - back] & 0xc0) == 0x80 ? 0 : last - back;
    }
    return best > 0 ? best : last;
}

static size_t blanks_at(struct slice line)
{
    size_t n = 0;
    while (n < line.n && is_blank(line.p[n])) {
        n++;
    }
    return n;
}

/* The line has no line end. No fold comes before `first`. */
static enum err line_fold(struct slice line, size_t first, struct buf *out)
{
    const size_t last = MSG_LINE_BYTES_MAX - 1; /* a line may get a blank at its front */
    for (bool folded = false;; folded = true) {
        size_t blanks = blanks_at(line);
        if (blanks == line.n) {
            return OK;
        }
        line = slice_sub(line, blanks > BLANKS_MAX ? blanks - 1 : 0, line.n);
        if (folded) {
            TRY(buf_append_str(out, blanks > 0 ? "\r\n" : "\r\n "));
        }
        size_t at = line.n <= COLUMNS_WANTED ? 0 : fold_at_blank(line, folded ? 1 : first, last);
        if (at == 0) {
            at = line.n <= last ? line.n : fold_in_word(line, last);
        }
        TRY(buf_append(out, line.p, at));
        line = slice_sub(line, at, line.n);
    }
}

/* The first word stays beside the field's name, since some readers would show the fold as a space. */
static enum err field_fold(struct slice field, size_t name_bytes, struct buf *out)
{
    for (size_t first = name_bytes + 2; field.n > 0; first = 1) {
        struct slice whole = slice_sub(field, 0, slice_find(field, '\n') + 1);
        struct slice line = slice_sub(whole, 0, slice_find(whole, '\n'));
        line.n -= line.n > 0 && line.p[line.n - 1] == '\r';
        field = slice_sub(field, whole.n, field.n);
        if (line.n <= MSG_LINE_BYTES_MAX) {
            TRY(buf_append_slice(out, whole));
        } else if (blanks_at(line) < line.n) {
            TRY(line_fold(line, first, out));
            TRY(buf_append_slice(out, slice_sub(whole, line.n, whole.n)));
        }
    }
    return OK;
}

enum err msg_header_fold(struct slice header, struct buf *out)
{
    struct slice name;
    struct slice value;
    struct slice field;
    while (msg_header_next(&header, &name, &value, &field)) {
        TRY(field_fold(field, name.n, out));
    }
    return buf_append_slice(out, header);
}
