/* ReadKept: what was expunged and can be brought back, as columns, a page at a time. ERR_NOTFOUND (account), ERR_INVAL
 * and ERR_LIMIT (the mailbox's name). */
#include "proto/base/scope.h"
#include "proto/message/cut.h"
#include "storage/mailbox/kept.h"
#include "storage/mailbox/spelling.h"
#include "storage/mailbox/tree.h"
#include "storage/method/node_info.h"
#include "storage/method/read.h"

#define ROWS_MAX 1000
#define LOOK_MAX 4000       /* rows read in one call, of which few may be wanted */
#define TEXT_BYTES_MAX 4096 /* encoded, a character takes up to 15 */
#define ROW_BYTES 60        /* of the columns, with the lengths */

struct kept_page {
    const struct store *store;
    struct account_id account;
    const Pb__ReadKept *req;
    struct slice name; /* the mailbox asked for, as spelling_key gives it; empty: all mailboxes */
    uint32_t mailbox;  /* the one with this name now; 0: none */
    uint32_t rows;
    uint32_t rows_max;
    uint32_t looked; /* rows read */
    size_t budget;   /* bytes left of the page */
    struct kept_key next;
    bool more;
    struct email_reader emails;
    struct buf value;
    struct buf texts;
    struct column time, mailboxes, uid, flags, internal, size, lens, references;
};

static void kept_page_fini(struct kept_page *p)
{
    email_reader_close(&p->emails);
    buf_fini(&p->value);
    buf_fini(&p->texts);
}

static enum err kept_columns_alloc(struct read_context *rc, struct kept_page *p)
{
    struct {
        struct column *c;
        size_t width;
    } all[] = {{&p->time, 8},     {&p->mailboxes, 4}, {&p->uid, 4},   {&p->flags, 8},
               {&p->internal, 8}, {&p->size, 4},      {&p->lens, 12}, {&p->references, 12}};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        all[i].c->p = arena_alloc(rc->arena, p->rows_max * all[i].width);
        TRY_ALLOC(all[i].c->p);
    }
    return OK;
}

/* Finds the mailbox that has the name now. It may have had another one when the message was expunged. */
static enum err find_mailbox(struct read_context *rc, struct kept_page *p)
{
    struct name_path path;
    struct tree_entry entry;
    struct slice name;
    uint32_t parent;
    if (p->req->name[0] == '\0') {
        return OK;
    }
    TRY(spelling_find(p->store, p->account, slice_str(p->req->name), rc->arena, &name));
    TRY(name_canonical(rc->arena, name, &name));
    TRY(name_split(name, &path));
    TRY(spelling_key(name, rc->arena, &p->name));
    enum err e = tree_find(p->store, p->account, &path, &entry, &parent);
    if (e != OK) {
        return store_optional(e);
    }
    p->mailbox = entry.mailbox;
    return OK;
}

static struct slice header_field(struct slice headers, const char *name)
{
    struct slice field_name;
    struct slice value;
    struct slice line;
    while (msg_header_next(&headers, &field_name, &value, &line)) {
        if (slice_ieq_str(field_name, name)) {
            return msg_cut_header(value, TEXT_BYTES_MAX);
        }
    }
    return slice_make(NULL, 0);
}

static enum err kept_add_texts(struct kept_page *p, const struct slice texts[3])
{
    for (size_t i = 0; i < 3; i++) {
        TRY(buf_append_slice(&p->texts, texts[i]));
        column_le32(&p->lens, (uint32_t)texts[i].n);
    }
    return OK;
}

/* `references` is 0 if the request has not asked for them. ERR_LIMIT: the page is full, nothing was added. */
static enum err kept_add_row(struct kept_page *p, const struct kept_key *at, const struct kept *kept,
                             uint32_t references)
{
    struct email_row email;
    struct msg_record m = {.headers = slice_str("")};
    if (!p->req->no_headers && !p->req->only_shared) {
        TRY(email_reader_record(&p->emails, kept->row.email, PACK_NEED_HEADERS, &email, &m));
    }
    const struct slice texts[3] = {kept->name, header_field(m.headers, "From"), header_field(m.headers, "Subject")};
    size_t bytes = ROW_BYTES + texts[0].n + texts[1].n + texts[2].n;
    if (p->rows == p->rows_max || bytes > p->budget) {
        return ERR_LIMIT;
    }
    TRY(kept_add_texts(p, texts));
    p->budget -= bytes;
    p->rows++;
    column_le64(&p->time, at->ms);
    column_le32(&p->mailboxes, at->mailbox);
    column_le32(&p->uid, at->uid);
    column_le64(&p->flags, kept->row.flags);
    column_le64(&p->internal, (uint64_t)kept->row.internal_s);
    column_le32(&p->size, kept->row.size);
    if (references > 0) {
        column_le64(&p->references, kept->row.email);
        column_le32(&p->references, references);
    }
    return OK;
}

static enum err is_wanted(const struct kept_page *p, const struct kept_key *at, const struct kept *kept, bool *out)
{
    struct slice name = p->name;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if (p->name.n > 0 && at->mailbox != p->mailbox) {
        TRY(spelling_key(kept->name, &arena, &name));
    }
    *out = slice_eq(name, p->name) && kept_is_removed(&kept->row) == (p->req->removed != 0);
    return OK;
}

static bool kept_is_in_period(const Pb__ReadKept *req, uint64_t ms)
{
    return ms >= req->since_ms && (req->until_ms == 0 || ms < req->until_ms);
}

