#include "frontend/sieve/syntax/lexer.h"

#include "frontend/sieve/sieve_problem.h"
#include "frontend/sieve/syntax/syntax.h"
#include "proto/base/bom.h"
#include "proto/message/lex.h"
#include "proto/message/utf8.h"

#define MULTI_LINE_START "text:"

void sieve_lexer_init(struct sieve_lexer *lexer, struct slice script, void (*pause)(void), struct arena *arena,
                      struct sieve_problem *problem)
{
    script = bom_skip(script);
    *lexer = (struct sieve_lexer){
        .rest = script, .line = 1, .column = 1, .pause = pause, .arena = arena, .problem = problem};
}

size_t sieve_digits_bytes(struct slice text)
{
    size_t n = 0;
    while (n < text.n && text.p[n] >= '0' && text.p[n] <= '9') {
        n++;
    }
    return n;
}

static bool is_identifier_start(uint8_t c)
{
    return c == '_' || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z');
}

/* identifier = (ALPHA / "_") *(ALPHA / DIGIT / "_") */
size_t sieve_identifier_bytes(struct slice text)
{
    size_t n = 0;
    while (n < text.n && (is_identifier_start(text.p[n]) || (n > 0 && text.p[n] >= '0' && text.p[n] <= '9'))) {
        n++;
    }
    return n;
}

/* Moves on, and returns the bytes that were passed. */
static struct slice lexer_pass(struct sieve_lexer *lexer, size_t bytes)
{
    struct slice passed = slice_sub(lexer->rest, 0, bytes);
    for (size_t i = 0; i < passed.n; i++) {
        if (passed.p[i] == '\n') {
            lexer->line++;
            lexer->column = 1;
        } else if ((passed.p[i] & 0xc0) != 0x80) {
            lexer->column++;
        }
    }
    lexer->rest = slice_sub(lexer->rest, bytes, lexer->rest.n);
    return passed;
}

static enum err token_refuse(const struct sieve_lexer *lexer, const char *why)
{
    return sieve_problem_set(lexer->problem, lexer->token.line, lexer->token.column, "%s", why);
}

static struct slice lexer_pass_line(struct sieve_lexer *lexer)
{
    return lexer_pass(lexer, slice_find(lexer->rest, '\n') + 1);
}

/* In a file whose lines end in CR alone, the first comment would hide all rules behind it. */
static enum err lex_hash_comment(struct sieve_lexer *lexer)
{
    struct slice comment = slice_trim(lexer_pass_line(lexer));
    if (slice_find(comment, '\r') < comment.n) {
        return token_refuse(lexer, "a line of this comment ends in CR alone; lines must end in CRLF or LF");
    }
    return OK;
}

static enum err lex_bracket_comment(struct sieve_lexer *lexer)
{
    for (size_t i = 2; i + 1 < lexer->rest.n; i++) {
        if (lexer->rest.p[i] == '*' && lexer->rest.p[i + 1] == '/') {
            lexer_pass(lexer, i + 2);
            return OK;
        }
    }
    return token_refuse(lexer, "the comment that begins here has no end");
}

/* Passes white space and comments, and begins the token behind them. */
static enum err lex_white_space(struct sieve_lexer *lexer)
{
    for (;;) {
        lexer->token = (struct sieve_token){.line = lexer->line, .column = lexer->column};
        if (lexer->rest.n > 0 && msg_is_space(lexer->rest.p[0])) {
            lexer_pass(lexer, 1);
        } else if (slice_istarts_with(lexer->rest, "#")) {
            TRY(lex_hash_comment(lexer));
        } else if (slice_istarts_with(lexer->rest, "/*")) {
            TRY(lex_bracket_comment(lexer));
        } else {
            return OK;
        }
    }
}

/* Whether the byte at this place of a string's source is left out of its value. */
typedef bool (*escape_fn)(struct slice source, size_t at);

static bool is_backslash_escape(struct slice source, size_t at)
{
    return source.p[at] == '\\';
}

static bool is_stuffed_dot(struct slice source, size_t at)
{
    return source.p[at] == '.' && (at == 0 || source.p[at - 1] == '\n') && source.p[at + 1] == '.';
}

/* Writes the value if `to` is not NULL, and returns its length. An escape is never the source's last byte. */
static size_t string_unescape(struct slice source, escape_fn is_escape, uint8_t *to)
{
    size_t n = 0;
    for (size_t i = 0; i < source.n; i++) {
        i += is_escape(source, i);
        bool bare_lf = source.p[i] == '\n' && (i == 0 || source.p[i - 1] != '\r');
        if (to != NULL) {
            to[n] = '\r';
            to[n + bare_lf] = source.p[i];
        }
        n += 1 + (size_t)bare_lf;
    }
    return n;
}

