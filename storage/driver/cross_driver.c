#include "storage/driver/cross_driver.h"

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "proto/message/thread.h"
#include "proto/pack/blob.h"
#include "replication/log/body.h"
#include "storage/archive/archive_read.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/moving.h"

/* What one call of cross_driver_next works with. */
struct driving {
    struct cross_driver *d;
    const struct store *source;
    struct arena arena;
    Pb__CrossCopy *row;
    struct mailbox_row mailbox;
    struct uidset uids;
};

void cross_driver_init(struct cross_driver *d, struct shard_id from, const struct cross_key *name)
{
    *d = (struct cross_driver){.from = from, .name = *name};
    buf_init(&d->decision, RPC_FRAME_BYTES_MAX);
    for (size_t i = 0; i < CROSS_BATCH_MAX; i++) {
        buf_init(&d->batch[i].op, RPC_FRAME_BYTES_MAX);
        buf_init(&d->batch[i].body, RPC_FRAME_BYTES_MAX);
    }
}

/* Frees the buffers, or each place of the batch would keep the largest body that it ever had. */
static void batch_clear(struct cross_driver *d)
{
    for (size_t i = 0; i < CROSS_BATCH_MAX; i++) {
        struct cross_request *r = &d->batch[i];
        buf_fini(&r->op);
        buf_fini(&r->body);
        *r = (struct cross_request){.own_id = false};
        buf_init(&r->op, RPC_FRAME_BYTES_MAX);
        buf_init(&r->body, RPC_FRAME_BYTES_MAX);
    }
    d->n = 0;
    d->adding = d->added;
}

void cross_driver_fini(struct cross_driver *d)
{
    batch_clear(d);
    buf_fini(&d->decision);
    pack_encoder_free(d->encoder);
}

/* Completes the batch's next request, which has its attachment already. */
static enum err request_add(const struct driving *x, enum method method, const ProtobufCMessage *op)
{
    struct cross_driver *d = x->d;
    struct cross_request *r = &d->batch[d->n++];
    r->method = method;
    r->shard.v = d->to.v != 0 ? d->to.v : x->row->start->to_shard;
    r->account.v = x->row->start->to_account;
    if (method == METHOD_CROSS_COPY_FINISH) {
        r->shard = d->from;
        r->account = d->name.account;
    }
    return pb_pack(op, &r->op);
}

/* --- emails --- */

static enum err make_stage_begin(const struct driving *x, const struct email_row *email)
{
    Pb__OpStageBegin op = PB__OP_STAGE_BEGIN__INIT;
    op.account = x->row->start->to_account;
    op.size = op.expected = email->body_bytes;
    op.away = true; /* OpCrossCopyAdd checks the quota, and knows the rule for Trash */
    return request_add(x, METHOD_STAGE_BEGIN, &op.base);
}

/* The copy of an archived email is whole. A body that was recalled meanwhile may be cut into other pieces. */
static enum err chunk_read(const struct driving *x, const struct email_row *email, struct cross_request *r)
{
    struct cross_driver *d = x->d;
    struct archive_octets want = {(uint32_t)d->staged,
                                  (uint32_t)u64_min(email->body_bytes - d->staged, STAGE_CHUNK_BYTES)};
    SCOPED_BUF(octets, STAGE_CHUNK_BYTES);
    if (!email_is_archived(email) && email->body_index == d->staged_body) {
        return content_chunk(x->source, email_body(email), d->staged, &r->body, &r->staged_raw_bytes);
    }
    if (planted(PLANT_ARCHIVE_STUB_COPIED) && d->staged == 0) {
        return content_chunk(x->source, email_body(email), 0, &r->body, &r->staged_raw_bytes);
    }
    if (d->encoder == NULL) {
        TRY(pack_encoder_new(&d->encoder));
    }
    TRY(archive_read(d->archive, x->source, email, want, &octets));
    r->staged_raw_bytes = want.bytes;
    return pack_blob_encode(d->encoder, buf_slice(&octets), &r->body);
}

