#include "storage/queue/trace.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/mail/trace_id.h"
#include "proto/message/utf8.h"
#include "storage/mailbox/pb.h"
#include "storage/queue/queue_filter.h"

#define TIME_BYTES 8          /* before the packed event, so that dropping unpacks nothing */
#define ROW_OVERHEAD_BYTES 24 /* the key, and the store's own */
#define ROW_RECIPIENTS_MAX 128
#define FIELD_HEAD_BYTES 3 /* tag and length of a packed string */

#define WORD_BYTES_MAX 128
#define ADDRESS_BYTES_MAX 400
#define NAME_BYTES 320 /* an event has two: of aliases, or of a user and a folder */
#define MESSAGE_ID_BYTES_MAX 255
#define HEADS_BYTES_MAX 128 /* an event's numbers, and the tags and lengths of its texts */

_Static_assert(TIME_BYTES + HEADS_BYTES_MAX + 3 * WORD_BYTES_MAX + 4 * ADDRESS_BYTES_MAX + 2 * NAME_BYTES +
                       2 * QUEUE_REPLY_BYTES_MAX + MESSAGE_ID_BYTES_MAX <=
                   KV_CHUNK_BYTES,
               "a row has room for an event with one recipient");

#define USER_HEADS_BYTES_MAX 96 /* the fields from LEVEL_TRACE_USERS on, with one account, but for the From */
#define ACCOUNT_BYTES_MAX 10    /* packed */

_Static_assert(USER_HEADS_BYTES_MAX + TRACE_FROM_BYTES_MAX <= QUEUE_REPLY_BYTES_MAX,
               "those fields fit into what reply_bytes_max saves");

/* --- rows --- */

enum err trace_row_decode(struct slice rest, struct slice value, struct trace_row *out)
{
    if (rest.n != 8 || value.n < TIME_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->start = get_be64(rest.p);
    out->end = out->start + value.n + ROW_OVERHEAD_BYTES;
    out->ms = get_le64(value.p);
    out->packed = slice_sub(value, TIME_BYTES, value.n);
    return OK;
}

enum err trace_row_event(const struct trace_row *row, struct arena *arena, Pb__TraceEvent **out)
{
    ProtobufCMessage *event;
    TRY(pb_unpack_stored(&pb__trace_event__descriptor, row->packed, arena, &event));
    *out = (Pb__TraceEvent *)event;
    (*out)->ms = row->ms;
    return OK;
}

static enum err history_open(struct scan *sc, const struct store *s)
{
    struct key prefix;
    key_shard(&prefix, s, SHARD_TRACES);
    return scan_open(sc, s, &prefix);
}

static enum err history_next(struct scan *sc, struct trace_row *out)
{
    struct slice rest;
    struct slice value;
    TRY(scan_next(sc, &rest, &value));
    return trace_row_decode(rest, value, out);
}

static enum err history_last(const struct store *s, struct trace_row *out)
{
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(history_open(&sc, s));
    TRY(scan_prev(&sc, &rest, &value));
    return trace_row_decode(rest, value, out);
}

/* --- appending --- */

/* An event in the making. Its texts are the caller's, or cut copies in `texts`. */
struct draft {
    Pb__TraceEvent event;
    Pb__QueueReply reply;
    char *recipients[ROW_RECIPIENTS_MAX];
    char texts[KV_CHUNK_BYTES + ADDRESS_BYTES_MAX + 1];
    size_t texts_bytes;
};

static char *draft_text(struct draft *d, const char *text, size_t bytes_max)
{
    if (text == NULL || strnlen(text, bytes_max + 1) <= bytes_max) {
        return (char *)(uintptr_t)text;
    }
    enum utf8_stop stop;
    size_t n = utf8_valid_bytes(slice_make(text, bytes_max), &stop);
    if (stop == UTF8_INVALID) {
        n = bytes_max;
    }
    char *copy = d->texts + d->texts_bytes;
    memcpy(copy, text, n);
    copy[n] = '\0';
    d->texts_bytes += n + 1;
    return copy;
}

static void draft_message(struct draft *d, const Pb__QueueMessage *m)
{
    const char *sender = queue_filter_sender(m);
    d->event.id = draft_text(d, m->id, WORD_BYTES_MAX);
    d->event.sender = draft_text(d, sender, ADDRESS_BYTES_MAX);
    if (strcmp(m->originator, sender) != 0) {
        d->event.originator = draft_text(d, m->originator, ADDRESS_BYTES_MAX);
    }
}

/* What storage/queue/queue_scope.c goes by. A forwarder answers only for the recipients of its own mail. */
static void draft_scope(struct draft *d, const struct trace *t)
{
    const Pb__QueueMessage *m = t->message;
    const bool forwarded = (m->flags & QUEUE_FLAG_FORWARDED) != 0;
    d->event.message_id = draft_text(d, m->message_id, MESSAGE_ID_BYTES_MAX);
    d->event.accepted_ms = t->accepted_ms < t->ms ? t->accepted_ms : 0;
    if ((m->flags & QUEUE_FLAG_REMOTE) == 0 && !(forwarded && t->local)) {
        d->event.role = m->forwarder[0] == '\0' ? PB__TRACE_EVENT__ROLE__AUTHOR : PB__TRACE_EVENT__ROLE__ORIGIN;
    }
    if (t->account != NULL || t->folder != NULL) {
        d->event.account = draft_text(d, t->account, NAME_BYTES);
        d->event.folder = draft_text(d, t->folder, NAME_BYTES);
    } else if (d->event.role != PB__TRACE_EVENT__ROLE__NONE) {
        const bool by_originator = forwarded && m->forwarder[0] == '\0';
        d->event.forwarder = draft_text(d, by_originator ? m->originator : m->forwarder, NAME_BYTES);
        d->event.named = draft_text(d, m->named, NAME_BYTES);
    }
}

static Pb__TraceEvent__Addressed addressed_of(const struct trace *t)
{
    const Pb__QueueMessage *m = t->message;
    if (t->local || (m->flags & QUEUE_FLAG_REMOTE) != 0) {
        return PB__TRACE_EVENT__ADDRESSED__LOCAL;
    }
    if ((m->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REDIRECTED)) != 0 || m->forwarder[0] != '\0' ||
        m->named[0] != '\0') {
        return PB__TRACE_EVENT__ADDRESSED__PASSED_ON;
    }
    return PB__TRACE_EVENT__ADDRESSED__REMOTE;
}

