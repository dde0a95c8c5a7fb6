#include "frontend/source/source_dialogue.h"

#include <arpa/inet.h>

#include "frontend/source/source_steps.h"
#include "proto/base/b64.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define COMMANDS_BYTES_MAX (16 * 1024)
#define QUOTED_BYTES_MAX 200 /* of a response in `why` */

void source_dialogue_init(struct source_dialogue *d, const Pb__Source *source, const struct source_login *login,
                          bool secure, struct buf *answer, struct buf *why)
{
    *d = (struct source_dialogue){.source = source,
                                  .login = login,
                                  .answer = answer,
                                  .why = why,
                                  .step = login->protocol->greeted,
                                  .secure = secure};
    response_frame_init(&d->frame, login->protocol->syntax, SOURCE_RESPONSE_BYTES_MAX);
    buf_init(&d->commands, COMMANDS_BYTES_MAX);
    buf_init(&d->capabilities, SOURCE_RESPONSE_BYTES_MAX);
}

void source_dialogue_fini(struct source_dialogue *d)
{
    response_frame_fini(&d->frame);
    buf_wipe(&d->commands);
    buf_fini(&d->capabilities);
}

/* --- responses --- */

/* Takes bytes up to the end of one response. The frame bounds lines and literals apart, and this their sum. */
static enum err response_feed(struct source_dialogue *d, struct slice in, size_t *out_consumed)
{
    const size_t room = SOURCE_RESPONSE_BYTES_MAX - d->response_bytes;
    const enum err e = response_frame_feed(&d->frame, slice_sub(in, 0, room), out_consumed);
    if (e == ERR_LIMIT || (e == OK && !d->frame.complete && *out_consumed == room)) {
        return EXPLAIN(d->why, ERR_LIMIT, "a response of the source server is too long");
    }
    TRY(e);
    d->response_bytes = d->frame.complete ? 0 : d->response_bytes + *out_consumed;
    return OK;
}

enum err source_dialogue_feed(struct source_dialogue *d, struct slice in, size_t *out_consumed)
{
    size_t at = 0;
    while (d->next == SOURCE_READ && at < in.n) {
        size_t n = 0;
        TRY(response_feed(d, slice_sub(in, at, in.n), &n));
        at += n;
        if (d->frame.complete) {
            TRY(d->step(d, response_frame_text(&d->frame)));
        }
    }
    *out_consumed = at;
    return OK;
}

/* What was offered in the clear does not count any more (RFC 2595, 3.1). */
enum err source_dialogue_secured(struct source_dialogue *d)
{
    d->next = SOURCE_READ;
    d->secure = true;
    d->offers_tls = d->offers_plain = false;
    return d->login->protocol->secured(d);
}

/* --- steps --- */

enum err source_send(struct source_dialogue *d, const char *text, source_step then)
{
    d->step = then;
    return buf_printf(&d->commands, "%s\r\n", text);
}

enum err source_fail(struct source_dialogue *d, enum err e, const char *what, struct slice response)
{
    char text[QUOTED_BYTES_MAX + 1] = "";
    for (size_t i = 0; i < response.n && i < QUOTED_BYTES_MAX; i++) {
        text[i] = '?';
        if (response.p[i] >= ' ' && response.p[i] <= '~') {
            text[i] = (char)response.p[i];
        }
    }
    return EXPLAIN(d->why, e, "the server %s: %s", what, text);
}

enum err source_succeed(struct source_dialogue *d, struct slice line)
{
    TRY(buf_append_slice(d->answer, line));
    TRY(buf_append_str(d->answer, "\r\n"));
    d->next = SOURCE_LOGGED_IN;
    return OK;
}

enum err source_wants_tls(struct source_dialogue *d, bool *out)
{
    bool wanted = !d->secure && d->source->tls != PB__SOURCE__TLS__OFF;
    if (wanted && !d->offers_tls && d->source->tls != PB__SOURCE__TLS__MAY) {
        return EXPLAIN(d->why, ERR_TLS, "the server does not offer STARTTLS");
    }
    *out = wanted && d->offers_tls;
    return OK;
}

const char *source_sasl_name(const struct source_dialogue *d)
{
    return d->login->token.n > 0 ? "XOAUTH2" : "PLAIN";
}

/* PLAIN:   [authzid] NUL authcid NUL passwd (RFC 4616)
 * XOAUTH2: "user=" user %x01 "auth=Bearer " token %x01 %x01 */
enum err source_sasl_write(struct source_dialogue *d, struct buf *out)
{
    const struct source_login *login = d->login;
    SCOPED(buf_wipe) struct buf message;
    buf_init(&message, COMMANDS_BYTES_MAX);
    if (login->token.n > 0) {
        TRY(buf_printf(&message, "user=%s\1auth=Bearer %.*s\1\1", login->user, (int)login->token.n,
                       (const char *)login->token.p));
        return b64_encode(out, buf_slice(&message));
    }
    if (login->password.n == 0) {
        TRY(buf_printf(&message, "%s%c%s%c%s", login->user, 0, d->source->user, 0, d->source->password));
        return b64_encode(out, buf_slice(&message));
    }
    if (slice_find(login->password, '\0') < login->password.n) {
        return EXPLAIN(d->why, ERR_AUTH, "the password has a NUL byte");
    }
    TRY(buf_printf(&message, "%c%s%c", 0, login->user, 0));
    TRY(buf_append_slice(&message, login->password));
    return b64_encode(out, buf_slice(&message));
}

bool source_fits_line(struct slice text)
{
    return slice_find(text, '\r') == text.n && slice_find(text, '\n') == text.n && slice_find(text, '\0') == text.n;
}

bool source_needs_no_sasl(const struct source_dialogue *d)
{
    return !d->offers_plain && d->login->password.n > 0 && source_fits_line(d->login->password) &&
           source_fits_line(slice_str(d->login->user));
}

bool source_client_of(const struct source_dialogue *d, struct source_client *out)
{
    const struct sockaddr_storage *client = d->login->client;
    if (client == NULL || !d->offers_client) {
        return false;
    }
    if (client->ss_family == AF_INET) {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *)(const void *)client;
        out->port = ntohs(v4->sin_port);
        return inet_ntop(AF_INET, &v4->sin_addr, out->ip, sizeof(out->ip)) != NULL;
    }
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)(const void *)client;
    out->port = ntohs(v6->sin6_port);
    return client->ss_family == AF_INET6 && inet_ntop(AF_INET6, &v6->sin6_addr, out->ip, sizeof(out->ip)) != NULL;
}

enum err source_xclient_send(struct source_dialogue *d, const struct source_client *client, source_step then)
{
    TRY(buf_printf(&d->commands, "XCLIENT ADDR=%s", client->ip));
    if (client->port != 0) {
        TRY(buf_printf(&d->commands, " PORT=%u", client->port));
    }
    return source_send(d, "", then);
}

/* --- words --- */

bool source_has_word(struct slice text, const char *word)
{
    while (text.n > 0) {
        if (slice_ieq_str(piece_cut(&text, ' '), word)) {
            return true;
        }
    }
    return false;
}

struct slice source_code(struct slice *io_text)
{
    size_t end = slice_find(*io_text, ']');
    if (end == io_text->n || io_text->p[0] != '[') {
        return slice_str("");
    }
    struct slice code = slice_sub(*io_text, 1, end);
    *io_text = slice_trim(slice_sub(*io_text, end + 1, io_text->n));
    return code;
}
