/* ReadSortKeys: a row of proto/mail/sort_row.h for each message, a page at a time. A record is decoded only as far as
 * the criteria need, and ARRIVAL and SIZE need none. ERR_NOTFOUND, ERR_INVAL. */
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/thread.h"
#include "proto/mail/sort_row.h"
#include "proto/message/field.h"
#include "proto/message/sort_text.h"
#include "proto/schema/sort.pb-c.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/email.h"
#include "storage/method/read.h"

#define KEY_BYTES_MAX (SORT_CRITERIA_MAX * (SORT_TEXT_BYTES_MAX + 1) + SORT_UID_BYTES)
#define LINKS_BYTES_MAX (SORT_LINKS_REFERENCES + 8 * MSG_SORT_REFERENCES_MAX)
#define ROW_BYTES_MAX (SORT_ROW_HEAD_BYTES + KEY_BYTES_MAX + LINKS_BYTES_MAX)
/* Of a header that is read from the message, because the record lacks a wanted field. */
#define HEADER_BYTES_MAX ((size_t)4 * 1024 * 1024)
/* A page also ends after this time, since senders can write headers that are slow to decode. */
#define PAGE_MS 100
#define CLOCK_ROWS 16
#define THREAD_FIELDS                                                                                                  \
    (MSG_FIELD_BIT(MSG_FIELD_SUBJECT) | MSG_FIELD_BIT(MSG_FIELD_MESSAGE_ID) | MSG_FIELD_BIT(MSG_FIELD_REFERENCES) |    \
     MSG_FIELD_BIT(MSG_FIELD_IN_REPLY_TO))

struct sort_keys_page {
    const struct store *store;
    struct slice criteria;
    bool reads_records;
    enum pack_need need;
    struct email_reader emails;
    struct msg_sort_scratch scratch;
    struct buf header;
    struct column rows;
    /* The message that a row is made for. All but its row is set only if the criteria need it. */
    struct message_row message;
    struct email_row email;
    struct msg_record record;
};

static void sort_keys_page_fini(struct sort_keys_page *p)
{
    email_reader_close(&p->emails);
    msg_sort_scratch_fini(&p->scratch);
    buf_fini(&p->header);
}

static enum err check_criteria(struct sort_keys_page *p)
{
    if (p->criteria.n == 0 || p->criteria.n > SORT_CRITERIA_MAX) {
        return ERR_INVAL;
    }
    p->need = PACK_NEED_NUMBERS;
    for (size_t i = 0; i < p->criteria.n; i++) {
        enum sort_key key = sort_key_of(p->criteria.p[i]);
        if (key < SORT_KEY_ARRIVAL || key > SORT_KEY_THREAD || (key == SORT_KEY_THREAD && p->criteria.n > 1)) {
            return ERR_INVAL;
        }
        p->reads_records |= key >= SORT_KEY_DATE;
        if (key > SORT_KEY_DATE) {
            p->need = key == SORT_KEY_THREAD ? PACK_NEED_HEADERS : PACK_NEED_ENVELOPE;
        }
    }
    return OK;
}

static enum err add_number(struct sort_keys_page *p, int64_t v)
{
    put_be64(p->rows.p + p->rows.n, (uint64_t)v ^ UINT64_C(1) << 63);
    p->rows.n += SORT_NUMBER_BYTES;
    return OK;
}

static enum err add_text(struct sort_keys_page *p, struct slice text)
{
    if (text.n > 0) {
        column_bytes(&p->rows, text.p, size_min(text.n, SORT_TEXT_BYTES_MAX));
    }
    column_bytes(&p->rows, "", 1);
    return OK;
}

/* RFC 5256, 2.2. Programs that know no date write the first second of 1970. */
static int64_t sent_date(const struct sort_keys_page *p)
{
    if (p->record.sent_s == INT64_MIN || p->record.sent_s == 0) {
        return p->message.internal_s;
    }
    return p->record.sent_s;
}

static void take_if_present(struct slice *io, struct slice value)
{
    if (value.p != NULL) {
        *io = value;
    }
}

/* p->record has its header lines. wanted: a bit for each field. */
static enum err read_fields(struct sort_keys_page *p, uint64_t wanted, struct msg_sort_fields *out)
{
    *out = msg_sort_fields_read(p->record.headers);
    if ((p->record.headers_cut & wanted) == 0) {
        return OK;
    }
    size_t bytes = size_min(u32_min(p->record.header_bytes, email_bytes(&p->email)), HEADER_BYTES_MAX);
    buf_reset(&p->header);
    TRY(content_read(p->store, &p->email, 0, bytes, &p->header));
    /* The record may have fields that lie behind what was read. */
    struct msg_sort_fields read = msg_sort_fields_read(buf_slice(&p->header));
    take_if_present(&out->subject, read.subject);
    take_if_present(&out->message_id, read.message_id);
    take_if_present(&out->references, read.references);
    take_if_present(&out->in_reply_to, read.in_reply_to);
    return OK;
}

