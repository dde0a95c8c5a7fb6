/* ReadSync: what happened in a mailbox after a MODSEQ. A page ends at the end of an entry's changes: it has all changes
 * up to `modseq`. full: the history does not reach back that far, or UIDVALIDITY is another one, so `uids` has all
 * UIDs. deleted: the mailbox does not exist any more. */
#include <stdlib.h>

#include "proto/base/scope.h"
#include "storage/mailbox/changes.h"
#include "storage/mailbox/guest_info.h"
#include "storage/mailbox/uids.h"
#include "storage/method/read.h"

/* Bounds of a page. The changes of one entry always fit: it changes OP_UIDS_MAX messages at most, also with all
 * keywords that a mailbox can have. */
#define SYNC_ROWS_MAX 4000
#define SYNC_ROWS_BYTES_MAX (80u * 1024)
#define SYNC_VANISHED_BYTES_MAX (24u * 1024)
#define SYNC_NEW_RUNS_MAX 6000
#define ROW_BYTES 21 /* flags, MODSEQ, UID */

struct sync {
    const struct store *store;
    struct account_id account;
    uint32_t mailbox;
    const Pb__ReadSync *req;
    const struct mailbox_row *row;
    uint64_t upto; /* the page holds changes up to this MODSEQ */
    struct changed {
        uint32_t uid;
        uint64_t flags;
        uint64_t modseq;
    } * changed;
    size_t n;
};

static int by_uid(const void *a, const void *b)
{
    const struct changed *x = a;
    const struct changed *y = b;
    return x->uid < y->uid ? -1 : x->uid > y->uid;
}

/* Ends the page before the entry of this MODSEQ. */
static void cut_page(struct sync *y, uint64_t modseq)
{
    while (y->n > 0 && y->changed[y->n - 1].modseq >= modseq) {
        y->n--;
    }
    y->upto = modseq - 1;
}

