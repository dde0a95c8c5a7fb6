#include "bench/load/socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "bench/load/die.h"

void socket_raise_limit(void)
{
    struct rlimit l;
    if (getrlimit(RLIMIT_NOFILE, &l) == 0) {
        l.rlim_cur = l.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &l);
    }
}

static void bind_source(int fd, uint64_t n)
{
    int one = 1;
    struct sockaddr_in source = {.sin_family = AF_INET};
    source.sin_addr.s_addr = htonl((uint32_t)(INADDR_LOOPBACK + (n << 8)));
    (void)setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &one, sizeof(one));
    if (bind(fd, (struct sockaddr *)&source, sizeof(source)) != 0) {
        die("bind: %s", strerror(errno));
    }
}

static void watch(int epoll, int how, int fd, struct epoll_event event)
{
    if (epoll_ctl(epoll, how, fd, &event) != 0) {
        die("epoll_ctl: %s", strerror(errno));
    }
}

int socket_connect(int epoll, uint16_t port, uint64_t source, void *owner)
{
    int one = 1;
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        die("socket: %s", strerror(errno));
    }
    bind_source(fd, source);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    if (connect(fd, (struct sockaddr *)&to, sizeof(to)) != 0 && errno != EINPROGRESS) {
        die("connect to port %u: %s", port, strerror(errno));
    }
    watch(epoll, EPOLL_CTL_ADD, fd, (struct epoll_event){.events = EPOLLIN, .data.ptr = owner});
    return fd;
}

void socket_want_out(int epoll, int fd, bool on, void *owner)
{
    uint32_t events = EPOLLIN | (on ? (uint32_t)EPOLLOUT : 0);
    watch(epoll, EPOLL_CTL_MOD, fd, (struct epoll_event){.events = events, .data.ptr = owner});
}
