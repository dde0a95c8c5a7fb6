/* The certificates that a frontend shows its clients, from the keys tls.* and acme.*. Their files are read again when
 * they change. One thread opens, reloads and closes. */
#pragma once

#include "deploy/config/config.h"
#include "frontend/acme/acme.h"
#include "frontend/net/tls.h"

struct certificates;

/* Copies c. ERR_INVAL, ERR_TLS, ERR_IO with the reason in why. */
MUST_CHECK enum err certificates_open(const struct config *c, struct certificates **out, struct buf *why);
/* The process serves the ports with logins. If those need a certificate, a metric tells while there is none. */
void certificates_serve_logins(struct certificates *all, const struct config *c);
/* For listeners; NULL: there is no TLS. */
struct tls_context *certificates_tls(const struct certificates *all);
/* Uses the files that c names from now on, and logs how that went. Copies c. why gets a line for each file
 * that cannot be used, also with OK. After an error all stays as it was. */
MUST_CHECK enum err certificates_reload(struct certificates *all, const struct config *c, struct buf *why);
/* After the listeners, and before the backend. all may be NULL. */
void certificates_close(struct certificates *all);

/* --- ACME; these do nothing while it is off --- */

/* Checks how the keys acme.* are written. Sends nothing. ERR_INVAL with the reason in why. */
MUST_CHECK enum err certificates_acme_check(const struct config *c, struct buf *why);
/* Before the listeners. c outlives `all`. Errors as acme_open. */
MUST_CHECK enum err certificates_acme_open(struct certificates *all, const struct config *c, struct backend *backend,
                                           struct buf *why);
/* In place of that and certificates_acme_begin, for a process that serves the certificates which frontends order. */
MUST_CHECK enum err certificates_acme_follow(struct certificates *all, const struct config *c, struct backend *backend,
                                             struct buf *why);
/* In place of certificates_acme_open, for a process that orders nothing and gets only the keys of its host names. */
MUST_CHECK enum err certificates_acme_open_own(struct certificates *all, const struct config *c,
                                               struct backend *backend, struct buf *why);
/* The user of the listeners of acme_server; NULL: ACME is off, and they stay closed. */
struct acme *certificates_acme(const struct certificates *all);
/* When the listeners are open. */
void certificates_acme_begin(struct certificates *all);
/* False while the directory's certificates are still being read after the start. Any thread. */
bool certificates_ready(const struct certificates *all);