/* What storage/queue/trace_user.c goes by. It comes last, since further accounts get the room that is left. */
static void draft_users(struct draft *d, const struct trace *t)
{
    const Pb__TraceAuthor *author = t->message != NULL ? t->message->author : NULL;
    d->event.addressed = t->message != NULL ? addressed_of(t) : PB__TRACE_EVENT__ADDRESSED__LOCAL;
    if (author != NULL) {
        d->event.header_from = draft_text(d, author->header_from, TRACE_FROM_BYTES_MAX);
        d->event.author_account = author->account;
    }
    d->event.accounts = (uint64_t *)(uintptr_t)t->accounts;
    d->event.n_accounts = size_min(t->n_accounts, 1);
    if (t->n_accounts > 1) {
        const size_t taken =
            TIME_BYTES + pb__trace_event__get_packed_size(&d->event) + 2 * FIELD_HEAD_BYTES + ADDRESS_BYTES_MAX;
        d->event.n_accounts = size_min(t->n_accounts, 1 + u64_minus(KV_CHUNK_BYTES, taken) / ACCOUNT_BYTES_MAX);
    }
}

/* Of a reply's text, and of a reason. From LEVEL_TRACE_USERS on they share the room of one. */
static size_t reply_bytes_max(const struct trace *t)
{
    const bool both = t->reply != NULL && t->reason != NULL && t->reason[0] != '\0';
    return t->for_users && both ? QUEUE_REPLY_BYTES_MAX / 2 : QUEUE_REPLY_BYTES_MAX;
}

static void draft_reply(struct draft *d, const Pb__QueueReply *reply, size_t text_bytes_max)
{
    pb__queue_reply__init(&d->reply);
    d->reply.status = draft_text(d, reply->status, WORD_BYTES_MAX);
    d->reply.text = draft_text(d, reply->text, text_bytes_max);
    d->reply.host = draft_text(d, reply->host, ADDRESS_BYTES_MAX);
    d->reply.remote = reply->remote;
    d->event.reply = &d->reply;
}

/* The phrase and its text together take the room of one text. */
static void draft_phrase(struct draft *d, const struct phrase *phrase)
{
    if (phrase != NULL &&
        strlen(phrase_text(phrase)) + 2 * FIELD_HEAD_BYTES + phrase_bytes(phrase).n <= QUEUE_REPLY_BYTES_MAX) {
        d->event.phrase = pb_bytes(phrase_bytes(phrase));
    }
}

