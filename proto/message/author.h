/* The addresses of a From or Sender field (RFC 5322, 3.4), for the check of who may send as whom. The parser of
 * address.h makes the best of any text; this one refuses text in which another program could find another address.
 * Pure. */
#pragma once

#include "proto/message/mail_address.h"

#define MSG_AUTHOR_BYTES (MAIL_LOCAL_BYTES_MAX + DOMAIN_BYTES_MAX + 2)

/* The next address of a field's value, without quotes and comments. Groups are entered, and names without a domain are
 * skipped. ERR_NOTFOUND at the end, ERR_INVAL when it cannot be read. */
MUST_CHECK enum err msg_author_next(struct slice *io_rest, char out[MSG_AUTHOR_BYTES]);

/* The addresses of several such fields, one after the other. */
struct msg_authors {
    struct slice fields;
    struct slice value;
    char address[MSG_AUTHOR_BYTES];
};

/* Fails as msg_author_next does. */
MUST_CHECK enum err msg_authors_next(struct msg_authors *a);
