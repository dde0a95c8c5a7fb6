#include "frontend/imap/selected/imap_fetch.h"

#include "frontend/imap/content/imap_body.h"
#include "frontend/imap/content/imap_full_record.h"
#include "frontend/imap/selected/imap_store.h"
#include "frontend/imap/selected/imap_sync.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/message/field_names.h"

/* A call costs several thread switches, so a page is as large as an RPC frame. */
#define PAGE_BYTES ((uint32_t)240 * 1024)
/* Runs of a request's UID set: with at most 10 bytes each it stays well below the frame limit of RPC (256 KiB). */
#define RUNS_PER_REQUEST 16384
#define RESPONSE_HEAD_BYTES 256 /* usually before a body */

extern const struct imap_fetch_item imap_fetch_flags;
extern const struct imap_fetch_item imap_fetch_modseq;
extern const struct imap_fetch_item imap_fetch_rfc822_size;
extern const struct imap_fetch_item imap_fetch_uid;

static bool wants(const struct imap_fetch *f, const struct imap_fetch_item *item)
{
    for (size_t i = 0; i < f->n; i++) {
        if (f->args[i].item == item) {
            return true;
        }
    }
    return false;
}

static void format_unless_wanted(struct imap_fetch_run *run, const struct imap_fetch *f,
                                 const struct imap_fetch_item *item, const struct imap_row *row)
{
    static const struct imap_fetch_arg none = {.item = NULL};
    if (!wants(f, item)) {
        item->format(run, &none, row);
        imap_out_char(run->out, ' ');
    }
}

/* Writes the items that report the \Seen flag which this FETCH has set. A space follows each, because the content that
 * has set the flag comes next. */
static void format_seen(struct imap_fetch_run *run, const struct imap_fetch *f, const struct imap_row *row)
{
    format_unless_wanted(run, f, &imap_fetch_flags, row);
    if (imap_enabled(run->s, IMAP_ENABLED_CONDSTORE)) { /* RFC 7162, 3.2.4 */
        format_unless_wanted(run, f, &imap_fetch_uid, row);
        format_unless_wanted(run, f, &imap_fetch_modseq, row);
    }
}

static void format_head(struct imap_out *o, uint32_t seq)
{
    uint8_t *p = imap_out_room(o, U64_DEC_BYTES_MAX + 10);
    if (p != NULL) {
        memcpy(p, "* ", 2);
        size_t n = 2 + u64_dec_put(p + 2, seq);
        memcpy(p + n, " FETCH (", 8);
        imap_out_commit(o, n + 8);
    }
}

/* Takes back the output from this position on. False: some of it has been sent. */
static bool output_retract(struct imap_out *o, uint64_t position)
{
    if (o->err != OK || position < o->total) {
        return false;
    }
    o->used = (size_t)(position - o->total);
    return true;
}

bool imap_fetch_format(struct imap_fetch_run *run, const struct imap_fetch *f, const struct imap_row *row)
{
    struct imap_out *o = run->out;
    const uint64_t begin = o->total + o->used;
    format_head(o, row->seq);
    for (size_t i = 0; i < f->n && o->err == OK; i++) {
        if (i > 0) {
            imap_out_char(o, ' ');
        }
        if (i == f->n_short && row->seen_now) {
            format_seen(run, f, row);
        }
        f->args[i].item->format(run, &f->args[i], row);
        if (run->unreadable) {
            run->unreadable = false;
            if (output_retract(o, begin)) {
                return false;
            }
            (void)output_retract(o, o->total + o->used - 1); /* the space */
        }
    }
    imap_out_bytes(o, ")\r\n", 3);
    return true;
}

/* UID alone needs nothing from storage. */
static void fetch_local(struct imap_fetch_run *run, const struct imap_fetch *f, const struct uidset *uids)
{
    struct imap_view_walk walk = {0};
    uint32_t uid = 0;
    while ((uid = uidset_next(uids, uid)) != 0 && run->out->err == OK) {
        struct imap_row row = {.uid = uid};
        row.seq = imap_view_walk(run->view, &walk, (struct imap_uid){uid}).v;
        (void)imap_fetch_format(run, f, &row);
    }
}

