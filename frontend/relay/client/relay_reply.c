#include "frontend/relay/client/relay_reply.h"

#include <string.h>

#include "proto/base/piece.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define CODE_BYTES 3

/* The length of the printable character at the front; 0 when there is none. */
static size_t printable_bytes(struct slice s)
{
    if (s.p[0] < 0x80) {
        return s.p[0] >= ' ' && s.p[0] != 0x7f;
    }
    size_t n = utf8_character_bytes(s);
    if (n == 2 && s.p[0] == 0xc2 && s.p[1] < 0xa0) {
        return 0;
    }
    return n;
}

void relay_text_append(char text[QUEUE_REPLY_BYTES_MAX + 1], struct slice more)
{
    size_t used = strlen(text);
    while (more.n > 0) {
        struct slice character = slice_sub(more, 0, printable_bytes(more));
        if (character.n == 0) {
            character = slice_str("?");
        }
        if (used + character.n > QUEUE_REPLY_BYTES_MAX) {
            break;
        }
        memcpy(text + used, character.p, character.n);
        used += character.n;
        more = slice_sub(more, character.n, more.n);
    }
    text[used] = '\0';
}

static uint64_t number_or_zero(struct slice s)
{
    uint64_t n;
    if (slice_u64(s, &n) != OK) {
        return 0;
    }
    return n;
}

static void read_mechanisms(struct relay_capabilities *capabilities, struct slice rest)
{
    while (rest.n > 0) {
        struct slice name = piece_cut(&rest, ' ');
        if (slice_ieq_str(name, "PLAIN")) {
            capabilities->extensions |= RELAY_AUTH_PLAIN;
        } else if (slice_ieq_str(name, "LOGIN")) {
            capabilities->extensions |= RELAY_AUTH_LOGIN;
        }
    }
}

/* ehlo-line = ehlo-keyword *( SP ehlo-param ). Old servers write "AUTH=". */
static void read_extension(struct relay_capabilities *capabilities, struct slice line)
{
    static const struct {
        const char *keyword;
        uint32_t bit;
    } known[] = {
        {"PIPELINING", RELAY_PIPELINING},
        {"SIZE", RELAY_SIZE},
        {"8BITMIME", RELAY_8BITMIME},
        {"SMTPUTF8", RELAY_SMTPUTF8},
        {"DSN", RELAY_DSN},
        {"STARTTLS", RELAY_STARTTLS},
        {"REQUIRETLS", RELAY_REQUIRETLS},
        {"DELIVERBY", RELAY_DELIVERBY},
        {"MT-PRIORITY", RELAY_MT_PRIORITY},
    };
    if (slice_istarts_with(line, "AUTH ") || slice_istarts_with(line, "AUTH=")) {
        read_mechanisms(capabilities, slice_sub(line, strlen("AUTH "), line.n));
        return;
    }
    struct slice keyword = piece_cut(&line, ' ');
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (slice_ieq_str(keyword, known[i].keyword)) {
            capabilities->extensions |= known[i].bit;
        }
    }
    if (slice_ieq_str(keyword, "SIZE")) {
        capabilities->size_max = number_or_zero(line);
    } else if (slice_ieq_str(keyword, "DELIVERBY")) {
        capabilities->deliver_by_s_min = number_or_zero(piece_cut(&line, ','));
    }
}

static bool is_status_part(struct slice s)
{
    uint64_t n;
    return s.n <= 3 && slice_u64(s, &n) == OK;
}

/* status-code = class "." 1*3digit "." 1*3digit */
static bool is_status(struct slice word, uint8_t class_digit)
{
    return slice_eq(piece_cut(&word, '.'), slice_make(&class_digit, 1)) && is_status_part(piece_cut(&word, '.')) &&
           is_status_part(word);
}

