#include "frontend/imap/append/imap_new_message.h"

#include "proto/base/scope.h"
#include "proto/mail/line_end.h"
#include "proto/message/binary.h"
#include "proto/message/message.h"

#define RECORD_BYTES_MAX ((size_t)64 * 1024)
/* The encoder's output is bounded by what it is given and by the header that it keeps. */
#define ENCODED_BYTES_MAX (SIZE_MAX / 2)

enum err imap_new_message_begin(struct imap_new_message *m, struct backend *b, const struct upload_commit_shard *at,
                                uint64_t bytes, bool binary)
{
    if (binary) {
        TRY(msg_binary_new(&m->binary));
    }
    TRY(msg_parser_new(&msg_limits_default, &m->parser));
    struct upload_commit_shard for_append = *at;
    for_append.for_append = true;
    return upload_begin(b, &for_append, 1, bytes, &m->upload);
}

void imap_new_message_fini(struct imap_new_message *m)
{
    upload_free(m->upload);
    msg_binary_free(m->binary);
    if (m->parser != NULL) {
        msg_parser_free(m->parser);
    }
    memset(m, 0, sizeof(*m));
}

static enum err store_bytes(struct imap_new_message *m, struct slice bytes)
{
    if (bytes.n == 0) {
        return OK;
    }
    m->last = bytes.p[bytes.n - 1];
    TRY(msg_parser_feed(m->parser, bytes));
    return upload_write(m->upload, bytes);
}

/* The next LF from `at` on that follows no CR; bytes.n if there is none. */
static size_t bare_lf_find(const struct imap_new_message *m, struct slice bytes, size_t at)
{
    for (;; at++) {
        at += slice_find(slice_sub(bytes, at, bytes.n), '\n');
        if (at == bytes.n || (at > 0 ? bytes.p[at - 1] : m->last) != '\r') {
            return at;
        }
    }
}

static enum err store_lines(struct imap_new_message *m, struct slice bytes)
{
    size_t from = 0;
    for (size_t at = bare_lf_find(m, bytes, 0); at < bytes.n; at = bare_lf_find(m, bytes, at + 1)) {
        TRY(store_bytes(m, slice_sub(bytes, from, at)));
        TRY(store_bytes(m, slice_str("\r")));
        from = at;
    }
    return store_bytes(m, slice_sub(bytes, from, bytes.n));
}

enum err imap_new_message_write(struct imap_new_message *m, struct slice bytes)
{
    m->taken_bytes += bytes.n;
    if (m->binary == NULL) {
        return store_lines(m, bytes);
    }
    SCOPED_BUF(encoded, ENCODED_BYTES_MAX);
    TRY(msg_binary_feed(m->binary, bytes, &encoded));
    return store_lines(m, buf_slice(&encoded));
}

bool imap_new_message_takes_binary(const struct imap_new_message *m, struct slice bytes)
{
    return m->binary != NULL || bare_lf_find(m, bytes, 0) == bytes.n;
}

static enum err finish_encoding(struct imap_new_message *m)
{
    SCOPED_BUF(encoded, ENCODED_BYTES_MAX);
    TRY(msg_binary_finish(m->binary, &encoded));
    return store_lines(m, buf_slice(&encoded));
}

enum err imap_new_message_send(struct imap_new_message *m, Pb__OpAppend req, struct arena *arena,
                               const Pb__OpAppendResult **out_result, struct backend_reply *out)
{
    const struct upload_request call = UPLOAD_REQUEST(append, req, out_result);
    SCOPED_BUF(record, RECORD_BYTES_MAX);
    if (m->binary != NULL) {
        TRY(finish_encoding(m));
    }
    TRY(msg_parser_finish(m->parser, &record));
    msg_parser_free(m->parser); /* many messages may wait for storage at once */
    m->parser = NULL;
    TRY(upload_finish(m->upload, buf_slice(&record)));
    req.line_end_bytes = line_end_missing(m->last);
    return upload_commit(m->upload, 0, &call, arena, out);
}
