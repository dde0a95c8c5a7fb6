/* The addresses of a From or Sender field (RFC 5322, 3.4), for the check of who may send as whom. The parser of
 * proto/message makes the best of any text; this one refuses text in which another program could find another address.
 * Pure. */
#ifndef FRONTEND_SMTP_SMTP_AUTHOR_H
#define FRONTEND_SMTP_SMTP_AUTHOR_H

#include "frontend/smtp/smtp_path.h"

#ifdef __cplusplus
extern "C" {
#endif

#define SMTP_AUTHOR_BYTES (SMTP_LOCAL_BYTES_MAX + SMTP_DOMAIN_BYTES_MAX + 2)

/* The next address of a field's value, without quotes and comments. Groups are entered, and names without a domain are
 * skipped. ERR_NOTFOUND at the end, ERR_INVAL when it cannot be read. */
MUST_CHECK enum err smtp_author_next(struct slice *io_rest, char out[SMTP_AUTHOR_BYTES]);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_SMTP_SMTP_AUTHOR_H */
