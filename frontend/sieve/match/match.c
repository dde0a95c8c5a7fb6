/* The matcher cuts values into pieces, folds them, and hands them to the method of its match type. */
#include "frontend/sieve/match/match.h"

#include <inttypes.h>
#include <stdio.h>

#include "frontend/sieve/match/method.h"
#include "proto/base/mem.h"
#include "proto/message/canon.h"
#include "proto/message/utf8.h"

#define PIECE_BYTES 4096
#define KEYS_BYTES_MAX (1024 * 1024)
#define STEPS_OF_MATCHER 500
#define STEPS_OF_KEY 50
#define STEPS_OF_PIECE 20
#define STEPS_OF_READ_KEY_OCTET 10
#define STEPS_OF_READ_WIDE_OCTET 2

struct sieve_matcher {
    struct match_task task;
    const struct match_method *method;
    uint64_t n_values;
    struct buf pending; /* text that may end within a character */
    struct buf folded;
    bool reads;   /* keys and values are compared as they are read */
    bool reading; /* the value being shown has yet to be brought into that form */
    struct msg_canon canon;
    struct buf as_read;
    bool wants_captures;
    struct sieve_captures captures;
};

static const struct match_method *const methods[SIEVE_MATCH_TYPES] = {
    [SIEVE_MATCH_IS] = &match_by_order,          [SIEVE_MATCH_CONTAINS] = &match_by_substring,
    [SIEVE_MATCH_MATCHES] = &match_by_wildcards, [SIEVE_MATCH_REGEX] = &match_by_regex,
    [SIEVE_MATCH_VALUE] = &match_by_order,       [SIEVE_MATCH_COUNT] = &match_by_order,
};

static enum err refuse_large_keys(struct sieve_matcher *m)
{
    m->task.why = "the keys of this test are too large";
    return ERR_INVAL;
}

static enum err fold_for_method(struct sieve_matcher *m, struct slice *io_text)
{
    if (m->method->raw) {
        return OK;
    }
    return match_fold(&m->task, *io_text, &m->folded, io_text);
}

static enum err reading_pay(struct sieve_matcher *m, struct slice piece)
{
    return sieve_budget_spend(m->task.budget, piece.n * (utf8_is_ascii(piece) ? 1 : STEPS_OF_READ_WIDE_OCTET));
}

static enum err matcher_add_key(struct sieve_matcher *m, struct slice key, size_t *io_room)
{
    TRY(sieve_budget_spend(m->task.budget, STEPS_OF_KEY + key.n));
    if (key.n > *io_room) {
        return refuse_large_keys(m);
    }
    if (m->reads) {
        buf_reset(&m->as_read);
        TRY(msg_canon_text(key, &m->as_read));
        key = buf_slice(&m->as_read);
    }
    TRY(fold_for_method(m, &key));
    if (key.n > *io_room) {
        return refuse_large_keys(m);
    }
    *io_room -= key.n;
    enum err e = m->method->add_key(&m->task, key);
    if (e == ERR_LIMIT) {
        return refuse_large_keys(m);
    }
    return e;
}

static enum err matcher_choose_form(struct sieve_matcher *m, const struct slice *keys, uint32_t n_keys)
{
    const struct sieve_match *how = &m->task.how;
    m->reads = m->reads && how->type <= SIEVE_MATCH_REGEX && how->comparator != SIEVE_ASCII_NUMERIC;
    for (uint32_t i = 0; i < n_keys && m->reads; i++) {
        TRY(sieve_budget_spend(m->task.budget, STEPS_OF_READ_KEY_OCTET * keys[i].n));
        m->reads = !match_key_is_about_blanks(how->type, keys[i]);
    }
    return OK;
}

