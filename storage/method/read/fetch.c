/* ReadFetch: rows of a mailbox as columns, a page at a time. Nothing is allocated or parsed per row: columns have room
 * for a page, texts are copied from the records, which are decoded only as far as the columns need. ERR_NOTFOUND,
 * ERR_INVAL. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/fetch_columns.h"
#include "proto/message/preview.h"
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/changes.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/pop3_entry.h"
#include "storage/mailbox/size_estimate.h"
#include "storage/method/fetch_content.h"
#include "storage/method/read.h"

#define TEXT_BYTES_LIKELY 48
#define RECORD_TEXTS 5        /* FETCH_COL_TEXT_MASK without the content and the preview */
#define POP3_NUMBERS_BYTES 20 /* at least what a Pop3Entry takes beside its UIDL */
/* A few octets of a body may cost the decoding of a frame. So much of the page is spent for that at most. */
#define SECTION_COST_BYTES 4096

struct fetch {
    const struct read_context *rc;
    const struct store *store;
    struct account_id account;
    uint32_t mailbox;
    const Pb__ReadFetch *req;
    uint64_t changed_since; /* 0: all rows; also after a restore, which may have taken back the flags of any */
    struct email_reader emails;
    struct buf envelope; /* one that is rebuilt from the header fields of its record */
    bool reads_emails;
    uint32_t keywords;      /* of the mailbox */
    size_t n_texts;         /* text columns asked for */
    size_t fixed_bytes;     /* of one row in all columns */
    size_t budget;          /* bytes left of the page */
    size_t reply_bytes_max; /* bounds the first row, too */
    uint32_t rows;
    uint32_t rows_max; /* the columns have room for */
    uint32_t next_uid;
    struct column columns[FETCH_N_COLUMNS]; /* p is NULL where the column was not asked for */
    struct overflow_columns overflow;
    struct column content_offsets; /* p is NULL without sections */
    Pb__Pop3Entry **pop3;          /* NULL: they were not asked for, or the mailbox has none */
    size_t n_pop3;
    uint8_t *estimates; /* NULL: they were not asked for, or the mailbox is not imported */
    bool has_estimates;
    struct msg_preview preview; /* of the row that is being added */
    struct buf *attach;
    struct packed_reply packed;
};

static void fetch_fini(struct fetch *f)
{
    email_reader_close(&f->emails);
    buf_fini(&f->envelope);
    packed_reply_fini(&f->packed);
}

static enum err columns_alloc(struct read_context *rc, struct fetch *f)
{
    for (unsigned id = 0; id < FETCH_N_COLUMNS; id++) {
        size_t width = fetch_column_width(id, f->req->columns);
        if (width == 0) {
            continue;
        }
        f->columns[id].p = arena_alloc(rc->arena, f->rows_max * width);
        TRY_ALLOC(f->columns[id].p);
    }
    if (f->req->n_sections > 0) {
        f->content_offsets.p = arena_alloc(rc->arena, f->rows_max * sizeof(uint32_t));
        TRY_ALLOC(f->content_offsets.p);
    }
    if ((f->req->columns & FETCH_COL_FLAGS) == 0) {
        return OK;
    }
    return overflow_alloc(&f->overflow, rc->arena, f->rows_max, f->keywords);
}

/* With FETCH_COL_WHOLE an envelope that lacks something is rebuilt, or else sent as an empty text. */
static enum err envelope_of(struct fetch *f, const struct msg_record *m, struct slice *out)
{
    *out = m->envelope;
    if ((f->req->columns & FETCH_COL_WHOLE) == 0 || (!m->older && m->lacks == 0)) {
        return OK;
    }
    enum err e = msg_record_envelope(m, &f->envelope, out);
    if (e == ERR_NOTFOUND) {
        *out = slice_str("");
        return OK;
    }
    return e;
}

static struct slice empty_if(bool empty, struct slice text)
{
    return empty ? slice_str("") : text;
}

static enum pack_need need_of(uint32_t columns)
{
    if ((columns & (FETCH_COL_BODY | FETCH_COL_BODYSTRUCTURE | FETCH_COL_PREVIEW)) != 0) {
        return PACK_NEED_ALL;
    }
    if ((columns & FETCH_COL_HEADERS) != 0) {
        return PACK_NEED_HEADERS;
    }
    return PACK_NEED_ENVELOPE;
}

