#include "proto/base/scope.h"
#include "proto/pack/blob.h"
#include "storage/apply/context/op.h"
#include "storage/apply/context/staging.h"

/* A parser that keeps its limits makes no larger record. */
#define RECORD_BYTES_MAX MESSAGE_RECORD_MAX

_Static_assert(PACKED_RECORD == PB__PACKED__PACKED_RECORD && PACKED_BODY == PB__PACKED__PACKED_BODY,
               "rows keep the bits of requests");
_Static_assert(PACK_BLOB_RAW_MAX == BODY_INLINE_MAX, "a body that is not staged fits into one blob");

static enum err check_attachment(struct op_context *ox, uint32_t size, struct op_body *out)
{
    bool fits = out->ref.blob ? ox->body_bytes > 0 && ox->body_bytes <= PACK_BLOB_STORED_MAX : ox->body_bytes == size;
    if (size == 0 || !fits || size > BODY_INLINE_MAX) {
        return ERR_INVAL;
    }
    out->ref.index = ox->pos.index;
    return OK;
}

/* The body of a staged message goes with that message only. */
static enum err check_no_message(const struct op_context *ox, uint64_t index)
{
    SCOPED_BUF(request, SIZE_MAX / 2);
    enum err e = stage_mail_get(&ox->store, index, &request);
    if (e == OK) {
        return ERR_INVAL;
    }
    return store_optional(e);
}

static enum err check_staged(struct op_context *ox, const Pb__BodySource *source, const uint64_t *accounts, size_t n,
                             struct op_body *out)
{
    struct stage_row row;
    TRY(stage_get_own(ox, source->staged_index, &row));
    bool mine = false;
    for (size_t i = 0; i < n; i++) {
        mine = mine || accounts[i] == row.account;
    }
    if (!mine) {
        return ERR_NOTFOUND;
    }
    if (source->size == 0 || source->size != row.staged || ox->body_bytes != 0 || out->ref.blob) {
        return ERR_INVAL;
    }
    TRY(check_no_message(ox, source->staged_index));
    out->ref.index = source->staged_index;
    out->staged_index = source->staged_index;
    out->staged = row;
    return OK;
}

/* A packed record is only bytes here. */
static enum err check_threading(struct slice threading, struct op_mail *out)
{
    if (out->record.n == 0 || (threading.n > 0 && pack_threading_parse(threading, &out->fields) != OK)) {
        return ERR_INVAL;
    }
    out->threading = threading;
    return OK;
}

static enum err check_record(struct slice record, uint32_t size, struct op_mail *out)
{
    enum err e = msg_record_decode(record, &out->fields);
    if (e == ERR_CORRUPT) {
        return ERR_INVAL;
    }
    TRY(e);
    if (out->fields.size_bytes != size) {
        return ERR_INVAL;
    }
    return OK;
}

enum err op_body_check(struct op_context *ox, const Pb__BodySource *source, const uint64_t *accounts, size_t n,
                       struct op_body *out)
{
    if (source->staged_index == 0) {
        return check_attachment(ox, source->size, out);
    }
    return check_staged(ox, source, accounts, n, out);
}

static struct op_mail mail_of(struct op_mail_request req)
{
    return (struct op_mail){.body.ref = {.blob = (req.packed & PACKED_BODY) != 0, .bytes = req.body->size},
                            .packed = (uint16_t)req.packed,
                            .record = pb_slice(req.record)};
}

static enum err check_fields(struct op_mail_request req, struct op_mail *out)
{
    if (out->record.n > RECORD_BYTES_MAX) {
        return ERR_LIMIT;
    }
    if ((req.packed & PACKED_RECORD) != 0) {
        return check_threading(pb_slice(req.threading), out);
    }
    return check_record(out->record, req.body->size, out);
}

