#include "storage/apply/packed_check.h"

#include "proto/base/scope.h"
#include "proto/pack/blob.h"
#include "proto/pack/record.h"
#include "proto/schema/failover.pb-c.h"
#include "proto/schema/migration.pb-c.h"
#include "proto/schema/queue.pb-c.h"
#include "storage/apply/context/op_internal.h"
#include "storage/apply/precheck.h"

static enum err check_blob(struct slice blob, uint32_t octets)
{
    struct pack_blob head;
    if (pack_blob_parse(blob, blob.n, &head) != OK || head.raw_bytes != octets) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err check_packed_record(const struct op_mail_request *mail)
{
    struct msg_record m;
    size_t raw_bytes;
    SCOPED_BUF(scratch, PACK_RECORD_RAW_MAX);
    TRY(pack_record_check(pb_slice(mail->record), &m, &raw_bytes));
    if (raw_bytes > MESSAGE_RECORD_MAX) {
        return ERR_LIMIT;
    }
    if (m.size_bytes != mail->body->size) {
        return ERR_INVAL;
    }
    TRY(pack_threading_parse(pb_slice(mail->threading), &m));
    return pack_record_unpack(pb_slice(mail->record), PACK_NEED_ALL, &scratch, &m);
}

static enum err check_mail(struct op_mail_request mail, struct slice attachment)
{
    if (mail.body == NULL) {
        return ERR_INVAL;
    }
    if ((mail.packed & PACKED_BODY) != 0) {
        TRY(check_blob(attachment, mail.body->size));
    }
    if ((mail.packed & PACKED_RECORD) == 0) {
        return OK;
    }
    enum err e = check_packed_record(&mail);
    if (e == ERR_CORRUPT) {
        return ERR_INVAL;
    }
    return e;
}

static enum err check_chunk(const Pb__OpStageChunk *chunk, struct slice attachment)
{
    if (chunk->raw_bytes == 0) {
        return OK;
    }
    return check_blob(attachment, chunk->raw_bytes);
}

/* ARRIVE_EMAIL is not checked, because a message that a shard has stored must move even if it is damaged. */
enum err storage_packed_check(unsigned method, struct slice request, struct slice attachment)
{
    ProtobufCMessage *m;
    if (!method_has(method, METHOD_TRAIT_NEW_MAIL) || storage_op_level(method, request) < LEVEL_PACKED) {
        return OK;
    }
    SCOPED_ARENA(arena, OP_ARENA_BYTES);
    TRY(pb_unpack(method_info(method)->request, request, &arena, &m));
    const void *op = m;
    switch (method) {
    case METHOD_DELIVER:
        return check_mail(OP_MAIL_REQUEST((const Pb__OpDeliver *)op), attachment);
    case METHOD_APPEND:
        return check_mail(OP_MAIL_REQUEST((const Pb__OpAppend *)op), attachment);
    case METHOD_IMPORT_MESSAGE:
        return check_mail(OP_MAIL_REQUEST((const Pb__OpImportMessage *)op), attachment);
    case METHOD_LATE_MAIL:
        return check_mail(OP_MAIL_REQUEST((const Pb__OpLateMail *)op), attachment);
    case METHOD_SEND:
        return check_mail(OP_MAIL_REQUEST((const Pb__OpSend *)op), attachment);
    case METHOD_STAGE_CHUNK:
        return check_chunk(op, attachment);
    default:
        return ERR_UNSUPPORTED; /* Mail that cannot be checked is not stored. */
    }
}
