/* A struct tls_client for each set of certificate authorities that the directory's settings name. Each is made when it
 * is first needed, and kept. Any thread. */
#pragma once

#include "frontend/net/tls_client.h"

#define TLS_CLIENTS_MAX 4096

struct tls_clients;

/* system_path: the file of the system's authorities. It outlives the result. */
MUST_CHECK enum err tls_clients_open(const char *system_path, struct tls_clients **out);
/* NULL is fine. */
void tls_clients_close(struct tls_clients *t);

/* The client that trusts the certificates in `pem`, or the system's if that is empty. It lasts until the close.
 * ERR_TLS and ERR_LIMIT with the reason in why; ERR_NOMEM. */
MUST_CHECK enum err tls_clients_get(struct tls_clients *t, struct slice pem, struct tls_client **out, struct buf *why);
