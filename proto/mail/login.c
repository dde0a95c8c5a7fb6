#include "proto/mail/login.h"

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/minmax.h"

const char *login_protocol_name(enum login_protocol protocol)
{
    switch (protocol) {
    case LOGIN_IMAP:
        return "imap";
    case LOGIN_POP3:
        return "pop3";
    case LOGIN_MANAGESIEVE:
        return "managesieve";
    case LOGIN_SUBMISSION:
        return "submission";
    case LOGIN_CONSOLE:
        return "console";
    }
    UNREACHABLE();
}

bool login_name_valid(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] <= ' ' || name.p[i] >= 0x7f || strchr("*,;", name.p[i]) != NULL) {
            return false;
        }
    }
    return name.n > 0 && name.n <= LOGIN_NAME_BYTES_MAX;
}

bool login_label_valid(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        bool joins = (c == '-' || c == '_' || c == '.') && i > 0 && i + 1 < name.n;
        if (!joins && !(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9')) {
            return false;
        }
    }
    return name.n > 0 && name.n <= LOGIN_LABEL_BYTES_MAX;
}

uint64_t app_password_id(const Pb__AppPassword *p)
{
    if (p->digest.len != APP_PASSWORD_DIGEST_BYTES) {
        return 1;
    }
    return get_le64(p->digest.data) | 1;
}

bool last_login_is_due(int64_t stored_s, int64_t now_s)
{
    return stored_s == 0 || stored_s <= now_s - LAST_LOGIN_PRECISION_S || stored_s >= now_s + LAST_LOGIN_PRECISION_S;
}

static bool has_app_password(const Pb__Credentials *c, uint64_t id)
{
    for (size_t i = 0; i < c->n_app_passwords; i++) {
        if (app_password_id(c->app_passwords[i]) == id) {
            return true;
        }
    }
    return false;
}

static bool began_before(struct login_session session, uint64_t version)
{
    return session.version != 0 && session.version < version;
}

bool login_session_goes_on(struct login_session session, const Pb__Credentials *c)
{
    const bool by_own = !session.by_master && session.app_password == 0;
    if (began_before(session, c->since) ||
        (by_own && began_before(session, u64_max(c->password_since, c->mail_password_since)))) {
        return false;
    }
    if (session.app_password != 0 && !has_app_password(c, session.app_password)) {
        return false;
    }
    return (session.by_master && !session.submits) || !(c->disabled || began_before(session, c->disabled_since));
}
