#include "deploy/ldap/ldapd_directory.h"

#include <fcntl.h>
#include <ldap.h>
#include <unistd.h>

#include "deploy/ldap/ldapd_filter.h"
#include "proto/base/explain.h"
#include "proto/base/job.h"
#include "proto/base/scope.h"

/* A frontend waits for five seconds, which leaves time for a second server if the first is silent. */
#define CONNECT_S 2
#define DIALOGUE_S 3 /* all that follows the connect */
#define FILTER_BYTES_MAX (64 * 1024)
#define PROBE_USER "pillarbox-probe@probe.invalid"

static void connection_drop(LDAP **ld)
{
    if (*ld != NULL) {
        ldap_unbind_ext(*ld, NULL, NULL);
    }
    *ld = NULL;
}

static void message_drop(LDAPMessage **message)
{
    ldap_msgfree(*message);
}

static void text_drop(char **text)
{
    ldap_memfree(*text);
}

/* Referrals are not followed: they could lead a password to any server. */
enum err ldapd_directory_init(const struct ldapd_config *c, struct buf *why)
{
    static const int version = LDAP_VERSION3;
    static const int demand = LDAP_OPT_X_TLS_DEMAND;
    static const int as_client = 0;
    static const struct timeval connect = {.tv_sec = CONNECT_S};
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
        {LDAP_OPT_X_TLS_NEWCTX, &as_client},
    };
    bool good = ldap_set_option(NULL, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) == LDAP_OPT_SUCCESS;
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]) && good; i++) {
        good =
            options[i].value == NULL || ldap_set_option(NULL, options[i].option, options[i].value) == LDAP_OPT_SUCCESS;
    }
    if (!good) {
        return EXPLAIN(why, ERR_TLS, "TLS cannot be set up; ca_file must be readable, and have certificates in PEM");
    }
    return OK;
}

/* --- the time limit --- */

/* libldap's own limits do not end a TLS handshake, so a thread shuts the socket down. */
struct deadline {
    struct ldap_conncb callbacks;
    struct job watch;
    int fd; /* a copy, since libldap may close its own; -1: none */
};

static void deadline_watch(void *arg)
{
    struct deadline *d = arg;
    if (job_sleep(&d->watch, DIALOGUE_S * 1000) == OK) {
        shutdown(d->fd, SHUT_RDWR);
    }
}

/* With a network timeout, libldap 2.5 spins while it waits in the handshake. */
static int deadline_connected(LDAP *ld, Sockbuf *socket, LDAPURLDesc *url, struct sockaddr *peer,
                              struct ldap_conncb *callbacks)
{
    static const struct timeval none = {.tv_sec = -1};
    struct deadline *d = callbacks->lc_arg;
    int fd;
    (void)url;
    (void)peer;
    if (d->fd >= 0 || ber_sockbuf_ctrl(socket, LBER_SB_OPT_GET_FD, &fd) != 1) {
        return -1;
    }
    d->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (d->fd < 0 || job_start(&d->watch, "pb-ldap-limit", deadline_watch, d) != OK) {
        return -1;
    }
    return ldap_set_option(ld, LDAP_OPT_NETWORK_TIMEOUT, &none);
}

static void deadline_closed(LDAP *ld, Sockbuf *socket, struct ldap_conncb *callbacks)
{
    (void)ld;
    (void)socket;
    (void)callbacks;
}

static void deadline_fini(struct deadline *d)
{
    job_stop(&d->watch);
    if (d->fd >= 0) {
        close(d->fd);
    }
}

/* --- a connection --- */

static int simple_bind(LDAP *ld, const char *dn, const char *password)
{
    struct berval secret = {.bv_len = strlen(password), .bv_val = (char *)(uintptr_t)password};
    return ldap_sasl_bind_s(ld, dn, LDAP_SASL_SIMPLE, &secret, NULL, NULL, NULL);
}

static enum err step_failed(const char *step, int result, struct buf *why)
{
    return EXPLAIN(why, ERR_UNAVAILABLE, "%s: %s", step, ldap_err2string(result));
}

/* Without a bind_dn the bind is anonymous. */
static enum err server_connect(const struct ldapd_config *c, const char *url, struct deadline *d, LDAP **io,
                               struct buf *why)
{
    d->callbacks = (struct ldap_conncb){deadline_connected, deadline_closed, d};
    int result = ldap_initialize(io, url);
    if (result == LDAP_SUCCESS) {
        result = ldap_set_option(*io, LDAP_OPT_CONNECT_CB, &d->callbacks);
    }
    if (result != LDAP_SUCCESS) {
        return step_failed("the URL", result, why);
    }
    if (slice_istarts_with(slice_str(url), "ldap:") && strcmp(c->tls, "off") != 0) {
        result = ldap_start_tls_s(*io, NULL, NULL);
    }
    if (result != LDAP_SUCCESS) {
        return step_failed("StartTLS", result, why);
    }
    result = simple_bind(*io, c->bind_dn, c->bind_password);
    if (result != LDAP_SUCCESS) {
        return step_failed("the bind for the search", result, why);
    }
    return OK;
}

