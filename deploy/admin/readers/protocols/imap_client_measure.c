#include "deploy/admin/readers/protocols/imap_client_measure.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/base/explain.h"
#include "proto/base/minmax.h"

#define SAMPLE_MESSAGES 10 /* of one folder */
#define EXACT_MESSAGES_MIN 3

struct measure_batch {
    struct imap_client *client;
    struct reader_measure *measures;
    size_t n;
    bool whole;                     /* all of each body is asked for */
    struct backoff_retries retries; /* since the last answer */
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
    if (origin + f->octets.n > octets) {
        return READER_END_LATER;
    }
    return READER_END_EARLIER;
}

static enum err measure_take(void *user, const struct imap_response *r)
{
    struct measure_batch *b = user;
    for (struct reader_measure *m = b->measures; m < b->measures + b->n; m++) {
        if (m->message->uid != r->fetched.message.uid) {
            continue;
        }
        m->text_size = u32_max(m->text_size, r->fetched.text_size);
        if (m->end != READER_END_UNKNOWN) {
            continue;
        }
        m->size = u32_max(m->size, r->fetched.message.size);
        m->end = end_of(&r->fetched, m->octets);
        if (m->end != READER_END_UNKNOWN) {
            b->retries = (struct backoff_retries){0};
        }
    }
    return OK;
}

/* A source that is said to estimate may do so there too. */
static bool structure_matters(const struct measure_batch *b, const struct reader_measure *m)
{
    return m->octets < m->message->size && m->form.parts == READER_PARTS_NONE &&
           !b->client->account->source->estimates_sizes;
}

static enum err measure_queue(const struct measure_batch *b, const struct reader_measure *m)
{
    char uid[16];
    char items[64] = "(RFC822.SIZE BODY.PEEK[])";
    (void)snprintf(uid, sizeof(uid), "%" PRIu32, m->message->uid);
    if (!b->whole) {
        (void)snprintf(items, sizeof(items), "(RFC822.SIZE %sBODY.PEEK[]<%" PRIu32 ".2>)",
                       structure_matters(b, m) ? "BODYSTRUCTURE " : "", m->octets - 1);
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

/* --- a sample --- */

struct size_sample {
    struct reader_message messages[SAMPLE_MESSAGES];
    struct reader_measure measures[SAMPLE_MESSAGES];
    size_t n;
    uint32_t last_uid;
};

static enum err sample_message_take(void *user, const struct imap_response *r)
{
    struct size_sample *s = user;
    const struct reader_message *m = &r->fetched.message;
    if (m->size != 0 && s->n < SAMPLE_MESSAGES && m->uid > s->last_uid) {
        s->messages[s->n] = (struct reader_message){.uid = m->uid, .size = m->size};
        s->measures[s->n] = (struct reader_measure){.message = &s->messages[s->n], .octets = m->size};
        s->n++;
        s->last_uid = m->uid;
    }
    return OK;
}

/* A message that ends before its size gives its size again, and no octets. */
static enum err folder_sample(struct imap_client *c, const char *quoted_name, struct reader_sizes *io, struct buf *why)
{
    struct size_sample s = {.n = 0};
    char set[32];
    TRY(imap_client_examine(c, quoted_name, why));
    const uint32_t last = c->folder.counts.messages;
    if (last == 0) {
        return OK;
    }
    (void)snprintf(set, sizeof(set), "%" PRIu32 ":%" PRIu32, last - u32_min(last, SAMPLE_MESSAGES) + 1, last);
    TRY(imap_client_run(c, "FETCH", set, "(UID RFC822.SIZE)", sample_message_take, &s, why));
    struct measure_batch b = {.client = c, .measures = s.measures, .n = s.n};
    TRY(measure_batch_ask(&b, why));
    const struct reader_sizes before = *io;
    for (const struct reader_measure *m = s.measures; m < s.measures + s.n; m++) {
        if (m->size != 0) {
            io->compared++;
            io->differing += m->end != READER_END_IN_LINE && m->end != READER_END_OF_LINE;
            io->estimates += m->end == READER_END_LATER;
        }
    }
    io->exact_folders += io->differing == before.differing && io->compared - before.compared >= EXACT_MESSAGES_MIN;
    return OK;
}

enum err imap_client_sample(struct imap_client *c, const char *quoted_name, struct reader_sizes *io, struct buf *why)
{
    const struct imap_examined open = c->folder;
    const size_t why_bytes = why->len;
    const enum err e = folder_sample(c, quoted_name, io, why);
    if (e != ERR_UNAVAILABLE) {
        TRY(e);
    }
    buf_truncate(why, why_bytes);
    TRY(imap_client_examine(c, open.name, why));
    if (c->folder.counts.uidvalidity != open.counts.uidvalidity) {
        c->folder.name = NULL;
        return EXPLAIN(why, ERR_STALE,
                       "IMAP: the folder has been replaced while it was read (its UIDVALIDITY changed)");
    }
    return OK;
}