static enum err make_stage_chunk(const struct driving *x, const struct email_row *email)
{
    struct cross_driver *d = x->d;
    struct cross_request *r = &d->batch[d->n];
    Pb__OpStageChunk op = PB__OP_STAGE_CHUNK__INIT;
    TRY(chunk_read(x, email, r));
    op.account = x->row->start->to_account;
    op.staged_index = r->staged_index = d->staged_index;
    op.offset = (uint32_t)(r->staged_offset = d->staged);
    op.raw_bytes = r->staged_raw_bytes;
    return request_add(x, METHOD_STAGE_CHUNK, &op.base);
}

/* A packed record is stored without its hashes for threads. The email's row has two of them, and the references come
 * from the header lines. Damaged mail is copied too, and then joins no thread but by its own id. */
static size_t threading_make(struct email_reader *reader, uint64_t number, uint8_t out[PACK_THREADING_BYTES_MAX])
{
    struct email_row email = {.version = 0};
    struct msg_record record;
    struct msg_fields fields = {0};
    struct slice name, value, line;
    uint64_t hashes[2 + MSG_REFERENCES_MAX];
    bool readable = email_reader_record(reader, number, PACK_NEED_HEADERS, &email, &record) == OK;
    while (readable && msg_header_next(&record.headers, &name, &value, &line)) {
        if (slice_ieq_str(name, "In-Reply-To") && fields.value[MSG_FIELD_IN_REPLY_TO].p == NULL) {
            fields.value[MSG_FIELD_IN_REPLY_TO] = value;
        } else if (slice_ieq_str(name, "References") && fields.value[MSG_FIELD_REFERENCES].p == NULL) {
            fields.value[MSG_FIELD_REFERENCES] = value;
        }
    }
    hashes[0] = email.thread_own;
    hashes[1] = email.thread_subject;
    size_t n = 2 + msg_references(&fields, hashes + 2);
    for (size_t i = 0; i < n; i++) {
        put_le64(out + 8 * i, hashes[i]);
    }
    return 8 * n;
}

static enum err make_add(const struct driving *x, uint32_t uid, uint64_t number, uint64_t staged_index)
{
    Pb__OpCrossCopyAdd op = PB__OP_CROSS_COPY_ADD__INIT;
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    uint8_t threading[PACK_THREADING_BYTES_MAX];
    struct email_row email;
    struct slice record;
    SCOPED(email_reader_close) struct email_reader reader = {.store = NULL};
    TRY(email_reader_open(&reader, x->source, x->d->name.account));
    size_t threading_bytes = threading_make(&reader, number, threading);
    TRY(email_reader_stored(&reader, number, &email, &record));
    body.size = email.body_bytes;
    body.staged_index = staged_index;
    op.account = x->row->start->to_account;
    op.id = x->row->start->id;
    op.uid = x->d->adding = uid;
    op.body = &body;
    op.record = pb_bytes(record);
    op.packed = email.packed & (staged_index == 0 ? PACKED_ALL : PACKED_RECORD);
    if (email_has_fields(&email)) {
        op.fields = pb_bytes(delivery_fields_stored(&email.fields));
    }
    if ((email.packed & PACKED_RECORD) != 0) {
        op.threading = pb_bytes(slice_make(threading, threading_bytes));
    }
    return request_add(x, METHOD_CROSS_COPY_ADD, &op.base);
}

/* A body that has to be staged goes alone, one request after the other. */
static enum err make_staged(const struct driving *x, uint32_t uid, uint64_t number, const struct email_row *email)
{
    struct cross_driver *d = x->d;
    if (uid != d->staged_uid || d->staged_index == 0) {
        d->staged_uid = uid;
        d->staged_body = email->body_index;
        d->staged_index = 0;
        return make_stage_begin(x, email);
    }
    if (d->staged < email->body_bytes) {
        return make_stage_chunk(x, email);
    }
    return make_add(x, uid, number, d->staged_index);
}

