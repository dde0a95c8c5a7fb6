/* The requests of one order to the authority, one after the other. Calls block the fiber. When one fails, `why` has the
 * reason, and `failure_scope` and `retry_after_s` say which orders should wait. */
#pragma once

#include "frontend/acme/acme_state.h"

#define ACME_NONCE_BYTES 512
#define ACME_CHAIN_BYTES_MAX 9000

/* Whom a failure concerns. */
enum acme_failure_scope {
    ACME_SCOPE_NAME,
    ACME_SCOPE_LIMIT,     /* a rate limit, which may be the name's or the account's: the protocol does not say */
    ACME_SCOPE_AUTHORITY, /* it cannot be reached, is broken, or refuses the account */
};

struct acme_client {
    struct acme *acme;
    struct slice key; /* the account's */
    struct buf *why;
    struct acme_urls urls;
    char nonce[ACME_NONCE_BYTES]; /* not used yet; may be empty */
    enum acme_failure_scope failure_scope;

    /* The last reply. */
    struct http_response response;
    struct buf fields, body;
    json_t *json; /* NULL: it is no JSON object */
    int64_t retry_after_s;
};

/* The key and `why` outlive the client. */
void acme_client_init(struct acme_client *c, struct acme *a, struct slice key, struct buf *why);
void acme_client_fini(struct acme_client *c);

/* Finds the authority's URLs and the account, which it registers if need be. An earlier client's are used again. */
MUST_CHECK enum err acme_client_open(struct acme_client *c);
/* A request without a signature that must succeed. */
MUST_CHECK enum err acme_client_get(struct acme_client *c, const char *url);
/* Makes the authority's directory the last reply, and sets urls.renewal_info. */
MUST_CHECK enum err acme_client_directory(struct acme_client *c);
/* A signed request that must succeed. Neither text may lie in the last reply. An empty payload makes a POST-as-GET. */
MUST_CHECK enum err acme_client_post(struct acme_client *c, const char *url, const char *payload);
/* Copies a URL of the last reply. ERR_PROTOCOL: it is none. */
MUST_CHECK enum err acme_client_url(struct acme_client *c, struct slice text, char out[HTTP_URL_BYTES]);
