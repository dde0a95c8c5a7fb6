/* The three mail receivers: SMTP for other servers (port 25), submission for users (587, 465; RFC 6409) and LMTP for a
 * mail server in front of us (RFC 2033). RFC 5321 with PIPELINING (2920), SIZE (1870), 8BITMIME (6152),
 * ENHANCEDSTATUSCODES (2034), SMTPUTF8 (6531), STARTTLS (3207), CHUNKING (3030), DSN (3461), REQUIRETLS (8689) and
 * LIMITS (9422); on submission also AUTH (4954), FUTURERELEASE (4865), DELIVERBY (2852) and MT-PRIORITY (6710), and on
 * the other two BINARYMIME (3030). A listener's user pointer is a struct smtp_server_config that outlives the server;
 * it is only read. The role comes from the protocol, so one config can serve all three.
 *
 * A 250 after DATA means: durable on a majority (ARCHITECTURE, section 1). No reply means: unknown, the client sends
 * again. */
#pragma once

#include "frontend/net/conn.h"
#include "frontend/smtp/session/smtp_config.h"

extern const struct conn_proto smtp_proto;
extern const struct conn_proto submission_proto;
extern const struct conn_proto lmtp_proto;

/* The defaults; backend, auth and hostname are the caller's to set. */
void smtp_server_config_init(struct smtp_server_config *cfg);