/* Delivery fields change neither ENVELOPE nor BODYSTRUCTURE. */
static bool needs_delivery_fields(uint32_t columns)
{
    return (columns & (FETCH_COL_RECORD | FETCH_COL_PREVIEW)) != 0 ||
           (columns & (FETCH_COL_HEADERS | FETCH_COL_SHARED_HEADERS)) == FETCH_COL_HEADERS;
}

/* out_record is set only for FETCH_COL_RECORD. */
static enum err record_of(struct fetch *f, uint64_t email, struct email_row *out_row, struct slice *out_record,
                          struct msg_record *out)
{
    struct slice stored;
    if (!needs_delivery_fields(f->req->columns)) {
        TRY(email_reader_stored(&f->emails, email, out_row, &stored));
        return email_record_decode(out_row, stored, need_of(f->req->columns), &f->emails.sections, NULL, out);
    }
    if ((f->req->columns & FETCH_COL_RECORD) == 0) {
        return email_reader_record(&f->emails, email, need_of(f->req->columns), out_row, out);
    }
    TRY(email_reader_get(&f->emails, email, out_row, out_record));
    return msg_record_decode(*out_record, out);
}

static void page_spend(struct fetch *f, size_t bytes)
{
    f->budget -= size_min(bytes, f->budget);
}

struct preview_source {
    struct fetch *f;
    const struct email_row *email;
};

/* What is read for a preview counts as if it were sent, which keeps the time for a page short. */
static enum err preview_read(void *ctx, uint32_t offset, uint32_t bytes, struct buf *out)
{
    const struct preview_source *source = ctx;
    page_spend(source->f, bytes);
    return method_body_range(source->f->store, source->email, offset, bytes, out);
}

/* An email's row, and the texts that were asked for of its record, in the order of their bits. */
static enum err texts_of(struct fetch *f, uint64_t email, struct email_row *out_row, struct slice out[RECORD_TEXTS],
                         size_t *out_n)
{
    uint32_t columns = f->req->columns;
    struct slice record = {0};
    struct msg_record m;
    size_t n = 0;
    TRY(record_of(f, email, out_row, &record, &m));
    if ((columns & FETCH_COL_ENVELOPE) != 0) {
        TRY(envelope_of(f, &m, &out[n++]));
    }
    bool structure = (columns & (FETCH_COL_BODY | FETCH_COL_BODYSTRUCTURE)) != 0;
    bool lacks = structure && (columns & FETCH_COL_WHOLE) != 0 && msg_record_lacks(&m, MSG_LACKS_BODYSTRUCTURE);
    if ((columns & FETCH_COL_BODY) != 0) {
        out[n++] = empty_if(lacks, m.body);
    }
    if ((columns & FETCH_COL_BODYSTRUCTURE) != 0) {
        out[n++] = empty_if(lacks, m.bodystructure);
    }
    if ((columns & FETCH_COL_HEADERS) != 0) {
        out[n++] = empty_if(m.headers_cut != 0, m.headers);
    }
    if ((columns & FETCH_COL_RECORD) != 0) {
        out[n++] = record;
    }
    if ((columns & FETCH_COL_PREVIEW) != 0) {
        struct preview_source source = {.f = f, .email = out_row};
        enum err e = msg_preview_make(&m, preview_read, &source, &f->preview);
        if (e == ERR_CORRUPT && method_damage_lasts(f->rc)) {
            f->preview.bytes = 0;
        } else {
            TRY(e);
        }
    }
    *out_n = n;
    return OK;
}

/* ERR_LIMIT: the page is full, nothing was added. */
static enum err take_room(struct fetch *f, size_t bytes)
{
    if ((bytes > f->budget && f->rows > 0) || f->rows == f->rows_max) {
        return ERR_LIMIT;
    }
    page_spend(f, bytes);
    return OK;
}

static enum err add_texts(struct fetch *f, const struct slice *texts, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        TRY(buf_append_slice(f->attach, texts[i]));
        column_le32(&f->columns[FETCH_LENS], (uint32_t)texts[i].n);
    }
    return OK;
}

