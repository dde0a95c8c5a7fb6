#include "storage/archive/archive_holes.h"

#include "proto/base/scope.h"
#include "storage/mailbox/email.h"

enum err archive_holes_find(const struct store *s, const struct email_row *email, struct msg_attachments *out)
{
    struct email_row row;
    struct slice stored;
    struct msg_record record;
    out->n = 0;
    out->bytes = 0;
    if (email->body_bytes <= MSG_ATTACHMENT_BYTES_MIN) {
        return OK;
    }
    SCOPED(email_reader_close) struct email_reader reader = {.store = NULL};
    TRY(email_reader_open(&reader, s, email->account));
    TRY(email_reader_stored(&reader, email->number, &row, &stored));
    TRY(email_record_decode(&row, stored, PACK_NEED_ALL, &reader.sections, NULL, &record));
    if (record.size_bytes != email->body_bytes) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return msg_attachments_find(&record, out);
}
