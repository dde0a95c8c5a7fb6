#include "deploy/admin/verbs/accounts/kept_copies.h"

#include <stdlib.h>

#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "storage/mailbox/kept.h"

#define SHARED_BYTES_MAX ((size_t)1 << 30)
#define REFERENCE_BYTES 12

struct shared_row {
    struct kept_reference is; /* Its mailbox is 0 if the user cannot restore the row. */
    size_t position;          /* In the order of deletion. */
};

void kept_copies_init(struct kept_copies *c, struct shard_id shard, struct account_id account)
{
    *c = (struct kept_copies){.shard = shard, .account = account};
    buf_init(&c->rows, SHARED_BYTES_MAX);
}

void kept_copies_fini(struct kept_copies *c)
{
    buf_fini(&c->rows);
}

enum err kept_reference_get(const Pb__ReadKeptResult *page, size_t i, struct kept_reference *out)
{
    if (page->references.len < REFERENCE_BYTES * (i + 1) || page->mailbox.len < 4 * (i + 1)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const uint8_t *p = page->references.data + REFERENCE_BYTES * i;
    *out = (struct kept_reference){get_le64(p), get_le32(p + 8), get_le32(page->mailbox.data + 4 * i)};
    return OK;
}

static enum err shared_page_add(struct kept_copies *c, const Pb__ReadKeptResult *page)
{
    if (page->flags.len != 8 * (size_t)page->rows) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < page->rows; i++) {
        struct shared_row row = {.position = c->rows.len};
        TRY(kept_reference_get(page, i, &row.is));
        if ((get_le64(page->flags.data + 8 * i) & KEPT_FLAG_REMOVED) != 0) {
            row.is.mailbox = 0;
        }
        TRY(buf_append(&c->rows, &row, sizeof(row)));
    }
    return OK;
}

static enum err shared_rows_read(struct verb *v, struct kept_copies *c)
{
    Pb__ReadKept req = PB__READ_KEPT__INIT;
    req.account = c->account.v;
    req.only_shared = true;
    for (bool more = true; more;) {
        const Pb__ReadKeptResult *page = NULL;
        SCOPED_ARENA(arena, v->arena.limit_bytes);
        const struct verb_exchange x = {
            .shard = c->shard, .account = c->account, .call = rpc_kept(&req, &page), .arena = &arena};
        TRY(verb_exchange(v, &x));
        TRY(shared_page_add(c, page));
        more = page->more;
        req.from_ms = page->next_ms;
        req.from_mailbox = page->next_mailbox;
        req.from_uid = page->next_uid;
    }
    return OK;
}

static int shared_by_email(const void *a, const void *b)
{
    const struct shared_row *x = a;
    const struct shared_row *y = b;
    return (x->is.email > y->is.email) - (x->is.email < y->is.email);
}

static int shared_by_email_and_position(const void *a, const void *b)
{
    const struct shared_row *x = a;
    const struct shared_row *y = b;
    if (x->is.email != y->is.email) {
        return shared_by_email(a, b);
    }
    return (x->position > y->position) - (x->position < y->position);
}

static struct shared_row *shared_rows(const struct kept_copies *c, size_t *out_n)
{
    *out_n = c->rows.len / sizeof(struct shared_row);
    return (void *)(uintptr_t)buf_slice(&c->rows).p; /* allocated, so aligned */
}

/* Leaves one row for each email. It names the mailbox whose rows stand for the message, or 0 if the message exists. */
static void shared_rows_reduce(struct kept_copies *c)
{
    size_t n;
    size_t emails = 0;
    struct shared_row *rows = shared_rows(c, &n);
    if (n > 0) {
        qsort(rows, n, sizeof(*rows), shared_by_email_and_position);
    }
    for (size_t first = 0, end = 0; first < n; first = end) {
        struct shared_row last = rows[first];
        for (; end < n && rows[end].is.email == last.is.email; end++) {
            if (rows[end].is.mailbox != 0) {
                last = rows[end];
            }
        }
        if (rows[end - 1].is.references > end - first) {
            last.is.mailbox = 0;
        }
        rows[emails++] = last;
    }
    buf_truncate(&c->rows, emails * sizeof(*rows));
}

enum err kept_copies_has(struct verb *v, struct kept_copies *c, struct kept_reference row, bool *out)
{
    const struct shared_row wanted = {.is = row};
    const struct shared_row *found = NULL;
    size_t n;
    if (row.references > 1 && !c->is_read) {
        TRY(shared_rows_read(v, c));
        shared_rows_reduce(c);
        c->is_read = true;
    }
    const struct shared_row *rows = shared_rows(c, &n);
    if (row.references > 1 && n > 0) {
        found = bsearch(&wanted, rows, n, sizeof(*rows), shared_by_email);
    }
    *out = found != NULL && found->is.mailbox != row.mailbox;
    return OK;
}
