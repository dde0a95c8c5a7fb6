/* Writes a message in plain text from the server to one person, such as a quota warning or an invitation. Pure. */
#pragma once

#include "proto/base/buf.h"
#include "proto/schema/setting.pb-c.h"

struct system_message {
    const Pb__Brand *brand; /* may be NULL */
    const char *from_local;
    const char *from_domain; /* also of the Message-ID */
    const char *to;
    const char *id;
    int64_t date_s;
};

/* The first line of the text is the subject. Appends the brand's signature to the text, and the message to `out`, which
 * may hold header fields already. Fails as the buffers do. */
MUST_CHECK enum err system_message_write(const struct system_message *m, struct buf *io_text, struct buf *out);