/* other_bytes: of the row. texts: the last one is the record, if that was asked for. */
static struct msg_range content_choose(const struct fetch *f, const struct email_row *email, const struct slice *texts,
                                       size_t n_texts, size_t other_bytes)
{
    struct msg_record record;
    const bool has_record = f->req->n_sections > 0 && (f->req->columns & FETCH_COL_RECORD) != 0 && n_texts > 0 &&
                            msg_record_decode(texts[n_texts - 1], &record) == OK;
    struct msg_range range = fetch_content_range(f->req, email, has_record ? &record : NULL);
    const bool is_small = range.length <= FETCH_CONTENT_MAX && other_bytes + range.length <= f->reply_bytes_max;
    if (!is_small && (!f->rc->is_large || range.length > LARGE_CONTENT_MAX)) {
        range.length = 0;
    }
    return range;
}

/* A damaged message is left empty, like a large one. The caller hears of the damage when it asks for it alone. */
static enum err add_content(struct fetch *f, const struct email_row *email, struct msg_range range)
{
    struct packed_reply *packed = f->req->packed ? &f->packed : NULL;
    enum err e = content_read_packed(f->store, email, range.from, range.length, packed, f->attach);
    if (e != ERR_CORRUPT || !method_damage_lasts(f->rc)) {
        TRY(e);
    }
    column_le32(&f->columns[FETCH_LENS], e == OK ? range.length : 0);
    if (f->content_offsets.p != NULL) {
        column_le32(&f->content_offsets, range.from);
        page_spend(f, sizeof(uint32_t) + u32_min(email_bytes(email) - range.length, SECTION_COST_BYTES));
    }
    return OK;
}

/* The columns that need the email's row or its record. */
static enum err add_email(struct fetch *f, const struct message_row *row)
{
    uint32_t columns = f->req->columns;
    struct email_row email;
    struct slice texts[RECORD_TEXTS];
    size_t n = 0;
    struct msg_range content = {0, 0};
    if ((columns & FETCH_COL_TEXT_MASK & ~FETCH_COL_CONTENT) != 0) {
        TRY(texts_of(f, row->email, &email, texts, &n));
    } else {
        TRY(email_reader_row(&f->emails, row->email, &email));
    }
    size_t bytes = f->fixed_bytes + f->preview.bytes;
    for (size_t i = 0; i < n; i++) {
        bytes += texts[i].n;
    }
    if ((columns & FETCH_COL_CONTENT) != 0) {
        content = content_choose(f, &email, texts, n, bytes);
    }
    TRY(take_room(f, bytes + content.length));
    TRY(add_texts(f, texts, n));
    if ((columns & FETCH_COL_CONTENT) != 0) {
        TRY(add_content(f, &email, content));
    }
    if ((columns & FETCH_COL_PREVIEW) != 0) {
        struct slice preview = slice_make(f->preview.utf8, f->preview.bytes);
        TRY(add_texts(f, &preview, 1));
    }
    if ((columns & FETCH_COL_OBJECTID) != 0) {
        column_bytes(&f->columns[FETCH_OBJECTID], email.emailid, 16);
        column_bytes(&f->columns[FETCH_OBJECTID], email.threadid, 16);
    }
    return OK;
}

/* Adds a value to a column, if it was asked for. */
static void fetch_le32(struct fetch *f, enum fetch_column_id id, uint32_t v)
{
    if (f->columns[id].p != NULL) {
        column_le32(&f->columns[id], v);
    }
}

static void fetch_le64(struct fetch *f, enum fetch_column_id id, uint64_t v)
{
    if (f->columns[id].p != NULL) {
        column_le64(&f->columns[id], v);
    }
}

/* The columns that the message's row has. */
static void add_fixed(struct fetch *f, uint32_t uid, const struct message_row *row)
{
    bool lines = (f->req->columns & FETCH_COL_LINES) != 0;
    fetch_le32(f, FETCH_UID, uid);
    fetch_le64(f, FETCH_FLAGS, row->flags);
    fetch_le64(f, FETCH_MODSEQ, row->modseq);
    fetch_le64(f, FETCH_INTERNAL, (uint64_t)row->internal_s);
    fetch_le64(f, FETCH_SAVED, (uint64_t)row->save_s);
    fetch_le32(f, FETCH_SIZE, lines ? row->size + row->line_end_bytes : row->size);
}

