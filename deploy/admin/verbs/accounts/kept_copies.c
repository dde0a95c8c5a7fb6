#include "deploy/admin/verbs/accounts/kept_copies.h"

#include <stdlib.h>

#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/kept.h"

#define SHARED_BYTES_MAX ((size_t)1 << 30)
#define REFERENCE_BYTES 12
/* A large deletion takes several log entries, so rows of one folder that are this close count as one deletion. */
#define DELETION_PAUSE_MS 60000

struct shared_row {
    struct kept_reference is; /* Its mailbox is 0 if the request does not select the row. */
    size_t position;          /* In the order of deletion. */
};

void kept_copies_init(struct kept_copies *c, struct shard_id shard, const Pb__ReadKept *selection)
{
    *c = (struct kept_copies){.shard = shard, .selection = *selection};
    buf_init(&c->rows, SHARED_BYTES_MAX);
}

void kept_copies_fini(struct kept_copies *c)
{
    buf_fini(&c->rows);
}

enum err kept_reference_get(const Pb__ReadKeptResult *page, size_t i, struct kept_reference *out)
{
    if (page->references.len < REFERENCE_BYTES * (i + 1) || page->mailbox.len < 4 * (i + 1) ||
        page->time_ms.len < 8 * (i + 1) || page->flags.len < 8 * (i + 1)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const uint8_t *p = page->references.data + REFERENCE_BYTES * i;
    *out = (struct kept_reference){get_le64(p), get_le32(p + 8), get_le32(page->mailbox.data + 4 * i),
                                   get_le64(page->time_ms.data + 8 * i), get_le64(page->flags.data + 8 * i)};
    return OK;
}

static enum err shared_page_add(struct kept_copies *c, const Pb__ReadKeptResult *page)
{
    for (size_t i = 0; i < page->rows; i++) {
        struct shared_row row = {.position = c->rows.len};
        TRY(kept_reference_get(page, i, &row.is));
        TRY(buf_append(&c->rows, &row, sizeof(row)));
    }
    return OK;
}

static enum err shared_rows_read(struct verb *v, struct kept_copies *c)
{
    Pb__ReadKept req = c->selection;
    req.only_shared = true;
    for (bool more = true; more;) {
        const Pb__ReadKeptResult *page = NULL;
        SCOPED_ARENA(arena, v->arena.limit_bytes);
        const struct verb_exchange x = {
            .shard = c->shard, .account = {req.account}, .call = rpc_kept(&req, &page), .arena = &arena};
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

/* Takes one email's rows in the order of their deletion. Returns the first row of the last selected deletion, which may
 * have removed several copies from one folder. Its mailbox is 0 if a folder still has the message. */
static struct shared_row last_deletion_find(const struct shared_row *rows, size_t n)
{
    struct shared_row found = rows[0];
    for (size_t i = 1; i < n; i++) {
        const struct kept_reference *row = &rows[i].is;
        const struct kept_reference *before = &rows[i - 1].is;
        if (row->mailbox != 0 && (row->mailbox != before->mailbox || row->ms > before->ms + DELETION_PAUSE_MS)) {
            found = rows[i];
        }
    }
    if (rows[n - 1].is.references > n) {
        found.is.mailbox = 0;
    }
    return found;
}

/* Leaves one row for each email: the result of last_deletion_find. */
static void shared_rows_reduce(struct kept_copies *c)
{
    size_t n;
    size_t emails = 0;
    struct shared_row *rows = shared_rows(c, &n);
    if (n > 0) {
        qsort(rows, n, sizeof(*rows), shared_by_email_and_position);
    }
    for (size_t first = 0, end = 0; first < n; first = end) {
        while (end < n && rows[end].is.email == rows[first].is.email) {
            end++;
        }
        rows[emails++] = last_deletion_find(rows + first, end - first);
    }
    buf_truncate(&c->rows, emails * sizeof(*rows));
}

enum err kept_copies_has(struct verb *v, struct kept_copies *c, struct kept_reference row, bool *out)
{
    const struct shared_row wanted = {.is = row};
    const struct shared_row *found = NULL;
    size_t n;
    /* A removal is undone in every folder. Only the rows that the user had expunged before it can be copies. */
    if (row.references <= 1 || ((row.flags & KEPT_FLAG_REMOVED) != 0 && (row.flags & FLAG_DELETED) == 0)) {
        *out = false;
        return OK;
    }
    if (!c->is_read) {
        TRY(shared_rows_read(v, c));
        shared_rows_reduce(c);
        c->is_read = true;
    }
    const struct shared_row *rows = shared_rows(c, &n);
    if (n > 0) {
        found = bsearch(&wanted, rows, n, sizeof(*rows), shared_by_email);
    }
    *out = found != NULL && (found->is.mailbox != row.mailbox || row.ms < found->is.ms);
    return OK;
}