/* Leaves the batch empty when the target has all emails. */
static enum err make_emails(const struct driving *x)
{
    struct cross_driver *d = x->d;
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    TRY(message_walk_open(&walk, x->source, d->name.account, (uint32_t)x->row->start->mailbox, &x->uids, d->added + 1));
    for (size_t bytes = 0; d->n < CROSS_BATCH_MAX && bytes < CROSS_BATCH_BYTES;) {
        struct cross_request *r = &d->batch[d->n];
        struct message_row message;
        struct email_row email;
        uint32_t uid;
        bool attached = false;
        enum err e = message_walk_next(&walk, &uid, &message);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(email_get(x->source, d->name.account, message.email, &email));
        if (!email_is_archived(&email)) {
            TRY(content_attachment(x->source, email_body(&email), &r->body, &attached));
        }
        if (!attached) {
            return d->n == 0 ? make_staged(x, uid, message.email, &email) : OK;
        }
        TRY(make_add(x, uid, message.email, 0));
        bytes += r->op.len + r->body.len;
    }
    return OK;
}

/* --- the end --- */

static enum err make_end(const struct driving *x, Pb__OpCrossCopyEnd op, Pb__OpCrossCopyEnd__How how)
{
    op.account = x->row->start->to_account;
    op.id = x->row->start->id;
    op.how = how;
    op.after = x->row->at;
    return request_add(x, METHOD_CROSS_COPY_END, &op.base);
}

static enum err message_describe(struct driving *x, uint32_t uid, const struct message_row *row,
                                 Pb__CrossCopyMessage *out)
{
    uint8_t keywords[KEYWORDS_MAX / 8] = {0};
    struct flagset flags;
    TRY(flagset_get(x->source, x->d->name.account, (uint32_t)x->row->start->mailbox, uid, row->flags, &flags));
    pb__cross_copy_message__init(out);
    out->uid = uid;
    out->flags = row->flags & FLAG_SYSTEM_MASK;
    out->internal_s = row->internal_s;
    out->line_end_bytes = row->line_end_bytes;
    for (uint32_t k = 0; k < u32_min(x->mailbox.keywords, KEYWORDS_MAX); k++) {
        if (flagset_has_keyword(&flags, (uint16_t)k)) {
            keywords[k / 8] |= (uint8_t)(1u << k % 8);
            out->keywords.len = k / 8u + 1;
        }
    }
    out->keywords.data = arena_dup(&x->arena, keywords, sizeof(keywords));
    TRY_ALLOC(out->keywords.data);
    return OK;
}

