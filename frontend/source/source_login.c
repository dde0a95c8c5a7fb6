/* Runs the dialogue of a login over a connection. */
#include "frontend/source/source_internal.h"
#include "frontend/source/source_name.h"
#include "frontend/source/source_outage.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define DIALOGUE_MS 20000 /* Dovecot delays the answer to an address with wrong passwords by up to 15 s */

static enum err dialogue_send(struct source_dialogue *d, struct dial *dial, uint64_t timeout_ms)
{
    TRY(dial_write(dial, buf_slice(&d->commands)));
    buf_reset(&d->commands);
    TRY(dial_flush(dial, timeout_ms));
    return dial_read(dial, timeout_ms);
}

enum err source_dialogue_advance(struct source_dialogue *d, struct dial *dial, uint64_t until_ms)
{
    size_t n = 0;
    uint64_t left_ms = u64_minus(until_ms, clock_mono_ms(clock_system()));
    if (left_ms == 0) {
        return EXPLAIN(d->why, ERR_TIMEOUT, "the login at the old server has timed out");
    }
    enum err e = dialogue_send(d, dial, left_ms);
    if (e != OK) {
        return EXPLAIN(d->why, e, "the server does not answer: %s", dial_failure(dial));
    }
    TRY(source_dialogue_feed(d, dial_peek(dial), &n));
    dial_consume(dial, n);
    return OK;
}

static enum err dialogue_run(struct sources *s, struct source_dialogue *d, const Pb__SourceServer *server,
                             struct dial **io_dial)
{
    const enum err e = source_connect(s, d->source, server, io_dial, d->why);
    if (e != OK) {
        source_outage_note(server, NULL);
        return e;
    }
    uint64_t until_ms = clock_mono_ms(clock_system()) + DIALOGUE_MS;
    while (d->next != SOURCE_LOGGED_IN) {
        TRY(source_dialogue_advance(d, *io_dial, until_ms));
        if (d->next == SOURCE_START_TLS) {
            TRY(source_start_tls(s, d->source, server, *io_dial, d->why));
            TRY(source_dialogue_secured(d));
        }
    }
    return OK;
}

static enum err login_try(struct sources *s, const Pb__Source *source, const struct source_login *login,
                          struct dial **io_dial, struct buf *answer, struct buf *why)
{
    const Pb__SourceServer *server = login->protocol->server(source);
    SCOPED(source_dialogue_fini) struct source_dialogue d;
    source_dialogue_init(&d, source, login, server->implicit_tls, answer, why);
    return dialogue_run(s, &d, server, io_dial);
}

static enum err login_by_name(struct sources *s, const Pb__Source *source, struct source_login login,
                              struct dial **io_dial, struct buf *answer, struct buf *why)
{
    SCOPED_BUF(name, SOURCE_NAME_BYTES_MAX);
    TRY(source_name_write(source->login_format, source->user, login.user, &name, why));
    login.user = (const char *)buf_slice(&name).p;
    login.password = slice_str(source->password);
    return login_try(s, source, &login, io_dial, answer, why);
}

/* A token that was kept may have been revoked, or have been given before the application got its rights. */
static enum err login_by_token(struct sources *s, const Pb__Source *source, struct source_login login,
                               struct dial **io_dial, struct buf *answer, struct buf *why)
{
    const size_t why_bytes = why->len;
    for (bool kept = true;; kept = false) {
        SCOPED(buf_wipe) struct buf token = {.limit_bytes = SOURCE_TOKEN_BYTES_MAX};
        TRY(source_token_get(s, source, &kept, &token, why));
        login.token = buf_slice(&token);
        const enum err e = login_try(s, source, &login, io_dial, answer, why);
        if (e != ERR_AUTH || !kept) {
            return e;
        }
        buf_truncate(why, why_bytes);
    }
}

static enum err login_run(struct sources *s, const Pb__Source *source, const struct source_login *login,
                          struct dial **io_dial, struct buf *answer, struct buf *why)
{
    if (login->password.n == 0 && source->token_url[0] != '\0') {
        return login_by_token(s, source, *login, io_dial, answer, why);
    }
    if (login->password.n == 0 && source->login_format[0] != '\0') {
        return login_by_name(s, source, *login, io_dial, answer, why);
    }
    return login_try(s, source, login, io_dial, answer, why);
}

/* Anybody can have a password checked, and a server may refuse that for its own reasons. */
static void outage_update(const Pb__SourceServer *server, const struct source_login *login, enum err e)
{
    const bool of_user = login->proves_mailbox || e == ERR_LOCKED || (e == ERR_AUTH && login->password.n > 0);
    if (e == OK) {
        source_outage_end(server);
    } else if (e == ERR_TIMEOUT) {
        source_outage_note(server, NULL);
    } else if (!of_user) {
        source_outage_note(server, login->user);
    }
}

enum err source_log_in(struct sources *s, const Pb__Source *source, const struct source_login *login,
                       struct dial **io_dial, struct buf *answer, struct buf *why)
{
    static _Thread_local uint32_t waiting;
    if (login->protocol->server(source) == NULL) {
        return EXPLAIN(why, ERR_UNSUPPORTED, "the source has no server for %s configured", login->protocol->name);
    }
    if (login->password.n == 0 && source->user[0] == '\0') {
        return EXPLAIN(why, ERR_UNSUPPORTED,
                       "cannot log in to the source (the account's old server): the source has no master user "
                       "configured, and the user's password is not available");
    }
    if (s->cfg.logins_max != 0 && waiting >= s->cfg.logins_max) {
        return EXPLAIN(why, ERR_OVERLOAD,
                       "too many logins are waiting for source servers (the old servers of migrating accounts)");
    }
    SCOPED_BUF(unused, SOURCE_ANSWER_BYTES_MAX);
    if (answer == NULL) {
        answer = &unused;
    }
    waiting++;
    enum err e = login_run(s, source, login, io_dial, answer, why);
    waiting--;
    outage_update(login->protocol->server(source), login, e);
    if (e != OK && why->len == 0) {
        return EXPLAIN(why, e, "%s", err_text(e));
    }
    return e;
}
