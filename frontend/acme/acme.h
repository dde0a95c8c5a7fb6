/* Certificates from an ACME authority (RFC 8555), for the host name and for names in the hosted domains. Each frontend
 * serves all certificates that lie in the directory and answers all challenges; one of them at a time orders. */
#pragma once

#include "frontend/acme/acme_config.h"
#include "frontend/http/http_server.h"

struct acme;

/* Starts threads, and sends nothing. ERR_INVAL, ERR_TLS, ERR_IO with the reason in why. */
MUST_CHECK enum err acme_open(const struct acme_config *cfg, struct acme **out, struct buf *why);
/* Begins to work. Call it once, when the listener for challenges is open. */
void acme_begin(struct acme *a);
/* After the listener, before the backend. An order that is under way is given up. NULL is fine. */
void acme_close(struct acme *a);

/* Whether the certificates that the directory had at the start are served, or a minute has passed: mail
 * must not wait for them any longer. Any thread. */
bool acme_ready(const struct acme *a);

/* HTTP for the authority's challenges, and nothing else. The listener's user is the struct acme. */
extern const struct http_server acme_server;
/* The same for another listener: the challenge, or 404. a may be NULL. */
MUST_CHECK enum err acme_respond(struct acme *a, struct http_exchange *x);
