/* A row's password. No message shows it. */
#include "deploy/admin/account_files/reader.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"

#define FORMATTED_BYTES_MAX (HASH_CLEAR_BYTES_MAX + 64)
#define STAFF_PASSWORD_BYTES_MIN 8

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
           slice_iamong(
               text, "#NAME? #VALUE! #REF! #DIV/0! #N/A #NUM! #ERROR! #WERT! #BEZUG! #NOM? Err:509 #NV #ZAHL! #NULL! ");
}

/* As long as MD5, SHA-1, SHA-256 or SHA-512. */
static bool is_hex_digest(struct slice text)
{
    size_t n = 0;
    while (n < text.n && hex_value(text.p[n]) >= 0) {
        n++;
    }
    return n == text.n && (n == 32 || n == 40 || n == 64 || n == 128);
}

/* Whether it begins with "{SCHEME}" or as a hash of crypt(5) does. A clear password may begin with "{" too. */
static bool names_scheme(struct slice text)
{
    struct password_hash ignored;
    return hash_parse(text, NULL, &ignored) != ERR_NOTFOUND;
}

/* Whether an export has hidden the password, as in "xxxxxxxx", "[redacted]" or "<hidden>". */
static bool is_masked(struct slice text)
{
    const uint8_t first = ascii_upper(text.p[0]);
    const uint8_t last = text.p[text.n - 1];
    return (first == '[' && last == ']') || (first == '<' && last == '>') ||
           (first == 'X' && memcmp(text.p, text.p + 1, text.n - 1) == 0);
}

/* Whether a clear text may stand for a missing password. Programs write a few known marks. People write anything, so a
 * text in a staff list must be long enough for a password, and must not repeat one character. */
static bool is_stand_in(const struct import_set *s, struct slice text)
{
    if (import_staff_is_placeholder(text) || is_masked(text) || slice_iamong(text, "NP NULL \\N None ")) {
        return true;
    }
    return s->is_staff_table && (text.n < STAFF_PASSWORD_BYTES_MIN || memcmp(text.p, text.p + 1, text.n - 1) == 0);
}

static enum err clear_check(struct import_set *s, const struct import_row *r, struct slice cell,
                            const struct password_hash *h)
{
    struct slice clear = slice_make(h->text, h->text_n);
    if (is_spreadsheet_damage(import_trim(cell))) {
        return import_bad(
            s, r->line,
            CODED("import.password_number",
                  "the password looks like a spreadsheet's number (as 1.23E+11), formula or error: format the "
                  "column as text and enter it again, or write {PLAIN} before it if it is right"));
    }
    if (!r->exact && import_trim(cell).n != cell.n && import_trim(clear).n != clear.n) {
        return import_bad(s, r->line,
                          CODED("import.password_space",
                                "the password begins or ends with a space: remove it, or put the cell in quotes"));
    }
    if (import_find_any(clear, "\r\n") < clear.n || strstr(h->text, UTF8_REPLACEMENT) != NULL) {
        return import_bad(
            s, r->line,
            CODED("import.password_damaged",
                  "the password contains a line break, or a character that was lost through a wrong encoding"));
    }
    if (!names_scheme(cell) && is_stand_in(s, import_trim(cell))) {
        return import_bad(
            s, r->line,
            CODED("import.placeholder prefix",
                  "the password may be only a placeholder; leave it out, or write %s before it if it is right"),
            "{PLAIN}");
    }
    if (is_hex_digest(cell)) {
        return import_note(
            s, r->line,
            CODED("import.password_hex",
                  "the password looks like an MD5 or SHA hash, but is treated as clear text; if it is a hash, "
                  "write its scheme before it, such as {PLAIN-MD5} or {SHA256.HEX}"));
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

static bool is_clear_scheme(struct slice name)
{
    return slice_iamong(piece_cut(&name, '.'), "PLAIN CLEAR CLEARTEXT ");
}

static enum err password_refuse(struct import_set *s, const struct import_row *r, struct slice text, enum err e)
{
    if (e == ERR_NOTFOUND) {
        return import_bad(
            s, r->line,
            CODED("import.no_scheme",
                  "the password does not name its {SCHEME}; use --scheme PLAIN if it is clear text, or name "
                  "the hash scheme, as in --scheme CRYPT"));
    }
    if (r->cells[FIELD_CLEAR].n > 0 || is_clear_scheme(slice_str(s->options.scheme))) {
        return import_bad(s, r->line,
                          CODED("import.password_like_hash reason",
                                "the password looks like a hash, but %p; write {PLAIN} before it if it is clear text"),
                          NESTED(hash_problem(e)));
    }
    size_t n = prefix_bytes(text);
    return import_bad(s, r->line, CODED("import.bad_hash scheme _ reason", "the password %.*s%s%p"), (int)n,
                      (const char *)text.p, n > 0 ? "... " : "", NESTED(hash_problem(e)));
}

/* The one cell that has it. */
static enum err password_field(struct import_set *s, const struct import_row *r, enum import_field *out)
{
    *out = FIELD_IGNORED;
    for (enum import_field field = FIELD_PASSWORD; field <= FIELD_CLEAR; field++) {
        if (r->cells[field].n > 0 && *out != FIELD_IGNORED) {
            return import_bad(
                s, r->line,
                CODED("import.password_and_hash", "the row has both a password and a hash; leave one of the two out"));
        }
        if (r->cells[field].n > 0) {
            *out = field;
        }
    }
    return OK;
}

/* Takes the marks with which passwd(1), usermod(8), pw(8) and their like lock a hash. */
static bool lock_marks_take(struct slice *io_text)
{
    static const char *const marks[] = {"*LOCKED*", "*LK*", "*AL*", "*NP*", "!", "*"};
    size_t before = io_text->n;
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]);) {
        if (slice_istarts_with(*io_text, marks[i])) {
            *io_text = slice_sub(*io_text, strlen(marks[i]), io_text->n);
            i = 0;
        } else {
            i++;
        }
    }
    return io_text->n < before;
}

