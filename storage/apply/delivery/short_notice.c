#include "storage/apply/delivery/short_notice.h"

#include "proto/mail/queue.h"
#include "storage/mailbox/dup_records.h"

#define WINDOW_MS (UINT64_C(30) * 24 * 3600 * 1000)

enum err short_notice_admit(struct op_context *ox, const struct op_account *a, const Pb__Recipient *r, uint32_t bytes)
{
    static const uint8_t key[OUTCOME_KEY_BYTES] = "short notices"; /* the keys of scripts are hashes */
    struct dup_record_row dup_record;
    if (ox->head.level < LEVEL_NOTICES || !r->notice || bytes > QUEUE_SHORT_NOTICE_BYTES_MAX) {
        return ERR_QUOTA;
    }
    TRY(dup_record_get(&ox->store, a->id, key, ox->head.entry_ms, &dup_record));
    if (dup_record.count >= SHORT_NOTICES_MAX) {
        return ERR_QUOTA;
    }
    if (dup_record.count++ == 0) {
        dup_record.expires_ms = ox->head.entry_ms + WINDOW_MS;
        dup_record.counts = 1;
    }
    return dup_record_put(&ox->store, a->id, key, &dup_record);
}
