#include "proto/message/message.h"

#include "proto/base/mem.h"
#include "proto/message/charset.h"
#include "proto/message/transfer.h"

#define STEP_BYTES 4096

struct msg_decoder {
    enum msg_encoding encoding;
    bool has_charset;
    struct msg_charset charset;
    struct msg_base64 base64;
    struct msg_qp qp;
    uint8_t step[STEP_BYTES + MSG_TRANSFER_SLACK];
};

enum err msg_decoder_new(enum msg_encoding enc, const char *charset, struct msg_decoder **out)
{
    struct msg_decoder *d = mem_alloc(sizeof(*d));
    TRY_ALLOC(d);
    memset(d, 0, offsetof(struct msg_decoder, step));
    d->encoding = enc;
    d->has_charset = charset != NULL;
    msg_charset_open_utf8(&d->charset);
    enum err e = OK;
    if (charset != NULL) {
        e = msg_charset_open(&d->charset, slice_str(charset));
    }
    if (e != OK && e != ERR_CHARSET) {
        mem_free(d);
        return e;
    }
    *out = d;
    return OK;
}

void msg_decoder_free(struct msg_decoder *d)
{
    if (d != NULL) {
        msg_charset_close(&d->charset);
        mem_free(d);
    }
}

static enum err put_decoded(struct msg_decoder *d, struct slice s, struct buf *out)
{
    if (d->has_charset) {
        return msg_charset_feed(&d->charset, s, out);
    }
    return buf_append_slice(out, s);
}

static size_t decode_undo(struct msg_decoder *d, struct slice in)
{
    if (d->encoding == MSG_ENC_BASE64) {
        return msg_base64_feed(&d->base64, in, d->step);
    }
    return msg_qp_feed(&d->qp, in, d->step);
}

enum err msg_decoder_feed(struct msg_decoder *d, struct slice in, struct buf *out_utf8)
{
    if (d->encoding != MSG_ENC_BASE64 && d->encoding != MSG_ENC_QP) {
        return put_decoded(d, in, out_utf8);
    }
    while (in.n > 0) {
        size_t n = decode_undo(d, slice_sub(in, 0, STEP_BYTES));
        TRY(put_decoded(d, slice_make(d->step, n), out_utf8));
        in = slice_sub(in, STEP_BYTES, in.n);
    }
    return OK;
}

enum err msg_decoder_finish(struct msg_decoder *d, struct buf *out_utf8)
{
    size_t n = 0;
    if (d->encoding == MSG_ENC_BASE64) {
        n = msg_base64_finish(&d->base64, d->step);
    } else if (d->encoding == MSG_ENC_QP) {
        n = msg_qp_finish(&d->qp, d->step);
    }
    TRY(put_decoded(d, slice_make(d->step, n), out_utf8));
    if (!d->has_charset) {
        return OK;
    }
    return msg_charset_finish(&d->charset, out_utf8);
}
