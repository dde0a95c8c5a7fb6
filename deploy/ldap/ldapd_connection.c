#include "deploy/ldap/ldapd_connection.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openldap.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/scope.h"

/* A frontend waits for five seconds, which leaves time for a second server if the first is silent. */
#define CONNECT_S 2
#define DEBUG_TRACE 1 /* the level at which libldap tells of an untrusted certificate; it has no packets */
#define TLS_LINE_START "TLS: "

/* --- reasons --- */

/* With GnuTLS, only libldap's debug output says why a certificate is refused. This is the first such line of the
 * thread's connection. */
static _Thread_local char tls_error[300];

static void debug_line_take(const char *line)
{
    if (tls_error[0] == '\0' && slice_istarts_with(slice_str(line), TLS_LINE_START)) {
        line += strlen(TLS_LINE_START);
        (void)snprintf(tls_error, sizeof(tls_error), "%.*s", (int)strcspn(line, "\n"), line);
    }
}

enum err ldapd_connection_explain(const struct ldapd_connection *connection, enum err e, const char *step, int result,
                                  struct buf *why)
{
    SCOPED(ldapd_text_drop) char *text = NULL;
    if (LDAP_API_ERROR(result) && __atomic_load_n(&connection->expired, __ATOMIC_ACQUIRE)) {
        return EXPLAIN(why, e, "%s: no answer within %d seconds", step, LDAPD_DIALOGUE_S);
    }
    if (connection->ld == NULL ||
        ldap_get_option(connection->ld, LDAP_OPT_DIAGNOSTIC_MESSAGE, (void *)&text) != LDAP_OPT_SUCCESS ||
        text == NULL || text[0] == '\0') {
        return EXPLAIN(why, e, "%s: %s", step, ldap_err2string(result));
    }
    return EXPLAIN(why, e, "%s: %s: %.300s", step, ldap_err2string(result), text);
}

/* --- libldap --- */

/* Referrals are not followed: they could lead a password to any server. */
enum err ldapd_connection_setup(const struct ldapd_config *c, struct buf *why)
{
    static const int version = LDAP_VERSION3;
    static const int demand = LDAP_OPT_X_TLS_DEMAND;
    static const int as_client = 0;
    static const struct timeval connect = {.tv_sec = CONNECT_S};
    static const int trace = DEBUG_TRACE;
    const union {
        BER_LOG_PRINT_FN function;
        const void *value;
    } print = {.function = debug_line_take};
    const char *ca_file = NULL;
    if (c->ca_file[0] != '\0') {
        ca_file = c->ca_file;
    }
    const struct {
        int option;
        const void *value; /* NULL: it is not set */
    } options[] = {
        {LDAP_OPT_PROTOCOL_VERSION, &version},  {LDAP_OPT_NETWORK_TIMEOUT, &connect},
        {LDAP_OPT_X_TLS_REQUIRE_CERT, &demand}, {LDAP_OPT_X_TLS_CACERTFILE, ca_file},
        {LDAP_OPT_X_TLS_NEWCTX, &as_client},    {LDAP_OPT_DEBUG_LEVEL, &trace},
    };
    bool good = ldap_set_option(NULL, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) == LDAP_OPT_SUCCESS &&
                ber_set_option(NULL, LBER_OPT_LOG_PRINT_FN, print.value) == LBER_OPT_SUCCESS;
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]) && good; i++) {
        good =
            options[i].value == NULL || ldap_set_option(NULL, options[i].option, options[i].value) == LDAP_OPT_SUCCESS;
    }
    if (!good) {
        return EXPLAIN(why, ERR_TLS,
                       "cannot set up TLS; ca_file must be readable and contain certificates in PEM format");
    }
    return OK;
}

/* --- the time limit --- */

/* libldap's own limits do not end a TLS handshake, so a thread shuts the socket down. */
static void deadline_watch(void *arg)
{
    struct ldapd_connection *connection = arg;
    if (job_sleep(&connection->watch, LDAPD_DIALOGUE_S * 1000) == OK) {
        __atomic_store_n(&connection->expired, true, __ATOMIC_RELEASE);
        shutdown(connection->fd, SHUT_RDWR);
    }
}

