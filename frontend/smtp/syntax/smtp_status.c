#include "frontend/smtp/syntax/smtp_status.h"

static struct smtp_status status_make(int code, const char *enhanced, const char *text)
{
    struct smtp_status st = {code, enhanced, text};
    return st;
}

struct smtp_status smtp_status_of(enum err e, bool quota_permanent)
{
    switch (e) {
    case OK:
        return status_make(250, "2.0.0", "ok");
    case ERR_QUOTA:
        if (quota_permanent) {
            return status_make(552, "5.2.2", "mailbox is over its quota");
        }
        return status_make(452, "4.2.2", "mailbox is over its quota, try again later");
    case ERR_FULL:
        return status_make(452, "4.3.1", "insufficient system storage");
    case ERR_NOTFOUND: /* an account is gone; only the directory can say that its address is, too */
        return status_make(451, "4.2.1", "the mailbox has just changed, try again later");
    case ERR_LIMIT:
        return status_make(552, "5.3.4", "message is too large");
    case ERR_OVERLOAD:
        return status_make(451, "4.3.2", "overloaded, try again later");
    case ERR_SHUTDOWN:
        return status_make(421, "4.3.2", "shutting down");
    case ERR_LOCKED:
        return status_make(451, "4.2.0", "mailbox is busy, try again later");
    case ERR_PERM:
        return status_make(550, "5.7.1", "not permitted");
    case ERR_AUTH:
    case ERR_AUTHZ:
        return status_make(535, "5.7.8", "authentication failed");
    case ERR_THROTTLED:
        return status_make(454, "4.7.0", "too many failed logins, try again in a minute");
    case ERR_TLS:
        return status_make(454, "4.7.0", "TLS is not available");
    case ERR_PROTOCOL:
        return status_make(500, "5.5.2", "syntax error");
    case ERR_NOMEM:
    case ERR_NOT_LEADER:
    case ERR_UNAVAILABLE:
    case ERR_COLD:
    case ERR_BACKLOG:
    case ERR_MOVED:
    case ERR_TIMEOUT:
    case ERR_CLOSED:
    case ERR_EXPIRED:
        return status_make(451, "4.3.0", "temporarily unavailable, try again later");
    case ERR_CORRUPT:
    case ERR_INVAL:
    case ERR_EXISTS:
    case ERR_IO:
    case ERR_STALE:
    case ERR_UNSUPPORTED:
    case ERR_EXPUNGED:
    case ERR_NOPARENT:
    case ERR_NONEMPTY:
    case ERR_CHARSET:
        return status_make(451, "4.3.0", "local error, try again later");
    }
    return status_make(451, "4.3.0", "local error, try again later");
}

struct smtp_status smtp_status_of_unknown(void)
{
    return status_make(550, "5.1.1", "no such mailbox here");
}

struct smtp_status smtp_status_of_loop(void)
{
    return status_make(554, "5.4.6", "this address has forwarded the message before, it is in a loop");
}

struct smtp_status smtp_status_of_bare(void)
{
    return status_make(550, "5.6.0", "bare CR or LF in the message: lines end in CR LF");
}

struct smtp_status smtp_status_of_auth(enum err e)
{
    if (e == OK) {
        return status_make(235, "2.7.0", "authentication succeeded");
    }
    if (e == ERR_AUTH || e == ERR_AUTHZ) {
        return status_make(535, "5.7.8", "authentication failed");
    }
    if (e == ERR_PERM) {
        return status_make(525, "5.7.13", "this account is disabled");
    }
    if (e == ERR_INVAL) {
        return status_make(501, "5.5.2", "cannot decode the credentials");
    }
    if (e == ERR_THROTTLED) {
        return smtp_status_of(e, false);
    }
    return status_make(454, "4.7.0", "temporary authentication failure");
}
