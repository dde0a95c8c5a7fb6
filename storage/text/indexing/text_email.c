/* From emails to postings. A word goes into the vocabulary, unless it is noise: too long, or part of something that
 * looks random. Noise would take more room there than it takes in the mail, so only its grams are kept. Either way is
 * right for any word, since a query looks in both. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/search/search_text.h"
#include "storage/text/indexing/text_builder.h"
#include "storage/text/indexing/text_walk.h"
#include "storage/text/text_token.h"

#define WINDOW_BYTES ((size_t)8 * 1024)
/* A zone with no more noise than this, a few Message-IDs say, has it in the vocabulary and does not count as noisy. */
#define LITTLE_NOISE_BYTES 256
/* What one zone of one email may add to a segment: a quarter of the mail's size and something more, within a bound. */
#define ZONE_BYTES_FREE ((size_t)32 * 1024)
#define ZONE_BYTES_MAX ((size_t)512 * 1024)

struct cutter {
    struct search_source *source;
    struct email_reader emails;
    /* the zone being read */
    struct text_zone_builder *zone;
    uint32_t place;
    size_t bytes_max; /* of zone_bytes */
    bool noisy;
    bool in_noise; /* the window begins inside a run that was too long for it */
    size_t n_window;
    size_t n_noise;
    uint8_t window[WINDOW_BYTES + 1];
    uint8_t noise[LITTLE_NOISE_BYTES];
    uint32_t grams[WINDOW_BYTES];
    uint8_t has_gram[(1 << TEXT_GRAM_BITS) / 8];
};

/* About what the zone takes in a segment. */
static size_t zone_bytes(const struct text_zone_builder *z)
{
    return z->spellings.len + z->starts.n + z->words.n + z->grams.n;
}

static enum err add_word(struct cutter *c, struct slice spelling)
{
    uint32_t word;
    TRY(text_builder_word(c->zone, spelling, &word));
    if (c->zone->marks.at[word] == c->place + 1) {
        return OK;
    }
    c->zone->marks.at[word] = c->place + 1;
    return text_numbers_add(&c->zone->words, text_posting(word, c->place));
}

static enum err add_grams(struct cutter *c, const struct text_token *t)
{
    size_t n = text_token_grams(t, c->grams, WINDOW_BYTES);
    c->noisy = c->noisy || !t->ideographs;
    for (size_t i = 0; i < n; i++) {
        uint32_t gram = c->grams[i];
        if ((c->has_gram[gram / 8] >> gram % 8 & 1) == 0) {
            TRY(text_numbers_add(&c->zone->grams, text_posting(gram, c->place)));
            c->has_gram[gram / 8] |= (uint8_t)(1u << gram % 8);
        }
    }
    return OK;
}

static enum err add_noise(struct cutter *c, struct slice text)
{
    struct text_token t;
    while (text_token_next(&text, &t)) {
        TRY(add_grams(c, &t));
    }
    return OK;
}

static enum err add_tokens(struct cutter *c, struct slice text)
{
    struct text_token t;
    while (text_token_next(&text, &t)) {
        TRY(t.ideographs || t.bytes.n > TEXT_WORD_BYTES_MAX ? add_grams(c, &t) : add_word(c, t.bytes));
    }
    return OK;
}

/* A run is tokens with nothing but joiners between them. The first noise waits until the zone's end. */
static enum err add_run(struct cutter *c, struct slice run)
{
    if (!text_looks_random(run)) {
        return add_tokens(c, run);
    }
    if (run.n >= LITTLE_NOISE_BYTES - c->n_noise) {
        return add_noise(c, run);
    }
    memcpy(c->noise + c->n_noise, run.p, run.n);
    c->n_noise += run.n;
    c->noise[c->n_noise++] = ' ';
    return OK;
}

static size_t character_start(const uint8_t *p, size_t at)
{
    while (at > 0 && (p[at] & 0xc0) == 0x80) {
        at--;
    }
    return at;
}

/* Adds the runs that end in the window. *out_rest: where the last one begins, which may go on. */
static enum err add_runs(struct cutter *c, size_t *out_rest)
{
    const uint8_t *p = c->window;
    size_t from = 0;
    c->window[c->n_window] = ' ';
    for (size_t to = 0;; from = ++to) {
        unsigned kinds = 0;
        for (; text_byte_kinds[p[to]] != 0; to++) {
            kinds |= text_byte_kinds[p[to]];
        }
        if (to == c->n_window) {
            break;
        }
        struct slice run = slice_make(p + from, to - from);
        if (c->in_noise) {
            c->in_noise = false;
            TRY(add_noise(c, run));
        } else if (kinds == TEXT_BYTE_WORD && run.n < TEXT_RANDOM_BYTES_MIN) {
            TRY(add_word(c, run));
        } else if (kinds != 0) {
            TRY(add_run(c, run));
        }
    }
    *out_rest = from;
    return OK;
}

