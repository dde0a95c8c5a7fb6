#include "storage/mailbox/moving.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/metadata.h"
#include "proto/mail/queue.h"
#include "storage/mailbox/archive_pack.h"
#include "storage/mailbox/cut.h"
#include "storage/mailbox/dup_records.h"
#include "storage/mailbox/folder_log.h"
#include "storage/mailbox/grace.h"
#include "storage/mailbox/imported.h"
#include "storage/mailbox/imported_file.h"
#include "storage/mailbox/kept.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/pop3_entry.h"
#include "storage/mailbox/rights.h"
#include "storage/mailbox/script.h"
#include "storage/mailbox/secret.h"
#include "storage/mailbox/share_pointer.h"
#include "storage/mailbox/size_estimate.h"
#include "storage/mailbox/subscription_index.h"
#include "storage/mailbox/summary.h"

/* --- the source's row --- */

static void moving_shard_key(struct key *k, const struct store *s, enum shard_table table, struct account_id a)
{
    key_shard(k, s, table);
    key_u64(k, a.v);
}

enum err move_decode(struct slice value, struct move_row *out)
{
    struct move_row row;
    if (value.n != sizeof(row)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(&row, value.p, sizeof(row));
    if (row.version != ROW_VERSION || row.state < MOVE_COPYING || row.state > MOVE_ABORTING) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = row;
    return OK;
}

enum err move_get(const struct store *s, struct account_id a, struct move_row *out)
{
    struct key k;
    struct slice v;
    moving_shard_key(&k, s, SHARD_MOVES, a);
    TRY(store_get(s, &k, &v));
    return move_decode(v, out);
}

enum err move_put(const struct store *s, struct account_id a, const struct move_row *row)
{
    struct key k;
    moving_shard_key(&k, s, SHARD_MOVES, a);
    return store_put_row(s, &k, row, sizeof(*row));
}

enum err move_del(const struct store *s, struct account_id a)
{
    struct key k;
    moving_shard_key(&k, s, SHARD_MOVES, a);
    return store_del_must(s, &k);
}

enum err move_next(const struct store *s, uint64_t from, struct account_id *out, struct move_row *out_row)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&prefix, s, SHARD_MOVES);
    struct key at = prefix;
    key_u64(&at, from);
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    if (rest.n != 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(move_decode(value, out_row));
    out->v = get_be64(rest.p);
    return OK;
}

enum err move_count(const struct store *s, uint32_t *out)
{
    struct account_id a;
    struct move_row row;
    uint64_t from = 0;
    uint32_t n = 0;
    while (n < MOVES_MAX) {
        enum err e = move_next(s, from, &a, &row);
        if (e == ERR_NOTFOUND) {
            break;
        }
        TRY(e);
        from = a.v + 1;
        n++;
    }
    *out = n;
    return OK;
}

/* --- the destination's --- */

