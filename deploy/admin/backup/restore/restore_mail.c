/* Copies the messages of one mailbox from the backup into the cluster. A message is there already if one with the
 * same octets and internal date is: ids do not help, since an appended message gets new ones. So a restore can be
 * repeated without doubling anything. Messages that are there keep their flags. */
#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/backup/restore/restore.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/fetch_rows.h"
#include "deploy/admin/verbs/accounts/upload.h"
#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/uidset.h"

#define ATTACH_BYTES_MAX ((size_t)1 << 20)
#define COLUMNS (FETCH_COL_FLAGS | FETCH_COL_INTERNAL | FETCH_COL_SIZE | FETCH_COL_CONTENT)

/* A message that the cluster's mailbox has. */
struct have {
    int64_t internal_s;
    uint32_t size;
    uint32_t uid;
    bool used; /* matched by a message of the backup */
};

struct mail_run {
    const struct mail_side *from;
    const struct mail_side *to;
    uint64_t from_mailbox;
    uint64_t to_mailbox;
    const char *to_name;
    struct have *have; /* by date and size */
    size_t n_have;
    struct mail_counts *counts;
    struct buf page; /* texts of a page of the backup */
    struct buf a;    /* pieces of bodies */
    struct buf b;
    bool lacking; /* the backup does not have all octets of the message in hand */
    struct buf *why;
};

static enum err restore_mail_explain(struct mail_run *r, enum err e, const struct fetch_row *m)
{
    enum err ignored = buf_printf(r->why, "%s: cannot restore the message of %u bytes with UID %u in the backup",
                                  r->to_name, m->size, m->uid);
    if (r->from->archive_why->len > 0) {
        const struct slice reason = buf_slice(r->from->archive_why);
        (void)!buf_printf(r->why, ": the archive: %.*s", (int)reason.n, (const char *)reason.p);
    }
    (void)ignored; /* the error is enough */
    return e;
}

/* --- what is there --- */

static int by_date_and_size(const void *a, const void *b)
{
    const struct have *x = a;
    const struct have *y = b;
    if (x->internal_s != y->internal_s) {
        return (x->internal_s > y->internal_s) - (x->internal_s < y->internal_s);
    }
    return (x->size > y->size) - (x->size < y->size);
}

static enum err have_add(struct mail_run *r, const Pb__ReadFetchResult *page)
{
    struct have *more = mem_realloc(r->have, (r->n_have + page->rows + 1) * sizeof(*more));
    TRY_ALLOC(more);
    r->have = more;
    for (uint32_t i = 0; i < page->rows; i++) {
        more[r->n_have++] = (struct have){.internal_s = (int64_t)get_le64(fetch_column_value(page, FETCH_INTERNAL, i)),
                                          .size = get_le32(fetch_column_value(page, FETCH_SIZE, i)),
                                          .uid = get_le32(fetch_column_value(page, FETCH_UID, i))};
    }
    return OK;
}

static enum err all_uids(struct buf *out)
{
    SCOPED_UIDSET(all);
    TRY(uidset_add_range(&all, 1, UINT32_MAX));
    return uidset_encode(&all, out);
}