static enum err add_pop3(struct fetch *f, uint32_t uid)
{
    struct pop3_entry stored;
    Pb__Pop3Entry entry = PB__POP3_ENTRY__INIT;
    TRY(pop3_entry_get(f->store, f->account, f->mailbox, uid, &stored));
    if (pop3_entry_is_empty(stored)) {
        return OK;
    }
    entry.uid = uid;
    entry.place = stored.place;
    entry.uidl = pb_bytes(slice_make(arena_slice_str(f->rc->arena, stored.uidl), stored.uidl.n));
    f->pop3[f->n_pop3] = arena_dup(f->rc->arena, &entry, sizeof(entry));
    if (entry.uidl.data == NULL || f->pop3[f->n_pop3] == NULL) {
        return ERR_NOMEM;
    }
    f->n_pop3++;
    page_spend(f, POP3_NUMBERS_BYTES + stored.uidl.n);
    return OK;
}

static enum err add_estimate(struct fetch *f, uint32_t uid)
{
    uint32_t estimate;
    TRY(size_estimate_get(f->store, f->account, f->mailbox, uid, &estimate));
    put_le32(f->estimates + (size_t)f->rows * SIZE_ESTIMATE_BYTES, estimate);
    f->has_estimates = f->has_estimates || estimate != 0;
    page_spend(f, SIZE_ESTIMATE_BYTES);
    return OK;
}

/* ERR_LIMIT: the page is full. */
static enum err fetch_add_row(struct fetch *f, uint32_t uid, const struct message_row *row)
{
    if (f->reads_emails) {
        TRY(add_email(f, row));
    } else {
        TRY(take_room(f, f->fixed_bytes));
    }
    if (f->columns[FETCH_FLAGS].p != NULL && (row->flags & FLAG_OVERFLOW) != 0) {
        page_spend(f, overflow_bytes(f->keywords));
        TRY(overflow_add(&f->overflow, f->store, f->account, f->mailbox, uid, row->flags));
    }
    if (f->pop3 != NULL) {
        TRY(add_pop3(f, uid));
    }
    if (f->estimates != NULL) {
        TRY(add_estimate(f, uid));
    }
    add_fixed(f, uid, row);
    f->rows++;
    return OK;
}