static enum err string_token(struct sieve_lexer *lexer, struct slice source, escape_fn is_escape)
{
    if (slice_find(source, '\0') < source.n) {
        return token_refuse(lexer, "a string cannot hold a NUL byte");
    }
    size_t n = string_unescape(source, is_escape, NULL);
    uint8_t *value = arena_alloc(lexer->arena, n);
    TRY_ALLOC(value);
    string_unescape(source, is_escape, value);
    lexer->token.kind = SIEVE_TOKEN_STRING;
    lexer->token.text = slice_make(value, n);
    return OK;
}

/* quoted-string = DQUOTE *(quoted-safe / quoted-special / quoted-other) DQUOTE */
static enum err lex_quoted_string(struct sieve_lexer *lexer)
{
    for (size_t i = 1; i < lexer->rest.n; i++) {
        if (lexer->rest.p[i] == '"') {
            return string_token(lexer, slice_sub(lexer_pass(lexer, i + 1), 1, i), is_backslash_escape);
        }
        i += lexer->rest.p[i] == '\\';
    }
    return token_refuse(lexer, "the string that begins here has no closing quote");
}

/* multi-line = "text:" *(SP / HTAB) (hash-comment / CRLF) *(multiline-literal / multiline-dotstart) "." CRLF */
static enum err lex_multi_line(struct sieve_lexer *lexer)
{
    lexer_pass(lexer, strlen(MULTI_LINE_START));
    struct slice behind = slice_trim(lexer_pass_line(lexer));
    if (behind.n > 0 && behind.p[0] != '#') {
        return token_refuse(lexer, "the text must begin on the line after \"text:\"");
    }
    struct slice source = slice_sub(lexer->rest, 0, 0);
    while (lexer->rest.n > 0) {
        struct slice line = lexer_pass_line(lexer);
        if (slice_eq_str(line, ".\r\n") || slice_eq_str(line, ".\n")) {
            return string_token(lexer, source, is_stuffed_dot);
        }
        source.n += line.n;
    }
    return token_refuse(lexer, "the text that begins here does not end with a line that has only a dot");
}

/* number = 1*DIGIT [ "K" / "M" / "G" ] */
static enum err lex_number(struct sieve_lexer *lexer)
{
    static const char *const units[] = {"", "K", "M", "G"};
    struct slice digits = lexer_pass(lexer, sieve_digits_bytes(lexer->rest));
    struct slice unit = lexer_pass(lexer, sieve_identifier_bytes(lexer->rest));
    for (unsigned i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        uint64_t number;
        if (!slice_ieq_str(unit, units[i])) {
            continue;
        }
        if (slice_u64(digits, &number) != OK || number > UINT64_MAX >> (10 * i)) {
            return token_refuse(lexer, "the number is too large");
        }
        lexer->token.kind = SIEVE_TOKEN_NUMBER;
        lexer->token.number = number << (10 * i);
        return OK;
    }
    return token_refuse(lexer, "a number can only be followed by K, M or G");
}

static enum err lex_name(struct sieve_lexer *lexer, enum sieve_token_kind kind)
{
    lexer->token.kind = kind;
    lexer->token.text = lexer_pass(lexer, sieve_identifier_bytes(lexer->rest));
    if (lexer->token.text.n == 0) {
        return token_refuse(lexer, "the name of a tag must follow the colon");
    }
    if (lexer->token.text.n > SIEVE_IDENTIFIER_BYTES_MAX) {
        return token_refuse(lexer, "the name is too long");
    }
    return OK;
}

static enum err lex_sign(struct sieve_lexer *lexer)
{
    uint8_t c = lexer->rest.p[0];
    if (c != '\0' && strchr(";,()[]{}", c) != NULL) {
        lexer->token.kind = SIEVE_TOKEN_SIGN;
        lexer->token.text = lexer_pass(lexer, 1);
        return OK;
    }
    int bytes = (int)utf8_character_bytes(lexer->rest);
    if (c < ' ' || c == 0x7f || bytes == 0) {
        return sieve_problem_set(lexer->problem, lexer->line, lexer->column, "unexpected byte 0x%02x", c);
    }
    return sieve_problem_set(lexer->problem, lexer->line, lexer->column, "unexpected character \"%.*s\"", bytes,
                             (const char *)lexer->rest.p);
}

enum err sieve_lexer_next(struct sieve_lexer *lexer)
{
    lexer->pause();
    TRY(lex_white_space(lexer));
    if (lexer->rest.n == 0) {
        return OK;
    }
    uint8_t c = lexer->rest.p[0];
    if (c == '"') {
        return lex_quoted_string(lexer);
    }
    if (slice_istarts_with(lexer->rest, MULTI_LINE_START)) {
        return lex_multi_line(lexer);
    }
    if (c == ':') {
        lexer_pass(lexer, 1);
        return lex_name(lexer, SIEVE_TOKEN_TAG);
    }
    if (is_identifier_start(c)) {
        return lex_name(lexer, SIEVE_TOKEN_IDENTIFIER);
    }
    if (c >= '0' && c <= '9') {
        return lex_number(lexer);
    }
    return lex_sign(lexer);
}