static enum err restore_mail_fetch(const struct mail_side *side, uint64_t mailbox, uint32_t columns, uint32_t from_uid,
                                   struct buf *attach, const Pb__ReadFetchResult **out)
{
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    const Pb__ReadFetchResult *page = NULL;
    SCOPED_BUF(uids, 4096);
    TRY(all_uids(&uids));
    req.account = side->account.v;
    req.mailbox = mailbox;
    req.columns = columns;
    req.from_uid = from_uid;
    req.uids = (ProtobufCBinaryData){.len = uids.len, .data = (uint8_t *)(uintptr_t)buf_slice(&uids).p};
    TRY(mail_side_call(side, rpc_fetch(&req, &page), slice_str(""), attach));
    if (!fetch_columns_complete(page, columns)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    *out = page;
    return OK;
}

static enum err load_have(struct mail_run *r)
{
    Pb__ReadSelect select = PB__READ_SELECT__INIT;
    const Pb__ReadSelectResult *reply = NULL;
    select.account = r->to->account.v;
    select.name = (char *)(uintptr_t)r->to_name;
    select.pages = true; /* the mailbox's UIDs are not needed */
    TRY(mail_side_call(r->to, rpc_select(&select, &reply), slice_str(""), NULL));
    r->to_mailbox = reply->info->mailbox;
    for (uint32_t from_uid = 1; from_uid != 0;) {
        const Pb__ReadFetchResult *page;
        TRY(restore_mail_fetch(r->to, r->to_mailbox, FETCH_COL_INTERNAL | FETCH_COL_SIZE, from_uid, &r->a, &page));
        TRY(have_add(r, page));
        from_uid = page->next_uid;
    }
    if (r->n_have > 0) {
        qsort(r->have, r->n_have, sizeof(*r->have), by_date_and_size);
    }
    return OK;
}

static enum err body_read(const struct mail_side *side, uint64_t mailbox, uint32_t uid, uint32_t offset, uint32_t n,
                          struct buf *out)
{
    Pb__ReadBody req = PB__READ_BODY__INIT;
    const Pb__ReadBodyResult *reply = NULL;
    req.account = side->account.v;
    req.mailbox = mailbox;
    req.uid = uid;
    req.offset = offset;
    req.length = n;
    TRY(mail_side_call(side, rpc_body(&req, &reply), slice_str(""), out));
    if (out->len != n) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static uint32_t piece(uint32_t size, uint32_t offset)
{
    return u32_min(size - offset, STAGE_CHUNK_BYTES);
}

/* Reads a piece of a message of the backup into r->a. */
static enum err saved_read(struct mail_run *r, const struct fetch_row *m, uint32_t offset)
{
    enum err e = body_read(r->from, r->from_mailbox, m->uid, offset, piece(m->size, offset), &r->a);
    r->lacking = e == ERR_CORRUPT;
    return e;
}

static enum err same_bytes(struct mail_run *r, const struct fetch_row *m, uint32_t uid, bool *out)
{
    bool same = true;
    for (uint32_t off = 0; same && off < m->size; off += STAGE_CHUNK_BYTES) {
        TRY(saved_read(r, m, off));
        TRY(body_read(r->to, r->to_mailbox, uid, off, piece(m->size, off), &r->b));
        same = slice_eq(buf_slice(&r->a), buf_slice(&r->b));
    }
    *out = same;
    return OK;
}

/* The backup's pack is lost, but the original message may have been repaired from an older chain. */
static enum err original_check(struct mail_run *r, const struct fetch_row *m, bool *out_readable)
{
    enum err e = OK;
    for (uint32_t off = 0; e == OK && off < m->size; off += STAGE_CHUNK_BYTES) {
        e = body_read(r->to, r->to_mailbox, m->uid, off, piece(m->size, off), &r->b);
    }
    if (e != ERR_COLD || !r->to->has_lost_mail) {
        buf_reset(r->from->archive_why);
    }
    *out_readable = e == OK;
    return e;
}

static enum err same_body(struct mail_run *r, const struct fetch_row *m, uint32_t uid, bool *out)
{
    *out = false;
    enum err e = same_bytes(r, m, uid, out);
    const bool is_original =
        r->from->account.v == r->to->account.v && r->from_mailbox == r->to_mailbox && uid == m->uid;
    if (e == ERR_COLD && r->from->archive_why->len > 0 && is_original) {
        e = original_check(r, m, out);
    }
    const bool is_lost = e == ERR_COLD && r->from->archive_why->len == 0 && r->to->has_lost_mail;
    if (is_lost || e == ERR_EXPUNGED || (e == ERR_CORRUPT && !r->lacking)) {
        return OK;
    }
    return e;
}

static enum err is_there(struct mail_run *r, const struct fetch_row *m, bool *out)
{
    const struct have want = {.internal_s = m->internal_s, .size = m->size};
    size_t low = 0;
    *out = false;
    for (size_t high = r->n_have; low < high;) {
        size_t middle = (low + high) / 2;
        bool less = by_date_and_size(&r->have[middle], &want) < 0;
        if (less) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    for (size_t i = low; i < r->n_have && by_date_and_size(&r->have[i], &want) == 0; i++) {
        if (r->have[i].used) {
            continue;
        }
        enum err e = same_body(r, m, r->have[i].uid, &r->have[i].used);
        if (e != OK || r->have[i].used) {
            *out = r->have[i].used;
            return e;
        }
    }
    return OK;
}

/* --- what is not --- */

static enum err restore_mail_write(struct mail_run *r, const struct fetch_row *m, struct verb_upload *upload)
{
    _Static_assert(FETCH_CONTENT_MAX == BODY_INLINE_MAX, "a message that a page holds is attached, and no other");
    if (m->content.n == m->size) {
        return verb_upload_write(upload, m->content);
    }
    for (uint32_t off = 0; off < m->size; off += STAGE_CHUNK_BYTES) {
        const enum err e = saved_read(r, m, off);
        if (e != OK) {
            verb_upload_abort(upload);
            return e;
        }
        TRY(verb_upload_write(upload, buf_slice(&r->a)));
    }
    return OK;
}

static enum err restore_mail_append(struct mail_run *r, const Pb__ReadFetchResult *page, const struct fetch_row *m)
{
    Pb__OpAppend op = PB__OP_APPEND__INIT;
    const struct verb_upload_target to = {r->to->verb, r->to->shard, r->to->account, r->to->encoder};
    char *keywords[FETCH_ROW_KEYWORDS_MAX];
    SCOPED(verb_upload_fini) struct verb_upload upload = {0};
    op.account = r->to->account.v;
    op.mailbox = (char *)(uintptr_t)r->to_name;
    op.flags = m->flags & FLAG_SYSTEM_MASK;
    op.internal_s = m->internal_s;
    op.has_internal_s = true;
    op.keywords = keywords;
    op.n_keywords = fetch_row_keywords(page, m, keywords);
    arena_reset(&to.verb->arena);
    TRY(verb_upload_begin(&upload, &to, m->size));
    TRY(restore_mail_write(r, m, &upload));
    if (r->counts->messages == 0) { /* one line a mailbox, with its first message */
        struct verb *v = r->to->verb;
        verb_audit(v, r->to->user, "", arena_printf(&v->arena, "mail_of=%s mailbox=%s", r->from->user, r->to_name));
    }
    TRY(verb_upload_finish(&upload, &op));
    return verb_upload_send(&upload, rpc_append(&op, NULL));
}

/* --- the backup's pages --- */

static enum err add_missing(struct mail_run *r, const Pb__ReadFetchResult *page, const struct fetch_row *m)
{
    bool there;
    TRY(is_there(r, m, &there));
    if (there) {
        r->counts->there++;
        return OK;
    }
    TRY(restore_mail_append(r, page, m));
    r->counts->messages++;
    r->counts->bytes += m->size;
    return OK;
}

/* One lost pack does not keep the other mail away. The command fails in the end. */
static void cold_tell(struct mail_run *r, const struct fetch_row *m)
{
    const struct slice reason = buf_slice(r->from->archive_why);
    verb_warn(r->to->verb, "%s: the message with UID %u is not restored: %.*s", verb_safe(r->from->arena, r->to_name),
              m->uid, (int)reason.n, (const char *)reason.p);
    buf_reset(r->from->archive_why);
    r->counts->cold++;
}

static enum err restore_message(struct mail_run *r, const Pb__ReadFetchResult *page, const struct fetch_row *m)
{
    r->lacking = false;
    enum err e = add_missing(r, page, m);
    if (e == ERR_COLD && r->from->archive_why->len > 0) {
        cold_tell(r, m);
        return OK;
    }
    if (r->lacking) {
        verb_warn(r->to->verb, "%s: the message with UID %u is damaged or missing in the backup, and is not restored",
                  verb_safe(r->from->arena, r->to_name), m->uid);
        return OK;
    }
    if (e != OK) {
        return restore_mail_explain(r, e, m);
    }
    return OK;
}

static enum err restore_page(struct mail_run *r, const Pb__ReadFetchResult *page)
{
    struct fetch_rows rows;
    TRY(fetch_rows_begin(page, COLUMNS, buf_slice(&r->page), &rows));
    for (size_t i = 0; i < page->rows; i++) {
        struct fetch_row m;
        TRY(fetch_rows_next(&rows, &m));
        TRY(restore_message(r, page, &m));
    }
    return OK;
}

/* Replies from the backup lie in its arena, which is reset for each page. */
static enum err restore_pages(struct mail_run *r)
{
    for (uint32_t from_uid = 1; from_uid != 0;) {
        const Pb__ReadFetchResult *page;
        arena_reset(r->from->arena);
        TRY(restore_mail_fetch(r->from, r->from_mailbox, COLUMNS, from_uid, &r->page, &page));
        from_uid = page->next_uid;
        TRY(restore_page(r, page));
    }
    return OK;
}

static void mail_run_fini(struct mail_run *r)
{
    mem_free(r->have);
    buf_fini(&r->page);
    buf_fini(&r->a);
    buf_fini(&r->b);
}

enum err restore_mail(const struct mail_side *from, uint64_t from_mailbox, const struct mail_side *to,
                      const char *to_name, struct mail_counts *out, struct buf *why)
{
    SCOPED(mail_run_fini)
    struct mail_run r = {
        .from = from, .to = to, .from_mailbox = from_mailbox, .to_name = to_name, .counts = out, .why = why};
    buf_init(&r.page, ATTACH_BYTES_MAX);
    buf_init(&r.a, ATTACH_BYTES_MAX);
    buf_init(&r.b, ATTACH_BYTES_MAX);
    TRY(load_have(&r));
    return restore_pages(&r);
}
