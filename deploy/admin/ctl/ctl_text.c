#include "deploy/admin/ctl/ctl_text.h"

#include <stdio.h>
#include <unistd.h>

#include "proto/base/bidi.h"
#include "proto/base/minmax.h"
#include "proto/message/utf8.h"

/* Takes the first character off. A byte that is not UTF-8 is taken off as "?". */
static struct slice character_take(struct slice *io)
{
    size_t n = utf8_character_bytes(*io);
    struct slice character = slice_sub(*io, 0, n);
    *io = slice_sub(*io, size_max(n, 1), io->n);
    if (n == 0) {
        return slice_str("?");
    }
    return character;
}

/* A list asks for each cell, so the answer is kept. */
enum ctl_reader ctl_text_reader(void)
{
    static _Thread_local int terminal = -1;
    if (terminal < 0) {
        terminal = isatty(STDOUT_FILENO);
    }
    return terminal == 1 ? CTL_FOR_PEOPLE : CTL_FOR_SCRIPTS;
}

static struct slice printable_take(struct slice *io, enum ctl_reader reader)
{
    struct slice character = character_take(io);
    if (verb_text_is_control(character) || (reader == CTL_FOR_PEOPLE && bidi_control(character) != 0)) {
        return slice_str("?");
    }
    return character;
}

void ctl_text_lines(enum ctl_reader reader, FILE *to, struct slice text)
{
    while (text.n > 0) {
        struct slice character = slice_sub(text, 0, 1);
        if (text.p[0] == '\n' || text.p[0] == '\t' || slice_istarts_with(text, "\r\n")) {
            text = slice_sub(text, 1, text.n);
        } else {
            character = printable_take(&text, reader);
        }
        fwrite(character.p, 1, character.n, to);
    }
}

enum err ctl_text_append(enum ctl_reader reader, struct buf *out, const char *text)
{
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        TRY(buf_append_slice(out, printable_take(&rest, reader)));
    }
    return OK;
}
