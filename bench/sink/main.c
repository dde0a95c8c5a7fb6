/* An SMTP server on 127.0.0.1 that takes all mail, keeps none, and costs little: pb_bench_sink PORT.
 * The command COUNT is answered "250 MESSAGES n". */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "bench/load/die.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"

enum { INPUT_BYTES = 65536, EVENTS_MAX = 64 };

struct client {
    int fd;
    bool in_data;
    struct buf in, out;
};

static unsigned long long messages;

static enum err sink_command(struct client *c, struct slice line)
{
    if (slice_istarts_with(line, "EHLO")) {
        return buf_append_str(&c->out, "250-sink\r\n250-PIPELINING\r\n250 8BITMIME\r\n");
    }
    if (slice_istarts_with(line, "DATA")) {
        c->in_data = true;
        return buf_append_str(&c->out, "354 go on\r\n");
    }
    if (slice_istarts_with(line, "QUIT")) {
        return buf_append_str(&c->out, "221 bye\r\n");
    }
    if (slice_istarts_with(line, "COUNT")) {
        return buf_printf(&c->out, "250 MESSAGES %llu\r\n", messages);
    }
    return buf_append_str(&c->out, "250 ok\r\n");
}

static enum err sink_lines(struct client *c)
{
    for (size_t end; (end = slice_find(buf_slice(&c->in), '\n')) < c->in.len; buf_consume(&c->in, end + 1)) {
        struct slice line = slice_sub(buf_slice(&c->in), 0, end + 1);
        if (!c->in_data) {
            TRY(sink_command(c, line));
        } else if (slice_eq_str(line, ".\r\n")) {
            c->in_data = false;
            messages++;
            TRY(buf_append_str(&c->out, "250 taken\r\n"));
        }
    }
    return OK;
}

static enum err sink_serve(struct client *c)
{
    uint8_t *room;
    TRY(buf_reserve(&c->in, INPUT_BYTES, &room));
    ssize_t n = recv(c->fd, room, INPUT_BYTES, 0);
    if (n <= 0) {
        return ERR_CLOSED;
    }
    buf_commit(&c->in, (size_t)n);
    TRY(sink_lines(c));
    if (c->out.len > 0 && send(c->fd, buf_slice(&c->out).p, c->out.len, MSG_NOSIGNAL) < 0) {
        return ERR_CLOSED;
    }
    buf_reset(&c->out);
    return OK;
}

/* c is NULL for the listener. */
static void sink_watch(int epoll, int fd, struct client *c)
{
    struct epoll_event ev = {.events = EPOLLIN, .data.ptr = c};
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &ev) != 0) {
        die("cannot watch a socket");
    }
}

static void sink_accept(int epoll, int listener)
{
    static const char banner[] = "220 sink ESMTP\r\n";
    struct client *c = mem_zalloc(sizeof(*c));
    if (c == NULL) {
        die("no memory for a connection");
    }
    c->fd = accept(listener, NULL, NULL);
    buf_init(&c->in, 2 * INPUT_BYTES);
    buf_init(&c->out, INPUT_BYTES);
    sink_watch(epoll, c->fd, c);
    (void)send(c->fd, banner, sizeof(banner) - 1, MSG_NOSIGNAL);
}

static int sink_listen(uint16_t port)
{
    const int on = 1;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)); /* connections inherit it */
    if (bind(fd, (struct sockaddr *)&at, sizeof(at)) != 0 || listen(fd, SOMAXCONN) != 0) {
        die("cannot listen on port %u", port);
    }
    return fd;
}

int main(int argc, char **argv)
{
    uint64_t port;
    if (argc != 2 || slice_u64(slice_str(argv[1]), &port) != OK || port > UINT16_MAX) {
        die("usage: pb_bench_sink PORT");
    }
    int listener = sink_listen((uint16_t)port);
    int epoll = epoll_create1(0);
    sink_watch(epoll, listener, NULL);
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        int n = epoll_wait(epoll, events, EVENTS_MAX, -1);
        for (int i = 0; i < n; i++) {
            struct client *c = events[i].data.ptr;
            if (c == NULL) {
                sink_accept(epoll, listener);
            } else if (sink_serve(c) != OK) {
                (void)close(c->fd);
                buf_fini(&c->in);
                buf_fini(&c->out);
                mem_free(c);
            }
        }
    }
}
