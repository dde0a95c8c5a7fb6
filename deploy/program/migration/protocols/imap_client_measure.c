#include "deploy/program/migration/protocols/imap_client_measure.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/base/minmax.h"

struct measure_batch {
    struct imap_client *client;
    struct reader_measure *measures;
    size_t n;
    bool whole;                  /* all of each body is asked for */
    struct imap_retries retries; /* since the last answer */
};

/* Some servers ignore the range. No octets at all is what an expunged message gives, too (RFC 2180, 4.1.3). */
static enum reader_end end_of(const struct imap_fetched *f, uint32_t octets)
{
    const uint64_t origin = (f->items & FETCHED_PARTIAL) != 0 ? f->origin : 0;
    if ((f->items & (FETCHED_BODY | FETCHED_PARTIAL)) == 0 || f->octets.n == 0) {
        return READER_END_UNKNOWN;
    }
    if (origin + f->octets.n == octets) {
        return f->octets.p[f->octets.n - 1] == '\n' ? READER_END_OF_LINE : READER_END_IN_LINE;
    }
    return READER_END_ELSEWHERE;
}

static enum err measure_take(void *user, const struct imap_response *r)
{
    struct measure_batch *b = user;
    for (struct reader_measure *m = b->measures; m < b->measures + b->n; m++) {
        if (m->message->uid != r->fetched.message.uid || m->end != READER_END_UNKNOWN) {
            continue;
        }
        m->size = u32_max(m->size, r->fetched.message.size);
        m->end = end_of(&r->fetched, m->octets);
        if (m->end != READER_END_UNKNOWN) {
            b->retries = (struct imap_retries){0};
        }
    }
    return OK;
}

static enum err measure_queue(const struct measure_batch *b, const struct reader_measure *m)
{
    char uid[16];
    char items[64] = "(RFC822.SIZE BODY.PEEK[])";
    (void)snprintf(uid, sizeof(uid), "%" PRIu32, m->message->uid);
    if (!b->whole) {
        (void)snprintf(items, sizeof(items), "(RFC822.SIZE BODY.PEEK[]<%" PRIu32 ".2>)", m->octets - 1);
    }
    return imap_client_queue(b->client, "UID FETCH", uid, items);
}

/* Asks about those that have no answer yet. */
static enum err measure_batch_ask(struct measure_batch *b, struct buf *why)
{
    const size_t why_bytes = why->len;
    enum err e;
    do {
        TRY(imap_client_resume(b->client, why));
        for (size_t i = 0; i < b->n; i++) {
            if (b->measures[i].end == READER_END_UNKNOWN) {
                TRY(measure_queue(b, &b->measures[i]));
            }
        }
        e = imap_client_await(b->client, measure_take, b, why);
    } while (imap_client_retries(b->client, e, &b->retries, why, why_bytes));
    if (e == ERR_CLOSED) { /* over one message, which stays without an answer */
        buf_truncate(why, why_bytes);
        return OK;
    }
    return e;
}

enum err imap_client_measure(struct imap_client *c, struct reader_measure *io, size_t n, struct buf *why)
{
    for (size_t first = 0; first < n; first += IMAP_CLIENT_PIPELINE_MAX) {
        struct measure_batch b = {
            .client = c, .measures = io + first, .n = size_min(n - first, IMAP_CLIENT_PIPELINE_MAX)};
        TRY(measure_batch_ask(&b, why));
    }
    for (size_t i = 0; i < n; i++) {
        struct measure_batch b = {.client = c, .measures = io + i, .n = 1, .whole = true};
        if (io[i].end == READER_END_UNKNOWN) {
            TRY(measure_batch_ask(&b, why));
        }
    }
    return OK;
}
