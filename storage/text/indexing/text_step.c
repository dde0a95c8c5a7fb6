/* Decides an account's next step of indexing, and makes its change. */
#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/text/indexing/text_builder.h"

/* In one change. */
#define MERGE_SEGMENTS_MAX 64
#define DROP_SEGMENTS_MAX 8

struct text_change {
    struct text_owner owner;
    struct text_numbers drop; /* the ends of segments */
    struct text_head head;    /* of the new segment, if there is content */
    struct buf content;
    struct text_change_info info;
};

/* An account in the two stores, and the change in the making. */
struct work {
    struct kv_txn *txn;
    struct text_rows rows;
    struct text_heads heads;
    const struct store *shard;
    struct account_row account;
    uint32_t last_email;
    struct text_change *change;
};

static enum err work_open(struct work *w, struct kv *index, const struct store *shard, struct account_id a)
{
    TRY(account_get_live(shard, a, &w->account));
    w->shard = shard;
    w->last_email = (uint32_t)u64_min(u64_minus(w->account.next_email, 1), TEXT_NUMBER_MAX);
    w->change = mem_zalloc(sizeof(*w->change));
    TRY_ALLOC(w->change);
    buf_init(&w->change->content, TEXT_SEGMENT_BYTES_MAX);
    memcpy(w->change->owner.prefix, shard->prefix, STORE_PREFIX_BYTES);
    w->change->owner.account = a;
    TRY(kv_begin(index, false, &w->txn));
    w->rows = text_rows_of(w->txn, shard->prefix, a);
    return text_heads_load(&w->rows, &w->heads);
}

static void work_close(struct work *w)
{
    text_change_free(w->change);
    text_heads_fini(&w->heads);
    kv_txn_leave(&w->txn);
}

static bool work_found(const struct work *w)
{
    return w->change->drop.n > 0 || w->change->content.len > 0;
}

static struct text_change *work_take(struct work *w)
{
    struct text_change *c = work_found(w) ? w->change : NULL;
    if (c != NULL) {
        w->change = NULL;
    }
    return c;
}

/* A segment that reaches beyond the account's emails is of another history. */
static bool head_usable(const struct work *w, const struct text_head *h)
{
    return text_head_sound(h) && h->last <= w->last_email;
}

/* Drops the segment if `e`, the outcome of reading it, says that it is damaged or of other mail. */
static enum err drop_if_unsound(struct work *w, const struct text_head *h, enum err e)
{
    if (e != ERR_CORRUPT) {
        return e;
    }
    w->change->info.unsound++;
    return text_numbers_add(&w->change->drop, h->last);
}

static enum err add_segment(struct work *w, struct text_builder *b, uint32_t first, uint32_t last)
{
    w->change->head = (struct text_head){.first = first, .last = last};
    TRY(text_builder_encode(b, &w->change->head, &w->change->content));
    w->change->info.bytes = w->change->content.len;
    return OK;
}

/* --- dropping --- */

static enum err try_open(const struct work *w, const struct text_head *h)
{
    SCOPED(text_segment_close) struct text_segment s = {.row_number = 0};
    return text_segment_open(&s, &w->rows, h, w->shard);
}

/* Where two histories part, the last segment is among those that differ. So it is enough to compare that one. */
static enum err drop_unsound(struct work *w)
{
    for (size_t i = 0; i < w->heads.n && w->change->drop.n < DROP_SEGMENTS_MAX; i++) {
        const struct text_head *h = &w->heads.at[i];
        if (!head_usable(w, h)) {
            TRY(drop_if_unsound(w, h, ERR_HERE(ERR_CORRUPT)));
        } else if (i == w->heads.n - 1) {
            TRY(drop_if_unsound(w, h, try_open(w, h)));
        }
    }
    return OK;
}

/* --- indexing --- */

static enum err index_range(struct work *w, const struct text_limits *limits, uint32_t first, uint32_t last)
{
    SCOPED(text_builder_fini) struct text_builder b;
    uint32_t next = first;
    text_builder_init(&b);
    TRY(text_builder_read(&b, w->shard, w->rows.account, limits, last, &next));
    w->change->info.emails_read = (uint32_t)b.numbers.n;
    return add_segment(w, &b, first, next - 1);
}

