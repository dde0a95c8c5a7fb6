#include "deploy/admin/readers/protocols/imap_client_fetch.h"

#include <stdio.h>

#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define BATCH_MESSAGES 500 /* their UIDs fit into the 8,000 bytes that a command may have (RFC 7162, 4) */
#define SET_BYTES_MAX 8000
#define UNREADABLE_IN_A_ROW_MAX 100

struct fetch_batch {
    struct imap_client *client;
    const struct imap_client_fetch *fetch;
    size_t first; /* of the fetch's messages */
    size_t n;
    bool done[BATCH_MESSAGES];
    size_t n_done;
    bool caller_failed;
    unsigned *unreadable_in_a_row;
};

static const struct reader_message *batch_message(const struct fetch_batch *b, size_t i)
{
    return b->fetch->message(b->fetch->user, b->first + i);
}

/* b->n if the batch does not have it. */
static size_t batch_index_of(const struct fetch_batch *b, uint32_t uid)
{
    size_t low = 0;
    for (size_t high = b->n; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (batch_message(b, middle)->uid < uid) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low < b->n && batch_message(b, low)->uid != uid) {
        return b->n;
    }
    return low;
}

static enum err batch_response_take(void *user, const struct imap_response *r)
{
    struct fetch_batch *b = user;
    const struct imap_fetched *f = &r->fetched;
    const unsigned needed = b->fetch->needed | FETCHED_UID;
    size_t i = batch_index_of(b, f->message.uid);
    if ((f->items & needed) != needed || i == b->n || b->done[i]) {
        return OK;
    }
    /* A server may give no bytes for a message that has been expunged (RFC 2180, 4.1.3). */
    if ((needed & (FETCHED_BODY | FETCHED_HEADER)) != 0 && f->octets.n == 0 && !batch_message(b, i)->empty) {
        return OK;
    }
    b->done[i] = true;
    b->n_done++;
    *b->unreadable_in_a_row = 0;
    enum err e = b->fetch->take(b->fetch->user, b->first + i, f);
    b->caller_failed = e != OK;
    return e;
}

/* Of those that have not come. There is one at least. */
static enum err uid_set_write(const struct fetch_batch *b, size_t from, size_t to, struct buf *out)
{
    for (size_t i = from; i < to; i++) {
        if (b->done[i]) {
            continue;
        }
        uint32_t first = batch_message(b, i)->uid;
        uint32_t last = first;
        for (; i + 1 < to && !b->done[i + 1] && batch_message(b, i + 1)->uid == last + 1; i++) {
            last++;
        }
        TRY(buf_printf(out, "%u", first));
        if (last != first) {
            TRY(buf_printf(out, ":%u", last));
        }
        TRY(buf_append_u8(out, ','));
    }
    buf_truncate(out, out->len - 1);
    return buf_append_u8(out, '\0');
}

static bool batch_has_all(const struct fetch_batch *b, size_t from, size_t to)
{
    while (from < to && b->done[from]) {
        from++;
    }
    return from == to;
}

/* Asks for the batch's messages from..to-1, and again for the rest as long as the server is busy. It is no error if the
 * server closes the connection. */
static enum err batch_ask(struct fetch_batch *b, size_t from, size_t to, struct buf *why)
{
    struct backoff_retries retries = {0};
    enum err e;
    do {
        SCOPED_BUF(set, SET_BYTES_MAX);
        SCOPED_BUF(reason, SOURCE_WHY_BYTES);
        const size_t done_before = b->n_done;
        TRY(uid_set_write(b, from, to, &set));
        TRY(imap_client_resume(b->client, why));
        TRY(imap_client_queue(b->client, "UID FETCH", (const char *)buf_slice(&set).p, b->fetch->items));
        e = imap_client_await(b->client, batch_response_take, b, &reason);
        if ((e != OK && e != ERR_CLOSED) || b->caller_failed) {
            return explain_error(buf_append_slice(why, buf_slice(&reason)), e);
        }
        if (b->n_done > done_before) {
            retries = (struct backoff_retries){0};
        }
    } while (!batch_has_all(b, from, to) && imap_client_backs_off(b->client, e, &retries));
    return b->client->given_up ? imap_client_refused(b->client, "FETCH", why) : OK;
}

/* --- a message that has not come --- */

struct presence {
    uint32_t uid;
    bool found;
};

static enum err presence_take(void *user, const struct imap_response *r)
{
    struct presence *p = user;
    p->found = p->found || r->fetched.message.uid == p->uid;
    return OK;
}

/* NOOP lets the server tell of expunges. */
static enum err presence_ask(struct imap_client *c, uint32_t uid, bool *out, struct buf *why)
{
    struct presence p = {.uid = uid};
    char set[16];
    (void)snprintf(set, sizeof(set), "%u", uid);
    TRY(imap_client_resume(c, why));
    TRY(imap_client_run(c, "NOOP", NULL, NULL, NULL, NULL, why));
    TRY(imap_client_run(c, "UID FETCH", set, "(UID)", presence_take, &p, why));
    *out = p.found;
    return OK;
}

static enum err batch_settle(struct fetch_batch *b, size_t i, struct buf *why)
{
    char reason[2 * LINK_WORDS_BYTES] = "the IMAP server does not return the message; its log may show why";
    bool present;
    TRY(batch_ask(b, i, i + 1, why));
    if (!b->done[i] && b->client->link.dial == NULL) {
        TRY(batch_ask(b, i, i + 1, why)); /* now it is the first message of its connection */
    }
    if (b->done[i]) {
        return OK;
    }
    if (b->client->refusal.text[0] != '\0') {
        (void)snprintf(reason, sizeof(reason), "the IMAP server does not return the message: %s",
                       b->client->refusal.text);
    }
    TRY(presence_ask(b->client, batch_message(b, i)->uid, &present, why));
    if (!present) {
        return b->fetch->miss(b->fetch->user, b->first + i, ERR_EXPUNGED, NULL);
    }
    if (++*b->unreadable_in_a_row > UNREADABLE_IN_A_ROW_MAX) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "more than %d messages in a row cannot be read; for the last one, %s",
                       UNREADABLE_IN_A_ROW_MAX, reason);
    }
    return b->fetch->miss(b->fetch->user, b->first + i, ERR_HERE(ERR_IO), reason);
}

static enum err batch_fetch(struct fetch_batch *b, struct buf *why)
{
    size_t done_before;
    do { /* a server that limits its sessions gives some more in each */
        done_before = b->n_done;
        TRY(batch_ask(b, 0, b->n, why));
    } while (b->client->link.dial == NULL && done_before < b->n_done && b->n_done < b->n);
    for (size_t i = 0; i < b->n; i++) {
        if (!b->done[i]) {
            TRY(batch_settle(b, i, why));
        }
    }
    return OK;
}

enum err imap_client_fetch(struct imap_client *c, const struct imap_client_fetch *fetch, struct buf *why)
{
    unsigned unreadable_in_a_row = 0;
    for (size_t first = 0; first < fetch->n; first += BATCH_MESSAGES) {
        struct fetch_batch b = {.client = c,
                                .fetch = fetch,
                                .first = first,
                                .n = size_min(fetch->n - first, BATCH_MESSAGES),
                                .unreadable_in_a_row = &unreadable_in_a_row};
        TRY(batch_fetch(&b, why));
    }
    return OK;
}