/* "$id$...$...", also of a method that is not taken. */
static bool is_modular_crypt(struct slice text)
{
    struct slice rest = slice_sub(text, 1, text.n);
    return slice_istarts_with(text, "$") && piece_cut(&rest, '$').n > 0 && slice_find(rest, '$') < rest.n;
}

/* A clear password may begin with "!" or "*" too. So these lock only where a hash is expected or follows. */
static bool is_locked_hash(const struct import_set *s, const struct import_row *r, struct slice rest)
{
    bool hashed =
        r->cells[FIELD_CLEAR].n == 0 && s->options.scheme != NULL && !is_clear_scheme(slice_str(s->options.scheme));
    return hashed || r->shadow || names_scheme(rest) || is_modular_crypt(rest);
}

/* A lock may stand before or behind "{SCHEME}". It disables the user, and is taken off the text. The text becomes empty
 * if there are only marks. */
static enum err lock_take(struct import_set *s, const struct import_row *r, struct slice *io_text, bool *out_locked)
{
    struct slice text = import_trim(*io_text);
    struct slice prefix = slice_sub(text, 0, slice_istarts_with(text, "{") ? slice_find(text, '}') + 1 : 0);
    if (is_clear_scheme(slice_sub(prefix, 1, prefix.n - 1)) || !names_scheme(text)) {
        prefix.n = 0;
    }
    struct slice rest = slice_sub(text, prefix.n, text.n);
    bool marked = lock_marks_take(&rest);
    *out_locked = false;
    if (marked && rest.n == 0) {
        *out_locked = slice_iamong(slice_sub(text, prefix.n, text.n), "*LOCKED* *LK* *AL* *LOCKED** ");
        *io_text = rest;
    } else if (marked && (prefix.n > 0 || is_locked_hash(s, r, rest))) {
        const char *unlocked = arena_printf(&s->scratch, "%.*s%.*s", (int)prefix.n, (const char *)prefix.p, (int)rest.n,
                                            (const char *)rest.p);
        TRY_ALLOC(unlocked);
        *out_locked = true;
        *io_text = slice_str(unlocked);
    } else if (names_scheme(text)) {
        *io_text = slice_sub(*io_text, (size_t)(text.p - io_text->p), io_text->n);
    }
    return OK;
}