static enum err index_first_gap(struct work *w, const struct text_limits *limits)
{
    uint32_t covered = 0;
    for (size_t i = 0; i < w->heads.n; covered = w->heads.at[i++].last) {
        if (w->heads.at[i].first > covered + 1) {
            return index_range(w, limits, covered + 1, w->heads.at[i].first - 1);
        }
    }
    bool small = w->heads.n == 0 && u64_min(w->last_email, w->account.used_messages) < limits->account_emails_min;
    if (small || w->last_email - covered < u64_max(limits->batch_emails_min, 1)) {
        return OK;
    }
    return index_range(w, limits, covered + 1, w->last_email);
}

/* --- merging --- */

static enum err take_segment(const struct work *w, const struct text_head *h, struct text_builder *b)
{
    SCOPED(text_segment_close) struct text_segment s = {.row_number = 0};
    SCOPED(text_numbers_fini) struct text_numbers live = {.n = 0};
    TRY(text_segment_open(&s, &w->rows, h, w->shard));
    TRY(text_segment_live(&s, w->shard, &live));
    return text_builder_take(b, &s, &live);
}

/* Makes one segment of n neighbours. */
static enum err rewrite(struct work *w, const struct text_head *heads, size_t n)
{
    SCOPED(text_builder_fini) struct text_builder b;
    text_builder_init(&b);
    for (size_t i = 0; i < n; i++) {
        enum err e = take_segment(w, &heads[i], &b);
        if (e != OK) {
            return drop_if_unsound(w, &heads[i], e);
        }
    }
    for (size_t i = 0; i < n; i++) {
        TRY(text_numbers_add(&w->change->drop, heads[i].last));
    }
    return add_segment(w, &b, heads[0].first, heads[n - 1].last);
}

/* Adds a segment to the sum of those behind it, if it fits and has at most twice their postings. So the segment of an
 * email grows by half each time that the email is written again, which bounds the work. */
static bool joins(struct text_head *sum, const struct text_head *h)
{
    if ((uint64_t)h->postings > 2 * (uint64_t)sum->postings ||
        (uint64_t)sum->postings + h->postings > TEXT_POSTINGS_FULL) {
        return false;
    }
    sum->postings += h->postings;
    sum->emails += h->emails;
    sum->bytes += h->bytes;
    bool fits = sum->emails <= TEXT_EMAILS_MAX && sum->bytes <= TEXT_BYTES_FULL;
    for (unsigned z = 0; z < TEXT_ZONES; z++) {
        sum->zones[z].words += h->zones[z].words;
        fits = fits && sum->zones[z].words <= TEXT_WORDS_MAX;
    }
    return fits;
}

static enum err merge_small(struct work *w)
{
    for (size_t end = w->heads.n; end > 1; end--) {
        struct text_head sum = w->heads.at[end - 1];
        size_t n = 1;
        while (n < end && n < MERGE_SEGMENTS_MAX && joins(&sum, &w->heads.at[end - 1 - n])) {
            n++;
        }
        if (n > 1) {
            return rewrite(w, &w->heads.at[end - n], n);
        }
    }
    return OK;
}

enum err text_index_step(struct kv *index, const struct store *shard, struct account_id a,
                         const struct text_limits *limits, struct text_change **out)
{
    SCOPED(work_close) struct work w = {.txn = NULL};
    TRY(work_open(&w, index, shard, a));
    TRY(drop_unsound(&w));
    if (!work_found(&w)) {
        TRY(index_first_gap(&w, limits));
    }
    if (!work_found(&w)) {
        TRY(merge_small(&w));
    }
    *out = work_take(&w);
    return OK;
}

/* --- checking --- */

