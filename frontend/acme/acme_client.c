#include "frontend/acme/acme_client.h"

#include <stdio.h>

#include "frontend/acme/acme_http.h"
#include "frontend/acme/acme_key.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"

#define REPLY_BYTES_MAX (64 * 1024)
#define NONCE_TRIES 8
#define PAYLOAD_BYTES 512

void acme_client_init(struct acme_client *c, struct acme *a, struct slice key, struct buf *why)
{
    *c = (struct acme_client){.acme = a, .key = key, .why = why};
    buf_init(&c->fields, REPLY_BYTES_MAX);
    buf_init(&c->body, REPLY_BYTES_MAX);
}

void acme_client_fini(struct acme_client *c)
{
    buf_fini(&c->fields);
    buf_fini(&c->body);
    http_json_drop(&c->json);
}

/* --- requests --- */

static enum err exchange(struct acme_client *c, const char *url, struct slice jose)
{
    buf_reset(&c->fields);
    buf_reset(&c->body);
    http_json_drop(&c->json);
    c->response = (struct http_response){.body = &c->body, .fields = &c->fields};
    c->retry_after_s = 0;
    enum err e = acme_http_authority(c->acme, url, jose, &c->response, c->why);
    if (e != OK) {
        c->failure_scope = ACME_SCOPE_AUTHORITY;
        return e;
    }
    struct slice nonce = http_response_field(&c->response, "Replay-Nonce");
    if (nonce.n < sizeof(c->nonce) && acme_is_base64url(nonce)) {
        (void)snprintf(c->nonce, sizeof(c->nonce), "%.*s", (int)nonce.n, (const char *)nonce.p);
    }
    c->json = http_json_parse(buf_slice(&c->body), 0);
    c->retry_after_s = http_retry_after_s(http_response_field(&c->response, "Retry-After"), acme_wall_s(c->acme));
    return OK;
}

static enum acme_failure_scope failure_scope_of(const struct acme_client *c)
{
    if (c->response.status == 429 || (c->response.status < 500 && acme_problem_is(c->json, "rateLimited"))) {
        return ACME_SCOPE_LIMIT;
    }
    if (c->response.status >= 500 || c->json == NULL || acme_problem_is(c->json, "accountDoesNotExist") ||
        acme_problem_is(c->json, "badNonce") || acme_problem_is(c->json, "userActionRequired")) {
        return ACME_SCOPE_AUTHORITY;
    }
    return ACME_SCOPE_NAME;
}

static enum err expect_success(struct acme_client *c)
{
    if (c->response.status / 100 == 2) {
        return OK;
    }
    if (c->response.status == 401 || c->response.status == 403) {
        c->acme->urls.account[0] = '\0'; /* the next order finds out whether it is the account that is refused */
    }
    c->failure_scope = failure_scope_of(c);
    enum err e = EXPLAIN(c->why, ERR_HERE(ERR_PROTOCOL), "HTTP status %llu, ", (unsigned long long)c->response.status);
    acme_problem_describe(c->json, c->why);
    return e;
}

enum err acme_client_get(struct acme_client *c, const char *url)
{
    TRY(exchange(c, url, slice_str("")));
    return expect_success(c);
}

/* RFC 8555, 7.2 */
static enum err nonce_fetch(struct acme_client *c)
{
    TRY(acme_client_get(c, c->urls.new_nonce));
    if (c->nonce[0] == '\0') {
        c->failure_scope = ACME_SCOPE_AUTHORITY;
        return EXPLAIN(c->why, ERR_HERE(ERR_PROTOCOL), "the ACME server's reply contains no nonce");
    }
    return OK;
}

static enum err post_once(struct acme_client *c, const char *url, const char *payload)
{
    const struct acme_message m = {.url = url, .nonce = c->nonce, .account = c->urls.account, .payload = payload};
    SCOPED_BUF(jose, REPLY_BYTES_MAX);
    if (c->nonce[0] == '\0') {
        TRY(nonce_fetch(c));
    }
    TRY(acme_key_sign(c->key, &m, &jose));
    c->nonce[0] = '\0';
    return exchange(c, url, buf_slice(&jose));
}