static enum err messages_describe(struct driving *x, Pb__OpCrossCopyEnd *io)
{
    const size_t most = uidset_count(&x->uids);
    Pb__CrossCopyMessage *messages = arena_calloc(&x->arena, most + 1, sizeof(*messages));
    io->messages = arena_calloc(&x->arena, most + 1, sizeof(*io->messages));
    if (messages == NULL || io->messages == NULL) {
        return ERR_NOMEM;
    }
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    TRY(message_walk_open(&walk, x->source, x->d->name.account, (uint32_t)x->row->start->mailbox, &x->uids, 1));
    for (;; io->n_messages++) {
        struct message_row row;
        uint32_t uid;
        enum err e = message_walk_next(&walk, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        io->messages[io->n_messages] = &messages[io->n_messages];
        TRY(message_describe(x, uid, &row, &messages[io->n_messages]));
    }
}

/* Commits the messages that still exist, with the flags that they have now. */
static enum err make_commit(struct driving *x)
{
    Pb__OpCrossCopyEnd op = PB__OP_CROSS_COPY_END__INIT;
    struct keyword_table table;
    TRY(messages_describe(x, &op));
    TRY(keyword_table_get(x->source, x->d->name.account, (uint32_t)x->row->start->mailbox, x->mailbox.keywords,
                          &x->arena, &table));
    op.keywords = table.names;
    op.n_keywords = table.n;
    return make_end(x, op, PB__OP_CROSS_COPY_END__HOW__COMMIT);
}

/* A body that is half staged would hold the target's budget for an hour. One try is enough. */
static enum err make_stage_abort(const struct driving *x)
{
    Pb__OpStageAbort op = PB__OP_STAGE_ABORT__INIT;
    struct cross_driver *d = x->d;
    if (d->staged_index == 0 || d->staged_uid <= d->added) {
        return OK;
    }
    op.account = x->row->start->to_account;
    op.staged_index = d->staged_index;
    d->staged_index = 0;
    return request_add(x, METHOD_STAGE_ABORT, &op.base);
}

static enum err make_finish(struct driving *x)
{
    Pb__OpCrossCopyFinish op = PB__OP_CROSS_COPY_FINISH__INIT;
    ProtobufCMessage *m;
    op.account = x->d->name.account.v;
    op.id = x->row->start->id;
    TRY(pb_unpack(&pb__op_cross_copy_end_result__descriptor, buf_slice(&x->d->decision), &x->arena, &m));
    op.decision = (Pb__OpCrossCopyEndResult *)m;
    x->d->batch[0].own_id = !x->row->finished;
    return request_add(x, METHOD_CROSS_COPY_FINISH, &op.base);
}

/* --- the next batch --- */

/* A revocation stops the sending. */
static enum err rights_check(struct driving *x)
{
    const uint32_t needed = cross_copy_source_rights(x->row->start);
    const struct guest *guest;
    uint32_t rights;
    TRY(guest_unpack(x->source, x->d->name.account, pb_slice(x->row->actor), &x->arena, &guest));
    TRY(guest_rights(x->source, guest, x->mailbox.node, &rights));
    if ((rights & needed) != needed) {
        return ERR_PERM;
    }
    return OK;
}

/* Its error is the reason to cancel. */
static enum err make_progress(struct driving *x, const struct account_row *account, uint64_t now_ms)
{
    const Pb__OpCrossCopyStart *start = x->row->start;
    const struct account_id owner = x->d->name.account;
    if (now_ms > u64_max(x->d->progress_ms, x->row->started_ms) + CROSS_STALL_MS) {
        return ERR_UNAVAILABLE;
    }
    enum err e = mailbox_get_live(x->source, owner, start->mailbox, &x->mailbox);
    if (e == ERR_NOTFOUND || account->state != ACCOUNT_LIVE) {
        return ERR_STALE;
    }
    TRY(e);
    TRY(rights_check(x));
    TRY(uidset_decode(&x->uids, pb_slice(start->uids), OP_UIDS_MAX));
    TRY(make_emails(x));
    if (x->d->n > 0) {
        return OK;
    }
    return make_commit(x);
}

static enum err make_batch(struct driving *x, const struct account_row *account, uint64_t now_ms)
{
    Pb__OpCrossCopyEnd end = PB__OP_CROSS_COPY_END__INIT;
    struct cross_driver *d = x->d;
    d->finished = x->row->finished;
    if (d->finished && !d->released) {
        return make_end(x, end, PB__OP_CROSS_COPY_END__HOW__RELEASE);
    }
    if (d->finished || d->decision.len > 0) {
        return make_finish(x);
    }
    if (d->refusal == OK) {
        d->refusal = make_progress(x, account, now_ms);
    }
    if (d->refusal == OK) {
        return OK;
    }
    batch_clear(d);
    if (d->refusal == ERR_COLD) {
        d->refusal = OK;
        return ERR_COLD;
    }
    TRY(make_stage_abort(x));
    end.refusal = d->refusal;
    return make_end(x, end, PB__OP_CROSS_COPY_END__HOW__CANCEL);
}

/* Below LEVEL_HANDOFF_RECEIPTS a shard forgot after MOVED_KEEP_MS where an account had gone. So the target and its
 * receipt may be in any shard, and each is asked. The last one is asked for a while, in which this node hears of shards
 * that were added. Only then does the target count as erased. */
static enum err target_search(const struct driving *x, uint32_t shards, uint64_t now_ms)
{
    Pb__OpCrossCopyEndResult erased = PB__OP_CROSS_COPY_END_RESULT__INIT;
    struct cross_driver *d = x->d;
    d->target_unknown = false;
    if (d->searched == 0) {
        d->search_ms = now_ms;
    }
    if (now_ms > x->row->started_ms + MOVED_KEEP_MS / 2 &&
        (d->searched < shards || now_ms < d->search_ms + CROSS_STALL_MS)) {
        d->to.v = d->searched = u32_min(d->searched + 1, shards);
        return OK;
    }
    d->released = x->row->finished;
    if (!d->released) {
        erased.refusal = ERR_UNAVAILABLE;
    }
    buf_reset(&d->decision);
    return pb_pack(&erased.base, &d->decision);
}

static void driving_fini(struct driving *x)
{
    arena_fini(&x->arena);
    uidset_fini(&x->uids);
}

enum err cross_driver_next(struct cross_driver *d, const struct store *source, uint32_t shards, uint64_t now_ms)
{
    struct account_row account;
    SCOPED(driving_fini) struct driving x = {.d = d, .source = source};
    arena_init(&x.arena, SIZE_MAX / 2);
    batch_clear(d);
    d->failed = false;
    TRY(account_get(source, d->name.account, &account));
    if (store_optional(account_writable(account.state)) != OK) {
        return ERR_NOTFOUND;
    }
    TRY(cross_copy_get(source, &d->name, &x.arena, &x.row));
    if (d->target_unknown) {
        TRY(target_search(&x, shards, now_ms));
    }
    return make_batch(&x, &account, now_ms);
}

/* --- answers --- */

static bool is_temporary(enum err e)
{
    return e == ERR_NOMEM || e == ERR_NOT_LEADER || e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_IO ||
           e == ERR_OVERLOAD || e == ERR_SHUTDOWN || e == ERR_CLOSED || e == ERR_UNSUPPORTED || e == ERR_EXPIRED;
}

static void request_failed(struct cross_driver *d, const struct cross_request *r, enum err status, struct slice result)
{
    d->failed = true;
    if (r->method == METHOD_CROSS_COPY_FINISH || is_temporary(status)) {
        return;
    }
    if (status == ERR_NOTFOUND && r->method == METHOD_CROSS_COPY_END) {
        d->target_unknown = true;
    } else if (status != ERR_MOVED) {
        d->refusal = status == ERR_FULL ? ERR_FULL : ERR_UNAVAILABLE; /* a staging budget, or a lost reservation */
    } else if (result.n == 4) {
        d->to.v = get_le32(result.p);
        d->staged_index = 0;
    }
}

static enum err stage_begun(struct cross_driver *d, struct slice result)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(pb_unpack(&pb__op_stage_begin_result__descriptor, result, &arena, &m));
    d->staged_index = ((const Pb__OpStageBeginResult *)m)->staged_index;
    d->staged = 0;
    return OK;
}

