#include "deploy/program/service/control.h"

#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "deploy/program/service/main_pid.h"
#include "proto/base/hash.h"
#include "proto/base/piece.h"
#include "proto/base/rng.h"

#define NAME_START "pillarbox/"
#define BACKLOG 16
#define REQUEST_S_MAX 2
#define ANSWER_S_MAX 60

/* --- names --- */

uint64_t control_folder_hash(const char *path)
{
    char real[PATH_MAX];
    if (path == NULL) {
        return 0;
    }
    if (realpath(path, real) != NULL) {
        path = real;
    }
    return hash_stable(path, strlen(path)) | 1;
}

/* The file itself may be a link that is turned to another file, as Kubernetes does it, so that link is not followed. */
uint64_t control_file_hash(const char *path)
{
    char copy[PATH_MAX];
    if (path == NULL) {
        return 0;
    }
    snprintf(copy, sizeof(copy), "%s", path);
    const char *name = basename(copy);
    uint64_t name_hash = hash_stable(name, strlen(name));
    return (name_hash ^ control_folder_hash(dirname(copy))) | 1;
}

static socklen_t name_address(const struct control_name *name, struct sockaddr_un *out)
{
    *out = (struct sockaddr_un){.sun_family = AF_UNIX};
    int n = snprintf(out->sun_path + 1, sizeof(out->sun_path) - 1,
                     NAME_START "%" PRIu64 "/%" PRIu64 "/%" PRIu64 "/%" PRIu64, name->pid, name->file, name->data_dir,
                     name->run);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n);
}

static enum err name_parse(struct slice text, struct control_name *out)
{
    TRY(slice_u64(piece_cut(&text, '/'), &out->pid));
    TRY(slice_u64(piece_cut(&text, '/'), &out->file));
    TRY(slice_u64(piece_cut(&text, '/'), &out->data_dir));
    return slice_u64(slice_trim(text), &out->run);
}

static void timeout_set(int fd, time_t seconds)
{
    const struct timeval limit = {.tv_sec = seconds};
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
}

static bool peer_get(int fd, struct ucred *out)
{
    socklen_t n = sizeof(*out);
    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, out, &n) == 0;
}

/* --- the process --- */

int control_listen(const char *file, const char *data_dir)
{
    const struct control_name name = {.pid = (uint64_t)main_pid(),
                                      .file = control_file_hash(file),
                                      .data_dir = control_folder_hash(data_dir),
                                      .run = rng_u64(rng_system())};
    struct sockaddr_un address;
    socklen_t n = name_address(&name, &address);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && (bind(fd, (const struct sockaddr *)&address, n) != 0 || listen(fd, BACKLOG) != 0)) {
        int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

int control_accept(int listener, enum control_request *out_request)
{
    struct ucred peer;
    uint8_t request = 0;
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0) {
        return -1;
    }
    if (!peer_get(fd, &peer) || (peer.uid != 0 && peer.uid != geteuid())) {
        control_answer(fd, CONTROL_DENIED, slice_str(""));
        return -1;
    }
    timeout_set(fd, REQUEST_S_MAX);
    if (recv(fd, &request, 1, 0) != 1 || (request != CONTROL_RELOAD && request != CONTROL_RESTART)) {
        control_answer(fd, CONTROL_REFUSED, slice_str("refused: this version does not support the request\n"));
        return -1;
    }
    *out_request = (enum control_request)request;
    return fd;
}

/* The longest answer fits into the socket's buffer. */
void control_answer(int client, enum control_outcome outcome, struct slice text)
{
    const uint8_t first = (uint8_t)outcome;
    if (send(client, &first, 1, MSG_DONTWAIT | MSG_NOSIGNAL) == 1 && text.n > 0) {
        (void)send(client, text.p, text.n, MSG_DONTWAIT | MSG_NOSIGNAL);
    }
    (void)close(client);
}

/* --- its clients --- */

static bool name_fits(const struct control_name *name, const struct control_name *wanted)
{
    return (wanted->pid == 0 || name->pid == wanted->pid) && (wanted->file == 0 || name->file == wanted->file) &&
           (wanted->data_dir == 0 || name->data_dir == wanted->data_dir);
}

/* A line of the list is "Num RefCount Protocol Flags Type St Inode Path", and listeners have these flags (proc(5)). */
size_t control_find(const struct control_name *wanted, struct control_name out[CONTROL_FOUND_MAX])
{
    static const char start[] = " @" NAME_START;
    char line[512];
    size_t n = 0;
    FILE *list = fopen("/proc/self/net/unix", "re");
    if (list == NULL) {
        return 0;
    }
    while (n < CONTROL_FOUND_MAX && fgets(line, sizeof(line), list) != NULL) {
        const char *path = strstr(line, start);
        if (path != NULL && strstr(line, " 00010000 ") != NULL &&
            name_parse(slice_str(path + sizeof(start) - 1), &out[n]) == OK && name_fits(&out[n], wanted)) {
            n++;
        }
    }
    (void)fclose(list);
    return n;
}

static enum err text_receive(int fd, struct buf *out)
{
    uint8_t part[4096];
    ssize_t n;
    while ((n = recv(fd, part, sizeof(part), 0)) > 0) {
        for (ssize_t i = 0; i < n; i++) {
            if ((part[i] < ' ' && part[i] != '\n') || part[i] == 0x7f) {
                part[i] = '?';
            }
        }
        TRY(buf_append(out, part, (size_t)n));
    }
    return OK;
}

static enum err control_exchange(int fd, const struct control_name *name, uint8_t request, uint8_t *out_outcome)
{
    struct sockaddr_un address;
    struct ucred peer;
    socklen_t n = name_address(name, &address);
    timeout_set(fd, ANSWER_S_MAX);
    if (connect(fd, (const struct sockaddr *)&address, n) != 0 || !peer_get(fd, &peer) ||
        !main_pid_fits(name->pid, (uint64_t)peer.pid)) {
        return ERR_CLOSED;
    }
    (void)send(fd, &request, 1, MSG_NOSIGNAL); /* it fails if the process has denied us already */
    ssize_t got = recv(fd, out_outcome, 1, 0);
    if (got < 0 && errno == EAGAIN) {
        return ERR_TIMEOUT;
    }
    if (got != 1) {
        return ERR_CLOSED;
    }
    return OK;
}

enum err control_call(const struct control_name *name, enum control_request request, enum control_outcome *out_outcome,
                      struct buf *out_text)
{
    uint8_t outcome;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return ERR_HERE(ERR_IO);
    }
    enum err e = control_exchange(fd, name, (uint8_t)request, &outcome);
    if (e == OK) {
        *out_outcome = (enum control_outcome)outcome;
        e = text_receive(fd, out_text);
    }
    (void)close(fd);
    return e;
}
