/* Certificates from an ACME authority (RFC 8555), for the host name and for names in the hosted domains. Each frontend
 * serves all certificates that lie in the directory and answers all challenges; one of them at a time orders. */
#ifndef FRONTEND_ACME_ACME_H
#define FRONTEND_ACME_ACME_H

#include "frontend/dns/dns.h"
#include "frontend/net/conn.h"
#include "frontend/net/loop.h"

#ifdef __cplusplus
extern "C" {
#endif

struct acme;
struct backend;

/* What it points to outlives the struct acme. */
struct acme_config {
    const char *directory; /* the authority's URL */
    const char *contact;   /* a mail address */
    const char *hostname;
    const char *names;       /* in each domain: "mail, imap, @" */
    const char *authorities; /* path of the PEM file that is trusted for `directory` */
    struct dns_config dns;
    bool private_addresses; /* may be asked whether a name leads here */
    uint16_t port;          /* at which that is asked */
    uint64_t retry_ms;      /* the first pause after a failure */
    uint64_t lease_ms;

    struct backend *backend;
    enum io_backend io;
    struct tls_context *tls;     /* gets the certificates */
    void (*changed)(void *user); /* after it has got or lost some; on ACME's thread */
    void *user;
};

/* Checks how directory, contact and names are written. ERR_INVAL with the reason in why. */
MUST_CHECK enum err acme_config_check(const struct acme_config *cfg, struct buf *why);
/* Starts threads, and sends nothing. ERR_INVAL, ERR_TLS, ERR_IO with the reason in why. */
MUST_CHECK enum err acme_open(const struct acme_config *cfg, struct acme **out, struct buf *why);
/* Begins to work. Call it once, when the listener for challenges is open. */
void acme_begin(struct acme *a);
/* After the listener, before the backend. An order that is under way is given up. NULL is fine. */
void acme_close(struct acme *a);

/* Whether the certificates that the directory had at the start are served, or a minute has passed: mail
 * must not wait for them any longer. Any thread. */
bool acme_ready(const struct acme *a);

/* HTTP for the authority's challenges, and nothing else. The listener's user is the struct acme. */
extern const struct conn_proto acme_proto;

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_ACME_ACME_H */
