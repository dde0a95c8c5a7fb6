/* Warnings about ports that anybody who reaches them can use. */
#pragma once

#include "deploy/config/config.h"

/* Whether an address of a listener ("127.0.0.1:2143", "[::1]:2143", "tcp://127.0.0.1:2100") is reached from this
 * machine only. */
bool open_ports_loopback(const char *address);
/* The first address beyond loopback of a comma-separated list, its length in *out_bytes; NULL: none. */
const char *open_ports_find(const char *list, size_t *out_bytes);

/* Storage ports without cluster.certificate beyond loopback need cluster.plain in a new data directory (ERR_PERM, with
 * the reason in why); an old one goes on with a warning. Also warns when frontends have the rights of operators. */
MUST_CHECK enum err open_ports_storage(const struct config *c, bool new_directory, struct buf *why);
/* Whether a port with logins is offered, and passwords are refused without TLS. */
bool open_ports_logins_need_tls(const struct config *c);
/* Warns of passwords that are taken in the clear beyond loopback, and of LMTP there without lmtp.networks. */
void open_ports_frontend(const struct config *c);
