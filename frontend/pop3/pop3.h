/* POP3 (RFC 1939) with CAPA (2449), STLS (2595), SASL PLAIN (5034), PIPELINING, RESP-CODES and AUTH-RESP-CODE (2449,
 * 3206). A listener's user pointer is a struct pop3_server_config that outlives the server; it is only read.
 *
 * A session sees INBOX as it was at login, and several sessions may use one maildrop at a time. DELE marks a message,
 * and only QUIT deletes it. Any other end of the session deletes nothing. */
#pragma once

#include <stdint.h>

#include "frontend/net/conn.h"
#include "frontend/auth/auth.h"
#include "frontend/limits/client_limits.h"
#include "frontend/backend/backend.h"
#include "proto/base/clock.h"

struct proxies;
struct spool_place;

extern const struct conn_proto pop3_proto;

struct pop3_server_config {
    struct backend *backend;
    struct auth *auth;
    struct proxies *proxies;       /* NULL: no account is remote */
    struct client_limits *clients; /* NULL: none */
    struct spool_place *spool;     /* Large downloads are copied there before they are sent. NULL: they are streamed. */
    const char *hostname;          /* in the banner */
    struct clock *clock;           /* NULL: the system's */
    uint32_t line_bytes_max;       /* of a command with its line end; RFC 2449, 4 asks for 255 */
    uint32_t errors_max;           /* wrong commands, then the end */
    uint32_t auth_failures_max;    /* of a connection */
    uint32_t messages_max;         /* of a maildrop; only the oldest ones are served */
    uint64_t login_ms;             /* from the banner to a login */
    uint64_t idle_ms;              /* autologout (RFC 1939, 3: 10 minutes at least) */
    bool mark_seen;                /* QUIT sets \Seen on the messages that RETR has sent */
};

/* The defaults; backend, auth and hostname are the caller's to set. */
void pop3_server_config_init(struct pop3_server_config *cfg);
