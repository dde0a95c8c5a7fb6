/* The configuration file of pillarbox-ldap (deploy/docs/operating/ldap.md): a YAML mapping of keys to texts. */
#pragma once

#include <sys/socket.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

#define LDAPD_SERVERS_MAX 256

/* The texts lie in the arena, and none is NULL. */
struct ldapd_config {
    const char *listen;
    const char *token;
    const char *url; /* one or more, with blanks between them */
    const char *tls;
    const char *ca_file;
    const char *bind_dn;
    const char *bind_password;
    const char *base;
    const char *filter;
    const char *domains; /* with blanks between them; empty: all */
    const char *probe_interval;

    struct sockaddr_storage address; /* of `listen` */
    const char *urls[LDAPD_SERVERS_MAX];
    size_t n_urls;
    uint64_t probe_interval_ms;
};

/* ERR_INVAL, with the reason in why. ERR_NOMEM. */
MUST_CHECK enum err ldapd_config_parse(struct slice yaml, struct arena *arena, struct ldapd_config *out,
                                       struct buf *why);
/* Whether the directory may be asked about this address. */
bool ldapd_config_has_domain_of(const struct ldapd_config *c, const char *user);
