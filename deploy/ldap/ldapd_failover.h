/* Chooses among the directory's servers. One that has failed is asked last, until it has answered a probe and then one
 * login: a server may answer searches and hang in users' binds, and one login at a time can wait for that. */
#pragma once

#include "deploy/ldap/ldapd_config.h"

struct ldapd_failover;

struct ldapd_login {
    const char *user;
    const char *password;
    bool (*abandoned)(void *client); /* asked before each server */
    void *client;
};

/* It starts a thread for each URL, which looks up its addresses and probes them. The configuration outlives it.
 * ERR_NOMEM. */
MUST_CHECK enum err ldapd_failover_open(const struct ldapd_config *c, struct ldapd_failover **out);
/* No check may be running. It waits for probes that have begun. NULL is fine. */
void ldapd_failover_close(struct ldapd_failover *f);

/* Asks servers until one answers, and blocks for some seconds for each; any thread. ERR_AUTH: the directory has no such
 * user, or refuses the login. ERR_CLOSED: the login is abandoned. Other errors say that the password could not be
 * checked. All have their reason in why. */
MUST_CHECK enum err ldapd_failover_check(struct ldapd_failover *f, const struct ldapd_login *login, struct buf *why);
/* How many servers have failed and are not back; any thread. */
size_t ldapd_failover_down(struct ldapd_failover *f);
