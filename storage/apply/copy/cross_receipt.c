#include "storage/apply/copy/cross_receipt.h"

#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/apply/account/remote_op.h"
#include "storage/apply/copy/copy_record.h"

/* --- rows --- */

enum err receipt_get(const struct store *s, const struct cross_key *name, struct arena *arena,
                     Pb__CrossCopyReceipt **out)
{
    struct key k;
    ProtobufCMessage *m;
    SCOPED_BUF(value, SIZE_MAX / 2);
    cross_key_in(&k, s, ACCOUNT_RECEIPTS, name);
    TRY(store_get_long(s, &k, &value));
    if (value.len < RECEIPT_HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    buf_consume(&value, RECEIPT_HEAD_BYTES);
    TRY(pb_unpack_stored(&pb__cross_copy_receipt__descriptor, buf_slice(&value), arena, &m));
    *out = (Pb__CrossCopyReceipt *)m;
    return OK;
}

enum err receipt_put(struct op_context *ox, const struct cross_key *name, const Pb__CrossCopyReceipt *row)
{
    struct key k;
    uint8_t head[RECEIPT_HEAD_BYTES];
    SCOPED_BUF(value, SIZE_MAX / 2);
    put_le64(head, row->decision != NULL ? UINT64_MAX : ox->head.entry_ms + COPY_IDLE_MS);
    TRY(buf_append(&value, head, sizeof(head)));
    TRY(pb_pack(&row->base, &value));
    cross_key_in(&k, &ox->store, ACCOUNT_RECEIPTS, name);
    ox->changed = true;
    return store_put_long(&ox->store, &k, buf_slice(&value)); /* it only grows, so no piece is left over */
}

void receipt_email_key(struct key *k, const struct store *s, const struct cross_key *name, uint32_t uid)
{
    cross_key_in(k, s, ACCOUNT_RECEIPT_EMAILS, name);
    key_u32(k, uid);
}

/* Deletes the first row under the prefix, and gives its email. Its scan ends before anything else is written. */
static enum err take_first_email(const struct store *s, const struct key *prefix, uint64_t *out)
{
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, prefix));
    TRY(scan_next(&sc, &rest, &value));
    if (value.n != sizeof(*out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = get_le64(value.p);
    return scan_del(&sc);
}

enum err receipt_drop_emails(struct op_context *ox, const struct cross_key *name)
{
    struct key prefix;
    cross_key_in(&prefix, &ox->store, ACCOUNT_RECEIPT_EMAILS, name);
    for (;;) {
        uint64_t email;
        enum err e = take_first_email(&ox->store, &prefix, &email);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(email_ref_drop(&ox->store, name->account, email, ox->head.entry_ms));
    }
}

enum err receipt_del(struct op_context *ox, const struct cross_key *name)
{
    struct key k;
    ox->changed = true;
    TRY(receipt_drop_emails(ox, name));
    cross_key_in(&k, &ox->store, ACCOUNT_RECEIPTS, name);
    return store_del_long(&ox->store, &k);
}

enum err receipt_find_expired(const struct store *s, struct account_id a, uint64_t now_ms, struct cross_key *out)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, s, a, ACCOUNT_RECEIPTS);
    TRY(scan_open(&sc, s, &prefix));
    for (;;) {
        struct slice rest;
        struct slice value;
        TRY(scan_next(&sc, &rest, &value));
        if (rest.n != CROSS_COPY_KEY_BYTES) {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (get_be16(rest.p + sizeof(out->id.b)) == 0 && value.n >= RECEIPT_HEAD_BYTES && get_le64(value.p) <= now_ms) {
            return cross_key_of(a.v, pb_bytes(slice_sub(rest, 0, sizeof(out->id.b))), out);
        }
    }
}

enum err receipt_expire(struct op_context *ox, struct account_id a, uint64_t now_ms, bool *out_none)
{
    struct cross_key name;
    enum err e = receipt_find_expired(&ox->store, a, now_ms, &name);
    *out_none = e == ERR_NOTFOUND;
    if (e != OK) {
        return store_optional(e);
    }
    return receipt_del(ox, &name);
}

/* --- operations --- */

/* A removed account still tells what it has committed. */
enum err receipt_work_begin(struct op_context *ox, uint64_t account, ProtobufCBinaryData id, struct receipt_work *w)
{
    ox->unrecorded = true; /* no record is needed: the receipt takes each step once */
    TRY(cross_key_of(account, id, &w->name));
    if (account != ox->head.account.v) {
        return ERR_INVAL;
    }
    TRY(op_account_any(ox, account, &w->account));
    return store_optional(receipt_get(&ox->store, &w->name, ox->arena, &w->row));
}

enum err receipt_destination(struct op_context *ox, const struct receipt_work *w, struct op_mailbox **out,
                             uint32_t *out_rights)
{
    TRY(account_writable(w->account->row.state));
    TRY(remote_op_guard_mail(ox, w->account));
    TRY(op_mailbox(ox, w->account, w->row->mailbox, out));
    TRY(guest_unpack(&ox->store, w->name.account, pb_slice(w->row->actor), ox->arena, &ox->guest));
    TRY(guest_rights(&ox->store, ox->guest, (*out)->row.node, out_rights));
    if ((*out_rights & RIGHT_INSERT) == 0 && !planted(PLANT_CROSS_RIGHTS_ONCE)) {
        return ERR_PERM;
    }
    return OK;
}

enum err receipt_checked(struct receipt_work *w, enum err e)
{
    if (op_error_is_fatal(e)) {
        return e;
    }
    w->refusal = e;
    return OK;
}

enum err receipt_work_end(struct op_context *ox, const struct receipt_work *w, struct buf *result)
{
    Pb__OpCrossCopyEndResult answer = PB__OP_CROSS_COPY_END_RESULT__INIT;
    if (w->row == NULL) {
        answer.refusal = ERR_UNAVAILABLE;
    } else if (w->row->decision != NULL) {
        answer = *w->row->decision;
    } else if (w->refusal != OK) {
        answer.refusal = w->refusal;
        TRY(receipt_del(ox, &w->name));
    }
    return pb_pack(&answer.base, result);
}
