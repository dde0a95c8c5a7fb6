/* Tells operators when the certificates in use expire: by a metric for those that expire first, and by a warning each
 * day for those whose end is near. */
#ifndef DEPLOY_PROGRAM_CERTIFICATE_EXPIRY_H
#define DEPLOY_PROGRAM_CERTIFICATE_EXPIRY_H

#include "frontend/net/tls.h"

struct expiry_watch;

/* Looks at once, and starts a thread that looks each minute. The context outlives it. ERR_NOMEM, ERR_LIMIT. */
MUST_CHECK enum err expiry_watch_start(struct tls_context *tls, struct expiry_watch **out);
/* The certificates have changed, so it looks again soon. Any thread. */
void expiry_watch_wake(struct expiry_watch *w);
/* NULL is fine. */
void expiry_watch_stop(struct expiry_watch *w);

#endif /* DEPLOY_PROGRAM_CERTIFICATE_EXPIRY_H */
