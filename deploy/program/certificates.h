/* The certificates that a frontend shows its clients, from the keys tls.*. One thread opens, reloads and closes. */
#ifndef DEPLOY_PROGRAM_CERTIFICATES_H
#define DEPLOY_PROGRAM_CERTIFICATES_H

#include "deploy/program/config.h"
#include "frontend/net/tls.h"

struct certificates;

/* Keeps nothing of c. ERR_INVAL, ERR_TLS, ERR_IO with the reason in why. */
MUST_CHECK enum err certificates_open(const struct config *c, struct certificates **out, struct buf *why);
/* For listeners; NULL: there is no TLS. */
struct tls_context *certificates_tls(const struct certificates *all);
/* Uses the files that c names from now on, and logs how that went. Keeps nothing of c. why gets a line for each file
 * that cannot be used, also with OK. After an error all stays as it was. */
MUST_CHECK enum err certificates_reload(struct certificates *all, const struct config *c, struct buf *why);
/* After the listeners. all may be NULL. */
void certificates_close(struct certificates *all);

#endif /* DEPLOY_PROGRAM_CERTIFICATES_H */