/* Of a batch that is refused, only the request that decided it knows the reason. */
static enum err decision_take(struct cross_driver *d, struct slice result)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(pb_unpack(&pb__op_cross_copy_end_result__descriptor, result, &arena, &m));
    const Pb__OpCrossCopyEndResult *decision = (const Pb__OpCrossCopyEndResult *)m;
    if (result.n == 0 || (d->decision.len > 0 && decision->refusal == ERR_UNAVAILABLE)) {
        return OK;
    }
    buf_reset(&d->decision);
    return buf_append_slice(&d->decision, result);
}

void cross_driver_answered(struct cross_driver *d, const struct cross_request *r, enum err status, struct slice result)
{
    enum err e = OK;
    if (status != OK) {
        request_failed(d, r, status, result);
    } else if (r->method == METHOD_STAGE_BEGIN) {
        e = stage_begun(d, result);
    } else if (r->method == METHOD_STAGE_CHUNK) {
        d->staged += repl_piece_span((uint32_t)r->body.len, r->staged_raw_bytes);
    } else if (r->method != METHOD_CROSS_COPY_FINISH) {
        e = decision_take(d, result);
        d->released = d->finished && e == OK;
    }
    d->failed = d->failed || e != OK;
}

bool cross_driver_batch_end(struct cross_driver *d, uint64_t now_ms)
{
    if (!d->failed) {
        d->added = d->adding;
        d->progress_ms = now_ms;
    }
    return !d->failed;
}
