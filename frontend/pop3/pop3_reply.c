#include "frontend/pop3/pop3_reply.h"

#include "frontend/pop3/pop3_session.h"
#include "proto/base/scope.h"

#define LISTING_BYTES 4096 /* are gathered for one write */

struct pop3_status pop3_status_of(enum err e)
{
    static const char temporary[] = "[SYS/TEMP] ";
    static const char permanent[] = "[SYS/PERM] ";
    switch (e) {
    case ERR_AUTH:
    case ERR_AUTHZ:
        return (struct pop3_status){"[AUTH] ", "authentication failed"};
    case ERR_LOCKED: /* The source of a remote account has locked the maildrop, or the account is frozen. */
        return (struct pop3_status){"[IN-USE] ", "maildrop is locked by another session"};
    case ERR_NOTFOUND:
    case ERR_EXPUNGED:
    case ERR_STALE:
        return (struct pop3_status){"", "the message has been deleted or moved since this session began"};
    case ERR_PROTOCOL:
        return (struct pop3_status){"", "protocol violation"};
    case ERR_FULL:
        return (struct pop3_status){temporary, "storage is full"};
    case ERR_OVERLOAD:
        return (struct pop3_status){temporary, "overloaded, try again later"};
    case ERR_THROTTLED:
        return (struct pop3_status){temporary, "too many failed logins, try again in a minute"};
    case ERR_COLD:
        return (struct pop3_status){temporary, "an archived attachment cannot be read now, try again later"};
    case ERR_SHUTDOWN:
        return (struct pop3_status){temporary, "shutting down"};
    case ERR_NOMEM:
    case ERR_LIMIT:
    case ERR_NOT_LEADER:
    case ERR_UNAVAILABLE:
    case ERR_BACKLOG:
    case ERR_MOVED:
    case ERR_TIMEOUT:
    case ERR_CLOSED:
    case ERR_EXPIRED:
    case ERR_TLS:
    case ERR_QUOTA:
        return (struct pop3_status){temporary, "temporarily unavailable, try again later"};
    case ERR_CORRUPT:
    case ERR_IO:
        return (struct pop3_status){permanent, "the maildrop cannot be read, contact the administrator"};
    case ERR_PERM:
    case ERR_UNSUPPORTED:
        return (struct pop3_status){permanent, "not permitted"};
    case OK:
    case ERR_INVAL:
    case ERR_EXISTS:
    case ERR_NOPARENT:
    case ERR_NONEMPTY:
    case ERR_CHARSET:
        return (struct pop3_status){temporary, "local error, try again later"};
    }
    return (struct pop3_status){temporary, "local error, try again later"};
}

enum err pop3_reply_ok(struct pop3_session *s, const char *text)
{
    return conn_printf(s->conn, "+OK %s\r\n", text);
}

enum err pop3_reply_err(struct pop3_session *s, enum err e)
{
    struct pop3_status st = pop3_status_of(e);
    return conn_printf(s->conn, "-ERR %s%s\r\n", st.code, st.text);
}

static enum err listing_line(const struct pop3_drop *d, uint32_t index, pop3_column_fn column, struct buf *out)
{
    TRY(buf_append_u64_dec(out, index + 1));
    TRY(buf_append_u8(out, ' '));
    TRY(column(d, index, out));
    return buf_append_str(out, "\r\n");
}

enum err pop3_reply_listing(struct pop3_session *s, pop3_column_fn column)
{
    SCOPED_BUF(lines, SIZE_MAX / 2);
    for (uint32_t i = 0; i < s->drop.n; i++) {
        if (s->drop.deleted[i] == 0) {
            TRY(listing_line(&s->drop, i, column, &lines));
        }
        if (lines.len >= LISTING_BYTES) {
            TRY(conn_write_slice(s->conn, buf_slice(&lines)));
            buf_reset(&lines);
        }
    }
    TRY(buf_append_str(&lines, ".\r\n"));
    return conn_write_slice(s->conn, buf_slice(&lines));
}

enum err pop3_reply_bad(struct pop3_session *s, const char *text)
{
    TRY(conn_printf(s->conn, "-ERR %s\r\n", text));
    s->errors++;
    if (s->errors >= s->cfg->errors_max) {
        return ERR_CLOSED;
    }
    return OK;
}

enum err pop3_reply_close(struct pop3_session *s, enum err e)
{
    TRY(pop3_reply_err(s, e));
    return ERR_CLOSED;
}