static enum err collect_changed(struct sync *y, struct changes_walk *w)
{
    size_t bytes = 0;
    for (;;) {
        uint32_t uid;
        struct message_row row;
        enum err e = changes_walk_next(w, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        if (row.created_modseq > y->req->since) {
            continue; /* the message is new: the client fetches its flags anyway */
        }
        bytes += ROW_BYTES;
        if ((row.flags & FLAG_OVERFLOW) != 0) {
            bytes += overflow_bytes(y->row->keywords);
        }
        bool full = y->n == SYNC_ROWS_MAX || bytes > SYNC_ROWS_BYTES_MAX;
        if (full && y->changed[0].modseq < row.modseq) {
            cut_page(y, row.modseq);
            return OK;
        }
        if (y->n == SYNC_ROWS_MAX) {
            return ERR_HERE(ERR_CORRUPT); /* no entry changes so many */
        }
        y->changed[y->n++] = (struct changed){.uid = uid, .flags = row.flags, .modseq = row.modseq};
    }
}

static enum err read_changed(struct read_context *rc, struct sync *y)
{
    y->changed = arena_calloc(rc->arena, SYNC_ROWS_MAX, sizeof(*y->changed));
    TRY_ALLOC(y->changed);
    SCOPED(changes_walk_close) struct changes_walk w = {.mailbox = 0};
    TRY(changes_walk_open(&w, y->store, y->account, y->mailbox, y->req->since));
    return collect_changed(y, &w);
}

static enum err pack_changed(struct read_context *rc, struct sync *y, Pb__ReadSyncResult *answer)
{
    struct column flags = {.p = arena_alloc(rc->arena, y->n * 8)};
    struct column modseqs = {.p = arena_alloc(rc->arena, y->n * 8)};
    struct overflow_columns over;
    SCOPED_UIDSET(uids);
    if (flags.p == NULL || modseqs.p == NULL) {
        return ERR_NOMEM;
    }
    TRY(overflow_alloc(&over, rc->arena, y->n, y->row->keywords));
    qsort(y->changed, y->n, sizeof(*y->changed), by_uid);
    for (size_t i = 0; i < y->n; i++) {
        const struct changed *c = &y->changed[i];
        column_le64(&flags, c->flags);
        column_le64(&modseqs, c->modseq);
        TRY(uidset_add(&uids, c->uid));
        TRY(overflow_add(&over, y->store, y->account, y->mailbox, c->uid, c->flags));
    }
    answer->changed_flags = column_data(&flags);
    answer->changed_modseqs = column_data(&modseqs);
    answer->changed_overflow = column_data(&over.low);
    answer->changed_more = column_data(&over.more);
    return method_pack_uids(rc->arena, &uids, &answer->changed_uids);
}

/* Each kind may end the page earlier than those before it. */
static enum err read_delta(struct read_context *rc, struct sync *y, Pb__ReadSyncResult *answer)
{
    SCOPED_UIDSET(fresh);
    SCOPED_UIDSET(gone);
    TRY(read_changed(rc, y));
    TRY(changes_new_page(y->store, y->account, y->mailbox, y->req->since, &y->upto, SYNC_NEW_RUNS_MAX, &fresh));
    uint64_t upto = y->upto;
    TRY(history_read_page(y->store, y->account, y->mailbox, y->req->since, &y->upto, SYNC_VANISHED_BYTES_MAX, &gone));
    if (y->upto < upto) {
        uidset_clear(&fresh);
        TRY(changes_new(y->store, y->account, y->mailbox, y->req->since, y->upto, &fresh));
    }
    cut_page(y, y->upto + 1);
    TRY(pack_changed(rc, y, answer));
    TRY(method_pack_uids(rc->arena, &fresh, &answer->new_uids));
    TRY(method_pack_uids(rc->arena, &gone, &answer->vanished));
    answer->more = y->upto < y->row->modseq;
    return OK;
}

static enum err read_full(struct read_context *rc, struct sync *y, size_t room, Pb__ReadSyncResult *answer)
{
    struct uids_query q = {
        .store = y->store,
        .account = y->account,
        .mailbox = y->mailbox,
        .row = y->row,
        .kind = UIDS_ALL,
        .runs_max = uids_runs_for(room),
    };
    uint32_t next;
    SCOPED_UIDSET(uids);
    answer->full = true;
    TRY(uids_read(&q, &uids, &next));
    return method_pack_uids_page(rc->arena, &uids, 0, room, &answer->uids, &answer->next_uid);
}

static enum err sync_fill(struct read_context *rc, struct sync *y, Pb__ReadSyncResult *answer)
{
    struct keyword_table table;
    bool other = y->req->uidvalidity != 0 && y->req->uidvalidity != y->row->uidvalidity;
    y->upto = y->row->modseq;
    TRY(keyword_table_get(y->store, y->account, y->mailbox, y->row->keywords, rc->arena, &table));
    TRY(info_fill(y->store, y->account, y->mailbox, y->row, rc->arena, answer->info));
    if (rc->guest != NULL) {
        answer->rights = rc->guest->rights[0];
        guest_info_mask(answer->rights, answer->info);
    }
    answer->keywords = table.names;
    answer->n_keywords = table.n;
    answer->uidnext = y->row->uidnext;
    if (other || y->req->since < y->row->expunge_floor) {
        TRY(read_full(rc, y, method_uids_room(y->req->pages, &table), answer));
    } else if (y->req->since < y->row->modseq) {
        TRY(read_delta(rc, y, answer));
    }
    answer->modseq = y->upto;
    return OK;
}

static enum err answer_deleted(struct buf *meta)
{
    Pb__ReadSyncResult answer = PB__READ_SYNC_RESULT__INIT;
    answer.deleted = true;
    return pb_pack(&answer.base, meta);
}

static enum err sync_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta, struct buf *attach)
{
    const Pb__ReadSync *req = (const Pb__ReadSync *)request;
    struct store s = method_store(rc);
    struct account_row acct;
    struct mailbox_row row;
    struct sync y = {
        .store = &s, .account = {req->account}, .mailbox = (uint32_t)req->mailbox, .req = req, .row = &row};
    Pb__ReadSyncResult answer = PB__READ_SYNC_RESULT__INIT;
    Pb__MailboxInfo info = PB__MAILBOX_INFO__INIT;
    (void)attach;
    answer.info = &info;
    enum err e = method_mailbox(&s, req->account, req->mailbox, &acct, &row);
    if (e == ERR_NOTFOUND) {
        return answer_deleted(meta);
    }
    TRY(e);
    TRY(sync_fill(rc, &y, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(sync) = {
    .method = METHOD_SYNC,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ}}},
    .run = sync_run,
};
