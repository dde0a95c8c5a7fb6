#include "frontend/pop3/pop3_readahead.h"

#include "frontend/net/loop.h"
#include "frontend/pop3/pop3_session.h"
#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/base/uidset.h"
#include "proto/mail/fetch_columns.h"

#define PAGE_BYTES_MAX FETCH_CONTENT_MAX
#define PAGE_MESSAGES_MAX 256
#define CALL_BYTES_MAX (64 * 1024)
#define KEEP_MS 3000

struct pop3_page {
    struct loop_timer expiry; /* first; armed between commands */
    struct pop3_session *session;
    struct arena arena;
    struct backend_reply reply;
    const Pb__ReadFetchResult *answer; /* in the arena */
    uint32_t row;                      /* the next one of the answer */
    size_t at;                         /* where its content begins in the attachment */
};

static void page_free(struct pop3_page *p)
{
    backend_reply_fini(&p->reply);
    arena_fini(&p->arena);
    mem_free(p);
}

void pop3_readahead_drop(struct pop3_session *s)
{
    struct pop3_page *p = s->ahead.page;
    if (p != NULL) {
        loop_timer_cancel(conn_loop(s->conn), &p->expiry);
        page_free(p);
        s->ahead.page = NULL;
    }
}

static void page_expired(struct loop *l, struct loop_timer *t)
{
    struct pop3_page *p = (struct pop3_page *)(void *)t;
    (void)l;
    pop3_readahead_drop(p->session);
}

void pop3_readahead_pause(struct pop3_session *s)
{
    struct pop3_page *p = s->ahead.page;
    if (p != NULL && p->row < p->answer->rows) {
        loop_timer_arm(conn_loop(s->conn), &p->expiry, KEEP_MS);
    } else {
        pop3_readahead_drop(s);
    }
}

/* --- a page --- */

/* The unmarked messages from index on that fit: their UIDs. A page is in UID order, so they end where the order of
 * imported messages goes back. */
static enum err ahead_choose(const struct pop3_drop *d, uint32_t index, struct uidset *out, uint32_t *out_n)
{
    uint32_t n = 0;
    uint64_t bytes = 0;
    for (uint32_t i = index; i < d->n && n < PAGE_MESSAGES_MAX; i++) {
        if (d->deleted[i] != 0) {
            continue;
        }
        bytes += d->sizes[i];
        if (bytes > PAGE_BYTES_MAX || d->uids[i] < uidset_max(out)) {
            break;
        }
        TRY(uidset_add(out, d->uids[i]));
        n++;
    }
    *out_n = n;
    return OK;
}

static enum err page_call(struct pop3_session *s, const struct uidset *uids, struct pop3_page *p)
{
    SCOPED_BUF(encoded, CALL_BYTES_MAX);
    TRY(uidset_encode(uids, &encoded));
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    const Pb__ReadFetchResult *r;
    req.account = s->account.id.v;
    req.mailbox = s->drop.mailbox;
    req.uids.data = (uint8_t *)buf_slice(&encoded).p;
    req.uids.len = encoded.len;
    req.from_uid = 1;
    req.columns = FETCH_COL_SIZE | FETCH_COL_CONTENT;
    TRY(backend_account_call(s->cfg->backend, &s->account, rpc_fetch(&req, &r), slice_make(NULL, 0), &p->arena,
                             &p->reply));
    if (!fetch_columns_complete(r, req.columns)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    p->answer = r;
    return OK;
}

static enum err page_read(struct pop3_session *s, const struct uidset *uids)
{
    struct pop3_page *p = mem_zalloc(sizeof(*p));
    TRY_ALLOC(p);
    p->session = s;
    loop_timer_init(&p->expiry, page_expired);
    arena_init(&p->arena, CALL_BYTES_MAX);
    enum err err = page_call(s, uids, p);
    if (err != OK) {
        page_free(p);
        return err;
    }
    s->ahead.page = p;
    return OK;
}

/* For these errors RETR's own read would fail as well. After any other error RETR reads the message itself. */
static bool ahead_temporary(enum err e)
{
    return e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_OVERLOAD;
}

static enum err page_load(struct pop3_session *s, uint32_t index)
{
    uint32_t n = 0;
    SCOPED_UIDSET(uids);
    TRY(ahead_choose(&s->drop, index, &uids, &n));
    if (n < 2) {
        return OK;
    }
    return page_read(s, &uids);
}

/* Skips the rows before uid. False: the page has no such row. That of an archived message is not whole. */
static bool page_take(struct pop3_page *p, uint32_t uid, bool *out_whole, struct slice *out)
{
    for (; p->row < p->answer->rows; p->row++) {
        uint32_t have = get_le32(fetch_column_value(p->answer, FETCH_UID, p->row));
        uint32_t n = get_le32(fetch_column_value(p->answer, FETCH_LENS, p->row));
        if (have > uid || n > p->reply.attach.n - p->at) {
            return false;
        }
        struct slice content = slice_make(p->reply.attach.p + p->at, n);
        p->at += n;
        if (have == uid) {
            *out_whole = n == get_le32(fetch_column_value(p->answer, FETCH_SIZE, p->row));
            p->row++;
            *out = content;
            return true;
        }
    }
    return false;
}

/* --- RETR --- */

/* Whether RETR goes on where the last one was; marked messages between do not matter. */
static bool follows(const struct pop3_session *s, uint32_t index)
{
    uint32_t i = s->ahead.next;
    while (i != 0 && i < index && s->drop.deleted[i] != 0) {
        i++;
    }
    return i != 0 && i == index;
}

enum err pop3_readahead_get(struct pop3_session *s, uint32_t index, bool *out_found, struct slice *out_message)
{
    struct pop3_readahead *a = &s->ahead;
    uint32_t uid = s->drop.uids[index];
    bool goes_on = follows(s, index);
    a->next = index + 1;
    *out_found = false;
    if (a->page != NULL) {
        loop_timer_cancel(conn_loop(s->conn), &a->page->expiry);
        if (goes_on && page_take(a->page, uid, out_found, out_message)) {
            return OK;
        }
    }
    pop3_readahead_drop(s);
    if (!goes_on) {
        return OK;
    }
    enum err err = page_load(s, index);
    if (ahead_temporary(err)) {
        return err;
    }
    if (a->page != NULL) {
        (void)page_take(a->page, uid, out_found, out_message);
    }
    return OK;
}
