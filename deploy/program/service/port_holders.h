/* Names the programs that listen on the ports of a configuration.
 *
 * The kernel tells anybody the owner and the control group of each listening socket (sock_diag(7), by AF_NETLINK). The
 * process itself is known only to root and to its own user; others learn the unit and the processes in it. */
#pragma once

#include "deploy/config/config.h"

/* The keys whose ports a role opens. */
enum role_ports {
    PORTS_STORAGE = 1 << 0, /* storage.* and cluster.* */
    PORTS_FRONTEND = 1 << 1,
    PORTS_API = 1 << 2,
};

/* If the reason says that an address is in use, appends a sentence for each of these ports that another process has. */
void port_holders_explain(const struct config *c, unsigned ports, struct buf *why);
