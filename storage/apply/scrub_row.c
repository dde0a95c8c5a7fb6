#include "storage/apply/scrub_row.h"

#include "storage/apply/delivery/handoff.h"
#include "storage/apply/restoring.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/email.h"

#define EMAIL_KEY_BYTES 18 /* table, account, table, email */

bool storage_row_body(struct slice key, struct slice row, struct body_ref *out)
{
    struct email_row email;
    if (key.n != EMAIL_KEY_BYTES || key.p[0] != SHARD_ACCOUNTS || key.p[9] != ACCOUNT_EMAILS ||
        !email_row_parse(row, &email)) {
        return handoff_row_body(key, row, out);
    }
    *out = email_body(&email);
    return true;
}

bool storage_scrub_body(struct slice key, struct slice row, struct body_part *out)
{
    struct body_ref body;
    if (!storage_row_body(slice_sub(key, STORE_PREFIX_BYTES, key.n), row, &body)) {
        return false;
    }
    *out = (struct body_part){.index = body.index, .ordinal = body.ordinal, .pieces_to = body.blob ? 0 : body.bytes};
    return true;
}

enum err storage_scrub_row(void *ctx, struct kv_txn *t, const uint8_t prefix[5], struct slice key, struct slice row)
{
    struct store s = {.t = t};
    struct restoring_row restoring;
    struct body_ref body;
    (void)ctx;
    if (!storage_row_body(slice_sub(key, STORE_PREFIX_BYTES, key.n), row, &body)) {
        return OK;
    }
    memcpy(s.prefix, prefix, STORE_PREFIX_BYTES);
    TRY(restoring_get(&s, &restoring));
    if (restoring_is_closed(&restoring)) {
        return OK; /* a row of a backup may come before its body */
    }
    return content_body_check(&s, body);
}
