/* Asks one server of the LDAP directory whether a password is right. */
#pragma once

#include "deploy/ldap/ldapd_address.h"
#include "deploy/ldap/ldapd_config.h"

/* These two have a connection of their own, and block for some seconds at most; any thread. ERR_UNAVAILABLE: the server
 * has failed. ERR_NOTFOUND: no entry matches the filter. ERR_EXISTS: several do. All have their reason in why. */

/* Searches for the user's entry and binds as it. The password is not empty. ERR_AUTH: the server refuses the bind,
 * because of the password or of the account's state. */
MUST_CHECK enum err ldapd_directory_check(const struct ldapd_config *c, const char *url,
                                          const struct ldapd_address *address, const char *user, const char *password,
                                          struct buf *why);
/* Makes the same search, for an address that nobody has. */
MUST_CHECK enum err ldapd_directory_probe(const struct ldapd_config *c, const char *url,
                                          const struct ldapd_address *address, struct buf *why);
