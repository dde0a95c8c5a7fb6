#include "deploy/program/service/notify.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/log.h"
#include "proto/base/minmax.h"

#define MESSAGE_BYTES_MAX 2048
#define DETAIL_BYTES_MAX 1024
#define SEND_S_MAX 5

/* The socket is not connected, since systemd makes its end anew when it is upgraded. */
static struct {
    int fd;
    struct sockaddr_un address;
    socklen_t address_bytes;
} manager = {.fd = -1};

/* A path, or @ and the name of an abstract socket. */
static bool manager_address_parse(const char *text)
{
    size_t n = strlen(text);
    if ((text[0] != '/' && text[0] != '@') || n >= sizeof(manager.address.sun_path)) {
        errno = EAFNOSUPPORT;
        return false;
    }
    manager.address.sun_family = AF_UNIX;
    memcpy(manager.address.sun_path, text, n);
    if (text[0] == '@') {
        manager.address.sun_path[0] = '\0';
    }
    manager.address_bytes = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + n);
    return true;
}

bool notify_open(void)
{
    const struct timeval limit = {.tv_sec = SEND_S_MAX};
    const char *text = getenv("NOTIFY_SOCKET");
    if (text == NULL || text[0] == '\0') {
        return false;
    }
    if (manager_address_parse(text)) {
        manager.fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    }
    if (manager.fd < 0) {
        log_warn("service.notify", "cannot send status notifications to systemd", LOG_STR("socket", text),
                 LOG_STR("why", strerror(errno)));
        return false;
    }
    (void)setsockopt(manager.fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
    return true;
}

void notify_close(void)
{
    if (manager.fd >= 0) {
        (void)close(manager.fd);
        manager.fd = -1;
    }
}

void notify_send(const char *fmt, ...)
{
    char text[MESSAGE_BYTES_MAX];
    va_list args;
    if (manager.fd < 0) {
        return;
    }
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    /* If the message is lost, systemd's time limits take over. */
    (void)sendto(manager.fd, text, strlen(text), MSG_NOSIGNAL, (const struct sockaddr *)&manager.address,
                 manager.address_bytes);
}

/* A line end would begin another assignment, and systemd ignores a status that is not UTF-8. */
static char status_character(uint8_t c)
{
    if (c < ' ') {
        return ' ';
    }
    if (c > '~') {
        return '?';
    }
    return (char)c;
}

void notify_status(const char *what, struct slice detail)
{
    char line[DETAIL_BYTES_MAX] = "";
    detail = slice_trim(detail);
    if (detail.n == 0) {
        notify_send("STATUS=%s", what);
        return;
    }
    for (size_t i = 0; i < size_min(detail.n, sizeof(line) - 1); i++) {
        line[i] = status_character(detail.p[i]);
    }
    notify_send("STATUS=%s: %s", what, line);
}
