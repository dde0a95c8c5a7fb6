#include "storage/mailbox/uids.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/message.h"

/* A kind is a set of the summary, or all UIDs below UIDNEXT that are not in the set. */
static const struct {
    enum summary_set set;
    bool inside;
} kinds[] = {
    [UIDS_ALL] = {SUMMARY_GONE, false},
    [UIDS_UNSEEN] = {SUMMARY_SEEN, false},
    [UIDS_DELETED] = {SUMMARY_DELETED, true},
};

struct page {
    const struct uids_query *q;
    struct uidset *out;
    uint32_t next; /* all UIDs below it have been looked at */
};

uint32_t uids_count(const struct mailbox_row *row, enum uids_kind kind)
{
    if (kind == UIDS_ALL) {
        return row->messages;
    }
    return kind == UIDS_UNSEEN ? row->unseen : row->deleted;
}

static bool page_full(const struct page *p)
{
    return p->out->n >= p->q->runs_max;
}

/* Goes on to `end`. The UIDs on the way are all in the kind's set, or all outside of it. */
static enum err page_advance(struct page *p, uint32_t end, bool inside)
{
    if (page_full(p) || end <= p->next) {
        return OK;
    }
    if (inside == kinds[p->q->kind].inside) {
        TRY(uidset_add_range(p->out, p->next, end - 1));
    }
    p->next = end;
    return OK;
}

static enum err page_add_row(struct page *p, struct slice rest, struct slice value)
{
    struct summary_row row;
    TRY(summary_decode(rest, value, &row));
    if (row.runs[row.n - 1].last >= p->q->row->uidnext) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < row.n; i++) {
        TRY(page_advance(p, row.runs[i].first, false));
        TRY(page_advance(p, row.runs[i].last + 1, true));
    }
    return OK;
}

static enum err page_from_summary(struct page *p)
{
    const struct uids_query *q = p->q;
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    summary_key(&k, q->store, q->account, q->mailbox, kinds[q->kind].set);
    TRY(scan_open(&sc, q->store, &k));
    key_u32(&k, p->next);
    enum err e = scan_seek(&sc, &k, &rest, &value);
    for (; e == OK && !page_full(p); e = scan_next(&sc, &rest, &value)) {
        TRY(page_add_row(p, rest, value));
    }
    TRY(store_optional(e));
    return page_advance(p, q->row->uidnext, false);
}

static enum err page_from_messages(struct page *p)
{
    const struct uids_query *q = p->q;
    SCOPED(message_walk_close) struct message_walk w = {.next = 0};
    TRY(message_walk_open(&w, q->store, q->account, q->mailbox, NULL, p->next));
    while (!page_full(p)) {
        struct message_row row;
        uint32_t uid;
        enum err e = message_walk_next(&w, &uid, &row);
        if (e != OK) {
            p->next = q->row->uidnext;
            return store_optional(e);
        }
        p->next = uid;
        TRY(page_advance(p, uid + 1, (summary_of_flags(row.flags) >> kinds[q->kind].set & 1) != 0));
    }
    return OK;
}

enum err uids_read(const struct uids_query *q, struct uidset *out, uint32_t *out_next)
{
    struct page p = {.q = q, .out = out, .next = u32_max(q->from_uid, 1)};
    if (uids_count(q->row, q->kind) == 0) {
        *out_next = 0;
        return OK;
    }
    if (q->row->summarized == SUMMARY_WHOLE) {
        TRY(page_from_summary(&p));
    } else {
        TRY(page_from_messages(&p));
    }
    *out_next = p.next < q->row->uidnext ? p.next : 0;
    return OK;
}