static enum err matcher_prepare(struct sieve_matcher *m, const struct slice *keys, uint32_t n_keys)
{
    TRY(matcher_choose_form(m, keys, n_keys));
    m->task.state = mem_zalloc(m->method->state_bytes);
    TRY_ALLOC(m->task.state);
    m->method->init(&m->task);
    size_t room = KEYS_BYTES_MAX;
    for (uint32_t i = 0; i < n_keys; i++) {
        TRY(matcher_add_key(m, keys[i], &room));
    }
    if (m->method->prepare == NULL) {
        return OK;
    }
    return m->method->prepare(&m->task);
}

static enum err matcher_new(struct sieve_match how, bool reads, const struct slice *keys, uint32_t n_keys,
                            struct sieve_budget *budget, struct sieve_matcher **out, const char **out_why)
{
    TRY(sieve_match_check(how, out_why));
    TRY(sieve_budget_spend(budget, STEPS_OF_MATCHER));
    struct sieve_matcher *m = mem_zalloc(sizeof(*m));
    TRY_ALLOC(m);
    m->task = (struct match_task){.how = how, .budget = budget};
    m->reads = reads;
    m->method = methods[how.type];
    /* The sizes of pieces, of keys and of whole values bound these. */
    buf_init(&m->pending, SIZE_MAX / 2);
    buf_init(&m->as_read, SIZE_MAX / 2);
    buf_init(&m->folded, SIZE_MAX / 2);
    enum err e = matcher_prepare(m, keys, n_keys);
    if (e == ERR_INVAL) {
        *out_why = m->task.why;
    }
    if (e != OK) {
        sieve_matcher_free(&m);
        return e;
    }
    *out = m;
    return OK;
}

enum err sieve_matcher_new(struct sieve_match how, const struct slice *keys, uint32_t n_keys,
                           struct sieve_budget *budget, struct sieve_matcher **out, const char **out_why)
{
    return matcher_new(how, false, keys, n_keys, budget, out, out_why);
}

enum err sieve_matcher_new_as_read(struct sieve_match how, const struct slice *keys, uint32_t n_keys,
                                   struct sieve_budget *budget, struct sieve_matcher **out, const char **out_why)
{
    return matcher_new(how, true, keys, n_keys, budget, out, out_why);
}

void sieve_matcher_free(struct sieve_matcher **matcher)
{
    struct sieve_matcher *m = *matcher;
    if (m == NULL) {
        return;
    }
    if (m->task.state != NULL) {
        m->method->fini(&m->task);
        mem_free(m->task.state);
    }
    buf_fini(&m->pending);
    buf_fini(&m->as_read);
    buf_fini(&m->folded);
    mem_free(m);
    *matcher = NULL;
}

static bool looks_at_text(const struct sieve_matcher *m)
{
    return !m->task.matched && m->task.how.type != SIEVE_MATCH_COUNT;
}

void sieve_matcher_begin(struct sieve_matcher *m)
{
    m->n_values++;
    m->reading = m->reads;
    m->canon.pending_n = 0;
    buf_reset(&m->pending);
    if (looks_at_text(m)) {
        m->method->begin(&m->task);
    }
}

static enum err feed_method(struct sieve_matcher *m, struct slice piece)
{
    TRY(sieve_budget_spend(m->task.budget, STEPS_OF_PIECE));
    TRY(fold_for_method(m, &piece));
    return m->method->feed(&m->task, piece);
}

static enum err feed_text(struct sieve_matcher *m, struct slice piece)
{
    if (!m->reading) {
        return feed_method(m, piece);
    }
    buf_reset(&m->as_read);
    TRY(reading_pay(m, piece));
    TRY(msg_canon_feed(&m->canon, piece, &m->as_read));
    return feed_method(m, buf_slice(&m->as_read));
}

static enum err feed_rest(struct sieve_matcher *m)
{
    struct slice rest = buf_slice(&m->pending);
    if (m->reading) {
        buf_reset(&m->as_read);
        TRY(msg_canon_finish(&m->canon, rest, &m->as_read));
        rest = buf_slice(&m->as_read);
    }
    if (rest.n == 0) {
        return OK;
    }
    return feed_method(m, rest);
}

