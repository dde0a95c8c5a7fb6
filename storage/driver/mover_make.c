#include "storage/driver/mover_make.h"

#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "storage/apply/copy/cross_cause.h"
#include "storage/driver/mover_load.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/secret.h"

#define PAGE_BYTES (160u * 1024) /* of rows; a page has to fit into a frame */

static enum err request_fill(const struct mover *m, struct shard_id shard, enum method method,
                             const ProtobufCMessage *op, struct mover_request *out)
{
    out->shard = shard;
    out->method = method;
    memcpy(out->of, m->id, sizeof(out->of));
    return pb_pack(op, &out->op);
}

static struct shard_id destination(const struct move_row *row)
{
    return (struct shard_id){row->to};
}

static ProtobufCBinaryData id_of(const struct mover *m)
{
    return pb_bytes(slice_make(m->id, sizeof(m->id)));
}

enum err mover_make_begin(const struct mover *m, const struct move_row *row, struct mover_request *out)
{
    Pb__OpArriveBegin op = PB__OP_ARRIVE_BEGIN__INIT;
    op.account = m->account.v;
    op.id = id_of(m);
    op.from = m->from.v;
    return request_fill(m, destination(row), METHOD_ARRIVE_BEGIN, &op.base, out);
}

/* --- emails --- */

static enum err stage_begin(const struct mover *m, const struct move_row *row, const struct email_row *email,
                            struct mover_request *out)
{
    Pb__OpStageBegin op = PB__OP_STAGE_BEGIN__INIT;
    op.account = m->account.v;
    op.size = email_body(email).bytes;
    op.expected = email_body(email).bytes;
    op.away = true;
    return request_fill(m, destination(row), METHOD_STAGE_BEGIN, &op.base, out);
}

static enum err stage_chunk(const struct mover *m, const struct store *s, const struct move_row *row,
                            const struct email_row *email, struct mover_request *out)
{
    Pb__OpStageChunk op = PB__OP_STAGE_CHUNK__INIT;
    TRY(content_chunk(s, email_body(email), m->staged, &out->body, &op.raw_bytes));
    op.account = m->account.v;
    op.staged_index = m->staged_index;
    op.offset = (uint32_t)m->staged;
    out->staged_index = m->staged_index;
    out->staged_offset = m->staged;
    out->staged_raw_bytes = op.raw_bytes;
    return request_fill(m, destination(row), METHOD_STAGE_CHUNK, &op.base, out);
}

static enum err email_op(const struct mover *m, const struct move_row *row, uint64_t number,
                         const struct email_row *email, struct slice record, struct mover_request *out)
{
    Pb__OpArriveEmail op = PB__OP_ARRIVE_EMAIL__INIT;
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    op.account = m->account.v;
    op.id = id_of(m);
    op.after = m->email;
    op.email = number;
    op.row = pb_bytes(slice_make(email, email_row_bytes(email)));
    op.record = pb_bytes(record);
    source.size = email_body(email).bytes;
    source.staged_index = out->alone ? m->staged_index : 0;
    op.body = &source;
    return request_fill(m, destination(row), METHOD_ARRIVE_EMAIL, &op.base, out);
}

enum err mover_make_email(const struct mover *m, const struct store *s, const struct move_row *row, uint64_t email,
                          struct mover_request *out)
{
    struct email_row found;
    struct slice record;
    bool attached;
    SCOPED(email_reader_close) struct email_reader reader = {.store = NULL};
    TRY(email_reader_open(&reader, s, m->account));
    TRY(email_reader_stored(&reader, email, &found, &record));
    TRY(content_attachment(s, email_body(&found), &out->body, &attached));
    out->alone = !attached;
    if (out->alone && m->staged_index == 0) {
        return stage_begin(m, row, &found, out);
    }
    if (out->alone && m->staged < email_body(&found).bytes) {
        return stage_chunk(m, s, row, &found, out);
    }
    return email_op(m, row, email, &found, record, out);
}

