/* Client sockets on loopback. Each function ends the program when the system refuses. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Lets the process have as many as it may. */
void socket_raise_limit(void);
/* Begins to connect from 127.0.SOURCE.1, without blocking. Events for input carry `owner`. With several sources the
 * client does not run out of ports or into limits by address. */
int socket_connect(int epoll, uint16_t port, uint64_t source, void *owner);
void socket_want_out(int epoll, int fd, bool on, void *owner);
