/* Checks of ports that other machines can reach. */
#pragma once

#include "deploy/config/config.h"

/* Whether an address of a listener ("127.0.0.1:2143", "[::1]:2143", "tcp://127.0.0.1:2100") is reached from this
 * machine only. */
bool open_ports_loopback(const char *address);
/* The first address beyond loopback of a comma-separated list, its length in *out_bytes; NULL: none. */
const char *open_ports_find(const char *list, size_t *out_bytes);

/* Returns ERR_PERM if a storage port listens beyond loopback with neither cluster.certificate nor cluster.plain. */
MUST_CHECK enum err open_ports_storage(const struct config *c, struct buf *why);
/* Whether a port with logins is offered, and passwords are refused without TLS. */
bool open_ports_logins_need_tls(const struct config *c);
/* Warns if passwords are accepted without TLS beyond loopback. */
void open_ports_frontend(const struct config *c);
