#include "storage/mailbox/content.h"

#include "replication/log/body.h"

enum err content_read(const struct store *s, const struct email_row *email, uint64_t offset, size_t bytes,
                      struct buf *out)
{
    return store_required(
        repl_body_read(s->t, s->prefix, email->body_index, (uint16_t)email->body_ordinal, offset, bytes, out));
}
