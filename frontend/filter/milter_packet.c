#include "frontend/filter/milter_packet.h"

#include <stdio.h>

#include "proto/base/bytes.h"
#include "proto/base/piece.h"

#define CODE_BYTES 3
#define REFUSED "550 5.7.1 refused by a filter"
#define DEFERRED "451 4.7.1 deferred by a filter, try again later"

/* --- packets --- */

static bool take_number(struct slice *io_data, uint32_t *out)
{
    if (io_data->n < sizeof(*out)) {
        return false;
    }
    *out = get_be32(io_data->p);
    *io_data = slice_sub(*io_data, sizeof(*out), io_data->n);
    return true;
}

static bool take_string(struct slice *io_data, struct slice *out)
{
    size_t n = io_data->n;
    *out = piece_cut(io_data, '\0');
    return out->n < n;
}

/* The actions that the milter wishes for do not matter, nor do the lists of macros that may follow. */
static bool read_options(struct slice data, struct milter_packet *p)
{
    uint32_t actions;
    return take_number(&data, &p->version) && take_number(&data, &actions) && take_number(&data, &p->steps);
}

static bool read_text(struct slice data, struct milter_packet *p)
{
    return take_string(&data, &p->text);
}

static int code_of(struct slice reply)
{
    uint64_t code = 0;
    if (slice_u64(slice_sub(reply, 0, CODE_BYTES), &code) != OK) {
        return 0;
    }
    return (int)code;
}

static bool read_reply_code(struct slice data, struct milter_packet *p)
{
    return read_text(data, p) && code_of(p->text) >= 400 && code_of(p->text) < 560;
}

static bool read_last_field(struct slice data, struct milter_packet *p)
{
    p->index = SPOOLED_LAST;
    return take_string(&data, &p->name) && take_string(&data, &p->text);
}

static bool read_field(struct slice data, struct milter_packet *p)
{
    return take_number(&data, &p->index) && take_string(&data, &p->name) && take_string(&data, &p->text);
}

static bool read_body(struct slice data, struct milter_packet *p)
{
    p->text = data;
    return true;
}

static const struct letter {
    uint8_t letter;
    enum milter_reply reply;
    bool (*read)(struct slice data, struct milter_packet *p); /* NULL: the data is not looked at */
    const char *text;
} letters[] = {
    {'O', MILTER_OPTIONS, read_options, ""},
    {'p', MILTER_PROGRESS, NULL, ""},
    {'c', MILTER_CONTINUE, NULL, ""},
    {'s', MILTER_SKIP, NULL, ""},
    {'a', MILTER_ACCEPT, NULL, ""},
    {'d', MILTER_DISCARD, NULL, ""},
    {'r', MILTER_REFUSE, NULL, REFUSED},
    {'t', MILTER_REFUSE, NULL, DEFERRED},
    {'4', MILTER_REFUSE, NULL, DEFERRED}, /* the milter shuts down */
    {'f', MILTER_REFUSE, NULL, DEFERRED}, /* the client's connection shall fail */
    {'y', MILTER_REFUSE, read_reply_code, ""},
    {'q', MILTER_QUARANTINE, read_text, ""},
    {'h', MILTER_FIELD_INSERT, read_last_field, ""},
    {'i', MILTER_FIELD_INSERT, read_field, ""},
    {'m', MILTER_FIELD_CHANGE, read_field, ""},
    {'b', MILTER_BODY, read_body, ""},
    {'+', MILTER_ENVELOPE, NULL, ""},
    {'2', MILTER_ENVELOPE, NULL, ""},
    {'-', MILTER_RCPT_DELETE, read_text, ""},
    {'e', MILTER_ENVELOPE, NULL, ""},
};

static bool read_packet(struct slice bytes, struct milter_packet *p)
{
    for (size_t i = 0; i < sizeof(letters) / sizeof(letters[0]); i++) {
        const struct letter *l = &letters[i];
        if (l->letter == bytes.p[0]) {
            p->reply = l->reply;
            p->text = slice_str(l->text);
            return l->read == NULL || l->read(slice_sub(bytes, 1, bytes.n), p);
        }
    }
    return false;
}

enum err milter_packet_take(struct slice *io_input, struct milter_packet *out)
{
    struct milter_packet p = {.reply = MILTER_INCOMPLETE};
    struct slice rest = *io_input;
    uint32_t bytes = 0;
    bool sized = take_number(&rest, &bytes);
    if (sized && (bytes == 0 || bytes > MILTER_PACKET_BYTES_MAX)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    if (sized && bytes <= rest.n) {
        if (!read_packet(slice_sub(rest, 0, bytes), &p)) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        *io_input = slice_sub(rest, bytes, rest.n);
    }
    *out = p;
    return OK;
}

/* --- replies for the client --- */

void milter_text_append(char text[FILTER_TEXT_BYTES], struct slice more)
{
    char clean[FILTER_TEXT_BYTES];
    size_t used = strlen(text);
    filter_text_set(clean, slice_sub(more, 0, FILTER_TEXT_BYTES - 1 - used));
    memcpy(text + used, clean, strlen(clean) + 1);
}

static bool is_status_part(struct slice s)
{
    uint64_t n;
    return s.n <= 3 && slice_u64(s, &n) == OK;
}

/* status-code = class "." 1*3digit "." 1*3digit (RFC 3463, 2) */
static bool is_status(struct slice word)
{
    struct slice first = piece_cut(&word, '.');
    return first.n == 1 && is_status_part(first) && is_status_part(piece_cut(&word, '.')) && is_status_part(word);
}

/* A milter doubles each percent sign, since Sendmail takes the text for a format. */
static void append_words(char text[FILTER_TEXT_BYTES], struct slice words)
{
    if (text[0] != '\0' && words.n > 0) {
        milter_text_append(text, slice_str(" "));
    }
    while (words.n > 0) {
        struct slice run = slice_sub(words, 0, slice_find(words, '%') + 1);
        bool doubled = run.n < words.n && words.p[run.n] == '%';
        milter_text_append(text, run);
        words = slice_sub(words, run.n + doubled, words.n);
    }
}

/* line = code ("-" / SP) [status-code SP] text */
static void read_line(struct slice line, struct filter_outcome *out)
{
    if (code_of(line) >= 400) {
        line = slice_sub(line, CODE_BYTES + 1, line.n);
    }
    struct slice rest = line;
    struct slice word = piece_cut(&rest, ' ');
    if (is_status(word)) {
        (void)snprintf(out->enhanced, sizeof(out->enhanced), "%.*s", (int)word.n, (const char *)word.p);
        line = rest;
    }
    append_words(out->text, line);
}

void milter_packet_refusal(const struct milter_packet *p, struct filter_outcome *out)
{
    int code = code_of(p->text);
    out->action = code < 500 ? FILTER_DEFER : FILTER_REJECT;
    out->code = code == 421 ? 451 : code; /* 421 would say that the session ends */
    out->text[0] = '\0';
    memcpy(out->enhanced, "5.7.1", sizeof("5.7.1"));
    for (struct slice rest = p->text; rest.n > 0;) {
        read_line(piece_take(&rest, '\n'), out);
    }
    out->enhanced[0] = (char)p->text.p[0];
    if (out->text[0] == '\0') {
        milter_text_append(out->text, slice_str("refused by a filter"));
    }
    memcpy(out->note, out->text, sizeof(out->note));
}
