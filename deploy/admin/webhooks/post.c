#include "deploy/admin/webhooks/post.h"

#include "deploy/admin/verbs/webhooks/payload.h"
#include "deploy/admin/webhooks/policy.h"
#include "deploy/admin/webhooks/signature.h"
#include "frontend/external/external_url.h"
#include "frontend/http/http_client.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"

#define DIAGNOSIS_BYTES_MAX 1024
#define FIELDS_BYTES_MAX 1024
#define ANSWER_BYTES_MAX (64 * 1024)

/* The request keeps only the addresses that have passed, and the client resolves nothing. So DNS cannot give one
 * address for the check and another for the connection. */
static enum err addresses_choose(const struct webhook_client *c, struct http_client_request *io, struct phrase_buf *why)
{
    size_t kept = 0;
    http_request_resolve(io);
    for (size_t i = 0; i < io->n_addresses; i++) {
        if (webhook_may_reach(&c->allowed, &io->addresses[i], io->tls != NULL)) {
            io->addresses[kept++] = io->addresses[i];
        }
    }
    if (io->n_addresses == 0) {
        phrase_format(why, CODED("webhook.unknown host", "%s has no address in DNS"), io->host);
        return ERR_NOTFOUND;
    }
    if (kept == 0 && io->tls != NULL) {
        phrase_format(why,
                      CODED("webhook.private",
                            "the host is not public, and the operator has not allowed it in api.webhook_networks"));
        return ERR_PERM;
    }
    if (kept == 0) {
        phrase_format(
            why, CODED("webhook.plain",
                       "the URL needs https, since the operator has not allowed its host in api.webhook_networks"));
        return ERR_PERM;
    }
    io->n_addresses = kept;
    return OK;
}

/* Only the status and the header count, so a body that is too large or cut off does no harm. */
static enum err status_fetch(const struct http_client_request *r, struct dial **io_dial, struct webhook_answer *out,
                             struct phrase_buf *why)
{
    SCOPED_BUF(body, ANSWER_BYTES_MAX);
    SCOPED_BUF(header, ANSWER_BYTES_MAX);
    SCOPED_BUF(diagnosis, DIAGNOSIS_BYTES_MAX);
    struct http_response response = {.body = &body, .fields = &header};
    enum err e = http_fetch_keeping(io_dial, r, &response, &diagnosis);
    if (response.status >= 200 && response.status < 600) {
        const int64_t wait_s =
            http_retry_after_s(http_response_field(&response, "Retry-After"), clock_wall_s(clock_system()));
        *out = (struct webhook_answer){(uint32_t)response.status, (uint64_t)wait_s * 1000};
        return OK;
    }
    if (e == OK) {
        phrase_format(why, CODED("webhook.no_http", "the receiver's response is not HTTP"));
        return ERR_HERE(ERR_PROTOCOL);
    }
    if (e == ERR_TIMEOUT) {
        phrase_of_text(why, "webhook.slow", buf_slice(&diagnosis));
    } else {
        phrase_of_text(why, "webhook.failed", buf_slice(&diagnosis));
    }
    return e;
}

/* A receiver may have closed a kept connection just now. */
static enum err request_send(const struct webhook_client *c, struct http_client_request *r, struct dial **io_dial,
                             struct webhook_answer *out, struct phrase_buf *why)
{
    if (*io_dial != NULL) {
        enum err e = status_fetch(r, io_dial, out, why);
        if (e != ERR_CLOSED) {
            return e;
        }
    }
    TRY(addresses_choose(c, r, why));
    return status_fetch(r, io_dial, out, why);
}

enum err webhook_post(const struct webhook_client *c, const Pb__Webhook *w, const Pb__WebhookEvent *event,
                      struct dial **io_dial, struct webhook_answer *out, struct phrase_buf *why)
{
    struct external_url url;
    char id[WEBHOOK_ID_TEXT_BYTES];
    SCOPED_BUF(body, WEBHOOK_PAYLOAD_BYTES_MAX);
    SCOPED_BUF(fields, FIELDS_BYTES_MAX);
    TRY(external_url_split(w->url, &url));
    TRY(webhook_payload(event, &body));
    TRY(webhook_signature_fields(w, webhook_id_text(event->id.data, id), clock_wall_ms(clock_system()) / 1000,
                                 buf_slice(&body), &fields));
    struct http_client_request r = {.host = url.at.host,
                                    .host_field = url.at.authority,
                                    .port = url.at.port,
                                    .path = url.at.path,
                                    .tls = url.plain ? NULL : c->tls,
                                    .fields = buf_slice(&fields),
                                    .content = buf_slice(&body),
                                    .content_type = "application/json",
                                    .timeout_ms = c->timeout_ms,
                                    .stopped = c->stopped,
                                    .fixed_timeout = true};
    return request_send(c, &r, io_dial, out, why);
}
