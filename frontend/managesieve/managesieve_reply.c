#include "frontend/managesieve/managesieve_reply.h"

#include "frontend/managesieve/managesieve_session.h"
#include "proto/message/utf8.h"

#define QUOTED_BYTES_MAX 1024

_Static_assert(SIEVE_SCRIPT_BYTES_MAX == 1024 * 1024, "the text below names the limit");
const struct managesieve_status managesieve_too_large = {"QUOTA/MAXSIZE", "A script may have 1 MiB at most"};

struct managesieve_status managesieve_status_of(enum err e)
{
    switch (e) {
    case ERR_NOTFOUND:
        return (struct managesieve_status){"NONEXISTENT", "There is no script of this name"};
    case ERR_EXISTS:
        return (struct managesieve_status){"ALREADYEXISTS", "There is a script of the new name already"};
    case ERR_LOCKED:
        return (struct managesieve_status){"ACTIVE", "The active script cannot be deleted"};
    case ERR_LIMIT:
        return (struct managesieve_status){"QUOTA/MAXSCRIPTS", "You have too many scripts, delete one"};
    case ERR_QUOTA:
        return (struct managesieve_status){"QUOTA", "Your scripts would be too large together, delete one"};
    case ERR_UNSUPPORTED:
        return (struct managesieve_status){"TRYLATER", "Scripts cannot be stored until the server's upgrade is over"};
    case ERR_FULL:
        return (struct managesieve_status){"TRYLATER", "The server's storage is full"};
    case ERR_OVERLOAD:
        return (struct managesieve_status){"TRYLATER", "The server is busy, try again later"};
    case ERR_PERM:
    case ERR_AUTH:
    case ERR_AUTHZ:
        return (struct managesieve_status){NULL, "Not permitted"};
    case ERR_CORRUPT:
    case ERR_IO:
    case ERR_INVAL:
        return (struct managesieve_status){NULL, "The server has a fault, tell its operator"};
    case OK:
    case ERR_NOMEM:
    case ERR_NOT_LEADER:
    case ERR_UNAVAILABLE:
    case ERR_COLD:
    case ERR_BACKLOG:
    case ERR_TIMEOUT:
    case ERR_STALE:
    case ERR_CLOSED:
    case ERR_EXPIRED:
    case ERR_PROTOCOL:
    case ERR_TLS:
    case ERR_SHUTDOWN:
    case ERR_EXPUNGED:
    case ERR_NOPARENT:
    case ERR_NONEMPTY:
    case ERR_CHARSET:
    case ERR_MOVED:
    case ERR_THROTTLED:
        break;
    }
    return (struct managesieve_status){"TRYLATER", "Temporarily unavailable, try again later"};
}

static bool needs_backslash(uint8_t c)
{
    return c == '"' || c == '\\';
}

/* quoted = DQUOTE *1024QUOTED-CHAR DQUOTE, where the backslashes count too. */
static bool fits_in_quotes(struct slice text)
{
    enum utf8_stop stop;
    size_t bytes = text.n;
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '\0' || text.p[i] == '\r' || text.p[i] == '\n') {
            return false;
        }
        bytes += needs_backslash(text.p[i]);
    }
    return bytes <= QUOTED_BYTES_MAX && utf8_valid_bytes(text, &stop) == text.n;
}

enum err managesieve_write_literal(struct managesieve_session *s, struct slice text)
{
    TRY(conn_printf(s->conn, "{%zu}\r\n", text.n));
    return conn_write_slice(s->conn, text);
}

enum err managesieve_write_string(struct managesieve_session *s, struct slice text)
{
    uint8_t quoted[QUOTED_BYTES_MAX + 2];
    size_t n = 0;
    if (!fits_in_quotes(text)) {
        return managesieve_write_literal(s, text);
    }
    quoted[n++] = '"';
    for (size_t i = 0; i < text.n; i++) {
        if (needs_backslash(text.p[i])) {
            quoted[n++] = '\\';
        }
        quoted[n++] = text.p[i];
    }
    quoted[n++] = '"';
    return conn_write(s->conn, quoted, n);
}

/* ("OK" / "NO" / "BYE") [SP "(" resp-code ")"] SP string CRLF */
static enum err response_write(struct managesieve_session *s, const char *word, const char *code, const char *text)
{
    TRY(conn_printf(s->conn, "%s ", word));
    if (code != NULL) {
        TRY(conn_printf(s->conn, "(%s) ", code));
    }
    TRY(managesieve_write_string(s, slice_str(text)));
    return conn_write_str(s->conn, "\r\n");
}

enum err managesieve_reply_ok(struct managesieve_session *s, const char *text)
{
    return response_write(s, "OK", NULL, text);
}

enum err managesieve_reply_no(struct managesieve_session *s, const char *code, const char *text)
{
    return response_write(s, "NO", code, text);
}

enum err managesieve_reply_result(struct managesieve_session *s, enum err result)
{
    if (result == OK) {
        return managesieve_reply_ok(s, "Done");
    }
    struct managesieve_status status = managesieve_status_of(result);
    return managesieve_reply_no(s, status.code, status.text);
}

enum err managesieve_reply_bad(struct managesieve_session *s, const char *text)
{
    sasl_fini(&s->sasl);
    if (++s->errors >= s->cfg->errors_max) {
        return managesieve_reply_bye(s, NULL, "Too many wrong commands");
    }
    return managesieve_reply_no(s, NULL, text);
}

enum err managesieve_reply_bye(struct managesieve_session *s, const char *code, const char *text)
{
    TRY(response_write(s, "BYE", code, text));
    return ERR_CLOSED;
}
