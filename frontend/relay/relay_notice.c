#include "frontend/relay/relay_notice.h"

#include "frontend/relay/relay_dsn.h"
#include "frontend/session/upload.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/rpc/queue.h"

#define DSN_BYTES_MAX (4u * 1024 * 1024) /* above the longest reply for each recipient of RELAY_NOTICES_MAX notices */
#define ARENA_BYTES_MAX (1024 * 1024)

static const char *sender_of(const Pb__QueueMessage *message)
{
    if (message->sender[0] != '\0') {
        return message->sender;
    }
    return message->reverse_path;
}

/* --- who gets it --- */

/* One mailbox gets a DSN. The account that sent the message gets it if the sender's address leads there, or to no
 * account at all. Otherwise the address was chosen to collect bounces, and the first account behind it gets it. */
static enum err find_reader(struct backend *b, const Pb__QueueWork *notice, struct arena *arena,
                            struct account_ref *out)
{
    const Pb__ReadResolveResult *to;
    struct account_ref reader = {.id = {0}};
    TRY(backend_resolve(b, slice_str(sender_of(notice->message)), arena, &to));
    for (size_t i = 0; i < to->n_targets; i++) {
        const Pb__ResolvedTarget *t = to->targets[i];
        if (t->account != 0 && (reader.id.v == 0 || slice_ieq_str(slice_str(t->name), notice->message->tenant))) {
            reader = (struct account_ref){.id = {t->account}, .shard = {t->shard}};
        }
    }
    if (reader.id.v == 0 && (notice->message->flags & QUEUE_FLAG_FORWARDED) == 0) {
        reader = (struct account_ref){.id = {notice->ref->account}, .shard = {notice->shard}};
    }
    if (reader.id.v == 0) {
        return ERR_NOTFOUND;
    }
    *out = reader;
    return OK;
}

/* --- its text --- */

/* The beginning of the message. It lies in the notice, or in the reply. It is empty if the stored message is damaged:
 * the sender must still hear of its failure. */
static enum err read_original(struct backend *b, const Pb__QueueWork *notice, struct arena *arena,
                              struct backend_reply *reply, struct slice *out)
{
    if (notice->body.len == notice->size) {
        *out = slice_sub(slice_make(notice->body.data, notice->body.len), notice->message->skip, notice->size);
        return OK;
    }
    struct account_ref owner = {.id = {notice->ref->account}, .shard = {notice->shard}};
    Pb__ReadQueueBody read = PB__READ_QUEUE_BODY__INIT;
    read.account = notice->ref->account;
    read.email = notice->ref->email;
    read.offset = notice->message->skip;
    read.length = RELAY_DSN_RETURN_BYTES_MAX;
    enum err e = backend_account_call(b, &owner, METHOD_QUEUE_BODY, &read.base, slice_str(""), arena, reply);
    if (e == ERR_CORRUPT) {
        *out = slice_str("");
        return OK;
    }
    TRY(e);
    *out = reply->attach;
    return OK;
}

/* --- one entry stores it and removes the notices --- */

/* op has all but the body and its record. */
static enum err commit_with_text(struct backend *b, const Pb__QueueWork *notice, Pb__OpSend op, struct slice text,
                                 struct arena *arena)
{
    const struct upload_home home = {.shard = {notice->shard}, .account = {notice->ref->account}, .stays = true};
    const struct upload_request req = UPLOAD_REQUEST(METHOD_SEND, op);
    return upload_whole(b, &home, text, &req, arena);
}

static enum err commit_dsn(struct backend *b, const struct relay_dsn *dsn, const struct account_ref *reader,
                           struct slice text, struct arena *arena)
{
    const Pb__QueueWork *first = dsn->notices[0];
    Pb__QueueRef *settles[RELAY_NOTICES_MAX];
    Pb__Recipient recipient = PB__RECIPIENT__INIT;
    Pb__Recipient *recipients[] = {&recipient};
    Pb__Handoff handoff = PB__HANDOFF__INIT;
    Pb__Handoff *handoffs[] = {&handoff};
    Pb__OpSend op = PB__OP_SEND__INIT;
    recipient.account = reader->id.v;
    recipient.address = (char *)dsn->to;
    if (reader->shard.v == first->shard || reader->id.v == first->ref->account) {
        op.recipients = recipients;
        op.n_recipients = 1;
    } else {
        handoff.shard = reader->shard.v;
        handoff.recipients = recipients;
        handoff.n_recipients = 1;
        op.handoffs = handoffs;
        op.n_handoffs = 1;
    }
    op.id = first->message->id;
    op.settles = settles;
    for (; op.n_settles < dsn->n_notices; op.n_settles++) {
        settles[op.n_settles] = dsn->notices[op.n_settles]->ref;
    }
    return commit_with_text(b, first, op, text, arena);
}

enum err relay_notice_deliver(struct backend *b, const char *hostname, const Pb__QueueWork *const *notices, size_t n)
{
    ASSERT(n > 0 && n <= RELAY_NOTICES_MAX);
    struct account_ref reader;
    struct relay_dsn dsn = {.hostname = hostname,
                            .to = sender_of(notices[0]->message),
                            .random = rng_u128(rng_system()),
                            .now_ms = clock_wall_ms(clock_system()),
                            .notices = notices,
                            .n_notices = n};
    SCOPED_ARENA(arena, ARENA_BYTES_MAX);
    SCOPED_BUF(text, DSN_BYTES_MAX);
    SCOPED_REPLY(reply);
    TRY(find_reader(b, notices[0], &arena, &reader));
    TRY(read_original(b, notices[0], &arena, &reply, &dsn.original));
    dsn.whole = notices[0]->message->skip + dsn.original.n >= notices[0]->size;
    TRY(relay_dsn_write(&dsn, &text));
    return commit_dsn(b, &dsn, &reader, buf_slice(&text), &arena);
}
