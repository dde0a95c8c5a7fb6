/* The listener for HTTP-01 (RFC 8555, 8.3). It runs on the frontend's loops. However many requests come, the directory
 * gets one read at a time, and then none for ACME_CHALLENGES_CACHE_MS. */
#include "frontend/acme/acme.h"
#include "frontend/acme/acme_state.h"
#include "frontend/acme/acme_store.h"

#define REQUEST_BYTES_MAX 8192
#define REQUEST_MS 10000 /* for all of it */

struct acme_session {
    uint64_t deadline_ms;
};

static enum err respond(struct conn *c, const char *status, const char *body)
{
    conn_close(c);
    return conn_printf(c,
                       "HTTP/1.1 %s\r\nContent-Type: text/plain\r\nContent-Length: %zu\r\nConnection: close\r\n"
                       "Cache-Control: no-store\r\n\r\n%s",
                       status, strlen(body), body);
}

static enum err challenges_read(const void *arg, struct lookup_cache_item *item)
{
    const struct acme *a = arg;
    Pb__Setting *setting;
    item->ttl_ms = ACME_CHALLENGES_CACHE_MS;
    TRY(acme_store_get(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_CHALLENGES, "*", &item->arena, &setting));
    item->value = setting->acme_challenges;
    return OK;
}

static enum err respond_to_token(struct conn *c, const char *token)
{
    struct acme *a = conn_user(c);
    SCOPED_LOOKUP_CACHE_ITEM(item);
    if (lookup_cache_get(&a->challenges, slice_str("*"), challenges_read, a, &item) != OK) {
        return respond(c, "503 Service Unavailable", "try again later\n");
    }
    const Pb__AcmeChallenges *all = item->value;
    for (size_t i = 0; i < all->n_open; i++) {
        if (strcmp(all->open[i]->token, token) == 0) {
            return respond(c, "200 OK", all->open[i]->answer);
        }
    }
    return respond(c, "404 Not Found", "not found\n");
}

static enum err listen_input(struct conn *c, void *session)
{
    const struct acme_session *s = session;
    const struct acme *a = conn_user(c);
    char token[ACME_TOKEN_BYTES_MAX + 1];
    struct slice in = conn_peek(c);
    if (memmem(in.p, in.n, "\r\n\r\n", 4) == NULL) {
        if (in.n >= REQUEST_BYTES_MAX) {
            return respond(c, "431 Request Header Fields Too Large", "too large\n");
        }
        return acme_mono_ms() < s->deadline_ms ? OK : ERR_TIMEOUT;
    }
    if (!acme_request_token(in, token) || !backend_has(a->cfg.backend, FEATURE_ACME)) {
        return respond(c, "404 Not Found", "not found\n");
    }
    return respond_to_token(c, token);
}

static enum err listen_open(struct conn *c, void *session)
{
    struct acme_session *s = session;
    (void)c;
    s->deadline_ms = acme_mono_ms() + REQUEST_MS;
    return OK;
}

static enum err listen_event(struct conn *c, void *session, enum conn_event ev)
{
    (void)session;
    (void)ev;
    conn_close(c);
    return OK;
}

static void listen_close(struct conn *c, void *session)
{
    (void)c;
    (void)session;
}

const struct conn_proto acme_proto = {
    .name = "acme",
    .session_bytes = sizeof(struct acme_session),
    .in_bytes_max = REQUEST_BYTES_MAX,
    .idle_ms = REQUEST_MS,
    .open = listen_open,
    .input = listen_input,
    .event = listen_event,
    .close = listen_close,
};
