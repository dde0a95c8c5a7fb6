/* What the cluster knows about an account's source, and what the source knows about its password. */
#include "frontend/backend/settings.h"
#include "frontend/source/source.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

#define SETTINGS_ARENA_BYTES (1024 * 1024)

enum err source_find(struct backend *b, const char *name, struct arena *arena, const Pb__Source **out)
{
    const Pb__Setting *setting;
    TRY(settings_get(b, PB__SETTING_KIND__SETTING_SOURCE, name, arena, &setting));
    if (setting == NULL || setting->source == NULL) {
        return ERR_NOTFOUND;
    }
    *out = setting->source;
    return OK;
}

enum err source_user(struct backend *b, const char *address, struct arena *arena, const char **out)
{
    const Pb__Setting *setting;
    TRY(settings_get(b, PB__SETTING_KIND__SETTING_LOGIN_NAMES, address, arena, &setting));
    *out = address;
    if (setting != NULL && setting->login_names != NULL && setting->login_names->n_names > 0) {
        *out = setting->login_names->names[0];
    }
    return OK;
}

/* IMAP if the source has it, since a login by POP3 can find the maildrop locked. */
static enum err password_try(struct sources *s, struct backend *b, const char *source_name, struct source_login login,
                             struct buf *why)
{
    const Pb__Source *source;
    struct dial *dial = NULL;
    SCOPED_ARENA(arena, SETTINGS_ARENA_BYTES);
    TRY(source_find(b, source_name, &arena, &source));
    TRY(source_user(b, login.user, &arena, &login.user));
    login.protocol = &source_imap;
    if (source->imap == NULL && source->pop3 != NULL) {
        login.protocol = &source_pop3;
    }
    enum err e = source_log_in(s, source, &login, &dial, NULL, why);
    dial_free(dial);
    return e;
}

enum err source_password_check(struct sources *s, struct backend *b, const char *source_name, const char *address,
                               struct slice password, const struct sockaddr_storage *client)
{
    SCOPED_BUF(why, SOURCE_WHY_BYTES);
    if (password.n == 0) { /* it would be the master's login */
        return ERR_AUTH;
    }
    const struct source_login login = {.user = address, .password = password, .client = client, .proves_mailbox = true};
    enum err e = password_try(s, b, source_name, login, &why);
    if (e == OK || e == ERR_AUTH) {
        return e;
    }
    log_warn("source.password", "the source (the account's old server) could not check a password",
             LOG_STR("user", address), LOG_STR("source", source_name), LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    return ERR_UNAVAILABLE;
}