/* With a network timeout, libldap 2.5 spins while it waits in the handshake. */
static enum err deadline_start(struct ldapd_connection *io, struct buf *why)
{
    static const struct timeval none = {.tv_sec = -1};
    int fd = -1;
    (void)ldap_get_option(io->ld, LDAP_OPT_DESC, &fd);
    io->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    io->watched = io->fd >= 0;
    if (!io->watched || job_start(&io->watch, "pb-ldap-limit", deadline_watch, io) != OK ||
        ldap_set_option(io->ld, LDAP_OPT_NETWORK_TIMEOUT, &none) != LDAP_OPT_SUCCESS) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "cannot allocate a file descriptor or a thread for the LDAP connection");
    }
    return OK;
}

/* --- a connection --- */

static void socket_drop(const int *fd)
{
    if (*fd >= 0) {
        close(*fd);
    }
}

/* The limit on sending also holds for connect, which then fails with EINPROGRESS. */
static enum err socket_connect(int fd, const struct ldapd_address *address, struct buf *why)
{
    static const struct timeval limit = {.tv_sec = CONNECT_S};
    static const int on = 1;
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0 &&
        connect(fd, &address->socket.any, sizeof(address->socket)) == 0) {
        return OK;
    }
    if (errno == EINPROGRESS) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "connect: no answer within %d seconds", CONNECT_S);
    }
    return EXPLAIN(why, ERR_UNAVAILABLE, "connect: %s", strerror(errno));
}

/* libldap itself would begin with the first address of the name each time. */
static enum err tcp_open(struct ldapd_connection *io, const char *url, const struct ldapd_address *address,
                         struct buf *why)
{
    SCOPED(socket_drop) int fd = socket(address->socket.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    TRY(socket_connect(fd, address, why));
    if (ldap_init_fd(fd, LDAP_PROTO_TCP, url, &io->ld) != LDAP_SUCCESS) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "libldap does not accept the URL of the LDAP server");
    }
    fd = -1; /* libldap closes it */
    return OK;
}

static enum err ldapi_open(struct ldapd_connection *io, const char *url, struct buf *why)
{
    if (ldap_initialize(&io->ld, url) != LDAP_SUCCESS) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "libldap does not accept the URL of the LDAP server");
    }
    if (ldap_connect(io->ld) != LDAP_SUCCESS) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "connect: %s", strerror(errno));
    }
    return OK;
}

static enum err tls_start(struct ldapd_connection *io, const struct ldapd_config *c, const char *url, struct buf *why)
{
    const char *step = "the TLS handshake";
    int result = LDAP_SUCCESS;
    tls_error[0] = '\0';
    if (ldap_is_ldaps_url(url)) {
        result = ldap_install_tls(io->ld);
    } else if (strcmp(c->tls, "off") != 0) {
        step = "StartTLS";
        result = ldap_start_tls_s(io->ld, NULL, NULL);
    }
    if (result == LDAP_SUCCESS) {
        return OK;
    }
    if (tls_error[0] != '\0' && !__atomic_load_n(&io->expired, __ATOMIC_ACQUIRE)) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "%s: %s", step, tls_error);
    }
    return ldapd_connection_explain(io, ERR_UNAVAILABLE, step, result, why);
}

enum err ldapd_connection_open(struct ldapd_connection *io, const struct ldapd_config *c, const char *url,
                               const struct ldapd_address *address, struct buf *why)
{
    if (address->socket.any.sa_family == AF_UNIX) {
        TRY(ldapi_open(io, url, why));
        return deadline_start(io, why);
    }
    TRY(tcp_open(io, url, address, why));
    TRY(deadline_start(io, why));
    return tls_start(io, c, url, why);
}

void ldapd_connection_close(struct ldapd_connection *connection)
{
    if (connection->ld != NULL) {
        ldap_unbind_ext(connection->ld, NULL, NULL);
    }
    job_stop(&connection->watch);
    if (connection->watched) {
        close(connection->fd);
    }
}
