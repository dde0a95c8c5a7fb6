#include "storage/method/queue_subject.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
#include "proto/message/sort_text.h"
#include "proto/message/utf8.h"
#include "storage/mailbox/content.h"

#define HEADER_BYTES_MAX (256 * 1024)
#define FIELD_BYTES_MAX (16 * 1024)
#define SUBJECT_BYTES_MAX 500

/* Makes one space of each run of spaces and control characters, so that padding cannot hide the words. */
static size_t subject_squeeze(struct slice text, char out[SUBJECT_BYTES_MAX])
{
    size_t n = 0;
    for (size_t i = 0; i < text.n && n < SUBJECT_BYTES_MAX; i++) {
        if (text.p[i] > ' ') {
            out[n++] = (char)text.p[i];
        } else if (n > 0 && out[n - 1] != ' ') {
            out[n++] = ' ';
        }
    }
    return n;
}

enum err queue_subject_read(const struct store *s, struct body_ref body, struct arena *arena, char **out)
{
    enum utf8_stop stop;
    char line[SUBJECT_BYTES_MAX] = "";
    SCOPED_BUF(header, 2 * HEADER_BYTES_MAX);
    SCOPED_BUF(decoded, HEADER_BYTES_MAX);
    TRY(store_required(content_body_read(s, body, 0, size_min(body.bytes, HEADER_BYTES_MAX), &header)));
    const struct slice raw = msg_sort_fields_read(buf_slice(&header)).subject;
    TRY(msg_header_decode(slice_sub(raw, 0, FIELD_BYTES_MAX), &decoded));
    const struct slice start = slice_make(line, subject_squeeze(buf_slice(&decoded), line));
    char *subject = arena_slice_str(arena, slice_sub(start, 0, utf8_valid_bytes(start, &stop)));
    TRY_ALLOC(subject);
    *out = subject;
    return OK;
}
