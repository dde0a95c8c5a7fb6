#include "frontend/acme/acme_order.h"

#include "frontend/acme/acme_challenge.h"
#include "frontend/acme/acme_key.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"

#define STEP_MS (120 * 1000) /* for the authority to validate, and again to sign */
#define POLL_FIRST_MS 250
#define POLL_MS_MAX 8000
#define PAYLOAD_BYTES_MAX 4096

struct order_urls {
    char order[HTTP_URL_BYTES], authorization[HTTP_URL_BYTES], finalize[HTTP_URL_BYTES];
};

static bool status_is(const struct acme_client *c, const char *status)
{
    return strcmp(http_json_text(c->json, "status"), status) == 0;
}

/* Reads an authorization or an order again until it has left a status. The last reply says when to begin. */
static enum err poll_while(struct acme_client *c, const char *url, const char *status)
{
    uint64_t deadline_ms = acme_mono_ms() + STEP_MS;
    uint64_t pause_ms = POLL_FIRST_MS;
    do {
        uint64_t wait_ms = u64_max(pause_ms, (uint64_t)c->retry_after_s * 1000);
        if (acme_mono_ms() + wait_ms > deadline_ms) {
            return EXPLAIN(c->why, ERR_TIMEOUT, "the certificate order has had the status '%s' for too long", status);
        }
        TRY(fiber_job_sleep(&c->acme->job, wait_ms));
        TRY(acme_client_post(c, url, ""));
        pause_ms = u64_min(2 * pause_ms, POLL_MS_MAX);
    } while (status_is(c, status));
    return OK;
}

/* holder: the object that has the member "error". */
static enum err expect_status(struct acme_client *c, const char *status, const json_t *holder, const char *otherwise)
{
    if (status_is(c, status)) {
        return OK;
    }
    enum err e = EXPLAIN(c->why, ERR_AUTH, "%s, ", otherwise);
    acme_problem_describe(json_object_get(holder, "error"), c->why);
    return e;
}

/* Neither a name that is valid for a certificate nor a certificate's id needs escapes. */
static enum err order_post(struct acme_client *c, const char *name, struct slice replaces)
{
    SCOPED_BUF(payload, PAYLOAD_BYTES_MAX);
    TRY(buf_printf(&payload, "{\"identifiers\":[{\"type\":\"dns\",\"value\":\"%s\"}]", name));
    if (replaces.n > 0) {
        TRY(buf_printf(&payload, ",\"replaces\":\"%.*s\"", (int)replaces.n, (const char *)replaces.p));
    }
    TRY(buf_append(&payload, "}", sizeof("}")));
    return acme_client_post(c, c->urls.new_order, (const char *)buf_slice(&payload).p);
}

/* The authority may refuse `replaces` (RFC 9773, 5): the certificate is another authority's or another account's, or an
 * order that was given up has named it already. */
static enum err order_post_replacing(struct acme_client *c, const char *name, struct slice old_chain)
{
    SCOPED_BUF(id, ACME_CERTIFICATE_ID_BYTES);
    if (c->urls.renewal_info[0] != '\0' && old_chain.n > 0 && acme_certificate_id(old_chain, &id) == OK) {
        enum err e = order_post(c, name, buf_slice(&id));
        if (e != ERR_PROTOCOL || c->failure_scope != ACME_SCOPE_NAME) {
            return e;
        }
        buf_reset(c->why);
    }
    return order_post(c, name, slice_make(NULL, 0));
}

static enum err order_place(struct acme_client *c, const char *name, struct slice old_chain, struct order_urls *urls)
{
    TRY(order_post_replacing(c, name, old_chain));
    const json_t *first = json_array_get(json_object_get(c->json, "authorizations"), 0);
    TRY(acme_client_url(c, http_response_field(&c->response, "Location"), urls->order));
    TRY(acme_client_url(c, slice_str(json_string_value(first)), urls->authorization));
    return acme_client_url(c, slice_str(http_json_text(c->json, "finalize")), urls->finalize);
}

/* --- the proof that the name is ours (7.5) --- */

static enum err challenge_answer(struct acme_client *c, const json_t *challenge, const char *authorization)
{
    char url[HTTP_URL_BYTES];
    const char *token = http_json_text(challenge, "token");
    SCOPED_BUF(answer, PAYLOAD_BYTES_MAX);
    TRY(acme_client_url(c, slice_str(http_json_text(challenge, "url")), url));
    TRY(acme_key_authorization(c->key, token, &answer));
    TRY(buf_append_u8(&answer, 0));
    TRY(acme_challenge_open(c->acme, token, (const char *)buf_slice(&answer).p));
    /* An order that was given up may have left the challenge in progress. */
    if (strcmp(http_json_text(challenge, "status"), "pending") == 0) {
        TRY(acme_client_post(c, url, "{}"));
    }
    return poll_while(c, authorization, "pending");
}

static enum err challenge_pass(struct acme_client *c, const char *authorization)
{
    SCOPED_JSON(held) = json_incref(c->json);
    const json_t *challenge = acme_http_challenge(held);
    if (challenge == NULL) {
        return EXPLAIN(c->why, ERR_UNSUPPORTED, "the ACME server offers no HTTP-01 challenge");
    }
    enum err e = challenge_answer(c, challenge, authorization);
    acme_challenge_close(c->acme, http_json_text(challenge, "token"));
    return e;
}

/* The authority remembers a recent proof, and then asks for none. */
static enum err authorize(struct acme_client *c, const struct order_urls *urls)
{
    TRY(acme_client_post(c, urls->authorization, ""));
    if (status_is(c, "pending")) {
        TRY(challenge_pass(c, urls->authorization));
    }
    TRY(expect_status(c, "valid", acme_http_challenge(c->json), "the validation failed"));
    TRY(poll_while(c, urls->order, "pending"));
    return expect_status(c, "ready", c->json, "the order is not ready");
}

/* --- the certificate --- */

static enum err finalize(struct acme_client *c, const struct order_urls *urls, const char *name, struct slice key)
{
    SCOPED_BUF(payload, PAYLOAD_BYTES_MAX);
    TRY(buf_append_str(&payload, "{\"csr\":\""));
    TRY(acme_key_csr(key, name, &payload));
    TRY(buf_append(&payload, "\"}", sizeof("\"}")));
    TRY(acme_client_post(c, urls->finalize, (const char *)buf_slice(&payload).p));
    if (status_is(c, "processing")) {
        TRY(poll_while(c, urls->order, "processing"));
    }
    return expect_status(c, "valid", c->json, "the certificate was refused");
}

enum err acme_order(struct acme_client *c, const char *name, struct slice key, struct slice old_chain,
                    struct buf *out_chain)
{
    struct order_urls urls;
    char certificate[HTTP_URL_BYTES];
    TRY(acme_client_open(c));
    TRY(order_place(c, name, old_chain, &urls));
    TRY(authorize(c, &urls));
    TRY(finalize(c, &urls, name, key));
    TRY(acme_client_url(c, slice_str(http_json_text(c->json, "certificate")), certificate));
    TRY(acme_client_post(c, certificate, ""));
    if (c->body.len > ACME_CHAIN_BYTES_MAX) {
        return EXPLAIN(c->why, ERR_LIMIT, "the certificate chain has more than %d bytes", ACME_CHAIN_BYTES_MAX);
    }
    return buf_append_slice(out_chain, buf_slice(&c->body));
}
