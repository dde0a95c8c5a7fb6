/* ManageSieve (RFC 5804): users list, check, store and activate their Sieve scripts. A listener's user pointer is a
 * struct managesieve_config that outlives the server; it is only read. */
#pragma once

#include "frontend/auth/auth.h"
#include "frontend/backend/backend.h"
#include "frontend/limits/client_limits.h"
#include "frontend/net/conn.h"

struct proxies;

extern const struct conn_proto managesieve_proto;

/* For a connection that is over a limit. */
#define MANAGESIEVE_REFUSAL "BYE (TRYLATER) \"Too many connections\"\r\n"

struct managesieve_config {
    struct backend *backend;
    struct auth *auth;
    struct proxies *proxies;       /* NULL: no account is remote */
    struct client_limits *clients; /* NULL: none */
    uint32_t redirects_max;        /* of a run, for the capability MAXREDIRECTS */
    uint32_t errors_max;           /* wrong commands in a row, then the end */
    uint32_t auth_failures_max;    /* of a connection */
    uint64_t budget_bytes;         /* of all large scripts that the process is receiving or sending */
    uint64_t login_ms;             /* from the greeting to a login */
    uint64_t command_ms;           /* from a command's first byte to its last */
    uint64_t idle_ms;              /* autologout */
};

/* The defaults; backend and auth are the caller's to set. */
void managesieve_config_init(struct managesieve_config *cfg);