/* The length of the text without a last character that may go on. */
static size_t before_open_character(struct slice text)
{
    for (size_t back = 1; back <= 3 && back <= text.n; back++) {
        if (text.p[text.n - back] >= 0xc0) {
            return text.n - back;
        }
    }
    return text.n;
}

static enum err feed_whole_characters(struct sieve_matcher *m, struct slice piece)
{
    if (m->task.how.comparator != SIEVE_UNICODE_CASEMAP && !m->reading) {
        return feed_method(m, piece);
    }
    TRY(buf_append_slice(&m->pending, piece));
    size_t whole = before_open_character(buf_slice(&m->pending));
    TRY(feed_text(m, slice_sub(buf_slice(&m->pending), 0, whole)));
    buf_consume(&m->pending, whole);
    return OK;
}

enum err sieve_matcher_feed(struct sieve_matcher *m, struct slice piece)
{
    for (size_t at = 0; at < piece.n && looks_at_text(m); at += PIECE_BYTES) {
        TRY(feed_whole_characters(m, slice_sub(piece, at, at + PIECE_BYTES)));
    }
    return OK;
}

enum err sieve_matcher_end(struct sieve_matcher *m)
{
    TRY(sieve_budget_spend(m->task.budget, STEPS_OF_PIECE));
    if (looks_at_text(m)) {
        TRY(feed_rest(m));
    }
    if (!looks_at_text(m)) {
        return OK;
    }
    return m->method->end(&m->task);
}

static enum err match_whole(struct sieve_matcher *m, struct slice value)
{
    sieve_matcher_begin(m);
    m->reading = false;
    TRY(sieve_matcher_feed(m, value));
    TRY(sieve_matcher_end(m));
    if (m->task.matched && m->wants_captures && m->method->capture != NULL) {
        return m->method->capture(&m->task, value, &m->captures);
    }
    return OK;
}

static enum err whole_as_read(struct sieve_matcher *m, struct slice value)
{
    buf_reset(&m->as_read);
    while (value.n > PIECE_BYTES) {
        size_t n = before_open_character(slice_sub(value, 0, PIECE_BYTES));
        TRY(msg_canon_feed(&m->canon, slice_sub(value, 0, n), &m->as_read));
        TRY(reading_pay(m, slice_sub(value, 0, n)));
        value = slice_sub(value, n, value.n);
    }
    TRY(reading_pay(m, value));
    return msg_canon_finish(&m->canon, value, &m->as_read);
}

/* The value is first compared as it is, so that match variables get its own characters where they can. */
enum err sieve_matcher_value(struct sieve_matcher *m, struct slice value)
{
    if (m->task.matched) {
        return OK;
    }
    TRY(match_whole(m, value));
    if (m->task.matched || !m->reads) {
        return OK;
    }
    TRY(whole_as_read(m, value));
    if (slice_eq(value, buf_slice(&m->as_read))) {
        return OK;
    }
    return match_whole(m, buf_slice(&m->as_read));
}

bool sieve_matcher_is_decided(const struct sieve_matcher *m)
{
    return m->task.matched;
}

enum err sieve_matcher_result(struct sieve_matcher *m, bool *out_matched)
{
    if (m->task.how.type == SIEVE_MATCH_COUNT) {
        char count[sizeof("18446744073709551615")];
        (void)snprintf(count, sizeof(count), "%" PRIu64, m->n_values);
        m->method->begin(&m->task);
        TRY(feed_method(m, slice_str(count)));
        TRY(m->method->end(&m->task));
    }
    *out_matched = m->task.matched;
    return OK;
}

void sieve_matcher_want_captures(struct sieve_matcher *m)
{
    m->wants_captures = true;
}

const struct sieve_captures *sieve_matcher_captures(const struct sieve_matcher *m)
{
    return &m->captures;
}
