#include "deploy/ldap/ldapd_server.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "deploy/ldap/ldapd_request.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define READ_MS 2000
#define ACCEPT_PAUSE_MS 100
#define BACKLOG 1024
#define WHY_BYTES_MAX 4096
#define ANSWER_BYTES_MAX 512
#define RESET_MS 1
#define ANSWER_START "HTTP/1.1 "

/* Only 401 says that a password is wrong. */
#define STATUS_RIGHT "200 OK"
#define STATUS_WRONG "401 Unauthorized"
#define STATUS_BAD_REQUEST "400 Bad Request"
#define STATUS_FORBIDDEN "403 Forbidden"
#define STATUS_FAILED "503 Service Unavailable"

struct client {
    int fd;
    bool answer_started; /* ANSWER_START has been sent */
};

/* A client that has closed only its sending side still waits. The two differ in that a closed socket answers data with
 * a reset. */
static bool client_has_gone(void *arg)
{
    struct client *client = arg;
    struct pollfd ended = {.fd = client->fd, .events = POLLRDHUP};
    struct pollfd reset = {.fd = client->fd};
    if (poll(&ended, 1, 0) != 1) {
        return false;
    }
    if (!client->answer_started) {
        client->answer_started = true;
        (void)send(client->fd, ANSWER_START, strlen(ANSWER_START), MSG_NOSIGNAL);
    }
    return poll(&reset, 1, RESET_MS) == 1;
}

/* `input` has LDAPD_REQUEST_BYTES_MAX. ERR_CLOSED, ERR_TIMEOUT, and those of the parser. */
static enum err request_receive(int fd, uint8_t *input, struct arena *arena, struct ldapd_request *out)
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + READ_MS;
    size_t n = 0;
    for (out->complete = false; !out->complete;) {
        struct pollfd wait = {.fd = fd, .events = POLLIN};
        const uint64_t left_ms = u64_minus(until_ms, clock_mono_ms(clock_system()));
        if (left_ms == 0 || poll(&wait, 1, (int)left_ms) != 1) {
            return ERR_TIMEOUT;
        }
        const ssize_t got = recv(fd, input + n, LDAPD_REQUEST_BYTES_MAX - n, 0);
        if (got <= 0) {
            return ERR_CLOSED;
        }
        n += (size_t)got;
        TRY(ldapd_request_parse(slice_make(input, n), arena, out));
    }
    return OK;
}

/* Its time does not tell how much of the token is right. */
static bool bearer_is_right(struct slice given, const char *token)
{
    const struct slice wanted = slice_str(token);
    uint8_t difference = given.n != wanted.n;
    for (size_t i = 0; i < size_min(given.n, wanted.n); i++) {
        difference |= given.p[i] ^ wanted.p[i];
    }
    return wanted.n == 0 || difference == 0;
}

static const char *request_status(const struct ldapd_server *s, const struct ldapd_request *r, struct client *client)
{
    const struct ldapd_config *c = s->config;
    const struct ldapd_login login = {r->user, r->password, client_has_gone, client};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (!bearer_is_right(r->bearer, c->token)) {
        log_warn("ldap.token", "a request was refused because its token does not match the configured token");
        return STATUS_FORBIDDEN;
    }
    if (!ldapd_config_has_domain_of(c, r->user)) {
        log_warn("ldap.domain", "the request was refused, because the key `domains` does not list the user's domain",
                 LOG_STR("user", r->user));
        return STATUS_FORBIDDEN;
    }
    enum err e = ldapd_failover_check(s->failover, &login, &why);
    if (e == OK) {
        return STATUS_RIGHT;
    }
    if (e == ERR_AUTH) {
        log_info("ldap.refused", "login refused", LOG_STR("user", r->user), LOG_SLICE("why", buf_slice(&why)));
        return STATUS_WRONG;
    }
    if (e == ERR_CLOSED) {
        log_info("ldap.abandoned", "a request was dropped because its client disconnected", LOG_STR("user", r->user));
        return STATUS_FAILED;
    }
    log_warn("ldap.failed", "the LDAP server could not check a password", LOG_STR("user", r->user),
             LOG_SLICE("why", buf_slice(&why)), LOG_ERR(e));
    return STATUS_FAILED;
}

static enum err answer_body_write(const char *status, size_t servers_down, struct buf *out)
{
    const char *ok = "false";
    if (strcmp(status, STATUS_RIGHT) == 0) {
        ok = "true";
    }
    TRY(buf_printf(out, "{\"ok\":%s", ok));
    if (servers_down > 0) {
        TRY(buf_printf(out, ",\"servers_down\":%zu", servers_down));
    }
    return buf_append_str(out, "}\n");
}

static enum err answer_write(const struct ldapd_server *s, const struct client *client, const char *status,
                             struct buf *out)
{
    SCOPED_BUF(body, ANSWER_BYTES_MAX);
    TRY(answer_body_write(status, ldapd_failover_down(s->failover), &body));
    if (!client->answer_started) {
        TRY(buf_append_str(out, ANSWER_START));
    }
    TRY(buf_printf(out, "%s\r\nContent-Type: application/json\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n",
                   status, body.len));
    return buf_append_slice(out, buf_slice(&body));
}

/* The answer fits into the socket's buffer. A client that has gone needs none. */
static void connection_serve(const struct ldapd_server *s, int fd)
{
    uint8_t input[LDAPD_REQUEST_BYTES_MAX];
    struct ldapd_request request;
    struct client client = {.fd = fd};
    const char *status = STATUS_BAD_REQUEST;
    SCOPED_ARENA(arena, 2 * LDAPD_REQUEST_BYTES_MAX);
    SCOPED_BUF(answer, ANSWER_BYTES_MAX);
    if (request_receive(fd, input, &arena, &request) == OK) {
        status = request_status(s, &request, &client);
        explicit_bzero((char *)(uintptr_t)request.password, strlen(request.password));
    }
    explicit_bzero(input, sizeof(input));
    if (answer_write(s, &client, status, &answer) == OK) {
        (void)send(fd, buf_slice(&answer).p, answer.len, MSG_NOSIGNAL);
    }
}

/* accept fails with EINVAL once the listener is shut down. */
static void worker_serve(void *arg)
{
    const struct ldapd_server *s = arg;
    for (;;) {
        const int fd = accept4(s->listener, NULL, NULL, SOCK_CLOEXEC);
        if (fd >= 0) {
            connection_serve(s, fd);
            close(fd);
        } else if (errno == EINVAL) {
            return;
        } else {
            (void)poll(NULL, 0, ACCEPT_PAUSE_MS);
        }
    }
}

enum err ldapd_server_start(struct ldapd_server *s, const struct ldapd_config *c, struct buf *why)
{
    static const int on = 1;
    s->config = c;
    s->listener = socket(c->address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (s->listener < 0 || setsockopt(s->listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        bind(s->listener, (const struct sockaddr *)&c->address, sizeof(c->address)) != 0 ||
        listen(s->listener, BACKLOG) != 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "cannot listen on %s: %s", c->listen, strerror(errno));
    }
    TRY(ldapd_failover_open(c, &s->failover));
    for (size_t i = 0; i < LDAPD_THREADS; i++) {
        TRY(job_start(&s->workers[i], "pb-ldap", worker_serve, s));
    }
    return OK;
}

void ldapd_server_stop(struct ldapd_server *s)
{
    if (s->listener < 0) {
        return;
    }
    shutdown(s->listener, SHUT_RDWR);
    for (size_t i = 0; i < LDAPD_THREADS; i++) {
        job_stop(&s->workers[i]);
    }
    ldapd_failover_close(s->failover);
    close(s->listener);
}
