/* The IMAP4rev1 frontend: one conn_proto for the listeners of ports 143 and 993 (2143 and 2993 by default).
 *
 * In: a client's bytes. Out: responses, and calls on the backend. A session is a struct imap_session in the
 * connection's memory; it belongs to the connection's loop. Idle sessions hold no fiber and no buffer: a line that is
 * not finished, the view of the selected mailbox, and the account's reference are all that stays. RFC 3501 and the
 * extensions in deploy/docs/operating/standards.md. */
#pragma once

#include "frontend/imap/session/imap_config.h"
#include "frontend/net/conn.h"

/* Listeners with this protocol have a struct imap_server_config as user; defaults must have been filled in. */
extern const struct conn_proto imap_proto;