struct page_state {
    const struct uidset *wanted;
    struct imap_view_walk walk;
    uint32_t found;
    bool lists_expunged;
    uint32_t last_uid; /* of the last row, like last_seq */
    uint32_t last_seq;
};

/* Answers for the wanted messages between the last row and `next_uid`, which another session has expunged. Their flags
 * are gone with them, so the list is empty (RFC 2180, 4.1.3). */
static void format_expunged(struct imap_fetch_run *run, const struct imap_fetch *f, const struct page_state *st,
                            uint64_t next_uid)
{
    uint32_t uid = st->last_uid;
    while ((uid = uidset_next(st->wanted, uid)) != 0 && uid < next_uid && run->out->err == OK) {
        const struct imap_row row = {.uid = uid, .seq = imap_view_seq(run->view, (struct imap_uid){uid}).v};
        (void)imap_fetch_format(run, f, &row);
    }
}

static bool items_answer(struct imap_fetch_run *run, const struct imap_fetch *f, const struct imap_row *row)
{
    for (size_t i = 0; f->may_refuse && i < f->n && run->out->err == OK; i++) {
        const struct imap_fetch_arg *arg = &f->args[i];
        if (arg->item->answers != NULL && !arg->item->answers(run, arg, row)) {
            return false;
        }
    }
    return true;
}

/* One STORE for the page's unseen messages. The page is a copy, as its rows can be read only once. */
static enum err set_seen(struct imap_fetch_run *run, const struct imap_fetch *f, struct imap_page page,
                         const struct page_state *st, struct imap_stored *stored)
{
    SCOPED_UIDSET(unseen);
    for (uint32_t i = 0; i < page.r->rows; i++) {
        struct imap_row row;
        TRY(imap_page_row(&page, i, &row));
        if ((row.flags & FLAG_SEEN) == 0 && uidset_has(st->wanted, row.uid) && items_answer(run, f, &row)) {
            TRY(uidset_add(&unseen, row.uid));
        }
    }
    if (unseen.n == 0) {
        return OK;
    }
    return imap_store_seen(run->s, PB__OP_STORE__MODE__ADD, &unseen, stored);
}

/* Without the full record the message gets no response: clients would keep an incomplete one for good. The tagged reply
 * gives the reason. */
static bool is_whole(struct imap_fetch_run *run, const struct imap_row *row, uint32_t columns)
{
    enum err e = imap_full_record_prepare(run, row, columns);
    if (e == OK) {
        return true;
    }
    if (e == ERR_EXPUNGED) {
        run->expunged = true;
    } else if (run->failed == OK) {
        run->failed = e;
    }
    return false;
}

bool imap_fetch_is_of_mbsync(const struct imap_fetch *f)
{
    const uint32_t whole = FETCH_COL_SIZE | FETCH_COL_CONTENT;
    return (f->columns & whole) == whole && !f->sets_seen && wants(f, &imap_fetch_uid) &&
           !wants(f, &imap_fetch_rfc822_size) && f->set.n == 1 && f->set.ranges[0].first == f->set.ranges[0].last;
}

/* An attribute that mbsync has not asked for ends its run, and the next run goes on from there. */
static void interrupt_mbsync(struct imap_fetch_run *run, const struct imap_fetch *f, const struct imap_row *row)
{
    static const struct imap_fetch_arg none = {.item = NULL};
    if (run->failed == ERR_CORRUPT || !imap_fetch_is_of_mbsync(f)) {
        return;
    }
    format_head(run->out, row->seq);
    imap_fetch_uid.format(run, &none, row);
    imap_out_char(run->out, ' ');
    imap_fetch_rfc822_size.format(run, &none, row);
    imap_out_str(run->out, ")\r\n");
}