enum err op_mail_check(struct op_context *ox, struct op_mail_request req, const uint64_t *accounts, size_t n_accounts,
                       struct op_mail *out)
{
    if (ox->head.level < LEVEL_PACKED) {
        req.packed = 0; /* programs of lower levels do not know the field */
    }
    if (req.body == NULL || (req.packed & ~PACKED_ALL) != 0) {
        return ERR_INVAL;
    }
    *out = mail_of(req);
    TRY(op_body_check(ox, req.body, accounts, n_accounts, &out->body));
    return check_fields(req, out);
}

enum err op_mail_staged(struct op_mail_request req, uint64_t index, const struct stage_row *row, struct op_mail *out)
{
    if (req.body == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = mail_of(req);
    out->body.ref.index = index;
    out->body.staged_index = index;
    out->body.staged = *row;
    return check_fields(req, out);
}

enum err op_body_use(struct op_context *ox, struct op_body *b)
{
    if (b->uses > 0) {
        TRY(body_ref_take(&ox->store, b->ref.index, b->ref.ordinal));
    } else if (b->staged_index != 0) {
        TRY(stage_release(ox, b->staged_index, &b->staged));
    } else {
        ox->body_used = true;
    }
    b->uses++;
    ox->changed = true;
    return OK;
}

enum err op_body_decline(struct op_context *ox, uint64_t account, const Pb__BodySource *body)
{
    struct stage_row row;
    if (body == NULL || body->staged_index == 0) {
        return OK;
    }
    enum err e = stage_get(&ox->store, body->staged_index, &row);
    if (e != OK || row.account != account || row.caller != ox->head.caller) {
        return store_optional(e);
    }
    return stage_kill(ox, body->staged_index, &row);
}

uint32_t op_mail_bytes(const struct op_mail *mail)
{
    return mail->body.ref.bytes + (mail->delivery_fields != NULL ? delivery_fields_bytes(mail->delivery_fields) : 0);
}

enum err op_mail_put(struct op_context *ox, struct op_mail *mail, struct account_id a, uint64_t email,
                     struct email_row row)
{
    row.packed = (uint16_t)(mail->packed | (delivery_fields_bytes(&row.fields) > 0 ? PACKED_FIELDS : 0));
    email_body_set(&row, mail->body.ref);
    TRY(op_body_use(ox, &mail->body));
    return email_put(&ox->store, a, email, &row, mail->record);
}

static enum err email_add(struct op_context *ox, struct op_mail *mail, struct op_account *a,
                          const struct email_row *row, uint64_t *out_email)
{
    TRY(op_mail_put(ox, mail, a->id, a->row.next_email, *row));
    *out_email = a->row.next_email++;
    a->dirty = true;
    return OK;
}

enum err op_mail_email(struct op_context *ox, struct op_mail *mail, struct op_account *a, uint64_t *out_email,
                       uint8_t out_emailid[16])
{
    struct email_row row;
    memset(&row, 0, sizeof(row));
    struct u128 emailid = op_new_id(ox);
    struct u128 fresh = op_new_id(ox);
    memcpy(row.emailid, emailid.b, sizeof(row.emailid));
    TRY(thread_find(&ox->store, a->id, &mail->fields, &fresh, row.threadid, &row.thread_parent));
    row.thread_own = mail->fields.message_id;
    row.thread_subject = mail->fields.base_subject;
    if (mail->delivery_fields != NULL) {
        row.fields = *mail->delivery_fields;
    }
    TRY(thread_take(&ox->store, a->id, &row));
    TRY(email_add(ox, mail, a, &row, out_email));
    memcpy(out_emailid, row.emailid, sizeof(row.emailid));
    return OK;
}

enum err op_mail_queued_email(struct op_context *ox, struct op_mail *mail, struct op_account *a, uint64_t *out_email)
{
    struct email_row row = {0};
    if (a->row.next_email == 0) { /* account 0 is made without counters */
        a->row.next_email = 1;
    }
    return email_add(ox, mail, a, &row, out_email);
}
