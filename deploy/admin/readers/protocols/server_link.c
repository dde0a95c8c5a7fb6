#include "deploy/admin/readers/protocols/server_link.h"

#include <stdarg.h>
#include <stdio.h>

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define SILENCE_MS_MAX 300000 /* Dovecot may index a large folder before it answers */
#define LEAVE_MS 1000
#define COMMAND_BYTES_MAX (64 * 1024)
#define LINE_KEPT_BYTES (64 * 1024)
#define FINDING_BYTES_MAX 2048

void source_account_report(const struct source_account *account, enum reader_finding finding, const char *format, ...)
{
    char text[FINDING_BYTES_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    account->options.report(account->options.user, finding, text);
}

struct server_words server_words_of(struct slice said)
{
    struct server_words words = {""};
    for (size_t i = 0; i < said.n && i < LINK_WORDS_BYTES; i++) {
        words.text[i] = '?';
        if (said.p[i] >= ' ' && said.p[i] <= '~') {
            words.text[i] = (char)said.p[i];
        }
    }
    return words;
}

/* --- life --- */

struct server_link server_link_make(const char *protocol, enum response_syntax syntax, uint64_t literal_bytes_max)
{
    struct server_link l = {.protocol = protocol, .silence_ms_max = SILENCE_MS_MAX};
    response_frame_init(&l.frame, syntax, literal_bytes_max);
    buf_init(&l.line, LINE_KEPT_BYTES);
    return l;
}

void server_link_close(struct server_link *l)
{
    dial_free(l->dial);
    l->dial = NULL;
    response_frame_fini(&l->frame);
    response_frame_init(&l->frame, l->frame.syntax, l->frame.literal_bytes_max);
    buf_fini(&l->line);
    buf_init(&l->line, LINE_KEPT_BYTES);
}

void server_link_leave(struct server_link *l, const char *command)
{
    if (l->dial != NULL && server_link_printf(l, "%s\r\n", command) == OK) {
        enum err ignored = dial_flush(l->dial, LEAVE_MS); /* all has been read that is wanted */
        (void)ignored;
    }
    server_link_close(l);
}

enum err server_link_fail(struct server_link *l, enum err e, const char *what, struct slice said, struct buf *why)
{
    e = EXPLAIN(why, e, "%s: %s", l->protocol, what);
    if (said.n > 0) {
        e = EXPLAIN(why, e, ": %s", server_words_of(said).text);
    }
    server_link_close(l);
    return e;
}

enum err server_link_log_in(struct server_link *l, const struct source_account *account,
                            const struct source_protocol *protocol, struct buf *why)
{
    const struct source_login login = {
        .protocol = protocol, .user = account->options.login, .password = account->options.password};
    SCOPED_BUF(reason, SOURCE_WHY_BYTES);
    enum err e = source_log_in(account->sources, account->source, &login, &l->dial, NULL, &reason);
    if (e != OK) {
        server_link_close(l);
        return EXPLAIN(why, e, "%s: %.*s", l->protocol, (int)reason.len, (const char *)buf_slice(&reason).p);
    }
    return OK;
}

/* --- output --- */

enum err server_link_printf(struct server_link *l, const char *format, ...)
{
    char command[COMMAND_BYTES_MAX];
    enum err e = ERR_LIMIT;
    va_list args;
    va_start(args, format);
    int n = vsnprintf(command, sizeof(command), format, args);
    va_end(args);
    if (n >= 0 && (size_t)n < sizeof(command)) {
        e = dial_write(l->dial, slice_make(command, (size_t)n));
    }
    if (e != OK) {
        server_link_close(l);
    }
    return e;
}

const char *server_link_quoted(struct slice text, struct arena *arena)
{
    size_t n = 0;
    char *quoted = arena_alloc(arena, 2 * text.n + 3);
    if (quoted == NULL) {
        return NULL;
    }
    quoted[n++] = '"';
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '\0' || text.p[i] == '\r' || text.p[i] == '\n') {
            return NULL;
        }
        if (text.p[i] == '"' || text.p[i] == '\\') {
            quoted[n++] = '\\';
        }
        quoted[n++] = (char)text.p[i];
    }
    memcpy(quoted + n, "\"", 2);
    return quoted;
}

/* --- input --- */

static enum err link_exchange(struct server_link *l)
{
    TRY(dial_flush(l->dial, l->silence_ms_max));
    return dial_read(l->dial, l->silence_ms_max);
}

/* Waits until the dial has input. */
static enum err link_fill(struct server_link *l, struct buf *why)
{
    if (dial_peek(l->dial).n > 0) {
        return OK;
    }
    enum err e = link_exchange(l);
    if (e != OK) {
        return server_link_fail(l, e, "the server did not finish its answer", slice_str(dial_failure(l->dial)), why);
    }
    return OK;
}

static enum err link_overrun(struct server_link *l, enum err e, struct buf *why)
{
    return server_link_fail(l, e, "a response of the server is too large", slice_str(""), why);
}

enum err server_link_line(struct server_link *l, struct slice *out, struct buf *why)
{
    bool ended = false;
    buf_reset(&l->line);
    for (size_t bytes = 0; !ended;) {
        TRY(link_fill(l, why));
        struct slice in = dial_peek(l->dial);
        size_t n = slice_find(in, '\n');
        ended = n < in.n;
        bytes += n;
        if (bytes > STAGE_BODY_BYTES_MAX ||
            buf_append(&l->line, in.p, size_min(n, LINE_KEPT_BYTES - l->line.len)) != OK) {
            return link_overrun(l, ERR_LIMIT, why);
        }
        dial_consume(l->dial, n + ended);
    }
    *out = buf_slice(&l->line);
    out->n -= out->n > 0 && out->p[out->n - 1] == '\r';
    return OK;
}

enum err server_link_response(struct server_link *l, struct slice *out, struct buf *why)
{
    do {
        size_t n;
        TRY(link_fill(l, why));
        enum err e = response_frame_feed(&l->frame, dial_peek(l->dial), &n);
        if (e != OK) {
            return link_overrun(l, e, why);
        }
        dial_consume(l->dial, n);
    } while (!l->frame.complete);
    *out = response_frame_text(&l->frame);
    return OK;
}