/* False: the client has not got the message. */
static bool format_message(struct imap_fetch_run *run, const struct imap_fetch *f, const struct imap_row *row)
{
    if (((f->columns & FETCH_COL_WHOLE) != 0 && !is_whole(run, row, f->columns)) || !items_answer(run, f, row)) {
        return false;
    }
    if (run->failed != OK) { /* more may fail, and only what is in the block can be taken back */
        imap_out_flush(run->out);
    }
    (void)imap_out_room(run->out, RESPONSE_HEAD_BYTES);
    run->row = row;
    const bool is_answered = imap_fetch_format(run, f, row);
    run->row = NULL;
    if (!is_answered) {
        interrupt_mbsync(run, f, row);
        return false;
    }
    return run->out->err == OK;
}

static enum err format_page(struct imap_fetch_run *run, const struct imap_fetch *f, struct imap_page *page,
                            struct page_state *st, const struct imap_stored *stored, struct uidset *out_seen)
{
    for (uint32_t i = 0; i < page->r->rows && run->out->err == OK; i++) {
        struct imap_row row;
        TRY(imap_page_row(page, i, &row));
        row.seq = imap_view_walk(run->view, &st->walk, (struct imap_uid){row.uid}).v;
        if (row.seq == 0 || !uidset_has(st->wanted, row.uid)) {
            continue;
        }
        st->found++;
        if (st->lists_expunged && row.seq != st->last_seq + 1) {
            format_expunged(run, f, st, row.uid);
        }
        st->last_uid = row.uid;
        st->last_seq = row.seq;
        row.recent = run->view->recent.n > 0 && uidset_has(&run->view->recent, row.uid);
        if (stored->n > 0) {
            imap_stored_patch(stored, &row);
        }
        if (!format_message(run, f, &row)) {
            continue;
        }
        if (row.seen_now) {
            TRY(uidset_add(out_seen, row.uid));
        }
        if (f->condstore || row.seen_now) {
            imap_view_tell_modseq(run->s->view, row.modseq);
        }
    }
    return OK;
}

/* \Seen is set before the page's content is read. It is taken back from the messages that the client has not got. */
static enum err unset_seen(struct imap_session *s, const struct imap_stored *stored, const struct uidset *seen)
{
    SCOPED(imap_stored_fini) struct imap_stored undone = {0};
    SCOPED_UIDSET(unsent);
    TRY(uidset_copy(&unsent, &stored->uids));
    TRY(uidset_subtract(&unsent, seen));
    return imap_store_seen(s, PB__OP_STORE__MODE__REMOVE, &unsent, &undone);
}

static enum err on_page(struct imap_fetch_run *run, const struct imap_fetch *f, const Pb__ReadFetchResult *r,
                        struct slice attach, uint32_t columns, struct page_state *st)
{
    struct imap_page page;
    SCOPED(imap_stored_fini) struct imap_stored stored = {0};
    SCOPED_UIDSET(seen);
    TRY(imap_page_init(&page, r, attach, columns));
    if ((columns & FETCH_COL_FLAGS) != 0) {
        TRY(imap_announce_keywords(run->s, r->keywords, r->n_keywords));
    }
    if (f->sets_seen && imap_view_allows(run->view, RIGHT_SEEN)) {
        /* A refusal (full disk, no quorum) leaves the messages unseen; reading goes on. */
        (void)!set_seen(run, f, page, st, &stored);
    }
    TRY(format_page(run, f, &page, st, &stored, &seen));
    if (run->failed != OK && stored.n > 0) {
        (void)!unset_seen(run->s, &stored, &seen);
    }
    return OK;
}

static enum err fetch_page(struct imap_fetch_run *run, const struct imap_fetch *f, Pb__ReadFetch *req,
                           struct page_state *st)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__ReadFetchResult *r = NULL;
    SCOPED_REPLY(reply);
    req->large = (req->columns & FETCH_COL_CONTENT) != 0 && imap_body_reserve_large(run);
    TRY(imap_call(run->s, imap_selected_account(run->s), rpc_fetch(req, &r), &arena, &reply));
    TRY(on_page(run, f, r, reply.attach, req->columns, st));
    if (r->next_uid != 0 && r->next_uid <= req->from_uid) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    req->from_uid = r->next_uid;
    return OK;
}

struct asked_sections {
    Pb__FetchSection at[FETCH_SECTIONS_MAX];
    Pb__FetchSection *list[FETCH_SECTIONS_MAX];
};

