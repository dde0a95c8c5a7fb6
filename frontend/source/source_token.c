/* The token with which an application opens all accounts of a source: OAuth's grant of client credentials (RFC 6749,
 * 4.4). It is kept in memory, and never stored or logged. */
#include <inttypes.h>

#include "frontend/external/external_url.h"
#include "frontend/http/http_client.h"
#include "frontend/http/http_json.h"
#include "frontend/http/http_request.h"
#include "frontend/source/source_internal.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"

#define REQUEST_MS 10000
#define REQUEST_BYTES_MAX (64 * 1024)
#define ANSWER_BYTES_MAX (64 * 1024)
#define LIFE_S_USUAL 300 /* if the issuer does not say */
#define LIFE_S_MAX 3600
#define ERROR_BYTES_MAX 64

static enum err form_write(const Pb__Source *source, struct buf *out)
{
    TRY(buf_append_str(out, "grant_type=client_credentials&client_id="));
    TRY(http_percent_encode(out, slice_str(source->user)));
    TRY(buf_append_str(out, "&client_secret="));
    TRY(http_percent_encode(out, slice_str(source->password)));
    if (source->token_scope[0] == '\0') {
        return OK;
    }
    TRY(buf_append_str(out, "&scope="));
    return http_percent_encode(out, slice_str(source->token_scope));
}

/* --- the issuer --- */

static void dial_drop(struct dial **dial)
{
    dial_free(*dial);
}

/* The issuer's certificate is checked whatever the source's servers are allowed. */
static enum err issuer_ask(struct sources *s, const Pb__Source *source, struct slice form,
                           struct http_response *response, struct buf *why)
{
    struct external_url url;
    Pb__Source verified = *source;
    Pb__SourceServer server = PB__SOURCE_SERVER__INIT;
    SCOPED(dial_drop) struct dial *dial = NULL;
    if (external_url_parse(source->token_url, &url) != OK) {
        return EXPLAIN(why, ERR_INVAL, "the token URL must use HTTPS unless it points to this machine");
    }
    verified.tls = PB__SOURCE__TLS__VERIFY;
    server.host = url.at.host;
    if (slice_ieq_str(slice_str(url.at.host), "localhost")) { /* a resolver could name another machine */
        server.host = (char *)(uintptr_t) "127.0.0.1";
    }
    server.port = url.at.port;
    server.implicit_tls = !url.plain;
    const struct http_client_request request = {.host_field = url.at.authority,
                                                .path = url.at.path,
                                                .content = form,
                                                .content_type = "application/x-www-form-urlencoded",
                                                .timeout_ms = REQUEST_MS};
    TRY(source_connect(s, &verified, &server, &dial, why));
    return http_exchange(dial, &request, response, why);
}

/* How many octets at its start are visible ASCII. */
static size_t visible_bytes(const char *text)
{
    size_t n = 0;
    while (text[n] > ' ' && text[n] <= '~') {
        n++;
    }
    return n;
}

/* Of a refusal only the code is told, since its description may quote the request. */
static enum err token_fetch(struct sources *s, const Pb__Source *source, struct slice form, struct buf *out,
                            uint64_t *out_life_ms, struct buf *why)
{
    SCOPED(buf_wipe) struct buf body = {.limit_bytes = ANSWER_BYTES_MAX};
    struct http_response response = {.body = &body};
    TRY(issuer_ask(s, source, form, &response, why));
    SCOPED_JSON(answer) = http_json_parse(buf_slice(&body), 0);
    const char *token = http_json_text(answer, "access_token");
    const char *error = http_json_text(answer, "error");
    const json_int_t life_s = json_integer_value(json_object_get(answer, "expires_in"));
    if (response.status != 200 || token[0] == '\0' || token[visible_bytes(token)] != '\0') {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the issuer answers with the HTTP status %" PRIu64 " and \"%.*s\"",
                       response.status, (int)size_min(visible_bytes(error), ERROR_BYTES_MAX), error);
    }
    TRY(buf_append_str(out, token));
    *out_life_ms = u64_min(life_s > 0 ? (uint64_t)life_s : LIFE_S_USUAL, LIFE_S_MAX) * 1000;
    return OK;
}

/* --- the tokens that are kept --- */

static bool token_recall(struct sources *s, const struct source_token *t, struct slice request, struct buf *out)
{
    (void)pthread_mutex_lock(&s->lock);
    const bool found = clock_mono_ms(clock_system()) < t->until_ms && slice_eq(buf_slice(&t->request), request) &&
                       buf_append_slice(out, buf_slice(&t->token)) == OK;
    (void)pthread_mutex_unlock(&s->lock);
    return found;
}

/* Only for half of its life, since the source ends a session whose token has expired. */
static void token_keep(struct sources *s, struct source_token *t, struct slice request, struct slice token,
                       uint64_t life_ms)
{
    (void)pthread_mutex_lock(&s->lock);
    source_token_wipe(t);
    *t = (struct source_token){.request = {.limit_bytes = REQUEST_BYTES_MAX},
                               .token = {.limit_bytes = SOURCE_TOKEN_BYTES_MAX}};
    if (buf_append_slice(&t->request, request) == OK && buf_append_slice(&t->token, token) == OK) {
        t->until_ms = clock_mono_ms(clock_system()) + life_ms / 2;
    }
    (void)pthread_mutex_unlock(&s->lock);
}

enum err source_token_get(struct sources *s, const Pb__Source *source, bool *io_kept, struct buf *out, struct buf *why)
{
    SCOPED(buf_wipe) struct buf request = {.limit_bytes = REQUEST_BYTES_MAX};
    SCOPED_BUF(reason, SOURCE_WHY_BYTES);
    uint64_t life_ms = 0;
    TRY(form_write(source, &request));
    const size_t form_bytes = request.len;
    TRY(buf_printf(&request, " %s", source->token_url));
    const struct slice key = buf_slice(&request);
    struct source_token *t = &s->tokens[hash_table_key(key.p, key.n) % SOURCE_TOKENS];
    *io_kept = *io_kept && token_recall(s, t, key, out);
    if (*io_kept) {
        return OK;
    }
    const enum err e = token_fetch(s, source, slice_sub(key, 0, form_bytes), out, &life_ms, &reason);
    if (e != OK) {
        const struct slice text = reason.len > 0 ? buf_slice(&reason) : slice_str(err_text(e));
        return EXPLAIN(why, ERR_UNAVAILABLE, "no token for the source could be obtained from the OAuth issuer: %.*s",
                       (int)text.n, (const char *)text.p);
    }
    token_keep(s, t, key, buf_slice(out), life_ms);
    return OK;
}