/* --- the user --- */

/* *out is for ldap_memfree. */
static enum err entry_find(LDAP *ld, const struct ldapd_config *c, const char *user, char **out, struct buf *why)
{
    char none[] = LDAP_NO_ATTRS;
    char *attributes[] = {none, NULL};
    struct timeval limit = {.tv_sec = DIALOGUE_S};
    SCOPED_BUF(filter, FILTER_BYTES_MAX);
    SCOPED(message_drop) LDAPMessage *found = NULL;
    TRY(ldapd_filter_write(c->filter, slice_str(user), &filter));
    TRY(buf_append_u8(&filter, '\0'));
    const int result = ldap_search_ext_s(ld, c->base, LDAP_SCOPE_SUBTREE, (const char *)buf_slice(&filter).p,
                                         attributes, 0, NULL, NULL, &limit, 2, &found);
    if (result != LDAP_SUCCESS && result != LDAP_SIZELIMIT_EXCEEDED) {
        return step_failed("the search", result, why);
    }
    const int n = ldap_count_entries(ld, found);
    if (n > 1 || result == LDAP_SIZELIMIT_EXCEEDED) {
        return EXPLAIN(why, ERR_EXISTS, "the search found several entries");
    }
    if (n == 0) {
        return EXPLAIN(why, ERR_NOTFOUND, "no entry matches the filter");
    }
    *out = ldap_get_dn(ld, ldap_first_entry(ld, found));
    if (*out == NULL || (*out)[0] == '\0') {
        return step_failed("the search", LDAP_INVALID_DN_SYNTAX, why);
    }
    return OK;
}

/* The bind for the search has succeeded on this connection, so these results are about the user. */
static bool is_refusal(int result)
{
    static const int refusals[] = {
        LDAP_INVALID_CREDENTIALS,  /* also every state of an account in Active Directory and OpenLDAP */
        LDAP_INAPPROPRIATE_AUTH,   /* the entry has no password */
        LDAP_CONSTRAINT_VIOLATION, /* 389 Directory Server: locked by wrong passwords, or unused for too long */
        LDAP_UNWILLING_TO_PERFORM, /* 389 Directory Server: disabled; FreeIPA: also locked or expired */
        LDAP_INSUFFICIENT_ACCESS,  /* the entry may not bind */
    };
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        if (result == refusals[i]) {
            return true;
        }
    }
    return false;
}

/* Only the server's own text tells a locked account from a wrong password in Active Directory. */
static enum err bind_refused(LDAP *ld, int result, struct buf *why)
{
    SCOPED(text_drop) char *text = NULL;
    if (ldap_get_option(ld, LDAP_OPT_DIAGNOSTIC_MESSAGE, (void *)&text) != LDAP_OPT_SUCCESS || text == NULL) {
        return EXPLAIN(why, ERR_AUTH, "the directory refused the password: %s", ldap_err2string(result));
    }
    return EXPLAIN(why, ERR_AUTH, "the directory refused the password: %s: %.300s", ldap_err2string(result), text);
}

enum err ldapd_directory_check(const struct ldapd_config *c, const char *url, const char *user, const char *password,
                               struct buf *why)
{
    SCOPED(deadline_fini) struct deadline deadline = {.fd = -1};
    SCOPED(connection_drop) LDAP *ld = NULL;
    SCOPED(text_drop) char *dn = NULL;
    TRY(server_connect(c, url, &deadline, &ld, why));
    TRY(entry_find(ld, c, user, &dn, why));
    const int result = simple_bind(ld, dn, password);
    if (is_refusal(result)) {
        return bind_refused(ld, result, why);
    }
    if (result != LDAP_SUCCESS) {
        return step_failed("the user's bind", result, why);
    }
    return OK;
}

enum err ldapd_directory_probe(const struct ldapd_config *c, const char *url, struct buf *why)
{
    SCOPED(deadline_fini) struct deadline deadline = {.fd = -1};
    SCOPED(connection_drop) LDAP *ld = NULL;
    SCOPED(text_drop) char *dn = NULL;
    TRY(server_connect(c, url, &deadline, &ld, why));
    return entry_find(ld, c, PROBE_USER, &dn, why);
}
