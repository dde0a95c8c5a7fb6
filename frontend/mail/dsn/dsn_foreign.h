/* Reads the bounce of another server: a DSN (RFC 3464), the notice of a Sieve reject (RFC 5429), or plain text such as
 * qmail writes. Pure. */
#pragma once

#include "proto/base/slice.h"
#include "proto/message/message.h"
#include "proto/schema/queue.pb-c.h"

#define DSN_FOREIGN_ADDRESSES_MAX 16

/* The slices point into the text that was read. */
struct dsn_foreign {
    Pb__QueueAction action; /* The gravest action of all recipients. */
    char status[12];        /* The status code that goes with it. Empty if the bounce has none. */
    struct slice envid;
    struct slice returned;      /* The header of the bounced message. It may be empty. */
    enum msg_encoding encoding; /* The transfer encoding of `returned`. */
};

/* Parses the beginning of a bounce. Returns false if the message is a read receipt, an abuse report or an automatic
 * reply. Anything else counts as a bounce, because passing it on unchanged could reveal a forward's target. */
bool dsn_foreign_read(struct slice text, struct dsn_foreign *out);

/* Finds the recipient addresses that the trace fields of a returned header name, and returns their number. The earliest
 * comes first. The list ends before the first redirect whose owner the sender has not named in To or Cc. Fields that
 * are older than a submission at `hostname` do not count. */
size_t dsn_foreign_recipients(struct slice returned, const char *hostname, struct slice out[DSN_FOREIGN_ADDRESSES_MAX]);
