/* OpArriveRows: stores a page of rows of an account that moves here. Pages come in key order; a page that is here
 * already is accepted. ERR_STALE (no such move, or an earlier page is missing), ERR_INVAL (a row that no account has).
 */
#include "storage/apply/context/op.h"
#include "storage/apply/copy/cross_copy.h"
#include "storage/apply/queue/queue_transit.h"
#include "storage/mailbox/archive_pack.h"
#include "storage/mailbox/kept.h"
#include "storage/mailbox/moving.h"

struct arrive_rows_plan {
    struct op_account *account;
    struct arrival_row arrival;
    bool there;
};

/* Only the first piece of a kept row has the flags. */
static bool is_removed_mail(const struct moving_row *row)
{
    struct kept_row kept = {.flags = 0};
    if (get_be16(row->key.p + row->key.n - 2) == 0) {
        memcpy(&kept, row->value.p, sizeof(kept));
    }
    return kept_is_removed(&kept);
}

/* A row that entries of this level do not know. The source sends the page again, until this leader has heard of the
 * level. */
static bool is_too_new(const struct op_context *ox, const struct moving_row *row)
{
    bool summarized = row->key.p[0] == ACCOUNT_MAILBOXES && row->value.n != MAILBOX_ROW_SHORT_BYTES;
    bool of_script =
        row->key.p[0] == ACCOUNT_SCRIPTS || row->key.p[0] == ACCOUNT_SCRIPT_DATA || row->key.p[0] == ACCOUNT_SCRIPT_ON;
    if (row->key.p[0] == ACCOUNT_ANNOTATIONS) {
        return ox->head.level < LEVEL_METADATA;
    }
    if (row->key.p[0] == ACCOUNT_RIGHTS || row->key.p[0] == ACCOUNT_GRANTEES ||
        row->key.p[0] == ACCOUNT_SHARE_POINTERS) {
        return ox->head.level < LEVEL_SHARES;
    }
    if (row->key.p[0] == ACCOUNT_CROSS_COPIES || row->key.p[0] == ACCOUNT_RECEIPTS ||
        row->key.p[0] == ACCOUNT_RECEIPT_EMAILS) {
        return ox->head.level < LEVEL_CROSS_COPY;
    }
    if (row->key.p[0] == ACCOUNT_REMOTE || row->key.p[0] == ACCOUNT_IMPORTED || row->key.p[0] == ACCOUNT_POP3) {
        return ox->head.level < LEVEL_MIGRATION;
    }
    if (row->key.p[0] == ACCOUNT_KEPT) {
        return ox->head.level < LEVEL_REMOVED_MAIL && is_removed_mail(row);
    }
    if (row->key.p[0] == ACCOUNT_GRACE) {
        return ox->head.level < LEVEL_AUTOEXPUNGE;
    }
    if (row->key.p[0] == ACCOUNT_ESTIMATES) {
        return ox->head.level < LEVEL_SIZE_ESTIMATES;
    }
    if (row->key.p[0] == ACCOUNT_IMPORTED_FILES) {
        return ox->head.level < LEVEL_LATE_FILES;
    }
    if (row->key.p[0] == ACCOUNT_FAILOVER) {
        return ox->head.level < LEVEL_FAILOVER;
    }
    if (row->key.p[0] == ACCOUNT_ARCHIVE) {
        return ox->head.level < LEVEL_ARCHIVE;
    }
    if (row->key.p[0] == ACCOUNT_FOLDER_LOG) {
        return ox->head.level < LEVEL_NOTIFY;
    }
    if (row->key.p[0] == ACCOUNT_SUBSCRIBED) { /* lower levels refuse the longest names */
        return row->value.n > KV_CHUNK_BYTES && ox->head.level < LEVEL_SIEVE;
    }
    if (row->key.p[0] == ACCOUNT_SUBSCRIBED_NAMES) {
        return ox->head.level < LEVEL_SUBSCRIBED_NAMES;
    }
    if (of_script || row->key.p[0] == ACCOUNT_DUP_RECORDS || row->key.p[0] == ACCOUNT_DUP_RECORD_TIMES) {
        return ox->head.level < LEVEL_SIEVE;
    }
    return (ox->head.level < LEVEL_SUMMARIES && (summarized || row->key.p[0] == ACCOUNT_SUMMARIES)) ||
           (ox->head.level < LEVEL_TEXT_INDEX && row->key.p[0] == ACCOUNT_INDEX_OFF);
}