/* Keeps the line's status and words. A status that every line repeats stands in the text once. */
static void read_words(struct relay_reply *r, uint8_t class_digit, struct slice words)
{
    struct slice rest = words;
    struct slice first = piece_cut(&rest, ' ');
    if (r->lines > 0 && slice_eq_str(first, r->status)) {
        words = rest;
    }
    if (is_status(first, class_digit)) {
        memcpy(r->status, first.p, first.n);
        r->status[first.n] = '\0';
    } else if (r->status[0] != (char)class_digit) {
        r->status[0] = (char)class_digit;
        memcpy(r->status + 1, ".0.0", sizeof(".0.0"));
    }
    if (words.n > 0) {
        relay_text_append(r->text, slice_str(" "));
        relay_text_append(r->text, words);
    }
}

/* Reply-line = *( Reply-code "-" [ textstring ] CRLF ) Reply-code [ SP textstring ] CRLF */
static enum err read_reply_line(struct relay_reply *r, struct slice line)
{
    uint64_t code = number_or_zero(slice_sub(line, 0, CODE_BYTES));
    struct slice separator = slice_trim(slice_sub(line, CODE_BYTES, CODE_BYTES + 1));
    bool continued = slice_eq_str(separator, "-");
    if (code < 200 || code > 599 || (separator.n > 0 && !continued) || r->lines == RELAY_REPLY_LINES_MAX) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    struct slice words = slice_trim(slice_sub(line, CODE_BYTES + 1, line.n));
    memcpy(r->text, line.p, CODE_BYTES);
    read_words(r, line.p[0], words);
    if (r->lines > 0) {
        read_extension(&r->capabilities, words);
    }
    r->lines++;
    r->code = (unsigned)code;
    r->complete = !continued;
    return OK;
}

enum err relay_reply_parse(struct relay_reply *r, struct slice *io_input)
{
    while (!r->complete) {
        size_t end = slice_find(*io_input, '\n');
        if (end >= RELAY_REPLY_LINE_BYTES_MAX) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        if (end == io_input->n) {
            break;
        }
        TRY(read_reply_line(r, piece_cut(io_input, '\n')));
    }
    return OK;
}

static bool word_has(struct slice word, const char *part)
{
    for (size_t at = 0; at < word.n; at++) {
        if (slice_istarts_with(slice_sub(word, at, word.n), part)) {
            return true;
        }
    }
    return false;
}

bool relay_reply_mentions(const struct relay_reply *r, const char *const *words)
{
    struct slice rest = slice_str(r->text);
    while (rest.n > 0) {
        struct slice word = piece_cut(&rest, ' ');
        for (size_t i = 0; words[i] != NULL && !mail_address_has_at(word); i++) {
            if (word_has(word, words[i])) {
                return true;
            }
        }
    }
    return false;
}

enum relay_signal relay_signal_of(const struct relay_reply *reply)
{
    static const char *const greylisting[] = {"greylist", "graylist", "grey-list", "gray-list", NULL};
    static const char *const throttling[] = {"throttl", NULL}; /* Amazon SES gives no status */
    static const char *const errors[] = {"errors",
                                         NULL}; /* "too many errors": of Postfix, after many unknown recipients */
    if (reply->code / 100 != 4 || strcmp(reply->status, "4.2.2") == 0 || relay_reply_mentions(reply, greylisting)) {
        return RELAY_SIGNAL_NONE;
    }
    if (relay_reply_mentions(reply, errors)) {
        return RELAY_SIGNAL_VAGUE;
    }
    if (reply->code == 421) {
        return RELAY_SIGNAL_STOP;
    }
    if (relay_reply_mentions(reply, throttling)) {
        return RELAY_SIGNAL_SLOW;
    }
    if (strcmp(reply->status, "4.7.1") == 0) {
        return RELAY_SIGNAL_VAGUE;
    }
    return relay_status_is_policy(reply->status) ? RELAY_SIGNAL_SLOW : RELAY_SIGNAL_NONE;
}