/* Reads the row into *out_kept, which is valid until the next call. */
static enum err kept_select(struct kept_page *p, const struct kept_key *at, struct kept *out_kept, bool *out_wanted)
{
    buf_reset(&p->value);
    TRY(store_required(kept_get(p->store, p->account, at, &p->value, out_kept)));
    return is_wanted(p, at, out_kept, out_wanted);
}

static enum err kept_take_shared(struct kept_page *p, const struct kept_key *at, const struct kept_row *row)
{
    struct kept kept;
    struct kept_key shown = *at;
    bool wanted;
    uint32_t references;
    TRY(email_ref_count(p->store, p->account, row->email, &references));
    if (references == 1) {
        return OK;
    }
    TRY(kept_select(p, at, &kept, &wanted));
    if (!wanted || !kept_is_in_period(p->req, at->ms)) {
        shown.mailbox = 0;
    }
    return kept_add_row(p, &shown, &(struct kept){.row = *row}, references);
}

/* Reads the message at this key and adds it if it is wanted. ERR_LIMIT: the page is full. */
static enum err kept_take_row(struct kept_page *p, const struct kept_key *at, const struct kept_row *row)
{
    struct kept kept;
    bool wanted;
    uint32_t references = 0;
    if (p->looked++ == LOOK_MAX) {
        return ERR_LIMIT;
    }
    if (p->req->only_shared) {
        return kept_take_shared(p, at, row);
    }
    TRY(kept_select(p, at, &kept, &wanted));
    if (!wanted) {
        return OK;
    }
    if (p->req->with_references) {
        TRY(email_ref_count(p->store, p->account, row->email, &references));
    }
    return kept_add_row(p, at, &kept, references);
}

static enum err kept_rows(struct kept_page *p, const struct kept_key *from)
{
    SCOPED(kept_walk_close) struct kept_walk w = {.scan = {.c = NULL}};
    TRY(kept_walk_open(&w, p->store, p->account, from));
    w.backwards = p->req->backwards;
    for (;;) {
        struct kept_key at;
        struct kept_row row;
        enum err e = kept_walk_next(&w, &at, &row);
        if (e != OK) {
            return store_optional(e);
        }
        if (!p->req->only_shared && !kept_is_in_period(p->req, at.ms)) {
            return OK;
        }
        e = kept_take_row(p, &at, &row);
        if (e == ERR_LIMIT) {
            p->more = true;
            p->next = at;
            return OK;
        }
        TRY(e);
    }
}

static enum err kept_read_page(struct kept_page *p)
{
    struct kept_key from = {p->req->from_ms, (uint32_t)p->req->from_mailbox, p->req->from_uid};
    const uint64_t last_ms = p->req->until_ms - 1; /* Without a limit, this is the largest time. */
    if (p->req->backwards && (from.ms == 0 || from.ms > last_ms)) {
        from = (struct kept_key){last_ms, UINT32_MAX, UINT32_MAX};
    } else if (!p->req->backwards && !p->req->only_shared && from.ms < p->req->since_ms) {
        from = (struct kept_key){.ms = p->req->since_ms};
    }
    TRY(email_reader_open(&p->emails, p->store, p->account));
    return kept_rows(p, &from);
}

static enum err kept_answer_pack(const struct read_context *rc, const struct kept_page *p, struct buf *meta)
{
    Pb__ReadKeptResult answer = PB__READ_KEPT_RESULT__INIT;
    struct node_facts facts = {.undelete_retention_ms = 0};
    if (rc->node != NULL) {
        rc->node->facts(rc->node->ctx, &facts);
    }
    answer.retention_ms = facts.undelete_retention_ms;
    answer.rows = p->rows;
    answer.more = p->more;
    answer.next_ms = p->next.ms;
    answer.next_mailbox = p->next.mailbox;
    answer.next_uid = p->next.uid;
    answer.time_ms = column_data(&p->time);
    answer.mailbox = column_data(&p->mailboxes);
    answer.uid = column_data(&p->uid);
    answer.flags = column_data(&p->flags);
    answer.internal_s = column_data(&p->internal);
    answer.size = column_data(&p->size);
    answer.lens = column_data(&p->lens);
    answer.references = column_data(&p->references);
    answer.texts = pb_bytes(buf_slice(&p->texts));
    return pb_pack(&answer.base, meta);
}

static enum err kept_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta, struct buf *attach)
{
    const Pb__ReadKept *req = (const Pb__ReadKept *)request;
    struct store s = method_store(rc);
    struct account_row acct;
    SCOPED(kept_page_fini)
    struct kept_page p = {.store = &s, .account = {req->account}, .req = req, .budget = REPLY_BYTES_MAX};
    (void)attach;
    if (req->from_mailbox > UINT32_MAX) {
        return ERR_INVAL;
    }
    p.rows_max = req->max_rows == 0 || req->max_rows > ROWS_MAX ? ROWS_MAX : req->max_rows;
    buf_init(&p.value, SIZE_MAX / 2);
    buf_init(&p.texts, REPLY_BYTES_MAX);
    TRY(account_get_live(&s, p.account, &acct));
    TRY(find_mailbox(rc, &p));
    TRY(kept_columns_alloc(rc, &p));
    TRY(kept_read_page(&p));
    return kept_answer_pack(rc, &p, meta);
}

STORAGE_METHOD(kept) = {
    .method = METHOD_KEPT,
    .run = kept_run,
};