/* The numbers of the next emails that are left. The last page reaches to the end of all numbers. */
static enum err live_numbers(const struct mover *m, const struct store *s, uint8_t *numbers, size_t *out_n)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    size_t n = 0;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, s, m->account, ACCOUNT_EMAILS);
    struct key at = prefix;
    key_u64(&at, m->keep);
    TRY(scan_open(&sc, s, &prefix));
    enum err e = scan_seek(&sc, &at, &rest, &value);
    for (; e == OK && n < OP_UIDS_MAX; e = scan_next(&sc, &rest, &value)) {
        if (rest.n == 8) {
            put_le64(numbers + n * 8, get_be64(rest.p));
            n++;
        }
    }
    *out_n = n;
    return store_optional(e);
}

enum err mover_make_keep(struct mover *m, const struct store *s, const struct move_row *row, struct mover_request *out)
{
    uint8_t numbers[OP_UIDS_MAX * 8];
    size_t n = 0;
    Pb__OpArriveKeep op = PB__OP_ARRIVE_KEEP__INIT;
    mover_load_numbers(m, s, OP_UIDS_MAX);
    TRY(live_numbers(m, s, numbers, &n));
    bool last = n < OP_UIDS_MAX;
    op.account = m->account.v;
    op.id = id_of(m);
    op.from = m->keep;
    op.to = last ? UINT64_MAX : get_le64(numbers + (n - 1) * 8) + 1;
    op.emails = pb_bytes(slice_make(numbers, n * 8));
    out->alone = false;
    m->keep = op.to;
    m->kept = last;
    m->emails += n;
    return request_fill(m, destination(row), METHOD_ARRIVE_KEEP, &op.base, out);
}

/* --- rows --- */

static enum err page_append(struct buf *page, const struct moving_row *row)
{
    uint8_t head[MOVING_HEAD_BYTES];
    put_le16(head, (uint16_t)row->key.n);
    put_le32(head + 2, (uint32_t)row->value.n);
    TRY(buf_append(page, head, sizeof(head)));
    TRY(buf_append_slice(page, row->key));
    return buf_append_slice(page, row->value);
}

/* Fills a page from the cursor on; the cursor is at its last row then. */
static enum err page_fill(struct mover *m, const struct store *s, struct buf *page)
{
    SCOPED(moving_walk_close) struct moving_walk walk = {.store = NULL};
    mover_load_rows(m, s, slice_make(m->cursor, m->cursor_bytes), PAGE_BYTES);
    TRY(moving_walk_open(&walk, s, m->account, slice_make(m->cursor, m->cursor_bytes)));
    while (page->len < PAGE_BYTES) {
        struct moving_row row;
        enum err e = moving_walk_next(&walk, &row);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(page_append(page, &row));
        m->rows++;
        m->crc = moving_row_crc(m->crc, &row);
        m->cursor_bytes = (uint32_t)row.key.n;
        memcpy(m->cursor, row.key.p, row.key.n);
    }
    return OK;
}

enum err mover_make_rows(struct mover *m, const struct store *s, const struct move_row *row, struct mover_request *out,
                         bool *out_none)
{
    Pb__OpArriveRows op = PB__OP_ARRIVE_ROWS__INIT;
    uint8_t after[KV_KEY_BYTES_MAX];
    size_t after_bytes = m->cursor_bytes;
    memcpy(after, m->cursor, after_bytes);
    SCOPED_BUF(page, SIZE_MAX / 2);
    TRY(page_fill(m, s, &page));
    *out_none = page.len == 0;
    if (page.len == 0) {
        return OK;
    }
    op.account = m->account.v;
    op.id = id_of(m);
    op.after = pb_bytes(slice_make(after, after_bytes));
    op.rows = pb_bytes(buf_slice(&page));
    out->alone = false;
    return request_fill(m, destination(row), METHOD_ARRIVE_ROWS, &op.base, out);
}