/* Makes room. A run that fills the window is noise; its end stays, for the grams across the cut. */
static enum err window_drain(struct cutter *c)
{
    size_t rest;
    TRY(add_runs(c, &rest));
    if (rest == 0 && c->n_window == WINDOW_BYTES) {
        size_t end = character_start(c->window, WINDOW_BYTES - 1);
        TRY(add_noise(c, slice_make(c->window, end)));
        rest = character_start(c->window, end - TEXT_GRAM_BYTES_MAX);
        c->in_noise = true;
    }
    c->n_window -= rest;
    memmove(c->window, c->window + rest, c->n_window);
    return zone_bytes(c->zone) > c->bytes_max ? ERR_LIMIT : OK;
}

static enum err window_put(void *ctx, struct slice text)
{
    struct cutter *c = ctx;
    while (text.n > 0) {
        size_t n = size_min(text.n, WINDOW_BYTES - c->n_window);
        memcpy(c->window + c->n_window, text.p, n);
        c->n_window += n;
        text = slice_sub(text, n, text.n);
        if (c->n_window == WINDOW_BYTES) {
            TRY(window_drain(c));
        }
    }
    return OK;
}

static enum err zone_read(struct cutter *c, uint64_t email, enum text_zone zone)
{
    struct email_row row;
    struct slice record;
    TRY(email_reader_get(&c->emails, email, &row, &record));
    c->bytes_max = zone_bytes(c->zone) + size_min(ZONE_BYTES_FREE + row.body_bytes / 4, ZONE_BYTES_MAX);
    TRY(search_source_read(c->source, &row, record, zone, window_put, c));
    TRY(window_put(c, slice_str(" ")));
    TRY(window_drain(c));
    struct slice noise = slice_make(c->noise, c->n_noise);
    TRY(c->noisy ? add_noise(c, noise) : add_tokens(c, noise));
    if (c->noisy) {
        TRY(text_numbers_add(&c->zone->noisy, c->place));
    }
    return OK;
}

/* A zone that is too large or damaged is skipped: every search reads it, as it would without an index. */
static enum err zone_add(struct cutter *c, struct text_zone_builder *z, uint64_t email, enum text_zone zone)
{
    size_t words = z->words.n;
    size_t grams = z->grams.n;
    c->zone = z;
    c->noisy = c->in_noise = false;
    c->n_window = c->n_noise = 0;
    enum err e = zone_read(c, email, zone);
    for (size_t i = grams; i < z->grams.n; i++) {
        c->has_gram[(z->grams.at[i] >> TEXT_PLACE_BITS) / 8] = 0;
    }
    if (e != ERR_LIMIT && e != ERR_CORRUPT) {
        return e;
    }
    z->words.n = words;
    z->grams.n = grams;
    return text_numbers_add(&z->skipped, c->place);
}

static enum err email_add(struct cutter *c, struct text_builder *b, uint32_t email)
{
    struct email_row row;
    enum err e = email_get(c->emails.store, c->emails.account, email, &row);
    if (e == ERR_CORRUPT) {
        memset(&row, 0, sizeof(row));
    } else if (e != OK) {
        return e;
    }
    c->place = (uint32_t)b->numbers.n;
    TRY(text_numbers_add(&b->numbers, email));
    TRY(buf_append(&b->ids, row.emailid, sizeof(uint64_t)));
    TRY(zone_add(c, &b->zones[TEXT_ZONE_HEADER], email, TEXT_ZONE_HEADER));
    return zone_add(c, &b->zones[TEXT_ZONE_BODY], email, TEXT_ZONE_BODY);
}

static bool step_over(const struct text_builder *b, const struct text_limits *limits)
{
    return b->numbers.n > 0 && (b->numbers.n == limits->step_emails_max || text_builder_full(b) ||
                                (limits->clock != NULL && clock_mono_ms(limits->clock) >= limits->end_ms));
}

static void cutter_free(struct cutter **c)
{
    if (*c != NULL) {
        search_source_free((*c)->source);
        email_reader_close(&(*c)->emails);
        mem_free(*c);
    }
}

enum err text_builder_read(struct text_builder *b, const struct store *shard, struct account_id a,
                           const struct text_limits *limits, uint32_t last, uint32_t *io_email)
{
    SCOPED(cutter_free) struct cutter *c = mem_zalloc(sizeof(*c));
    SCOPED(text_walk_close) struct text_walk w = {.last = 0};
    uint32_t email;
    enum err e;
    TRY_ALLOC(c);
    TRY(search_source_new(shard, &c->source));
    TRY(email_reader_open(&c->emails, shard, a));
    TRY(text_walk_open(&w, shard, a, *io_email, last));
    while ((e = text_walk_next(&w, &email)) == OK && !step_over(b, limits)) {
        TRY(email_add(c, b, email));
    }
    TRY(store_optional(e));
    *io_email = e == OK ? email : last + 1;
    return OK;
}
