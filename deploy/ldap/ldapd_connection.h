/* A connection to one address of an LDAP server, with its time limits and its TLS. */
#pragma once

#include <ldap.h>

#include "deploy/ldap/ldapd_address.h"
#include "deploy/ldap/ldapd_config.h"
#include "proto/base/job.h"

#define LDAPD_DIALOGUE_S 3 /* for all that follows the connect */

/* It begins zeroed. */
struct ldapd_connection {
    LDAP *ld;
    struct job watch;
    bool watched;
    int fd;       /* while it is watched: a copy, since libldap may close its own */
    bool expired; /* atomic */
};

/* Sets libldap up. Once, before threads run. ERR_TLS, with the reason in why. */
MUST_CHECK enum err ldapd_connection_setup(const struct ldapd_config *c, struct buf *why);

/* Connects to the address, and checks the certificate against the URL's host. It blocks for some seconds at most; any
 * thread. ERR_UNAVAILABLE, with the reason in why. The caller closes it also after a failure. */
MUST_CHECK enum err ldapd_connection_open(struct ldapd_connection *io, const struct ldapd_config *c, const char *url,
                                          const struct ldapd_address *address, struct buf *why);
void ldapd_connection_close(struct ldapd_connection *connection);
/* Appends what libldap and the server say about the result of the last step, and gives e. */
MUST_CHECK enum err ldapd_connection_explain(const struct ldapd_connection *connection, enum err e, const char *step,
                                             int result, struct buf *why);

/* For SCOPED, with a text of libldap. */
static inline void ldapd_text_drop(char **text)
{
    ldap_memfree(*text);
}
