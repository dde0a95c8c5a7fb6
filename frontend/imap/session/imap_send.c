#include "frontend/imap/session/imap_send.h"

#include "frontend/imap/session/imap_deflate.h"
#include "proto/base/scope.h"

/* The buffer is this fiber's own: while conn_write waits, other sessions use the thread's deflater. */
static enum err send_deflated(struct conn *c, struct slice bytes)
{
    SCOPED_BUF(piece, 2 * IMAP_OUT_BYTES);
    for (size_t at = 0; at < bytes.n; at += IMAP_OUT_BYTES) {
        buf_reset(&piece);
        TRY(imap_deflate(slice_sub(bytes, at, at + IMAP_OUT_BYTES), &piece));
        TRY(conn_write_slice(c, buf_slice(&piece)));
    }
    return OK;
}

static enum err send_bytes(struct imap_session *s, struct slice bytes)
{
    if (s->compress != NULL) {
        return send_deflated(s->conn, bytes);
    }
    return conn_write_slice(s->conn, bytes);
}

static enum err send_without_nul(struct imap_session *s, struct slice bytes)
{
    SCOPED_BUF(copy, IMAP_OUT_BYTES);
    uint8_t *to;
    TRY(buf_reserve(&copy, IMAP_OUT_BYTES, &to));
    for (size_t at = 0; at < bytes.n; at += IMAP_OUT_BYTES) {
        struct slice piece = slice_sub(bytes, at, at + IMAP_OUT_BYTES);
        for (size_t i = 0; i < piece.n; i++) {
            to[i] = piece.p[i] == 0 ? 0x80 : piece.p[i];
        }
        TRY(send_bytes(s, slice_make(to, piece.n)));
    }
    return OK;
}

enum err imap_send_text(void *session, struct slice bytes)
{
    if (slice_find(bytes, 0) < bytes.n) {
        return send_without_nul(session, bytes);
    }
    return send_bytes(session, bytes);
}

void imap_send_binary(struct imap_session *s, struct slice bytes)
{
    if (slice_find(bytes, 0) == bytes.n) {
        imap_out_slice(&s->out, bytes);
        return;
    }
    imap_out_flush(&s->out);
    if (s->out.err == OK) {
        s->out.err = send_bytes(s, bytes);
        s->out.total += bytes.n;
    }
}

void imap_send_literal8(struct imap_session *s, struct slice bytes)
{
    imap_out_str(&s->out, "~{");
    imap_out_u64(&s->out, bytes.n);
    imap_out_str(&s->out, "}\r\n");
    imap_send_binary(s, bytes);
}
