#include "frontend/sieve/calls/mail_edit.h"

#include "proto/base/scope.h"
#include "proto/message/authres.h"
#include "proto/message/compose.h"
#include "proto/message/lex.h"
#include "proto/message/utf8.h"

/* With the longest name it fits a line of 998 octets. */
#define PLAIN_WORD_BYTES_MAX 700

/* field-name = 1*(%d33-57 / %d59-126) */
static bool is_field_name(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] <= ' ' || name.p[i] == ':' || name.p[i] >= 0x7f) {
            return false;
        }
    }
    return name.n > 0;
}

enum err sieve_edit_name_check(struct sieve_call *call)
{
    const struct sieve_argument *name = &call->positions[0];
    if (!sieve_is_constant(name, 0)) {
        return OK;
    }
    if (name->text.n > SIEVE_FIELD_NAME_BYTES_MAX) {
        return sieve_fail_at(call, name, 0, "a field name may have %d characters at most", SIEVE_FIELD_NAME_BYTES_MAX);
    }
    if (!is_field_name(name->text)) {
        return sieve_fail_at(call, name, 0,
                             "the field name \"%.*s\" is invalid: it must be ASCII without spaces or colons",
                             SIEVE_SHOWN(name->text));
    }
    return OK;
}

bool sieve_edit_is_our_results(const struct sieve_call *call, struct slice name, struct slice value)
{
    return slice_ieq_str(name, MSG_AUTHRES_FIELD) &&
           msg_authres_is_ours(value, slice_str(call->eval->facts->authserv_id));
}

/* A line end before white space is a fold, and is dropped. The value does not end in white space. */
static enum err value_unfold(struct slice value, struct buf *out)
{
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        if (c == '\0') {
            TRY(buf_append_str(out, UTF8_REPLACEMENT));
        } else if (c != '\r' && c != '\n') {
            TRY(buf_append_u8(out, c));
        } else if (!msg_is_space(value.p[i + 1])) {
            TRY(buf_append_u8(out, ' '));
        }
    }
    return OK;
}

/* A word ends at a space. Further white space belongs to the next word, so that no line has only white space. */
static struct slice value_word_at(struct slice value, size_t at)
{
    size_t end = at;
    while (end < value.n && msg_is_space(value.p[end])) {
        end++;
    }
    return slice_sub(value, at, end + slice_find(slice_sub(value, end, value.n), ' '));
}

static bool word_is_seven_bit(struct slice word)
{
    for (size_t i = 0; i < word.n; i++) {
        if ((word.p[i] < ' ' && word.p[i] != '\t') || word.p[i] >= 0x7f) {
            return false;
        }
    }
    return word.n <= PLAIN_WORD_BYTES_MAX;
}

/* Beside a word that is encoded here, one that the script has encoded itself would lose the space between them. */
static bool word_looks_encoded(struct slice word)
{
    return slice_istarts_with(msg_trim(word), "=?") || slice_eq_str(slice_sub(word, word.n - 2, word.n), "?=");
}

/* Gives the words from `at` on that are written together, at least one. True: they must be encoded. */
static bool value_run_take(struct slice value, size_t at, struct slice *out)
{
    bool needs_encoding = false;
    *out = value_word_at(value, at);
    for (size_t next = at; next < value.n;) {
        struct slice word = value_word_at(value, next);
        bool is_plain = word_is_seven_bit(word);
        if (is_plain && !word_looks_encoded(word)) {
            break;
        }
        needs_encoding = needs_encoding || !is_plain;
        *out = slice_sub(value, at, next + word.n);
        next += word.n + 1;
    }
    return needs_encoding;
}

static enum err words_write_plain(struct slice words, struct buf *out)
{
    for (size_t at = 0; at < words.n;) {
        struct slice word = value_word_at(words, at);
        TRY(msg_compose_word(out, word));
        at += word.n + 1;
    }
    return OK;
}

enum err sieve_edit_field_write(struct slice name, struct slice value, struct buf *out)
{
    SCOPED_BUF(line, SIZE_MAX / 4);
    TRY(value_unfold(msg_trim(value), &line));
    value = buf_slice(&line);
    TRY(buf_append_slice(out, name));
    TRY(buf_append_u8(out, ':'));
    for (size_t at = 0; at < value.n;) {
        struct slice run;
        if (value_run_take(value, at, &run)) {
            TRY(msg_compose_text(out, run));
        } else {
            TRY(words_write_plain(run, out));
        }
        at += run.n + 1;
    }
    return buf_append_str(out, "\r\n");
}