static enum err usable_open(const struct work *w, const struct text_head *h, struct text_segment *s)
{
    if (!head_usable(w, h)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return text_segment_open(s, &w->rows, h, w->shard);
}

/* Reads all of the segment. */
static enum err verify(const struct work *w, const struct text_head *h)
{
    SCOPED(text_segment_close) struct text_segment s = {.row_number = 0};
    SCOPED_BUF(blob, TEXT_SEGMENT_BYTES_MAX);
    TRY(usable_open(w, h, &s));
    for (uint32_t i = 0, n = text_blobs_of(h, TEXT_ZONE_BODY).end; i < n; i++) {
        TRY(text_segment_blob(&s, i, &blob));
    }
    return OK;
}

static enum err count_gone(const struct work *w, const struct text_head *h, size_t *out)
{
    SCOPED(text_segment_close) struct text_segment s = {.row_number = 0};
    SCOPED(text_numbers_fini) struct text_numbers live = {.n = 0};
    TRY(usable_open(w, h, &s));
    TRY(text_segment_live(&s, w->shard, &live));
    *out = h->emails - live.n;
    return OK;
}

/* Rewrites the segment if more than gone_max of its emails are gone. */
static enum err rewrite_if_gone(struct work *w, const struct text_head *h, size_t gone_max)
{
    size_t gone = 0;
    TRY(drop_if_unsound(w, h, count_gone(w, h, &gone)));
    if (gone <= gone_max) {
        return OK;
    }
    return rewrite(w, h, 1);
}

/* Returns the first segment that ends at or after the email, or NULL. */
static const struct text_head *head_from(const struct work *w, uint64_t email)
{
    for (size_t i = 0; i < w->heads.n; i++) {
        if (w->heads.at[i].last >= email) {
            return &w->heads.at[i];
        }
    }
    return NULL;
}

/* Returns the email after the segment, or 0 if no segment follows. */
static uint64_t from_after(const struct work *w, const struct text_head *h)
{
    return h == NULL || h == &w->heads.at[w->heads.n - 1] ? 0 : (uint64_t)h->last + 1;
}

enum err text_index_check(struct kv *index, const struct store *shard, struct account_id a, bool erase,
                          uint64_t *io_from, struct text_change **out)
{
    SCOPED(work_close) struct work w = {.txn = NULL};
    TRY(work_open(&w, index, shard, a));
    const struct text_head *h = head_from(&w, *io_from);
    if (h != NULL) {
        TRY(drop_if_unsound(&w, h, verify(&w, h)));
    }
    if (h != NULL && !work_found(&w)) {
        TRY(rewrite_if_gone(&w, h, erase ? 0 : h->emails / 2));
    }
    *io_from = from_after(&w, h);
    *out = work_take(&w);
    return OK;
}

enum err text_index_erase(struct kv *index, const struct store *shard, struct account_id a, uint64_t *io_from,
                          struct text_change **out)
{
    SCOPED(work_close) struct work w = {.txn = NULL};
    TRY(work_open(&w, index, shard, a));
    const struct text_head *h = head_from(&w, *io_from);
    if (h != NULL) {
        TRY(rewrite_if_gone(&w, h, 0));
    }
    *io_from = from_after(&w, h);
    *out = work_take(&w);
    return OK;
}

enum err text_index_status(struct kv *index, const struct store *shard, struct account_id a, struct text_status *out)
{
    SCOPED(work_close) struct work w = {.txn = NULL};
    TRY(work_open(&w, index, shard, a));
    *out = (struct text_status){.waiting = w.last_email};
    for (size_t i = 0; i < w.heads.n; i++) {
        const struct text_head *h = &w.heads.at[i];
        if (head_usable(&w, h)) {
            out->indexed += h->emails;
            out->waiting -= h->last - h->first + 1;
            out->bytes += h->bytes;
            out->segments++;
        }
    }
    return OK;
}

/* --- changes --- */

struct text_change_info text_change_info(const struct text_change *c)
{
    return c->info;
}

void text_change_omit_segment(struct text_change *c)
{
    buf_reset(&c->content);
    c->info.bytes = 0;
}

/* One transaction. It deletes old segments from number *io_dropped on, and adds the new one if none is left. */
static enum err commit_part(struct kv *index, const struct text_change *c, size_t *io_dropped)
{
    SCOPED_TXN(t);
    uint32_t budget = TEXT_DELETES_MAX;
    bool done = true;
    TRY(kv_begin(index, true, &t));
    struct text_rows rows = text_rows_of(t, c->owner.prefix, c->owner.account);
    while (done && *io_dropped < c->drop.n) {
        TRY(text_segment_del(&rows, c->drop.at[*io_dropped], &budget, &done));
        *io_dropped += done;
    }
    if (done && c->content.len > 0) {
        TRY(text_segment_put(&rows, c->head, buf_slice(&c->content)));
    }
    return kv_commit(kv_txn_take(&t));
}

enum err text_index_commit(struct kv *index, const struct text_change *c)
{
    size_t dropped = 0;
    do {
        TRY(commit_part(index, c, &dropped));
    } while (dropped < c->drop.n);
    return OK;
}

void text_change_free(struct text_change *c)
{
    if (c != NULL) {
        text_numbers_fini(&c->drop);
        buf_fini(&c->content);
        mem_free(c);
    }
}
