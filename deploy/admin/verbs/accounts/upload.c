#include "deploy/admin/verbs/accounts/upload.h"

#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/line_end.h"
#include "proto/pack/blob.h"
#include "proto/pack/record.h"
#include "storage/mailbox/pb.h"

enum err verb_upload_send(struct verb_upload *u, struct method_call call)
{
    struct verb_exchange x = {.shard = u->to.shard, .account = u->to.account, .call = call, .attach = u->piece};
    if (u->to.encoder != NULL) {
        x.needs = FEATURE_PACKED;
    }
    return verb_exchange(u->to.verb, &x);
}

static enum err upload_reserve(struct verb_upload *u)
{
    Pb__OpStageBegin begin = PB__OP_STAGE_BEGIN__INIT;
    const Pb__OpStageBeginResult *reply = NULL;
    begin.account = u->to.account.v;
    begin.replaces = u->to.over_quota;
    begin.size = begin.expected = u->source.size;
    TRY(verb_upload_send(u, rpc_stage_begin(&begin, &reply)));
    u->source.staged_index = reply->staged_index;
    return OK;
}

enum err verb_upload_begin(struct verb_upload *u, const struct verb_upload_target *to, uint32_t size)
{
    *u = (struct verb_upload){.to = *to, .source = PB__BODY_SOURCE__INIT};
    u->source.size = size;
    buf_init(&u->blob, PACK_BLOB_STORED_MAX);
    buf_init(&u->record, PACK_RECORD_RAW_MAX);
    buf_init(&u->threading, PACK_THREADING_BYTES_MAX);
    TRY(msg_parser_new(&msg_limits_default, &u->parser));
    if (size <= BODY_INLINE_MAX) {
        return OK;
    }
    return upload_reserve(u);
}

void verb_upload_fini(struct verb_upload *u)
{
    msg_parser_free(u->parser);
    buf_fini(&u->blob);
    buf_fini(&u->record);
    buf_fini(&u->threading);
}

void verb_upload_abort(struct verb_upload *u)
{
    Pb__OpStageAbort op = PB__OP_STAGE_ABORT__INIT;
    op.account = u->to.account.v;
    op.staged_index = u->source.staged_index;
    if (op.staged_index != 0) {
        (void)!verb_call(u->to.verb, u->to.shard, u->to.account, rpc_stage_abort(&op));
    }
}

static enum err upload_chunk_send(struct verb_upload *u, uint32_t octets)
{
    Pb__OpStageChunk chunk = PB__OP_STAGE_CHUNK__INIT;
    chunk.account = u->to.account.v;
    chunk.staged_index = u->source.staged_index;
    chunk.offset = u->at;
    chunk.raw_bytes = u->to.encoder != NULL ? octets : 0;
    return verb_upload_send(u, rpc_stage_chunk(&chunk));
}

enum err verb_upload_write(struct verb_upload *u, struct slice octets)
{
    if (octets.n == 0) {
        return ERR_HERE(ERR_CORRUPT); /* the store takes no empty message */
    }
    TRY(msg_parser_feed(u->parser, octets));
    u->piece = octets;
    if (u->to.encoder != NULL) {
        buf_reset(&u->blob);
        TRY(pack_blob_encode(u->to.encoder, octets, &u->blob));
        u->piece = buf_slice(&u->blob);
    }
    if (u->source.staged_index != 0) {
        TRY(upload_chunk_send(u, (uint32_t)octets.n));
        u->piece = slice_str("");
    }
    u->at += (uint32_t)octets.n;
    u->last = octets.p[octets.n - 1];
    return OK;
}

static enum err upload_record_pack(struct verb_upload *u, Pb__OpAppend *io_op)
{
    SCOPED_BUF(record, PACK_RECORD_RAW_MAX);
    TRY(msg_parser_finish(u->parser, &record));
    TRY(pack_record(u->to.encoder, buf_slice(&record), &u->record, &u->threading));
    io_op->threading = pb_bytes(buf_slice(&u->threading));
    io_op->packed = PB__PACKED__PACKED_RECORD | (u->piece.n > 0 ? PB__PACKED__PACKED_BODY : 0);
    return OK;
}

enum err verb_upload_finish(struct verb_upload *u, Pb__OpAppend *io_op)
{
    if (u->to.encoder != NULL) {
        TRY(upload_record_pack(u, io_op));
    } else {
        TRY(msg_parser_finish(u->parser, &u->record));
    }
    io_op->body = &u->source;
    io_op->record = pb_bytes(buf_slice(&u->record));
    io_op->line_end_bytes = line_end_missing(u->last);
    return OK;
}