enum err arrival_decode(struct slice value, struct arrival_row *out)
{
    struct arrival_row row;
    memset(&row, 0, sizeof(row));
    if (value.n < ARRIVAL_HEAD_BYTES || value.n > ARRIVAL_HEAD_BYTES + sizeof(row.cursor)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(&row, value.p, value.n);
    if (row.version != ROW_VERSION || row.cursor_bytes != value.n - ARRIVAL_HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = row;
    return OK;
}

enum err arrival_get(const struct store *s, struct account_id a, struct arrival_row *out)
{
    struct key k;
    struct slice v;
    moving_shard_key(&k, s, SHARD_ARRIVALS, a);
    TRY(store_get(s, &k, &v));
    return arrival_decode(v, out);
}

enum err arrival_put(const struct store *s, struct account_id a, const struct arrival_row *row)
{
    struct key k;
    ASSERT(row->cursor_bytes <= sizeof(row->cursor));
    moving_shard_key(&k, s, SHARD_ARRIVALS, a);
    return store_put_row(s, &k, row, ARRIVAL_HEAD_BYTES + row->cursor_bytes);
}

enum err arrival_del(const struct store *s, struct account_id a)
{
    struct key k;
    moving_shard_key(&k, s, SHARD_ARRIVALS, a);
    return store_del_any(s, &k);
}

/* The table of the account's first row after a key; 0: there is no row. */
static enum err first_table(const struct store *s, struct account_id a, struct slice after, uint8_t *out)
{
    struct moving_row row;
    SCOPED(moving_walk_close) struct moving_walk w = {.store = NULL};
    *out = 0;
    TRY(moving_walk_open(&w, s, a, after));
    enum err e = moving_walk_next(&w, &row);
    if (e != OK) {
        return store_optional(e);
    }
    *out = row.key.p[0];
    return OK;
}

enum err moving_account_bare(const struct store *s, struct account_id a, bool *out)
{
    static const uint8_t records_end[] = {ACCOUNT_DEDUPE, 0xff};
    struct key emails;
    bool none = false;
    uint8_t table = 0;
    key_account(&emails, s, a, ACCOUNT_EMAILS);
    TRY(store_range_empty(s, &emails, &none));
    if (!none) {
        *out = false;
        return OK;
    }
    TRY(first_table(s, a, slice_make(NULL, 0), &table));
    if (table == ACCOUNT_DEDUPE) {
        TRY(first_table(s, a, slice_make(records_end, sizeof(records_end)), &table));
    }
    *out = table == 0;
    return OK;
}

/* --- rows on their way --- */

/* Sizes of the keys and values of each table. A row with another size could not be read. */
static const struct {
    char table;
    uint16_t key_min; /* without the table */
    uint16_t key_max;
    uint16_t value_min;
    uint16_t value_max;
} shapes[] = {
    {ACCOUNT_SECRET, 0, 0, 10, KV_CHUNK_BYTES},
    {ACCOUNT_DEDUPE, 22, 22, 0, KV_CHUNK_BYTES},
    {ACCOUNT_FOLDER_LOG, 0, FOLDER_LOG_KEY_BYTES, 1, KV_CHUNK_BYTES},
    {ACCOUNT_MAILBOXES, 4, 4, MAILBOX_ROW_SHORT_BYTES, sizeof(struct mailbox_row)},
    {ACCOUNT_NODES, 4, 4, 5, 4 + 255},
    {ACCOUNT_SUBSCRIBED, 9, 9, 1, NAME_BYTES_MAX},
    {ACCOUNT_SUBSCRIBED_NAMES, SUBSCRIPTION_INDEX_KEY_BYTES_MIN, SUBSCRIPTION_INDEX_KEY_BYTES_MAX, 0, 0},
    {ACCOUNT_TREE, 5, 4 + 255, 8, 8},
    {ACCOUNT_DUP_RECORDS, 0, OUTCOME_KEY_BYTES, 4, sizeof(struct dup_record_row)},
    {ACCOUNT_DUP_RECORD_TIMES, DUP_RECORD_TIME_KEY_BYTES, DUP_RECORD_TIME_KEY_BYTES, 1, 1},
    {ACCOUNT_SCRIPTS, 8, 8, SCRIPT_HEAD_BYTES + 1, SCRIPT_HEAD_BYTES + SCRIPT_NAME_BYTES_MAX},
    {ACCOUNT_SCRIPT_DATA, 10, 10, 1, SCRIPT_DATA_BYTES},
    {ACCOUNT_SCRIPT_ON, 0, 0, 8, 8},
    {ACCOUNT_KEYWORDS, 6, 6, 1, KV_CHUNK_BYTES},
    {ACCOUNT_CROSS_COPIES, 18, 18, 1, KV_CHUNK_BYTES},
    {ACCOUNT_RECEIPTS, 18, 18, 1, KV_CHUNK_BYTES},
    {ACCOUNT_RECEIPT_EMAILS, 20, 20, 8, 8},
    {ACCOUNT_MESSAGES, 8, 8, sizeof(struct message_row), sizeof(struct message_row)},
    {ACCOUNT_OVERFLOW, 8, 8, FLAG_OVERFLOW_BYTES, FLAG_OVERFLOW_BYTES + FLAG_OVERFLOW_MORE_BYTES},
    {ACCOUNT_ANNOTATIONS, 0, 4 + METADATA_NAME_BYTES_MAX + 3, 0, KV_CHUNK_BYTES},
    {ACCOUNT_RIGHTS, 0, RIGHTS_KEY_BYTES, RIGHTS_VALUE_BYTES, sizeof(struct rights_totals)},
    {ACCOUNT_GRANTEES, 8, 8, GRANTEE_HEAD_BYTES, GRANTEE_HEAD_BYTES + SECRET_NAME_BYTES_MAX},
    {ACCOUNT_SHARE_POINTERS, 8, 8, SHARE_POINTER_HEAD_BYTES + 1, SHARE_POINTER_HEAD_BYTES + SECRET_NAME_BYTES_MAX},
    {ACCOUNT_KEYWORD_USES, 6, 6, 4, 4},
    {ACCOUNT_EMAIL_REFS, 8, 8, 4, 4},
    {ACCOUNT_THREADS, 16, 16, 20, 20},
    {ACCOUNT_CHANGES, 16, 16, 0, 0},
    {ACCOUNT_SUMMARIES, 9, 9, SUMMARY_RUN_BYTES, (SUMMARY_ROW_RUNS_MAX * SUMMARY_RUN_BYTES)},
    {ACCOUNT_EXPUNGED, 13, 13, 0, KV_CHUNK_BYTES},
    {ACCOUNT_KEPT, 18, 18, 1, KV_CHUNK_BYTES},
    {ACCOUNT_FAILOVER, CUT_KEY_BYTES, CUT_KEY_BYTES, 0, CUT_VALUE_BYTES},
    {ACCOUNT_ARCHIVE, 1, 19, 0, KV_CHUNK_BYTES},
    {ACCOUNT_REMOTE, 0, 0, 1, KV_CHUNK_BYTES},
    {ACCOUNT_IMPORTED, IMPORTED_KEY_BYTES, IMPORTED_KEY_BYTES, 1, KV_CHUNK_BYTES},
    {ACCOUNT_IMPORTED_FILES, IMPORT_FILE_KEY_BYTES, IMPORT_FILE_KEY_BYTES, IMPORTED_FILE_VALUE_BYTES,
     IMPORTED_FILE_VALUE_BYTES},
    {ACCOUNT_POP3, 8, 8, POP3_ENTRY_HEAD_BYTES, POP3_ENTRY_HEAD_BYTES + POP3_UIDL_BYTES_MAX},
    {ACCOUNT_ESTIMATES, 8, 8, SIZE_ESTIMATE_BYTES, SIZE_ESTIMATE_BYTES},
    {ACCOUNT_QUEUED_BYTES, 0, 0, 8, 8},
    {ACCOUNT_HOLD, 0, 0, 8, 8 + QUEUE_REPLY_BYTES_MAX},
    {ACCOUNT_INDEX_OFF, 0, 0, 0, 0},
    {ACCOUNT_GRACE, 4, 4, sizeof(struct grace_row), sizeof(struct grace_row)},
    {ACCOUNT_SEND_COUNTS, 0, 0, 1, KV_CHUNK_BYTES}, /* apply/queue/queue_transit.c looks into these five */
    {ACCOUNT_SCHEDULED, 0, 0, 1, KV_CHUNK_BYTES},
    {ACCOUNT_SOURCE_QUEUE, 0, 0, 1, KV_CHUNK_BYTES},
    {ACCOUNT_QUEUED, 10, 10, 1, KV_CHUNK_BYTES},
    {ACCOUNT_PARCELS, 12, 12, 1, KV_CHUNK_BYTES},
    {ACCOUNT_LIST_STEPS, 12, 12, 8, 8 * LIST_STEP_MEMBERS_MAX},
    {MOVING_COPIES, 16, 16, 24, KV_CHUNK_BYTES},
};

/* Checks the rows that are read before the account is whole: its name, its mailboxes and scripts, the records of
 * requests and of copies, and what is kept. */
static bool row_readable(struct slice key, struct slice value)
{
    if (key.p[0] == ACCOUNT_SECRET) {
        size_t name = get_le16(value.p + 8);
        return name <= SECRET_NAME_BYTES_MAX && value.n >= 10 + name && value.n - 10 - name <= SECRET_BYTES_MAX;
    }
    if (key.p[0] == ACCOUNT_MAILBOXES) {
        return value.n == MAILBOX_ROW_SHORT_BYTES || value.n == sizeof(struct mailbox_row);
    }
    if (key.p[0] == ACCOUNT_DUP_RECORDS) { /* the total, or a duplicate record */
        return (key.n == 1 && value.n == 4) ||
               (key.n == 1 + OUTCOME_KEY_BYTES && value.n == sizeof(struct dup_record_row));
    }
    if (key.p[0] == ACCOUNT_RIGHTS) { /* the totals, or a right */
        struct rights_row row;
        return (key.n == 1 && value.n == sizeof(struct rights_totals)) ||
               rights_decode(slice_sub(key, 1, key.n), value, &row) == OK;
    }
    if (key.p[0] == ACCOUNT_FOLDER_LOG) { /* the head, or an event */
        struct folder_log_head head;
        return key.n == 1 ? folder_log_head_decode(value, &head) : key.n == 1 + FOLDER_LOG_KEY_BYTES;
    }
    if (key.p[0] == ACCOUNT_ARCHIVE) {
        return archive_row_is_valid(slice_sub(key, 1, key.n), value);
    }
    if (key.p[0] == ACCOUNT_SCRIPTS) {
        return get_be64(key.p + 1) != 0 && script_row_is_valid(value);
    }
    if (key.p[0] == ACCOUNT_DEDUPE) {
        return value.n >= 4 || get_be16(key.p + key.n - 2) != 0; /* the first piece begins with a status */
    }
    if (key.p[0] == ACCOUNT_KEPT) {
        return get_be16(key.p + key.n - 2) != 0 || value.n >= sizeof(struct kept_row); /* the first piece has the row */
    }
    if (key.p[0] == MOVING_COPIES) {
        uint32_t runs = get_le32(value.p + 16);
        return runs <= KV_CHUNK_BYTES / 8 && value.n == 24 + (size_t)runs * 8;
    }
    return true;
}

static bool row_fits(struct slice key, struct slice value)
{
    for (size_t i = 0; key.n > 0 && i < sizeof(shapes) / sizeof(shapes[0]); i++) {
        if (shapes[i].table == (char)key.p[0]) {
            return key.n - 1 >= shapes[i].key_min && key.n - 1 <= shapes[i].key_max && value.n >= shapes[i].value_min &&
                   value.n <= shapes[i].value_max && row_readable(key, value);
        }
    }
    return false;
}

enum err moving_row_take(struct slice *io_page, struct moving_row *out)
{
    struct slice page = *io_page;
    if (page.n < MOVING_HEAD_BYTES) {
        return ERR_INVAL;
    }
    size_t key = get_le16(page.p);
    size_t value = get_le32(page.p + 2);
    if (page.n - MOVING_HEAD_BYTES < key || page.n - MOVING_HEAD_BYTES - key < value) {
        return ERR_INVAL;
    }
    struct moving_row row = {.key = slice_sub(page, MOVING_HEAD_BYTES, MOVING_HEAD_BYTES + key),
                             .value = slice_sub(page, MOVING_HEAD_BYTES + key, MOVING_HEAD_BYTES + key + value)};
    if (!row_fits(row.key, row.value)) {
        return ERR_INVAL;
    }
    *io_page = slice_sub(page, MOVING_HEAD_BYTES + key + value, page.n);
    *out = row;
    return OK;
}

uint32_t moving_row_crc(uint32_t crc, const struct moving_row *row)
{
    uint8_t head[MOVING_HEAD_BYTES];
    put_le16(head, (uint16_t)row->key.n);
    put_le32(head + 2, (uint32_t)row->value.n);
    crc = crc32c(crc, head, sizeof(head));
    crc = crc32c(crc, row->key.p, row->key.n);
    return row->value.n > 0 ? crc32c(crc, row->value.p, row->value.n) : crc;
}

void moving_row_key(struct key *k, const struct store *s, struct account_id a, struct slice key)
{
    bool copies = key.p[0] == MOVING_COPIES;
    key_shard(k, s, copies ? SHARD_COPIES : SHARD_ACCOUNTS);
    key_u64(k, a.v);
    key_bytes(k, key.p + copies, key.n - copies);
}

/* --- the walk --- */

static enum err scan_begin(struct moving_walk *w, bool copies)
{
    struct key prefix;
    moving_shard_key(&prefix, w->store, copies ? SHARD_COPIES : SHARD_ACCOUNTS, w->account);
    w->copies = copies;
    w->next = prefix;
    return scan_open(&w->scan, w->store, &prefix);
}

static void seek_table(struct moving_walk *w, uint8_t table)
{
    w->next = w->scan.prefix;
    key_u8(&w->next, table);
}

enum err moving_walk_open(struct moving_walk *w, const struct store *s, struct account_id a, struct slice after)
{
    memset(w, 0, sizeof(*w));
    w->store = s;
    w->account = a;
    TRY(scan_begin(w, after.n > 0 && after.p[0] == MOVING_COPIES));
    if (after.n > 0) {
        moving_row_key(&w->next, s, a, after);
        key_u8(&w->next, 0); /* the smallest key behind it */
    } else {
        seek_table(w, ACCOUNT_ROW + 1);
    }
    return OK;
}

void moving_walk_close(struct moving_walk *w)
{
    if (w->scan.c != NULL) {
        scan_close(&w->scan);
    }
}

static enum err moving_walk_step(struct moving_walk *w, struct slice *out_rest, struct slice *out_value)
{
    if (w->next.n == 0) {
        return scan_next(&w->scan, out_rest, out_value);
    }
    struct key at = w->next;
    w->next.n = 0;
    return scan_seek(&w->scan, &at, out_rest, out_value);
}

/* Steps over tables that travel in another way, or not at all. */
static bool steps_over(struct moving_walk *w, struct slice rest)
{
    if (w->copies || rest.n == 0) {
        return false;
    }
    bool over = rest.p[0] == ACCOUNT_ROW || rest.p[0] == ACCOUNT_EMAILS || rest.p[0] == ACCOUNT_KEPT_TOTAL ||
                rest.p[0] == ACCOUNT_FENCE_TIMEOUTS;
    if (over) {
        seek_table(w, (uint8_t)(rest.p[0] + 1));
    }
    return over;
}

/* After the account's own rows come those of its copies. */
static enum err walk_step_on(struct moving_walk *w, struct slice *out_rest, struct slice *out_value)
{
    enum err e = moving_walk_step(w, out_rest, out_value);
    if (e != ERR_NOTFOUND || w->copies) {
        return e;
    }
    scan_close(&w->scan);
    TRY(scan_begin(w, true));
    return moving_walk_step(w, out_rest, out_value);
}

enum err moving_walk_next(struct moving_walk *w, struct moving_row *out)
{
    struct slice rest;
    do {
        TRY(walk_step_on(w, &rest, &out->value));
    } while (steps_over(w, rest));
    if (rest.n == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->key = rest;
    if (w->copies) {
        if (rest.n != sizeof(w->copy_key) - 1) {
            return ERR_HERE(ERR_CORRUPT);
        }
        w->copy_key[0] = MOVING_COPIES;
        memcpy(w->copy_key + 1, rest.p, rest.n);
        out->key = slice_make(w->copy_key, sizeof(w->copy_key));
    }
    return OK;
}
