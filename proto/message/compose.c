#include "proto/message/compose.h"

#include "proto/base/b64.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/base/quoted.h"
#include "proto/message/utf8.h"

#define COLUMNS_MAX 76       /* of a line with an encoded word, and of quoted-printable */
#define ENCODED_BYTES_MAX 39 /* of text in an encoded word, which then fits behind "Subject: " */
#define PLAIN_BYTES_MAX 400  /* of a word or a quoted name, which must fit a line even if every byte is escaped */
#define WORD_OPENING "=?utf-8?b?"
#define WORD_CLOSING "?="
#define ELLIPSIS "\xe2\x80\xa6"

/* --- one line --- */

static bool is_blank_or_control(struct slice character)
{
    bool is_c1 = character.n == 2 && character.p[0] == 0xc2 && character.p[1] < 0xa0;
    return character.p[0] <= ' ' || character.p[0] == 0x7f || is_c1;
}

/* Takes the first character off a text that is not empty. */
static struct slice take_character(struct slice *io_text)
{
    struct slice character = slice_sub(*io_text, 0, utf8_character_bytes(*io_text));
    if (character.n == 0) {
        *io_text = slice_sub(*io_text, 1, io_text->n);
        return slice_str(UTF8_REPLACEMENT);
    }
    *io_text = slice_sub(*io_text, character.n, io_text->n);
    return character;
}

struct line_writer {
    struct buf *out;
    size_t characters;
    size_t characters_max;
    size_t last; /* where the last character that has room begins */
};

static enum err line_add(struct line_writer *w, struct slice character)
{
    w->characters++;
    if (w->characters <= w->characters_max) {
        w->last = w->out->len;
        return buf_append_slice(w->out, character);
    }
    buf_truncate(w->out, w->last);
    return buf_append_str(w->out, ELLIPSIS);
}

enum err msg_compose_line(struct buf *out, struct slice text, size_t characters_max)
{
    struct line_writer w = {.out = out, .characters_max = characters_max, .last = out->len};
    bool space = false;
    while (text.n > 0 && w.characters <= characters_max) {
        struct slice character = take_character(&text);
        if (is_blank_or_control(character)) {
            space = w.characters > 0;
            continue;
        }
        if (space) {
            TRY(line_add(&w, slice_str(" ")));
        }
        TRY(line_add(&w, character));
        space = false;
    }
    return OK;
}

/* --- fields --- */

/* The space before a word of so many bytes, in a new line if the word would pass the margin. The first word stays
 * beside the field's name, since some readers would show the fold as a space. */
static enum err begin_word(struct buf *out, size_t bytes)
{
    struct slice written = buf_slice(out);
    size_t column = 0;
    bool has_word = false;
    for (; column < written.n && written.p[written.n - column - 1] != '\n'; column++) {
        has_word = has_word || written.p[written.n - column - 1] == ' ';
    }
    if (has_word && column + 1 + bytes > COLUMNS_MAX) {
        return buf_append_str(out, "\r\n ");
    }
    return buf_append_u8(out, ' ');
}

enum err msg_compose_word(struct buf *out, struct slice word)
{
    TRY(begin_word(out, word.n));
    return buf_append_slice(out, word);
}

/* Each word has whole characters (RFC 2047, 5). */
static enum err put_encoded_words(struct buf *out, struct slice text)
{
    while (text.n > 0) {
        uint8_t piece[ENCODED_BYTES_MAX];
        size_t n = 0;
        for (struct slice rest = text; rest.n > 0; text = rest) {
            struct slice character = take_character(&rest);
            if (n + character.n > sizeof(piece)) {
                break;
            }
            memcpy(piece + n, character.p, character.n);
            n += character.n;
        }
        TRY(begin_word(out, strlen(WORD_OPENING WORD_CLOSING) + (n + 2) / 3 * 4));
        TRY(buf_append_str(out, WORD_OPENING));
        TRY(b64_encode(out, slice_make(piece, n)));
        TRY(buf_append_str(out, WORD_CLOSING));
    }
    return OK;
}

/* Whether a reader would get the text back if it were written as it is. */
static bool can_stay_plain(struct slice text)
{
    size_t word_bytes = 0;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        bool is_stray_space = c == ' ' && (word_bytes == 0 || i + 1 == text.n);
        bool opens_word = c == '?' && i > 0 && text.p[i - 1] == '=';
        if (c < ' ' || c >= 0x7f || is_stray_space || opens_word || word_bytes >= PLAIN_BYTES_MAX) {
            return false;
        }
        word_bytes++;
        if (c == ' ') {
            word_bytes = 0;
        }
    }
    return true;
}

enum err msg_compose_text(struct buf *out, struct slice text)
{
    if (!can_stay_plain(text)) {
        return put_encoded_words(out, text);
    }
    while (text.n > 0) {
        TRY(msg_compose_word(out, piece_cut(&text, ' ')));
    }
    return OK;
}

enum err msg_compose_phrase(struct buf *out, struct slice text)
{
    if (text.n == 0 || text.n > PLAIN_BYTES_MAX || !can_stay_plain(text)) {
        return put_encoded_words(out, text);
    }
    TRY(begin_word(out, text.n + 2));
    return quoted_append(out, text);
}

/* --- bodies --- */

static enum err put_printable_line(struct buf *out, struct slice line)
{
    size_t column = 0;
    for (size_t i = 0; i < line.n; i++) {
        uint8_t c = line.p[i];
        const char escape[] = {'=', hex_upper(c >> 4), hex_upper(c)};
        struct slice written = slice_make(escape, sizeof(escape));
        if ((c > ' ' && c < 0x7f && c != '=') || ((c == ' ' || c == '\t') && i + 1 < line.n)) {
            written = slice_sub(line, i, i + 1);
        }
        if (column + written.n >= COLUMNS_MAX) {
            TRY(buf_append_str(out, "=\r\n"));
            column = 0;
        }
        TRY(buf_append_slice(out, written));
        column += written.n;
    }
    return buf_append_str(out, "\r\n");
}

enum err msg_compose_quoted_printable(struct buf *out, struct slice text)
{
    while (text.n > 0) {
        struct slice line = piece_cut(&text, '\n');
        if (line.n > 0 && line.p[line.n - 1] == '\r') {
            line.n--;
        }
        TRY(put_printable_line(out, line));
    }
    return OK;
}
