/* The target's side of a cross copy (cross_copy.h). Until it is committed, the receipt holds the emails that were
 * added, each in a row under its UID in the source. From then on it has the decision, until the source releases it.
 *
 * Only a frontend makes a receipt, and only once. So a cross copy without one is refused for good, and to refuse one is
 * to delete its receipt. That also happens to one that is neither committed nor added to for COPY_IDLE_MS. */
#pragma once

#include "storage/apply/copy/cross_copy.h"

/* A row is le64 when it expires, which is UINT64_MAX once it is committed, and the packed CrossCopyReceipt. */
#define RECEIPT_HEAD_BYTES 8
#define RECEIPT_EMAIL_KEY_BYTES (16 + 4)

/* The row lies in the arena. ERR_NOTFOUND. */
MUST_CHECK enum err receipt_get(const struct store *s, const struct cross_key *name, struct arena *arena,
                                Pb__CrossCopyReceipt **out);
MUST_CHECK enum err receipt_put(struct op_context *ox, const struct cross_key *name, const Pb__CrossCopyReceipt *row);
/* With the emails that it holds. */
MUST_CHECK enum err receipt_del(struct op_context *ox, const struct cross_key *name);

void receipt_email_key(struct key *k, const struct store *s, const struct cross_key *name, uint32_t uid);
MUST_CHECK enum err receipt_drop_emails(struct op_context *ox, const struct cross_key *name);

/* The account's first receipt that expires at or before this time. ERR_NOTFOUND. */
MUST_CHECK enum err receipt_find_expired(const struct store *s, struct account_id a, uint64_t now_ms,
                                         struct cross_key *out);
/* Deletes that one, if there is one. */
MUST_CHECK enum err receipt_expire(struct op_context *ox, struct account_id a, uint64_t now_ms, bool *out_none);

/* --- what OpCrossCopyAdd and OpCrossCopyEnd share. They answer refusals with a result, and are not recorded. --- */

struct receipt_work {
    struct cross_key name;
    struct op_account *account;
    Pb__CrossCopyReceipt *row; /* NULL: there is none */
    enum err refusal;          /* that this entry decides */
};

/* For prepare. ERR_INVAL. ERR_NOTFOUND: the shard knows nothing of the account, which may have left it long ago with
 * the receipt. That is no refusal. */
MUST_CHECK enum err receipt_work_begin(struct op_context *ox, uint64_t account, ProtobufCBinaryData id,
                                       struct receipt_work *w);
static inline bool receipt_is_undecided(const struct receipt_work *w)
{
    return w->row != NULL && w->row->decision == NULL && w->refusal == OK;
}
/* The destination, and the rights on it. The receipt's actor becomes the entry's. ERR_NOTFOUND, ERR_PERM. */
MUST_CHECK enum err receipt_destination(struct op_context *ox, const struct receipt_work *w, struct op_mailbox **out,
                                        uint32_t *out_rights);
/* Takes the error of the checks as the refusal, unless the store has failed. */
MUST_CHECK enum err receipt_checked(struct receipt_work *w, enum err e);
/* For commit: carries out a refusal, and appends the OpCrossCopyEndResult. */
MUST_CHECK enum err receipt_work_end(struct op_context *ox, const struct receipt_work *w, struct buf *result);
