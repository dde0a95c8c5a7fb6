/* ACME's configuration. */
#pragma once

#include "frontend/dns/dns.h"
#include "frontend/net/conn.h"

struct backend;

/* What it points to outlives the struct acme. */
struct acme_config {
    const char *directory; /* the authority's URL */
    const char *contact;   /* a mail address */
    const char *hostname;
    const char *hosts;       /* further host names, with commas between them; may be NULL */
    const char *names;       /* in each domain: "mail, imap, @" */
    const char *more_names;  /* the same, as far as there is room for them; may be NULL */
    const char *authorities; /* path of the PEM file that is trusted for `directory` */
    struct dns_config dns;
    bool private_addresses; /* may be asked whether a name leads here */
    uint16_t port;          /* at which that is asked */
    uint64_t retry_ms;      /* the first pause after a failure */
    uint64_t lease_ms;

    struct backend *backend;
    struct tls_context *tls;     /* gets the certificates */
    void (*changed)(void *user); /* after it has got or lost some; on ACME's thread */
    void *user;
    bool follows;    /* it only serves the certificates that others order */
    bool hosts_only; /* with `follows`: only those of `hostname` and `hosts` */
};

/* Checks how directory, contact, hosts and names are written. ERR_INVAL with the reason in why. */
MUST_CHECK enum err acme_config_check(const struct acme_config *cfg, struct buf *why);
