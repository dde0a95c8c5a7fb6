/* The octets of an email, however they are stored. */
#ifndef STORAGE_MAILBOX_CONTENT_H
#define STORAGE_MAILBOX_CONTENT_H

#include "storage/mailbox/row.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Appends octets [offset, offset + bytes), which lie within the mail. ERR_CORRUPT: they are missing or damaged. */
MUST_CHECK enum err content_read(const struct store *s, const struct email_row *email, uint64_t offset, size_t bytes,
                                 struct buf *out);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_MAILBOX_CONTENT_H */