/* Checks that each row can belong to an account, and that the keys ascend. */
static enum err check_page(struct op_context *ox, struct slice after, struct slice page, struct slice *out_last)
{
    struct slice last = after;
    while (page.n > 0) {
        struct moving_row row;
        TRY(moving_row_take(&page, &row));
        TRY(queue_arrival_check(ox, &row));
        if (slice_cmp(row.key, last) <= 0 || is_too_new(ox, &row)) {
            return ERR_INVAL;
        }
        last = row.key;
    }
    *out_last = last;
    return OK;
}

static enum err arrive_rows_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpArriveRows *req = request;
    struct arrive_rows_plan *p = plan;
    struct slice last;
    TRY(op_arrival(ox, req->account, req->id, &p->account, &p->arrival));
    TRY(check_page(ox, pb_slice(req->after), pb_slice(req->rows), &last));
    struct slice cursor = slice_make(p->arrival.cursor, p->arrival.cursor_bytes);
    p->there = slice_cmp(last, cursor) <= 0;
    if (!p->there && (!slice_eq(cursor, pb_slice(req->after)) || p->arrival.ready)) {
        return ERR_STALE;
    }
    return OK;
}

/* The shard has an index of kept messages by time, and counts them. */
static enum err take_kept(struct op_context *ox, struct account_id a, const struct moving_row *row)
{
    struct kept_row kept;
    if (get_be16(row->key.p + row->key.n - 2) != 0) {
        return OK;
    }
    memcpy(&kept, row->value.p, sizeof(kept));
    struct kept_totals one = {.messages = 1, .bytes = kept.size};
    TRY(kept_time_put(&ox->store, a, get_be64(row->key.p + 1)));
    return kept_totals_add(&ox->store, a, &one);
}

static enum err arrive_rows_take(struct op_context *ox, struct arrive_rows_plan *p, const struct moving_row *row)
{
    struct key k;
    moving_row_key(&k, &ox->store, p->account->id, row->key);
    p->arrival.rows++;
    p->arrival.crc = moving_row_crc(p->arrival.crc, row);
    p->arrival.cursor_bytes = (uint32_t)row->key.n;
    memcpy(p->arrival.cursor, row->key.p, row->key.n);
    TRY(store_put(&ox->store, &k, row->value));
    if (row->key.p[0] == ACCOUNT_CROSS_COPIES) {
        cross_copy_list_key(&k, &ox->store, p->account->id);
        return store_put(&ox->store, &k, slice_make(NULL, 0));
    }
    if (row->key.p[0] == ACCOUNT_KEPT) {
        return take_kept(ox, p->account->id, row);
    }
    if (row->key.p[0] == ACCOUNT_ARCHIVE) {
        return archive_row_arrived(&ox->store, p->account->id, slice_sub(row->key, 1, row->key.n), row->value);
    }
    return OK;
}

static enum err arrive_rows_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpArriveRows *req = request;
    struct arrive_rows_plan *p = plan;
    struct slice page = pb_slice(req->rows);
    struct queue_work queue;
    (void)result;
    if (p->there) {
        return OK;
    }
    ox->changed = true;
    TRY(queue_work_begin(&queue, ox));
    while (page.n > 0) {
        struct moving_row row;
        TRY(moving_row_take(&page, &row));
        TRY(arrive_rows_take(ox, p, &row));
        TRY(queue_arrival_take(&queue, p->account->id, &row));
    }
    TRY(queue_work_end(&queue));
    return arrival_put(&ox->store, p->account->id, &p->arrival);
}

STORAGE_OP(arrive_rows) = {
    .method = METHOD_ARRIVE_ROWS,
    .gate = OP_GATE_OPEN,
    .grows = true,
    .level = LEVEL_MOVES,
    .plan_bytes = sizeof(struct arrive_rows_plan),
    .prepare = arrive_rows_prepare,
    .commit = arrive_rows_commit,
};
