/* What ACME reads from the network: the authority's replies, and requests for challenges. Pure. */
#pragma once

#include <stdbool.h>

#include "frontend/acme/acme_plan.h"
#include "frontend/http/http_json.h"
#include "proto/base/buf.h"

#define ACME_CHALLENGE_PATH "/.well-known/acme-challenge/"
#define ACME_TOKEN_BYTES_MAX 128

/* The HTTP-01 challenge of an authorization. NULL: it has none with a valid token. */
const json_t *acme_http_challenge(const json_t *authorization);
/* Whether a problem document (RFC 8555, 6.7) has this type, such as "badNonce". */
bool acme_problem_is(const json_t *problem, const char *type);
/* Whose rate limit a problem document reports. RFC 8555 has no member for that, so the wording of `detail` decides. */
enum acme_limit { ACME_LIMIT_UNKNOWN, ACME_LIMIT_OF_DOMAIN, ACME_LIMIT_OF_ACCOUNT };
/* `name` is the name that was ordered. */
enum acme_limit acme_problem_limit(const json_t *problem, const char *name);
/* Appends "type: detail", cut to a line, in printable ASCII. */
void acme_problem_describe(const json_t *problem, struct buf *out);
/* The suggested window of renewal information (RFC 9773, 4.2). False: it has none that is valid. */
bool acme_window_read(const json_t *information, struct acme_window *out);
/* Whether it is base64url and not empty, as tokens and nonces are. */
bool acme_is_base64url(struct slice text);

/* False: it is not the path of a challenge. */
bool acme_path_token(struct slice path, char out[ACME_TOKEN_BYTES_MAX + 1]);
