#include "proto/rpc/transport/peer.h"

#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>

static void peer_credentials(int fd, struct rpc_peer *io)
{
    struct ucred who;
    socklen_t n = sizeof(who);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &n) == 0) {
        io->has_uid = true;
        io->uid = who.uid;
    }
}

void rpc_peer_of_socket(int fd, struct rpc_peer *io)
{
    struct sockaddr_storage from = {0};
    socklen_t n = sizeof(from);
    char host[52];
    char port[8];
    if (getpeername(fd, (struct sockaddr *)&from, &n) != 0) {
        return;
    }
    if (from.ss_family == AF_UNIX) {
        peer_credentials(fd, io);
    } else if (getnameinfo((struct sockaddr *)&from, n, host, sizeof(host), port, sizeof(port),
                           NI_NUMERICHOST | NI_NUMERICSERV) == 0) {
        snprintf(io->address, sizeof(io->address), from.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
    }
}