/* The octets of the first sections are to come with each row, unless the whole message does. */
static void sections_ask(const struct imap_fetch *f, struct asked_sections *room, Pb__ReadFetch *req)
{
    if (!f->content || (f->columns & FETCH_COL_CONTENT) != 0) {
        return;
    }
    req->sections = room->list;
    for (size_t i = 0; i < f->n && req->n_sections < FETCH_SECTIONS_MAX; i++) {
        Pb__FetchSection *next = &room->at[req->n_sections];
        if (imap_section_ask(&f->args[i], next)) {
            room->list[req->n_sections++] = next;
            req->columns |= FETCH_COL_CONTENT;
        }
    }
}

static bool names_delivery_fields(const struct imap_fetch *f)
{
    for (size_t i = 0; i < f->n; i++) {
        const struct imap_section *sec = f->args[i].section;
        if (sec != NULL && (msg_field_names_contain(sec->names, sec->n_names, slice_str("Delivered-To")) ||
                            msg_field_names_contain(sec->names, sec->n_names, slice_str("X-Original-To")))) {
            return true;
        }
    }
    return false;
}

static enum err fetch_piece(struct imap_fetch_run *run, const struct imap_fetch *f, const struct uidset *piece,
                            struct page_state *st)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    req.account = imap_selected_account(run->s)->id.v;
    req.mailbox = run->view->mailbox.v;
    req.columns = f->columns;
    if (f->sets_seen) {
        req.columns |= FETCH_COL_FLAGS | FETCH_COL_MODSEQ;
    }
    if ((req.columns & FETCH_COL_RECORD) != 0) {
        req.columns &= ~FETCH_COL_HEADERS; /* the record has them */
    } else if ((req.columns & FETCH_COL_HEADERS) != 0 && !names_delivery_fields(f)) {
        req.columns |= FETCH_COL_SHARED_HEADERS;
    }
    struct asked_sections sections;
    sections_ask(f, &sections, &req);
    req.changed_since = f->changed_since;
    req.max_bytes = PAGE_BYTES;
    TRY(imap_put_uids(piece, &arena, &req.uids));
    do {
        TRY(fetch_page(run, f, &req, st));
    } while (req.from_uid != 0 && run->out->err == OK);
    return OK;
}

/* The next RUNS_PER_REQUEST runs of the set. */
static enum err next_piece(const struct uidset *set, size_t *io_run, struct uidset *piece)
{
    uidset_clear(piece);
    for (size_t i = 0; i < RUNS_PER_REQUEST && *io_run < set->n; i++, (*io_run)++) {
        TRY(uidset_add_range(piece, set->runs[*io_run].first, set->runs[*io_run].last));
    }
    return OK;
}

static enum err fetch_all(struct imap_fetch_run *run, const struct imap_fetch *f, const struct uidset *uids,
                          struct page_state *st)
{
    SCOPED_UIDSET(compact);
    SCOPED_UIDSET(piece);
    TRY(imap_view_compact(run->view, uids, &compact));
    for (size_t at = 0; at < compact.n && run->out->err == OK;) {
        TRY(next_piece(&compact, &at, &piece));
        TRY(fetch_piece(run, f, &piece, st));
    }
    return OK;
}

enum err imap_fetch_messages(struct imap_fetch_run *run, const struct imap_fetch *f, const struct uidset *uids,
                             uint32_t *out_missing)
{
    *out_missing = 0;
    if ((f->columns & FETCH_COL_PREVIEW) != 0 && !backend_has(run->s->cfg->backend, FEATURE_PREVIEW)) {
        return ERR_UNSUPPORTED;
    }
    if (f->columns == 0 && !f->content && !f->has_changed_since) {
        fetch_local(run, f, uids);
        return OK;
    }
    struct page_state st = {.wanted = uids};
    st.lists_expunged = run->lists_expunged && f->columns == FETCH_COL_FLAGS && !f->content;
    TRY(fetch_all(run, f, uids, &st));
    if (st.lists_expunged) {
        format_expunged(run, f, &st, UINT64_MAX);
    }
    if (!f->has_changed_since) {
        *out_missing = uidset_count(uids) - st.found;
    }
    return OK;
}
