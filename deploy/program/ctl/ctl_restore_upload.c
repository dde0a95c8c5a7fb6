#include "deploy/program/ctl/ctl_restore_upload.h"

#include "proto/base/scope.h"
#include "proto/pack/blob.h"
#include "proto/pack/record.h"
#include "proto/rpc/flags.h"
#include "proto/rpc/line_end.h"

static enum err restore_upload_reserve(struct restore_upload *u)
{
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    ProtobufCMessage *reply = NULL;
    begin.account = u->to->account.v;
    begin.size = begin.expected = u->source.size;
    TRY(mail_side_call(u->to, METHOD_STAGE_BEGIN, &begin.base, slice_str(""), &reply, NULL));
    u->source.staged_index = ((const Pb__OpStageBeginResult *)(const void *)reply)->staged_index;
    return OK;
}

enum err restore_upload_begin(struct restore_upload *u, const struct mail_side *to, uint32_t size)
{
    *u = (struct restore_upload){.to = to, .source = PB__BODY_SOURCE__INIT};
    u->source.size = size;
    buf_init(&u->blob, PACK_BLOB_STORED_MAX);
    TRY(msg_parser_new(&msg_limits_default, &u->parser));
    if (size <= BODY_INLINE_MAX) {
        return OK;
    }
    return restore_upload_reserve(u);
}

void restore_upload_fini(struct restore_upload *u)
{
    msg_parser_free(u->parser);
    buf_fini(&u->blob);
}

static enum err restore_upload_stage(struct restore_upload *u, uint32_t octets)
{
    Pb__OpStageChunk chunk = PB__OP_STAGE_CHUNK__INIT;
    chunk.account = u->to->account.v;
    chunk.staged_index = u->source.staged_index;
    chunk.offset = u->at;
    chunk.raw_bytes = u->to->encoder != NULL ? octets : 0;
    return mail_side_call(u->to, METHOD_STAGE_CHUNK, &chunk.base, u->piece, NULL, NULL);
}

enum err restore_upload_write(struct restore_upload *u, struct slice octets)
{
    if (octets.n == 0) {
        return ERR_CORRUPT; /* the store takes no empty message */
    }
    TRY(msg_parser_feed(u->parser, octets));
    u->piece = octets;
    if (u->to->encoder != NULL) {
        buf_reset(&u->blob);
        TRY(pack_blob_encode(u->to->encoder, octets, &u->blob));
        u->piece = buf_slice(&u->blob);
    }
    if (u->source.staged_index != 0) {
        TRY(restore_upload_stage(u, (uint32_t)octets.n));
        u->piece = slice_str("");
    }
    u->at += (uint32_t)octets.n;
    u->last = octets.p[octets.n - 1];
    return OK;
}

static ProtobufCBinaryData restore_field(const struct buf *b)
{
    return (ProtobufCBinaryData){.len = b->len, .data = (uint8_t *)(uintptr_t)buf_slice(b).p};
}

enum err restore_upload_append(struct restore_upload *u, Pb__OpAppend op)
{
    SCOPED_BUF(record, PACK_RECORD_RAW_MAX);
    SCOPED_BUF(packed, PACK_RECORD_RAW_MAX);
    SCOPED_BUF(threading, PACK_THREADING_BYTES_MAX);
    TRY(msg_parser_finish(u->parser, &record));
    op.body = &u->source;
    op.record = restore_field(&record);
    op.line_end_bytes = line_end_missing(u->last);
    if (u->to->encoder != NULL) {
        TRY(pack_record(u->to->encoder, buf_slice(&record), &packed, &threading));
        op.record = restore_field(&packed);
        op.threading = restore_field(&threading);
        op.packed = PB__PACKED__PACKED_RECORD | (u->piece.n > 0 ? PB__PACKED__PACKED_BODY : 0);
    }
    return mail_side_call(u->to, METHOD_APPEND, &op.base, u->piece, NULL, NULL);
}