static void draft_init(struct draft *d, const struct trace *t)
{
    pb__trace_event__init(&d->event);
    d->texts_bytes = 0;
    d->event.kind = t->kind;
    d->event.recipients = d->recipients;
    d->event.tls = draft_text(d, t->tls, WORD_BYTES_MAX);
    d->event.reason = draft_text(d, t->reason, reply_bytes_max(t));
    d->event.due_ms = t->due_ms;
    d->event.journal = t->journal;
    d->event.forward_account = t->forward_account;
    d->event.forward_named = t->forward_named;
    d->event.junk_cause = t->junk_cause;
    d->event.not_forwarded = t->not_forwarded;
    if (t->reply == NULL) {
        draft_phrase(d, t->phrase);
    }
    if (t->message != NULL) {
        draft_message(d, t->message);
    } else {
        d->event.sender = draft_text(d, t->account_name, ADDRESS_BYTES_MAX);
    }
    if (t->message != NULL && t->scoped) {
        draft_scope(d, t);
    }
    if (t->reply != NULL) {
        draft_reply(d, t->reply, reply_bytes_max(t));
    }
    if (t->for_users) {
        draft_users(d, t);
    }
}

/* Takes as many recipients from `first` on as the row has room for. */
static void draft_recipients(struct draft *d, const struct trace *t, size_t first)
{
    if (first + 1 == t->n_recipients) {
        d->recipients[d->event.n_recipients++] = draft_text(d, t->recipients[first], ADDRESS_BYTES_MAX);
        return;
    }
    size_t bytes = TIME_BYTES + pb__trace_event__get_packed_size(&d->event);
    for (size_t i = first; i < t->n_recipients && d->event.n_recipients < ROW_RECIPIENTS_MAX; i++) {
        char *address = draft_text(d, t->recipients[i], ADDRESS_BYTES_MAX);
        bytes += FIELD_HEAD_BYTES + strlen(address);
        if (bytes > KV_CHUNK_BYTES) {
            return;
        }
        d->recipients[d->event.n_recipients++] = address;
    }
}

static enum err append_row(const struct store *s, uint64_t *io_end, uint64_t ms, const Pb__TraceEvent *event)
{
    struct trace_row last = {.end = *io_end};
    struct key k;
    uint8_t value[KV_CHUNK_BYTES];
    if (last.end == 0) {
        TRY(store_optional(history_last(s, &last)));
    }
    key_shard(&k, s, SHARD_TRACES);
    key_u64(&k, last.end);
    put_le64(value, ms);
    const size_t bytes = TIME_BYTES + pb__trace_event__pack(event, value + TIME_BYTES);
    TRY(store_put(s, &k, slice_make(value, bytes)));
    *io_end = last.end + bytes + ROW_OVERHEAD_BYTES;
    return OK;
}

Pb__QueueMessage trace_message(char *id, char *reverse_path, char *login, char *message_id)
{
    Pb__QueueMessage m = PB__QUEUE_MESSAGE__INIT;
    m.id = id;
    m.reverse_path = reverse_path;
    m.originator = login;
    m.message_id = message_id;
    if (login[0] == '\0') {
        m.flags = QUEUE_FLAG_FORWARDED; /* it came from another server */
    }
    return m;
}

enum err trace_append(const struct store *s, uint64_t *io_end, const struct trace *t)
{
    size_t done = 0;
    do {
        struct draft d;
        draft_init(&d, t);
        draft_recipients(&d, t, done);
        TRY(append_row(s, io_end, t->ms, &d.event));
        done += d.event.n_recipients;
    } while (done < t->n_recipients);
    return OK;
}

/* --- dropping --- */

enum err trace_extent_get(const struct store *s, struct trace_extent *out)
{
    struct trace_row first = {.ms = UINT64_MAX};
    struct trace_row last = {.end = 0};
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(history_open(&sc, s));
    TRY(store_optional(history_next(&sc, &first)));
    TRY(store_optional(history_last(s, &last)));
    *out = (struct trace_extent){.bytes = last.end - first.start, .oldest_ms = first.ms};
    return OK;
}

static enum err drop_oldest(const struct store *s, uint64_t before_ms, uint64_t keep_bytes, uint64_t *io_dropped_ms)
{
    struct trace_row last;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(history_last(s, &last));
    TRY(history_open(&sc, s));
    for (unsigned i = 0; i < TRACE_DROP_ROWS_MAX; i++) {
        struct trace_row row;
        TRY(history_next(&sc, &row));
        if (row.ms >= before_ms && last.end - row.start <= keep_bytes) {
            break;
        }
        TRY(scan_del(&sc));
        *io_dropped_ms = u64_max(*io_dropped_ms, row.ms);
    }
    return OK;
}

enum err trace_drop(const struct store *s, uint64_t before_ms, uint64_t keep_bytes, uint64_t *out_dropped_ms)
{
    uint64_t dropped_ms = 0;
    TRY(store_optional(drop_oldest(s, before_ms, keep_bytes, &dropped_ms)));
    *out_dropped_ms = dropped_ms;
    return OK;
}