static enum err password_parse(struct import_set *s, const struct import_row *r, enum import_field field,
                               struct slice text, struct password_hash *out)
{
    enum err e = hash_parse(text, field == FIELD_CLEAR ? "PLAIN" : s->options.scheme, out);
    if (e == ERR_INVAL && out->kind != HASH_CLEAR) { /* there may be a no-break space behind a hash */
        e = hash_parse(import_trim(text), s->options.scheme, out);
    }
    if (slice_eq_str(text, "x") && (e == ERR_NOTFOUND || r->has_uid)) {
        return import_bad(
            s, r->line,
            CODED("import.password_shadow", "the password is 'x', which stands for a hash in a shadow file"));
    }
    if (e != OK) {
        return password_refuse(s, r, text, e);
    }
    if (out->kind != HASH_CLEAR) {
        return OK;
    }
    if (field == FIELD_HASH && !slice_istarts_with(text, "{")) {
        return import_bad(
            s, r->line,
            CODED("import.hash_no_scheme",
                  "the hash does not name its {SCHEME}, and a value in the hash column is not treated as a "
                  "clear password; write the scheme before the hash"));
    }
    return clear_check(s, r, text, out);
}

/* Whether the text could be a remark: nothing marks it as a password or a hash, and the caller has not vouched for it.
 */
static bool may_be_remark(const struct import_set *s, enum import_field field, struct slice text)
{
    const char *scheme = s->options.scheme;
    if (s->options.plain_passwords || !(s->is_staff_table || s->options.invites) || names_scheme(text)) {
        return false;
    }
    return field == FIELD_CLEAR || scheme == NULL || is_clear_scheme(slice_str(scheme));
}

/* Ignores the cell if the user can be invited instead, and otherwise refuses the row. */
static enum err remark_handle(struct import_set *s, uint32_t line)
{
    if (!s->options.invites) {
        return import_bad(
            s, line,
            CODED("import.password_remark",
                  "the password cell may hold a remark instead of a password; use --plain-passwords if the "
                  "column holds only passwords, --scheme if it holds hashes, or --invite to let the users choose their "
                  "own"));
    }
    if (s->password_ignored) {
        return OK;
    }
    s->password_ignored = true;
    return import_note(s, line,
                       CODED("import.passwords_ignored",
                             "plain text in the password column is ignored, because it may be a remark; use "
                             "--plain-passwords if the column holds only passwords"));
}

enum err import_password(struct import_set *s, const struct import_row *r, struct import_entry *out)
{
    enum import_field field;
    bool locked;
    struct password_hash h = {.scheme = NULL};
    TRY(password_field(s, r, &field));
    struct slice text = r->cells[field];
    if (field == FIELD_IGNORED) {
        return OK;
    }
    if (field != FIELD_CLEAR && slice_eq_str(import_trim(text), IMPORT_PASSWORD_OFF)) {
        out->password = IMPORT_PASSWORD_OFF;
        return OK;
    }
    TRY(lock_take(s, r, &text, &locked));
    if (locked) {
        out->values[PROPERTY_DISABLED] = (struct property_value){1, .number = true};
    }
    if (text.n == 0) {
        out->password = IMPORT_NO_PASSWORD;
        return OK;
    }
    if (!locked && may_be_remark(s, field, text)) {
        return remark_handle(s, r->line);
    }
    TRY(password_parse(s, r, field, text, &h));
    if (h.kind == HASH_CLEAR && (locked || r->shadow) && !slice_istarts_with(text, "{")) {
        return import_bad(
            s, r->line,
            CODED("import.password_locked",
                  "the password is locked or comes from a shadow file, so it is treated as a hash and not as "
                  "clear text; use --scheme CRYPT, or write * for no password"));
    }
    SCOPED_BUF(formatted, FORMATTED_BYTES_MAX);
    TRY(hash_format(&h, &formatted));
    out->clear = h.kind == HASH_CLEAR;
    out->unsalted = hash_is_unsalted(&h);
    out->password = arena_slice_str(&s->scratch, buf_slice(&formatted));
    TRY_ALLOC(out->password);
    return OK;
}