/* Adds rows until the page is full or the mailbox ends. */
static enum err fetch_rows(struct fetch *f, const struct uidset *uids)
{
    SCOPED(message_walk_close) struct message_walk w = {.next = 0};
    TRY(message_walk_open(&w, f->store, f->account, f->mailbox, uids, f->req->from_uid));
    for (;;) {
        uint32_t uid;
        struct message_row row;
        enum err e = message_walk_next(&w, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        if (f->changed_since != 0 && row.modseq <= f->changed_since) {
            continue;
        }
        e = fetch_add_row(f, uid, &row);
        if (e == ERR_LIMIT) {
            f->next_uid = uid;
            return OK;
        }
        TRY(e);
    }
}

/* CHANGEDSINCE over a large mailbox: the indexes name the rows to walk, unless those are most of the mailbox. */
static enum err narrow_to_changed(struct fetch *f, const struct mailbox_row *row, struct uidset *io_uids)
{
    SCOPED_UIDSET(changed);
    SCOPED_UIDSET(both);
    enum err e = changes_uids(f->store, f->account, f->mailbox, f->changed_since, row->modseq, &changed);
    if (e == ERR_LIMIT) {
        return OK;
    }
    TRY(e);
    TRY(uidset_intersect(&both, io_uids, &changed));
    return uidset_copy(io_uids, &both);
}

static enum err read_page(struct read_context *rc, struct fetch *f, const struct mailbox_row *row, struct uidset *uids)
{
    TRY(columns_alloc(rc, f));
    if ((f->req->columns & FETCH_COL_POP3) != 0 && row->imported != 0) {
        f->pop3 = arena_alloc(rc->arena, f->rows_max * sizeof(Pb__Pop3Entry *));
        TRY_ALLOC(f->pop3);
    }
    if ((f->req->columns & FETCH_COL_ESTIMATE) != 0 && row->imported != 0) {
        f->estimates = arena_alloc(rc->arena, (size_t)f->rows_max * SIZE_ESTIMATE_BYTES);
        TRY_ALLOC(f->estimates);
    }
    if (f->changed_since != 0) {
        TRY(narrow_to_changed(f, row, uids));
    }
    if (f->reads_emails) {
        TRY(email_reader_open(&f->emails, f->store, f->account));
    }
    return fetch_rows(f, uids);
}

static enum err answer_pack(const struct fetch *f, const struct keyword_table *table, struct buf *meta)
{
    Pb__ReadFetchResult answer = PB__READ_FETCH_RESULT__INIT;
    Pb__PackedAttachment description;
    for (unsigned id = 0; id < FETCH_N_COLUMNS; id++) {
        ProtobufCBinaryData data = column_data(&f->columns[id]);
        memcpy((char *)&answer + fetch_columns[id].field, &data, sizeof(data));
    }
    answer.next_uid = f->next_uid;
    answer.rows = f->rows;
    answer.overflow = column_data(&f->overflow.low);
    answer.overflow_more = column_data(&f->overflow.more);
    answer.content_offsets = column_data(&f->content_offsets);
    answer.pop3 = f->pop3;
    answer.n_pop3 = f->n_pop3;
    if (f->has_estimates) {
        answer.estimates = (ProtobufCBinaryData){(size_t)f->rows * SIZE_ESTIMATE_BYTES, f->estimates};
    }
    answer.packed = fetch_content_describe(&f->packed, f->attach, &description);
    answer.keywords = table->names;
    answer.n_keywords = table->n;
    return pb_pack(&answer.base, meta);
}

static void fetch_init(struct fetch *f, const Pb__ReadFetch *req, const struct keyword_table *table)
{
    size_t most = REPLY_BYTES_MAX - method_keywords_bytes(table);
    f->req = req;
    f->reply_bytes_max = most;
    f->budget = req->max_bytes != 0 && req->max_bytes < most ? req->max_bytes : most;
    f->n_texts = (size_t)__builtin_popcount(req->columns & FETCH_COL_TEXT_MASK);
    f->fixed_bytes = 0;
    for (unsigned id = 0; id < FETCH_N_COLUMNS; id++) {
        f->fixed_bytes += fetch_column_width(id, req->columns);
    }
    /* The first row always fits. A text is rarely shorter than this: columns need no room for more rows. */
    f->rows_max = (uint32_t)(f->budget / (f->fixed_bytes + TEXT_BYTES_LIKELY * f->n_texts)) + 1;
    f->reads_emails = (req->columns & (FETCH_COL_TEXT_MASK | FETCH_COL_OBJECTID)) != 0;
}

static enum err fetch_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                          struct buf *attach)
{
    const Pb__ReadFetch *req = (const Pb__ReadFetch *)request;
    struct store s = method_store(rc);
    struct account_row acct;
    struct mailbox_row row;
    struct keyword_table table = {.names = NULL, .n = 0};
    SCOPED(fetch_fini)
    struct fetch f = {
        .rc = rc, .store = &s, .account = {req->account}, .mailbox = (uint32_t)req->mailbox, .attach = attach};
    buf_init(&f.envelope, SIZE_MAX / 4);
    packed_reply_init(&f.packed);
    if (req->n_sections > FETCH_SECTIONS_MAX) {
        return ERR_INVAL;
    }
    rc->is_large = rc->carries_large && req->large;
    TRY(method_mailbox(&s, req->account, req->mailbox, &acct, &row));
    if ((req->columns & FETCH_COL_FLAGS) != 0) {
        TRY(keyword_table_get(&s, f.account, f.mailbox, row.keywords, rc->arena, &table));
    }
    fetch_init(&f, req, &table);
    f.keywords = row.keywords;
    f.changed_since = ahead_between(req->changed_since, row.modseq) ? 0 : req->changed_since;
    SCOPED_UIDSET(uids);
    TRY(method_uids(req->uids, &uids));
    TRY(read_page(rc, &f, &row, &uids));
    return answer_pack(&f, &table, meta);
}

STORAGE_METHOD(fetch) = {
    .method = METHOD_FETCH,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ}}},
    .run = fetch_run,
};
