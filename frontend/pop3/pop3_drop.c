#include "frontend/pop3/pop3_drop.h"

#include <stdlib.h>

#include "frontend/limits/account_usage.h"
#include "proto/base/bytes.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/uidset.h"
#include "proto/mail/fetch_columns.h"
#include "proto/mail/migration.h"

#define CALL_BYTES_MAX (2 * 1024 * 1024)
#define PAGE_BYTES_MAX (96 * 1024)
#define PAGE_COLUMNS (FETCH_COL_SIZE | FETCH_COL_LINES | FETCH_COL_POP3)

/* What a message was imported with. It has the UID and the size too, so that all can be sorted together. */
struct pop3_origin {
    uint32_t place; /* 0: none */
    uint32_t uid;
    uint32_t size;
    uint32_t uidl_at; /* in the drop's `uidls` */
    uint32_t uidl_bytes;
};

/* Counts the messages in the lists of each account's sessions, which take about 10 bytes each. */
static struct account_usage listed_messages = {.lock = PTHREAD_MUTEX_INITIALIZER};

void pop3_drop_fini(struct pop3_drop *d)
{
    account_usage_refund(&listed_messages, d->account, d->cap);
    if (d->origins != NULL) {
        buf_fini(&d->uidls);
    }
    mem_free(d->origins);
    mem_free(d->retrieved);
    uidset_fini(&d->unsent);
    mem_free(d->uids);
    mem_free(d->sizes);
    mem_free(d->deleted);
    *d = (struct pop3_drop){0};
}

