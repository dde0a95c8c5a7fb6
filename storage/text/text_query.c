#include "storage/text/text_query.h"

#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "storage/text/text_match.h"

/* To read a message takes as long as to look through the index of this many. */
#define EMAILS_A_READ 128

struct query_segment {
    bool tried;
    struct text_segment segment;
    uint64_t *answers; /* for each place; NULL: the segment cannot be used */
};

struct text_query {
    struct text_use *use;
    const struct store *shard;
    const struct text_needle *needles;
    size_t n_needles;
    bool unused; /* reading is quicker */
    struct kv_txn *txn;
    struct text_rows rows;
    struct text_heads heads;
    struct query_segment *segments;
    /* Most mailboxes have their emails in order: the next one asked about is tried here first. */
    const struct query_segment *at;
    uint32_t place;
};

static enum err query_open(struct text_query *q, struct account_id a, uint64_t messages)
{
    uint64_t emails = 0;
    TRY(kv_begin(q->use->index, false, &q->txn));
    q->rows = text_rows_of(q->txn, q->shard->prefix, a);
    TRY(text_heads_load(&q->rows, &q->heads));
    q->segments = mem_calloc(q->heads.n, sizeof(*q->segments));
    TRY_ALLOC(q->segments);
    for (size_t i = 0; i < q->heads.n; i++) {
        emails += q->heads.at[i].emails;
    }
    q->unused = messages < emails / EMAILS_A_READ;
    return OK;
}

struct text_query *text_query_new(struct text_use *use, const struct store *shard, struct account_id a,
                                  const struct text_needle *needles, size_t n, uint64_t messages)
{
    struct text_query *q = mem_zalloc(sizeof(*q));
    ASSERT(n <= TEXT_NEEDLES_MAX);
    if (q == NULL) {
        return NULL;
    }
    *q = (struct text_query){.use = use, .shard = shard, .needles = needles, .n_needles = n};
    enum err e = use->index == NULL ? OK : query_open(q, a, messages);
    if (e != OK) {
        use->unsound = use->unsound || e == ERR_CORRUPT;
        text_heads_fini(&q->heads);
    }
    return q;
}

void text_query_free(struct text_query *q)
{
    if (q == NULL) {
        return;
    }
    for (size_t i = 0; i < q->heads.n; i++) {
        text_segment_close(&q->segments[i].segment);
        mem_free(q->segments[i].answers);
    }
    mem_free(q->segments);
    text_heads_fini(&q->heads);
    kv_txn_leave(&q->txn);
    mem_free(q);
}

static enum err segment_answer(const struct text_query *q, const struct text_head *h, struct query_segment *s)
{
    TRY(text_segment_open(&s->segment, &q->rows, h, q->shard));
    s->answers = mem_calloc(h->emails, sizeof(*s->answers));
    TRY_ALLOC(s->answers);
    for (size_t i = 0; i < q->n_needles; i++) {
        for (unsigned zone = 0; zone < TEXT_ZONES; zone++) {
            if ((q->needles[i].zones >> zone & 1) != 0) {
                uint64_t bit = UINT64_C(1) << (i * TEXT_ZONES + zone);
                TRY(text_match(&s->segment, (enum text_zone)zone, q->needles[i].text, bit, s->answers));
            }
        }
    }
    return OK;
}

/* The first segment that ends at or after the email. */
static size_t segment_of(const struct text_heads *heads, uint64_t email)
{
    size_t low = 0;
    size_t high = heads->n;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (heads->at[middle].last < email) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void seek(struct text_query *q, uint64_t email, bool *out_slow)
{
    size_t i = segment_of(&q->heads, email);
    q->at = NULL;
    if (i == q->heads.n || email < q->heads.at[i].first) {
        return;
    }
    struct query_segment *s = &q->segments[i];
    if (!s->tried) {
        enum err e = segment_answer(q, &q->heads.at[i], s);
        s->tried = *out_slow = true;
        if (e != OK) {
            q->use->unsound = q->use->unsound || e == ERR_CORRUPT;
            mem_free(s->answers);
            s->answers = NULL;
        }
    }
    if (s->answers != NULL) {
        q->at = s;
        q->place = text_segment_place(&s->segment, email);
    }
}

static bool stands_at(const struct text_query *q, uint64_t email)
{
    return q->at != NULL && q->place < q->at->segment.head.emails &&
           text_segment_number(&q->at->segment, q->place) == email;
}

uint64_t text_query_test(struct text_query *q, uint64_t email, bool *out_slow)
{
    if (q->unused) {
        return TEXT_ANYWHERE;
    }
    if (!stands_at(q, email)) {
        seek(q, email, out_slow);
        if (!stands_at(q, email)) {
            q->use->uncovered++;
            return TEXT_ANYWHERE;
        }
    }
    return q->at->answers[q->place++];
}
