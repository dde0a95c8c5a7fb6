#include "deploy/admin/verbs/accounts/kept_copies.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>

#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/kept.h"

#define SHARED_BYTES_MAX ((size_t)1 << 30)
#define REFERENCE_BYTES 12
#define PASSED_ON_MAX 4
/* A large deletion takes several log entries, so rows of one folder that are this close count as one deletion. */
#define DELETION_PAUSE_MS 60000

struct shared_row {
    struct kept_reference is; /* Its mailbox is 0 if the request does not select the row. */
    size_t position;          /* In the order of deletion. */
};

void kept_copies_init(struct kept_copies *c, struct shard_id shard, const Pb__ReadKept *selection)
{
    *c = (struct kept_copies){.shard = shard, .selection = *selection};
    buf_init(&c->source, SHARED_BYTES_MAX);
    buf_init(&c->rows, SHARED_BYTES_MAX);
}

void kept_copies_fini(struct kept_copies *c)
{
    buf_fini(&c->source);
    buf_fini(&c->rows);
}

/* --- cache of rows for the later pages of a listing --- */

static struct {
    pthread_mutex_t lock;
    /* An entry uses only its `source` and `rows`. It is free if its `source` is empty. */
    struct kept_copies entries[PASSED_ON_MAX];
    size_t next_victim;
} passed_on = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void copies_swap(struct kept_copies *a, struct kept_copies *b)
{
    const struct kept_copies was = *a;
    a->source = b->source;
    a->rows = b->rows;
    b->source = was.source;
    b->rows = was.rows;
}

/* Returns the index of the entry with this cache key, or PASSED_ON_MAX. The caller must hold the lock. */
static size_t passed_on_find(struct slice source)
{
    size_t i = 0;
    while (i < PASSED_ON_MAX && !slice_eq(buf_slice(&passed_on.entries[i].source), source)) {
        i++;
    }
    return i;
}

void kept_copies_pass_on(struct kept_copies *c)
{
    if (!c->is_read) {
        return;
    }
    pthread_mutex_lock(&passed_on.lock);
    size_t i = passed_on_find(slice_str(""));
    if (i == PASSED_ON_MAX) {
        i = passed_on.next_victim++ % PASSED_ON_MAX;
    }
    copies_swap(c, &passed_on.entries[i]);
    pthread_mutex_unlock(&passed_on.lock);
    c->is_read = false;
}

static bool passed_on_take(struct kept_copies *c)
{
    pthread_mutex_lock(&passed_on.lock);
    const size_t i = passed_on_find(buf_slice(&c->source));
    if (i < PASSED_ON_MAX) {
        copies_swap(c, &passed_on.entries[i]);
        buf_reset(&passed_on.entries[i].source);
    }
    pthread_mutex_unlock(&passed_on.lock);
    return i < PASSED_ON_MAX;
}

/* Writes the cache key to `source`. The key has the filters, the account's MODSEQ and its number of kept rows, so an
 * expunge, an undelete, a rename or an expiry changes it. */
static enum err source_describe(struct verb *v, struct kept_copies *c)
{
    const Pb__ReadKept *s = &c->selection;
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult *a = NULL;
    SCOPED_ARENA(arena, v->arena.limit_bytes);
    const struct verb_exchange x = {
        .shard = c->shard, .account = {s->account}, .call = rpc_account(&req, &a), .arena = &arena};
    req.account = s->account;
    TRY(verb_exchange(v, &x));
    return buf_printf(&c->source, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %d %s", s->account,
                      a->modseq, a->kept_messages, s->since_ms, s->until_ms, s->removed, s->name);
}

/* --- reading the kept rows whose email has several references --- */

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

static enum err shared_rows_load(struct verb *v, struct kept_copies *c)
{
    TRY(source_describe(v, c));
    if (!passed_on_take(c)) {
        TRY(shared_rows_read(v, c));
        shared_rows_reduce(c);
    }
    c->is_read = true;
    return OK;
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
        TRY(shared_rows_load(v, c));
    }
    const struct shared_row *rows = shared_rows(c, &n);
    if (n > 0) {
        found = bsearch(&wanted, rows, n, sizeof(*rows), shared_by_email);
    }
    *out = found != NULL && (found->is.mailbox != row.mailbox || row.ms < found->is.ms);
    return OK;
}
