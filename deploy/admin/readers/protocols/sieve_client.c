#include "deploy/admin/readers/protocols/sieve_client.h"

#include "frontend/imap_syntax/imap_parse.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

/* These are far above what can be stored, so that the import can name a script that is too large. */
#define SOURCE_SCRIPTS_MAX 1000
#define SOURCE_SCRIPT_BYTES_MAX (16 * 1024 * 1024)
#define SOURCE_SCRIPTS_BYTES_MAX (64 * 1024 * 1024)
#define SOURCE_SCRIPT_NAME_BYTES_MAX 4096

/* Cyrus puts a script's name between quotes without escaping anything, so the name reaches to the last quote. */
static enum err sieve_unescaped_name_parse(struct slice text, struct sieve_line *out)
{
    const struct slice mark = slice_str(" ACTIVE");
    const bool active = text.n > mark.n && slice_ieq(slice_sub(text, text.n - mark.n, text.n), mark);
    if (active) {
        text.n -= mark.n;
    }
    if (text.n < 3 || text.p[0] != '"' || text.p[text.n - 1] != '"') {
        return ERR_HERE(ERR_PROTOCOL);
    }
    *out = (struct sieve_line){SIEVE_LINE_STRING, slice_sub(text, 1, text.n - 1), active, .unescaped = true};
    return OK;
}

/* ManageSieve writes its strings as IMAP does. */
enum err sieve_client_parse(struct slice text, struct arena *arena, struct sieve_line *out)
{
    static const char *const statuses[] = {[SIEVE_LINE_OK] = "OK", [SIEVE_LINE_NO] = "NO", [SIEVE_LINE_BYE] = "BYE"};
    struct imap_cursor c;
    struct sieve_line line = {.kind = SIEVE_LINE_STRING};
    struct slice rest = text;
    struct slice word = piece_cut(&rest, ' ');
    for (enum sieve_line_kind kind = SIEVE_LINE_OK; kind <= SIEVE_LINE_BYE; kind++) {
        if (slice_ieq_str(word, statuses[kind])) {
            *out = (struct sieve_line){.kind = kind, .text = rest};
            return OK;
        }
    }
    imap_cursor_init(&c, text, arena, NULL);
    if (!imap_parse_string(&c, &line.text)) {
        return sieve_unescaped_name_parse(text, out);
    }
    line.active = imap_take(&c, ' ') && imap_take_word(&c, "ACTIVE");
    if (!imap_parse_end(&c)) {
        return sieve_unescaped_name_parse(text, out);
    }
    *out = line;
    return OK;
}

struct sieve_reading {
    struct server_link link;
    const struct source_account *account;
    struct arena *arena;
    struct reader_script *scripts;
    size_t n;
    size_t bytes;
    bool partial;
};

static void sieve_reading_fini(struct sieve_reading *s)
{
    server_link_leave(&s->link, "LOGOUT");
}

/* A string is copied into the arena, with a NUL behind it. */
static enum err sieve_line_read(struct sieve_reading *s, struct sieve_line *out, struct buf *why)
{
    struct slice text;
    SCOPED_ARENA(scratch, 2 * RESPONSE_LINES_BYTES_MAX);
    TRY(server_link_response(&s->link, &text, why));
    if (sieve_client_parse(text, &scratch, out) != OK) {
        return server_link_fail(&s->link, ERR_HERE(ERR_PROTOCOL), "a response cannot be understood", text, why);
    }
    if (out->kind == SIEVE_LINE_BYE) {
        return server_link_fail(&s->link, ERR_CLOSED, "the server ended the session", out->text, why);
    }
    if (out->kind != SIEVE_LINE_STRING) {
        return OK;
    }
    s->bytes += out->text.n;
    if (s->bytes > SOURCE_SCRIPTS_BYTES_MAX) {
        return server_link_fail(&s->link, ERR_LIMIT, "the account's Sieve scripts are too large", slice_str(""), why);
    }
    out->text.p = (const uint8_t *)arena_slice_str(s->arena, out->text);
    TRY_ALLOC(out->text.p);
    return OK;
}

static enum err sieve_names_read(struct sieve_reading *s, struct buf *why)
{
    struct sieve_line line;
    TRY(server_link_printf(&s->link, "LISTSCRIPTS\r\n"));
    TRY(sieve_line_read(s, &line, why));
    while (line.kind == SIEVE_LINE_STRING) {
        if (s->n == SOURCE_SCRIPTS_MAX || line.text.n > SOURCE_SCRIPT_NAME_BYTES_MAX ||
            slice_find(line.text, '\0') < line.text.n) {
            return server_link_fail(&s->link, ERR_LIMIT, "there are too many scripts, or a script name is not valid",
                                    line.text, why);
        }
        s->scripts[s->n++] = (struct reader_script){.name = (const char *)line.text.p, .active = line.active};
        TRY(sieve_line_read(s, &line, why));
    }
    if (line.kind != SIEVE_LINE_OK) {
        return server_link_fail(&s->link, ERR_UNAVAILABLE, "the server refused LISTSCRIPTS", line.text, why);
    }
    return OK;
}

/* The text stays NULL if the server refuses. */
static enum err sieve_text_read(struct sieve_reading *s, struct reader_script *script, struct buf *why)
{
    struct sieve_line line;
    struct slice text = {NULL, 0};
    TRY(server_link_printf(&s->link, "GETSCRIPT {%zu+}\r\n%s\r\n", strlen(script->name), script->name));
    TRY(sieve_line_read(s, &line, why));
    if (line.kind == SIEVE_LINE_STRING && !line.unescaped) {
        text = line.text;
        TRY(sieve_line_read(s, &line, why));
    }
    if (line.kind == SIEVE_LINE_NO) {
        source_account_report(s->account, READER_PROBLEM,
                              "the ManageSieve server does not return the script \"%s\": %s", script->name,
                              server_words_of(line.text).text);
        s->partial = true;
        return OK;
    }
    if (line.kind != SIEVE_LINE_OK || text.p == NULL) {
        return server_link_fail(&s->link, ERR_HERE(ERR_PROTOCOL), "the answer to GETSCRIPT is not one script",
                                slice_str(""), why);
    }
    script->text = text;
    return OK;
}

enum err sieve_client_scripts(const struct source_account *account, struct arena *arena, struct reader_account *io,
                              struct buf *why)
{
    size_t n = 0;
    SCOPED(sieve_reading_fini)
    struct sieve_reading s = {
        .link = server_link_make(source_managesieve.name, RESPONSE_MANAGESIEVE, SOURCE_SCRIPT_BYTES_MAX),
        .account = account,
        .arena = arena,
        .scripts = arena_calloc(arena, SOURCE_SCRIPTS_MAX, sizeof(struct reader_script))};
    TRY_ALLOC(s.scripts);
    TRY(server_link_log_in(&s.link, account, &source_managesieve, why));
    TRY(sieve_names_read(&s, why));
    for (size_t i = 0; i < s.n; i++) {
        TRY(sieve_text_read(&s, &s.scripts[i], why));
        if (s.scripts[i].text.p != NULL) {
            s.scripts[n++] = s.scripts[i];
        }
    }
    io->has_scripts = true;
    io->scripts = s.scripts;
    io->n_scripts = n;
    io->partial = io->partial || s.partial;
    return OK;
}
