/* Asks the resolvers without c-ares, whose later versions send no name with a "+", a "=" or the like. The macros of SPF
 * make such names. Each question has sockets of its own: UDP to one server after the other, and TCP for a large answer.
 * It belongs to the channel's thread. */
#pragma once

#include <sys/socket.h>

#include "frontend/dns/dns_answer.h"
#include "proto/base/list.h"

#define DNS_SERVERS_MAX 16

/* Its owner sets all but the last field, and initialises the list. */
struct dns_direct {
    struct sockaddr_storage servers[DNS_SERVERS_MAX];
    size_t n_servers;
    int epoll_fd; /* gets the sockets, with data.fd */
    uint64_t timeout_ms;
    /* Called once for each question, perhaps before dns_direct_query returns. */
    void (*done)(void *question, enum err result, struct slice packet);
    struct list open;
    size_t n_open;
};

void dns_direct_query(struct dns_direct *d, const char *name, enum dns_type type, void *question);
/* False: the socket that epoll has reported is none of its own. */
bool dns_direct_ready(struct dns_direct *d, int fd);
/* Sends again what is due, and ends what is overdue. */
void dns_direct_tick(struct dns_direct *d);
/* Open questions fail with ERR_SHUTDOWN. */
void dns_direct_fini(struct dns_direct *d);
