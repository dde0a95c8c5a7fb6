/* The HTTP server of pillarbox-ldap. Each of its threads serves one connection at a time, with one request. */
#pragma once

#include "deploy/ldap/ldapd_failover.h"
#include "proto/base/job.h"

#define LDAPD_THREADS 32

struct ldapd_server { /* starts zeroed */
    const struct ldapd_config *config;
    struct ldapd_failover *failover;
    int listener;
    struct job workers[LDAPD_THREADS];
};

/* The configuration outlives the server. Stop it also after an error. ERR_IO, with the reason in why; ERR_NOMEM. */
MUST_CHECK enum err ldapd_server_start(struct ldapd_server *s, const struct ldapd_config *c, struct buf *why);
/* Waits for the requests that have begun. */
void ldapd_server_stop(struct ldapd_server *s);
