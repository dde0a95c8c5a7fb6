/* A row's password. No message shows it. */
#include "deploy/program/import/reader.h"
#include "frontend/session/credentials_hash.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"

#define FORMATTED_BYTES_MAX (HASH_CLEAR_BYTES_MAX + 64)

/* "1.23E+11", "1,23457E+15" */
static bool is_scientific(struct slice text)
{
    uint64_t ignored;
    size_t e = import_find_any(text, "Ee");
    bool fraction = e > 2 && (text.p[1] == '.' || text.p[1] == ',') && slice_u64(slice_sub(text, 2, e), &ignored) == OK;
    return (e == 1 || fraction) && slice_u64(slice_sub(text, 0, 1), &ignored) == OK && e + 1 < text.n &&
           text.p[e + 1] == '+' && slice_u64(slice_sub(text, e + 2, text.n), &ignored) == OK;
}

static bool is_spreadsheet_damage(struct slice text)
{
    return is_scientific(text) || slice_istarts_with(text, "=\"") ||
           import_is_among(text, "#NAME? #VALUE! #REF! #DIV/0! #N/A #NUM! #ERROR! #WERT! #BEZUG! #NOM? Err:509 ");
}

static enum err clear_check(struct import_set *s, const struct import_row *r, struct slice cell,
                            const struct password_hash *h)
{
    struct slice clear = slice_make(h->text, h->text_n);
    if (is_spreadsheet_damage(import_trim(cell))) {
        return import_bad(s, r->line,
                          "the password looks like a spreadsheet's number (as 1.23E+11), formula or error: format the "
                          "column as text and enter it again, or write {PLAIN} before it if it is right");
    }
    if (!r->exact && import_trim(cell).n != cell.n && import_trim(clear).n != clear.n) {
        return import_bad(s, r->line, "the password begins or ends with a space: remove it, or put the cell in quotes");
    }
    if (import_find_any(clear, "\r\n") < clear.n || strstr(h->text, UTF8_REPLACEMENT) != NULL) {
        return import_bad(s, r->line, "the password has a line break, or a character that a wrong encoding has lost");
    }
    return OK;
}

/* Of "{SCHEME}", if it may be shown: only a name in capitals is hardly the beginning of a clear password. */
static size_t prefix_bytes(struct slice text)
{
    size_t n = 1;
    while (n < text.n && n < 32 && text.p[n] == ascii_upper(text.p[n]) && text.p[n] != '}') {
        n++;
    }
    if (text.p[0] != '{' || n + 1 >= text.n || text.p[n] != '}') {
        return 0;
    }
    return n + 1;
}

static enum err password_refuse(struct import_set *s, const struct import_row *r, struct slice text, enum err e)
{
    if (e == ERR_NOTFOUND && slice_eq_str(text, "x")) {
        return import_bad(s, r->line, "the password is 'x', which stands for a hash in a shadow file");
    }
    if (e == ERR_NOTFOUND) {
        return import_bad(s, r->line,
                          "the password does not name its {SCHEME}: give --scheme PLAIN if it is in clear, or the "
                          "scheme of such hashes, as --scheme CRYPT");
    }
    if (r->cells[FIELD_CLEAR].n > 0 || import_is_among(slice_str(s->options.scheme), "PLAIN CLEAR CLEARTEXT ")) {
        return import_bad(s, r->line,
                          "the password looks like a hash, but %s; write {PLAIN} before it if it is in clear",
                          hash_problem(e));
    }
    size_t n = prefix_bytes(text);
    return import_bad(s, r->line, "the password %.*s%s%s", (int)n, (const char *)text.p, n > 0 ? "... " : "",
                      hash_problem(e));
}

/* The one cell that has it. */
static enum err password_field(struct import_set *s, const struct import_row *r, enum import_field *out)
{
    *out = FIELD_IGNORED;
    for (enum import_field field = FIELD_PASSWORD; field <= FIELD_CLEAR; field++) {
        if (r->cells[field].n > 0 && *out != FIELD_IGNORED) {
            return import_bad(s, r->line, "there is both a password and a hash: leave one of them out");
        }
        if (r->cells[field].n > 0) {
            *out = field;
        }
    }
    return OK;
}

/* Whether it begins with "{SCHEME}" or as a hash of crypt(5) does. A clear password may begin with "{" too. */
static bool names_scheme(struct slice text)
{
    struct password_hash ignored;
    return hash_parse(text, NULL, &ignored) != ERR_NOTFOUND;
}

/* "*" and "!" stand for no password, and "!" before a hash locks it, as in a shadow file. True: nothing is left. */
static bool lock_take(struct slice *io_text, struct import_entry *out)
{
    struct slice text = import_trim(*io_text);
    if (import_is_among(text, "* ! !! !* {CRYPT}* {CRYPT}! ")) {
        out->password = IMPORT_NO_PASSWORD;
        return true;
    }
    struct slice locked = slice_sub(text, 1, text.n);
    if (slice_istarts_with(text, "!") && names_scheme(locked)) {
        out->disabled = (struct import_number){.given = true, .value = true};
        *io_text = locked;
    } else if (names_scheme(text)) {
        *io_text = slice_sub(*io_text, (size_t)(text.p - io_text->p), io_text->n);
    }
    return false;
}

static enum err password_parse(struct import_set *s, const struct import_row *r, enum import_field field,
                               struct slice text, struct password_hash *out)
{
    enum err e = hash_parse(text, field == FIELD_CLEAR ? "PLAIN" : s->options.scheme, out);
    if (e == ERR_INVAL && out->kind != HASH_CLEAR) { /* there may be a no-break space behind a hash */
        e = hash_parse(import_trim(text), s->options.scheme, out);
    }
    if (e != OK) {
        return password_refuse(s, r, text, e);
    }
    if (out->kind != HASH_CLEAR) {
        return OK;
    }
    if (field == FIELD_HASH && !slice_istarts_with(text, "{")) {
        return import_bad(s, r->line, "the hash does not name its {SCHEME}, and is not taken for a clear password");
    }
    return clear_check(s, r, text, out);
}

enum err import_password(struct import_set *s, const struct import_row *r, struct import_entry *out)
{
    enum import_field field;
    struct password_hash h = {.scheme = NULL};
    TRY(password_field(s, r, &field));
    struct slice text = r->cells[field];
    if (field == FIELD_IGNORED || lock_take(&text, out)) {
        return OK;
    }
    TRY(password_parse(s, r, field, text, &h));
    SCOPED_BUF(formatted, FORMATTED_BYTES_MAX);
    TRY(hash_format(&h, &formatted));
    out->clear = h.kind == HASH_CLEAR;
    out->password = arena_slice_str(&s->scratch, buf_slice(&formatted));
    if (out->password == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}