static enum err read_subject(struct sort_keys_page *p, struct slice *out)
{
    struct msg_sort_fields f;
    bool reply;
    enum err e = msg_sort_envelope_subject(&p->scratch, p->record.envelope, out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(email_reader_record(&p->emails, p->message.email, PACK_NEED_HEADERS, &p->email, &p->record));
    TRY(read_fields(p, MSG_FIELD_BIT(MSG_FIELD_SUBJECT), &f));
    return msg_sort_subject(&p->scratch, f.subject, out, &reply);
}

static enum err add_part(struct sort_keys_page *p, enum sort_key key)
{
    struct slice envelope = p->record.envelope;
    struct slice text = {0};
    switch (key) {
    case SORT_KEY_ARRIVAL:
        return add_number(p, p->message.internal_s);
    case SORT_KEY_SIZE:
        return add_number(p, p->message.size);
    case SORT_KEY_DATE:
    case SORT_KEY_THREAD:
        return add_number(p, sent_date(p));
    case SORT_KEY_SUBJECT:
        TRY(read_subject(p, &text));
        break;
    case SORT_KEY_FROM:
        TRY(msg_sort_mailbox(&p->scratch, envelope, MSG_ENVELOPE_FROM, &text));
        break;
    case SORT_KEY_TO:
        TRY(msg_sort_mailbox(&p->scratch, envelope, MSG_ENVELOPE_TO, &text));
        break;
    case SORT_KEY_CC:
        TRY(msg_sort_mailbox(&p->scratch, envelope, MSG_ENVELOPE_CC, &text));
        break;
    case SORT_KEY_DISPLAYFROM:
        TRY(msg_sort_display(&p->scratch, envelope, MSG_ENVELOPE_FROM, &text));
        break;
    case SORT_KEY_DISPLAYTO:
        TRY(msg_sort_display(&p->scratch, envelope, MSG_ENVELOPE_TO, &text));
        break;
    }
    return add_text(p, text);
}

static enum err add_key(struct sort_keys_page *p, uint32_t uid)
{
    for (size_t i = 0; i < p->criteria.n; i++) {
        size_t at = p->rows.n;
        TRY(add_part(p, sort_key_of(p->criteria.p[i])));
        for (; (p->criteria.p[i] & SORT_REVERSE) != 0 && at < p->rows.n; at++) {
            p->rows.p[at] ^= 0xff;
        }
    }
    put_be32(p->rows.p + p->rows.n, uid);
    p->rows.n += SORT_UID_BYTES;
    return OK;
}

static enum err add_links(struct sort_keys_page *p)
{
    struct msg_sort_fields f;
    struct slice subject;
    bool reply;
    uint64_t references[MSG_SORT_REFERENCES_MAX];
    TRY(read_fields(p, THREAD_FIELDS, &f));
    TRY(msg_sort_subject(&p->scratch, f.subject, &subject, &reply));
    p->rows.p[p->rows.n++] = reply;
    column_le64(&p->rows, subject.n == 0 ? 0 : hash_stable(subject.p, subject.n));
    column_le64(&p->rows, msg_sort_id_next(&f.message_id));
    size_t n = msg_sort_references(f.references, f.in_reply_to, references);
    for (size_t i = 0; i < n; i++) {
        column_le64(&p->rows, references[i]);
    }
    return OK;
}

static enum err sort_keys_add_row(struct sort_keys_page *p, uint32_t uid)
{
    uint8_t *head = p->rows.p + p->rows.n;
    if (p->reads_records) {
        TRY(email_reader_record(&p->emails, p->message.email, p->need, &p->email, &p->record));
    }
    p->rows.n += SORT_ROW_HEAD_BYTES;
    size_t key_at = p->rows.n;
    TRY(add_key(p, uid));
    size_t links_at = p->rows.n;
    if (sort_key_of(p->criteria.p[0]) == SORT_KEY_THREAD) {
        TRY(add_links(p));
    }
    put_le16(head, (uint16_t)(links_at - key_at));
    put_le16(head + 2, (uint16_t)(p->rows.n - links_at));
    return OK;
}

static enum err add_rows(struct sort_keys_page *p, struct message_walk *w, bool yields, uint32_t *out_next_uid)
{
    uint64_t yielded_us = 0;
    uint64_t end_ms = clock_mono_ms(clock_system()) + PAGE_MS;
    for (unsigned n = 1;; n++) {
        uint32_t uid;
        enum err e = message_walk_next(w, &uid, &p->message);
        if (e != OK) {
            return store_optional(e);
        }
        if (yields && n % CLOCK_ROWS == 0) {
            thread_yield_often(&yielded_us);
        }
        bool late = (n % CLOCK_ROWS == 0 || p->header.len > 0) && clock_mono_ms(clock_system()) >= end_ms;
        if (late || p->rows.n > REPLY_BYTES_MAX - ROW_BYTES_MAX) {
            *out_next_uid = uid;
            return OK;
        }
        TRY(sort_keys_add_row(p, uid));
    }
}

static enum err sort_keys_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                              struct buf *attach)
{
    const Pb__ReadSortKeys *req = (const Pb__ReadSortKeys *)request;
    struct store s = method_store(rc);
    struct account_id account = {req->account};
    struct account_row acct;
    struct mailbox_row row;
    Pb__ReadSortKeysResult answer = PB__READ_SORT_KEYS_RESULT__INIT;
    SCOPED_UIDSET(uids);
    SCOPED(message_walk_close) struct message_walk w = {.next = 0};
    SCOPED(sort_keys_page_fini) struct sort_keys_page p = {.store = &s, .criteria = pb_slice(req->criteria)};
    msg_sort_scratch_init(&p.scratch);
    buf_init(&p.header, HEADER_BYTES_MAX);
    TRY(check_criteria(&p));
    TRY(method_mailbox(&s, req->account, req->mailbox, &acct, &row));
    TRY(method_uids(req->uids, &uids));
    TRY(buf_reserve(attach, REPLY_BYTES_MAX, &p.rows.p));
    TRY(email_reader_open(&p.emails, &s, account));
    TRY(message_walk_open(&w, &s, account, (uint32_t)req->mailbox, &uids, req->from_uid));
    TRY(add_rows(&p, &w, rc->is_background, &answer.next_uid));
    buf_commit(attach, p.rows.n);
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(sort_keys) = {
    .method = METHOD_SORT_KEYS,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ}}},
    .run = sort_keys_run,
};
