#include "storage/queue/spam_counter.h"

#include "proto/base/bytes.h"
#include "storage/mailbox/dup_records.h"

#define SPAM_WINDOW_MS (60 * 60 * 1000)

static const uint8_t spam_key[OUTCOME_KEY_BYTES] = "outgoing spam";

enum err spam_counter_get(const struct store *s, struct account_id a, uint64_t now_ms, uint32_t *out)
{
    struct dup_record_row row;
    TRY(dup_record_get(s, a, spam_key, now_ms, &row));
    *out = row.count;
    return OK;
}

/* A message's record expires with the counter that includes it. After a reset, the new counter has another expiry. */
static enum err spam_message_note(const struct store *s, struct account_id a, uint64_t now_ms, uint64_t hash,
                                  uint64_t expires_ms)
{
    uint8_t key[OUTCOME_KEY_BYTES] = "refused";
    struct dup_record_row row;
    put_le64(key + OUTCOME_KEY_BYTES - sizeof(hash), hash);
    TRY(dup_record_get(s, a, key, now_ms, &row));
    if (row.expires_ms == expires_ms) {
        return ERR_EXISTS;
    }
    return dup_record_put(s, a, key, &(struct dup_record_row){.expires_ms = expires_ms, .count = 1});
}

enum err spam_counter_add(const struct store *s, struct account_id a, uint64_t now_ms, uint64_t hash, uint32_t *out)
{
    struct dup_record_row row;
    TRY(dup_record_get(s, a, spam_key, now_ms, &row));
    if (row.count == 0) {
        row = (struct dup_record_row){.expires_ms = now_ms + SPAM_WINDOW_MS, .counts = 1};
    }
    if (hash != 0) {
        TRY(spam_message_note(s, a, now_ms, hash, row.expires_ms));
    }
    row.count++;
    TRY(dup_record_put(s, a, spam_key, &row));
    *out = row.count;
    return OK;
}

enum err spam_counter_reset(const struct store *s, struct account_id a, uint64_t now_ms)
{
    struct dup_record_row row;
    TRY(dup_record_get(s, a, spam_key, now_ms, &row));
    if (row.count == 0) {
        return OK;
    }
    row.expires_ms = 1; /* The record stays expired even if the clock steps back. */
    return dup_record_put(s, a, spam_key, &row);
}
