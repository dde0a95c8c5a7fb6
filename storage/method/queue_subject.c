#include "storage/method/queue_subject.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
#include "proto/message/sort_text.h"
#include "proto/message/utf8.h"
#include "storage/mailbox/content.h"

#define HEADER_BYTES_MAX (256 * 1024)
#define SUBJECT_BYTES_MAX 500

enum err queue_subject_read(const struct store *s, struct body_ref body, struct arena *arena, char **out)
{
    enum utf8_stop stop;
    SCOPED_BUF(header, 2 * HEADER_BYTES_MAX);
    SCOPED_BUF(decoded, HEADER_BYTES_MAX);
    TRY(store_required(content_body_read(s, body, 0, size_min(body.bytes, HEADER_BYTES_MAX), &header)));
    const struct slice raw = msg_sort_fields_read(buf_slice(&header)).subject;
    TRY(msg_header_decode(slice_sub(raw, 0, MSG_SORT_VALUE_BYTES_MAX), &decoded));
    const struct slice start = slice_sub(buf_slice(&decoded), 0, SUBJECT_BYTES_MAX);
    const size_t bytes = utf8_valid_bytes(start, &stop);
    char *subject = arena_zalloc(arena, bytes + 1);
    TRY_ALLOC(subject);
    for (size_t i = 0; i < bytes; i++) {
        subject[i] = (char)(start.p[i] < ' ' ? ' ' : start.p[i]);
    }
    *out = subject + strspn(subject, " ");
    return OK;
}