static enum err drop_reserve(struct pop3_drop *d, uint32_t messages, uint32_t messages_max)
{
    const uint32_t n = u32_min(messages, messages_max);
    const struct account_usage_limits limits = {.account_max = (size_t)messages_max * POP3_FULL_DROPS_MAX,
                                                .total_max = SIZE_MAX};
    if (n == 0) {
        return OK;
    }
    TRY(account_usage_charge(&listed_messages, d->account, n, limits));
    d->uids = mem_calloc(n, sizeof(*d->uids));
    d->sizes = mem_calloc(n, sizeof(*d->sizes));
    d->deleted = mem_calloc(n, sizeof(*d->deleted));
    d->retrieved = mem_calloc(n, sizeof(*d->retrieved));
    d->cap = n;
    if (d->uids == NULL || d->sizes == NULL || d->deleted == NULL || d->retrieved == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err select_inbox(struct pop3_drop *d, struct backend *b, struct account_ref *a, uint32_t messages_max,
                             uint32_t *out_uidnext)
{
    const Pb__ReadSelectResult *r = NULL;
    SCOPED_REPLY(reply);
    Pb__ReadSelect req = PB__READ_SELECT__INIT;
    req.account = a->id.v;
    req.name = (char *)"INBOX";
    req.pages = true;
    req.from_uid = UINT32_MAX; /* no UIDs: they come with the sizes */
    SCOPED_ARENA(arena, CALL_BYTES_MAX);
    TRY(backend_account_call(b, a, rpc_select(&req, &r), slice_make(NULL, 0), &arena, &reply));
    if (r == NULL || r->info == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    d->account = a->id;
    d->mailbox = r->info->mailbox;
    d->uidvalidity = r->info->uidvalidity;
    *out_uidnext = r->info->uidnext;
    return drop_reserve(d, r->info->messages, messages_max);
}

/* For the message that is being added. */
static enum err origin_take(struct pop3_drop *d, const Pb__Pop3Entry *entry)
{
    if (d->origins == NULL) {
        d->origins = mem_calloc(d->cap, sizeof(*d->origins));
        buf_init(&d->uidls, size_min((size_t)d->cap * POP3_UIDL_BYTES_MAX, UINT32_MAX));
    }
    TRY_ALLOC(d->origins);
    d->origins[d->n] = (struct pop3_origin){
        .place = entry->place, .uidl_at = (uint32_t)d->uidls.len, .uidl_bytes = (uint32_t)entry->uidl.len};
    return buf_append_slice(&d->uidls, slice_make(entry->uidl.data, entry->uidl.len));
}

/* Place 0 wraps around, and so comes last. */
static int origin_order(const void *a, const void *b)
{
    const struct pop3_origin *x = a;
    const struct pop3_origin *y = b;
    const uint64_t first = (uint64_t)(x->place - 1) << 32 | x->uid;
    const uint64_t second = (uint64_t)(y->place - 1) << 32 | y->uid;
    return (first > second) - (first < second);
}

static void drop_sort(struct pop3_drop *d)
{
    for (uint32_t i = 0; i < d->n; i++) {
        d->origins[i].uid = d->uids[i];
        d->origins[i].size = d->sizes[i];
    }
    qsort(d->origins, d->n, sizeof(*d->origins), origin_order);
    for (uint32_t i = 0; i < d->n; i++) {
        d->uids[i] = d->origins[i].uid;
        d->sizes[i] = d->origins[i].size;
    }
}

/* Rows of one page. There is room for the messages that SELECT counted: later ones are not of this session. */
static enum err take_page(struct pop3_drop *d, const Pb__ReadFetchResult *r)
{
    if (r == NULL || !fetch_columns_complete(r, PAGE_COLUMNS)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (uint32_t i = 0, entry = 0; i < r->rows && d->n < d->cap; i++) {
        d->uids[d->n] = get_le32(fetch_column_value(r, FETCH_UID, i));
        d->sizes[d->n] = get_le32(fetch_column_value(r, FETCH_SIZE, i));
        if (entry < r->n_pop3 && r->pop3[entry]->uid == d->uids[d->n]) {
            TRY(origin_take(d, r->pop3[entry++]));
        }
        d->octets += d->sizes[d->n];
        d->n++;
    }
    return OK;
}

static enum err fetch_page(struct pop3_drop *d, struct backend *b, struct account_ref *a, struct slice uids,
                           uint32_t *io_from)
{
    const Pb__ReadFetchResult *r = NULL;
    SCOPED_REPLY(reply);
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    req.account = a->id.v;
    req.mailbox = d->mailbox;
    req.uids.data = (uint8_t *)uids.p;
    req.uids.len = uids.n;
    req.from_uid = *io_from;
    req.columns = PAGE_COLUMNS;
    req.max_bytes = PAGE_BYTES_MAX;
    SCOPED_ARENA(arena, CALL_BYTES_MAX);
    TRY(backend_account_call(b, a, rpc_fetch(&req, &r), slice_make(NULL, 0), &arena, &reply));
    TRY(take_page(d, r));
    if (r->next_uid != 0 && r->next_uid <= *io_from) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    *io_from = r->next_uid;
    return OK;
}

/* 1:last in the wire form of uidset.h */
static enum err encode_range(uint32_t last, struct buf *out)
{
    SCOPED_UIDSET(set);
    TRY(uidset_add_range(&set, 1, last));
    return uidset_encode(&set, out);
}

static enum err drop_load(struct pop3_drop *d, struct backend *b, struct account_ref *a, uint32_t messages_max)
{
    uint32_t uidnext = 0;
    SCOPED_BUF(range, 64);
    TRY(select_inbox(d, b, a, messages_max, &uidnext));
    if (d->cap == 0 || uidnext <= 1) {
        return OK;
    }
    TRY(encode_range(uidnext - 1, &range));
    for (uint32_t from = 1; from != 0 && d->n < d->cap;) {
        TRY(fetch_page(d, b, a, buf_slice(&range), &from));
    }
    if (d->origins != NULL) {
        drop_sort(d);
    }
    return OK;
}

enum err pop3_drop_open(struct pop3_drop *d, struct backend *b, struct account_ref *a, uint32_t messages_max)
{
    enum err err = drop_load(d, b, a, messages_max);
    if (err != OK) {
        pop3_drop_fini(d);
    }
    return err;
}

void pop3_drop_mark(struct pop3_drop *d, uint32_t index)
{
    d->deleted[index] = 1;
    d->n_deleted++;
    d->octets -= d->sizes[index];
}

static void unmark(struct pop3_drop *d, uint32_t index)
{
    d->deleted[index] = 0;
    d->n_deleted--;
    d->octets += d->sizes[index];
}

void pop3_drop_unmark_all(struct pop3_drop *d)
{
    for (uint32_t i = 0; i < d->n; i++) {
        d->retrieved[i] = 0;
        if (d->deleted[i] != 0) {
            unmark(d, i);
        }
    }
}

/* The ids of accounts and mailboxes and a mailbox's UIDs are never reused, so the request can name only the messages
 * that the session has listed. */
static enum err expunge_call(const struct pop3_drop *d, struct backend *b, struct account_ref *a,
                             const struct uidset *uids)
{
    SCOPED_REPLY(reply);
    Pb__OpExpunge req = PB__OP_EXPUNGE__INIT;
    SCOPED_ARENA(arena, CALL_BYTES_MAX);
    SCOPED_BUF(encoded, 64 * 1024);
    TRY(uidset_encode(uids, &encoded));
    req.account = a->id.v;
    req.mailbox = d->mailbox;
    req.uids.data = (uint8_t *)buf_slice(&encoded).p;
    req.uids.len = encoded.len;
    const enum err err = backend_account_call(b, a, rpc_expunge(&req, NULL), slice_make(NULL, 0), &arena, &reply);
    if (err == ERR_NOTFOUND) { /* The mailbox has been deleted together with its messages. */
        return OK;
    }
    return err;
}

/* Up to OP_UIDS_MAX marked messages from *io_index on. */
static enum err drop_collect(const struct pop3_drop *d, uint32_t *io_index, struct uidset *out)
{
    for (uint32_t n = 0; *io_index < d->n && n < OP_UIDS_MAX; (*io_index)++) {
        if (d->deleted[*io_index] != 0) {
            TRY(uidset_add(out, d->uids[*io_index]));
            n++;
        }
    }
    return OK;
}

/* One operation: the marked messages from *io_index on. */
static enum err commit_some(struct pop3_drop *d, struct backend *b, struct account_ref *a, uint32_t *io_index)
{
    uint32_t first = *io_index;
    SCOPED_UIDSET(uids);
    TRY(drop_collect(d, io_index, &uids));
    if (uids.n > 0) {
        TRY(expunge_call(d, b, a, &uids));
    }
    for (uint32_t i = first; i < *io_index; i++) {
        if (d->deleted[i] != 0) {
            unmark(d, i);
        }
    }
    return OK;
}

enum err pop3_drop_commit(struct pop3_drop *d, struct backend *b, struct account_ref *a)
{
    for (uint32_t next = 0; d->n_deleted > 0 && next < d->n;) {
        TRY(commit_some(d, b, a, &next));
    }
    return OK;
}

/* One operation: the retrieved messages from *io_index on. */
static enum err set_some_seen(const struct pop3_drop *d, struct backend *b, struct account_ref *a, uint32_t *io_index)
{
    Pb__OpStore req = PB__OP_STORE__INIT;
    SCOPED_UIDSET(uids);
    SCOPED_BUF(encoded, 64 * 1024);
    SCOPED_ARENA(arena, CALL_BYTES_MAX);
    SCOPED_REPLY(reply);
    for (uint32_t n = 0; *io_index < d->n && n < OP_UIDS_MAX; (*io_index)++) {
        if (d->retrieved[*io_index] != 0 && d->deleted[*io_index] == 0) {
            TRY(uidset_add(&uids, d->uids[*io_index]));
            n++;
        }
    }
    if (uids.n == 0) {
        return OK;
    }
    TRY(uidset_encode(&uids, &encoded));
    req.account = a->id.v;
    req.mailbox = d->mailbox;
    req.uids = (ProtobufCBinaryData){.len = encoded.len, .data = (uint8_t *)buf_slice(&encoded).p};
    req.mode = PB__OP_STORE__MODE__ADD;
    req.flags = FLAG_SEEN;
    return backend_account_call(b, a, rpc_store(&req, NULL), slice_make(NULL, 0), &arena, &reply);
}

enum err pop3_drop_set_seen(const struct pop3_drop *d, struct backend *b, struct account_ref *a)
{
    for (uint32_t next = 0; next < d->n;) {
        TRY(set_some_seen(d, b, a, &next));
    }
    return OK;
}

void pop3_uidl_own(uint32_t uidvalidity, uint32_t uid, char out[POP3_OWN_UIDL_BYTES + 1])
{
    uint8_t both[POP3_OWN_UIDL_BYTES / 2];
    put_be32(both, uidvalidity);
    put_be32(both + 4, uid);
    hex_encode(slice_make(both, sizeof(both)), out);
    out[POP3_OWN_UIDL_BYTES] = '\0';
}

struct slice pop3_drop_uidl(const struct pop3_drop *d, uint32_t index, char space[POP3_OWN_UIDL_BYTES + 1])
{
    if (d->origins != NULL && d->origins[index].uidl_bytes > 0) {
        return slice_make(buf_slice(&d->uidls).p + d->origins[index].uidl_at, d->origins[index].uidl_bytes);
    }
    pop3_uidl_own(d->uidvalidity, d->uids[index], space);
    return slice_str(space);
}
