/* Asks the LDAP directory whether a password is right. */
#ifndef DEPLOY_LDAP_LDAPD_DIRECTORY_H
#define DEPLOY_LDAP_LDAPD_DIRECTORY_H

#include "deploy/ldap/ldapd_config.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Sets libldap up. Once, before threads run. ERR_TLS, with the reason in why. */
MUST_CHECK enum err ldapd_directory_init(const struct ldapd_config *c, struct buf *why);

/* Searches for the user's entry and binds as it, on a connection of its own. The servers are tried in their order. It
 * blocks for some seconds at most; any thread. ERR_AUTH: there is no such entry, or the password is wrong or empty.
 * Other errors say that this could not be found out. All have their reason in why. */
MUST_CHECK enum err ldapd_directory_check(const struct ldapd_config *c, const char *user, const char *password,
                                          struct buf *why);

#ifdef __cplusplus
}
#endif

#endif /* DEPLOY_LDAP_LDAPD_DIRECTORY_H */