/* The refusal of a nonce brings the next one (RFC 8555, 6.5). */
enum err acme_client_post(struct acme_client *c, const char *url, const char *payload)
{
    int tries = 0;
    do {
        TRY(post_once(c, url, payload));
    } while (c->response.status == 400 && acme_problem_is(c->json, "badNonce") && ++tries < NONCE_TRIES);
    return expect_success(c);
}

enum err acme_client_url(struct acme_client *c, struct slice text, char out[HTTP_URL_BYTES])
{
    struct http_url url;
    if (http_url_parse(text, &url) != OK) {
        c->failure_scope = ACME_SCOPE_AUTHORITY;
        return EXPLAIN(c->why, ERR_HERE(ERR_PROTOCOL),
                       "the server's reply is not ACME (RFC 8555): a required URL is missing or is not HTTPS");
    }
    (void)snprintf(out, HTTP_URL_BYTES, "%.*s", (int)text.n, (const char *)text.p);
    return OK;
}

/* --- the account --- */

static bool contact_is_ours(const struct acme_client *c)
{
    const char *contact = json_string_value(json_array_get(json_object_get(c->json, "contact"), 0));
    return contact == NULL || /* not every authority keeps it */
           (strncmp(contact, "mailto:", 7) == 0 && strcmp(contact + 7, c->acme->cfg.contact) == 0);
}

/* For a key that it knows the authority names the account, and changes nothing (RFC 8555, 7.3.1). The contact was
 * checked to need no escapes. */
static enum err account_find(struct acme_client *c, const char *new_account, const char *terms)
{
    char payload[PAYLOAD_BYTES];
    const char *contact = c->acme->cfg.contact;
    (void)snprintf(payload, sizeof(payload), "{\"contact\":[\"mailto:%s\"],\"termsOfServiceAgreed\":true}", contact);
    TRY(acme_client_post(c, new_account, payload));
    TRY(acme_client_url(c, http_response_field(&c->response, "Location"), c->urls.account));
    if (c->response.status == 201) {
        log_info("acme.account", "an ACME account was registered, and the authority's terms of service were accepted",
                 LOG_STR("account", c->urls.account), LOG_STR("terms", terms));
    }
    if (contact_is_ours(c)) {
        return OK;
    }
    (void)snprintf(payload, sizeof(payload), "{\"contact\":[\"mailto:%s\"]}", contact);
    return acme_client_post(c, c->urls.account, payload);
}

/* RFC 8555, 7.1.1; RFC 9773, 3 */
enum err acme_client_directory(struct acme_client *c)
{
    struct http_url url;
    TRY(acme_client_get(c, c->acme->cfg.directory));
    const char *renewal_info = http_json_text(c->json, "renewalInfo");
    (void)snprintf(c->urls.renewal_info, HTTP_URL_BYTES, "%s",
                   http_url_parse(slice_str(renewal_info), &url) == OK ? renewal_info : "");
    return OK;
}

static enum err urls_find(struct acme_client *c)
{
    char new_account[HTTP_URL_BYTES];
    TRY(acme_client_directory(c));
    SCOPED_JSON(directory) = json_incref(c->json);
    TRY(acme_client_url(c, slice_str(http_json_text(directory, "newNonce")), c->urls.new_nonce));
    TRY(acme_client_url(c, slice_str(http_json_text(directory, "newOrder")), c->urls.new_order));
    TRY(acme_client_url(c, slice_str(http_json_text(directory, "newAccount")), new_account));
    return account_find(c, new_account, http_json_text(json_object_get(directory, "meta"), "termsOfService"));
}

enum err acme_client_open(struct acme_client *c)
{
    if (c->acme->urls.account[0] != '\0') {
        c->urls = c->acme->urls;
        return OK;
    }
    enum err e = urls_find(c);
    if (e != OK) {
        c->failure_scope = ACME_SCOPE_AUTHORITY;
        return e;
    }
    c->acme->urls = c->urls;
    return OK;
}