/* Counts all rows, for a copy that was taken up in the middle. */
static enum err count_rows(struct mover *m, const struct store *s)
{
    struct moving_row row;
    enum err e;
    SCOPED(moving_walk_close) struct moving_walk walk = {.store = NULL};
    m->rows = 0;
    m->crc = 0;
    TRY(moving_walk_open(&walk, s, m->account, slice_make(NULL, 0)));
    for (size_t loaded = 0; (e = moving_walk_next(&walk, &row)) == OK;) {
        if (loaded == 0) {
            loaded = MOVER_LOAD_BYTES;
            mover_load_rows(m, s, row.key, loaded);
        }
        loaded = u64_minus(loaded, MOVING_HEAD_BYTES + row.key.n + row.value.n);
        m->rows++;
        m->crc = moving_row_crc(m->crc, &row);
    }
    TRY(store_optional(e));
    m->counted = true;
    return OK;
}

/* --- the end --- */

enum err mover_make_ready(struct mover *m, const struct store *s, const struct move_row *row, struct mover_request *out)
{
    Pb__OpArriveEnd op = PB__OP_ARRIVE_END__INIT;
    struct account_row account;
    Pb__EntryPosition fence;
    if (!m->counted) {
        TRY(count_rows(m, s));
    }
    TRY(store_required(account_get(s, m->account, &account)));
    enum err e = cross_cause_fence_get(s, m->from, &fence);
    TRY(store_optional(e));
    op.fence = e == OK ? &fence : NULL;
    op.account = m->account.v;
    op.id = id_of(m);
    op.how = PB__OP_ARRIVE_END__HOW__READY;
    op.row = pb_bytes(slice_make(&account, sizeof(account)));
    op.emails = m->emails;
    op.rows = m->rows;
    op.crc = m->crc;
    out->how = (uint32_t)op.how;
    return request_fill(m, destination(row), METHOD_ARRIVE_END, &op.base, out);
}

enum err mover_make_end(const struct mover *m, const struct move_row *row, uint32_t how, struct mover_request *out)
{
    Pb__OpArriveEnd op = PB__OP_ARRIVE_END__INIT;
    op.account = m->account.v;
    op.id = id_of(m);
    op.how = (Pb__OpArriveEnd__How)how;
    out->how = how;
    return request_fill(m, destination(row), METHOD_ARRIVE_END, &op.base, out);
}

/* The request id is derived from the move's, so that the directory does this once: a late duplicate must not undo a
 * later move. */
enum err mover_make_name(const struct mover *m, const struct store *s, const struct move_row *row,
                         struct mover_request *out)
{
    static const uint8_t key[16] = "pillarbox move";
    Pb__OpDirAccountMove op = PB__OP_DIR_ACCOUNT_MOVE__INIT;
    char name[SECRET_NAME_BYTES_MAX + 1];
    uint8_t text[MOVE_ID_BYTES + 1];
    struct secret secret;
    TRY(store_required(secret_get(s, m->account, &secret)));
    memcpy(name, secret.name.p, secret.name.n);
    name[secret.name.n] = '\0';
    op.name = name;
    op.account = m->account.v;
    op.from = m->from.v;
    op.to = row->to;
    memcpy(text, m->id, sizeof(m->id));
    for (uint8_t half = 0; half < 2; half++) {
        text[MOVE_ID_BYTES] = half;
        put_be64(out->request_id.b + 8 * half, siphash24(key, text, sizeof(text)));
    }
    out->own_id = true;
    return request_fill(m, (struct shard_id){0}, METHOD_DIR_ACCOUNT_MOVE, &op.base, out);
}

enum err mover_make_step(const struct mover *m, uint32_t state, bool force, struct mover_request *out)
{
    Pb__OpMoveStep op = PB__OP_MOVE_STEP__INIT;
    Pb__EntryPosition arrival = PB__ENTRY_POSITION__INIT;
    op.account = m->account.v;
    op.id = id_of(m);
    op.state = state;
    op.force = force;
    if (state == MOVE_OVER && m->arrival_index != 0) {
        arrival.shard = m->arrival_shard;
        arrival.index = m->arrival_index;
        op.arrival = &arrival;
    }
    return request_fill(m, m->from, METHOD_MOVE_STEP, &op.base, out);
}
