/* A message's way from storage to the server, one chunk at a time. Whatever fails, the final dot is not sent: the
 * connection ends instead, and the server drops what it has. */
#include "frontend/backend/body_step.h"
#include "frontend/mail/downgrade.h"
#include "frontend/relay/relay_envelope.h"
#include "frontend/relay/relay_internal.h"
#include "frontend/relay/relay_stuff.h"
#include "frontend/sieve_host/script_deliver.h"
#include "proto/base/scope.h"
#include "proto/message/fold.h"

#define CHUNK_BYTES (64u << 10)
#define CHUNK_MS 10000
#define EARLY_REPLY_MS 100

static enum err write_to_client(void *client, struct slice bytes)
{
    return relay_client_write(client, bytes);
}

enum err relay_body_read(const struct relay_parcel *p, uint32_t offset, struct arena *arena, struct backend_reply *out)
{
    const Pb__QueueWork *work = p->work;
    Pb__ReadQueueBody read = PB__READ_QUEUE_BODY__INIT;
    read.account = work->ref->account;
    read.email = work->ref->email;
    read.offset = offset;
    read.length = body_step(offset, work->size - offset, CHUNK_BYTES);
    struct backend_request request = {.shard = {work->shard},
                                      .account = {read.account},
                                      .method = METHOD_QUEUE_BODY,
                                      .message = &read.base,
                                      .timeout_ms = CHUNK_MS};
    TRY(backend_call(p->relay->config.backend, &request, arena, out));
    if (out->attach.n == 0 || out->attach.n > read.length) {
        return ERR_CORRUPT;
    }
    return OK;
}

/* The message passes the downgrade, if there is one, and then gets its dots. */
struct transfer {
    struct relay_courier *courier;
    struct downgrade *downgrade;
    struct relay_stuff stuff;
    size_t unflushed_bytes; /* of the downgrade's */
    enum err client_error;
    size_t column;
    bool has_long_line; /* among what has left unchanged */
};

static void transfer_fini(struct transfer *t)
{
    downgrade_free(t->downgrade);
}

static enum err check_server_listens(struct relay_client *client)
{
    if (!dial_quiet(client->dial)) {
        return relay_client_fail(client, "4.4.2", "the server did not wait for the end of the message");
    }
    return OK;
}

static enum err transfer_flush(struct transfer *t)
{
    t->unflushed_bytes = 0;
    TRY(relay_client_flush(&t->courier->client, "the message"));
    return check_server_listens(&t->courier->client);
}

/* A part that has waited in the downgrade comes all at once. */
static enum err write_downgraded(void *user, struct slice bytes)
{
    struct transfer *t = user;
    t->unflushed_bytes += bytes.n;
    t->client_error = relay_stuff_write(&t->stuff, bytes);
    if (t->client_error == OK && t->unflushed_bytes >= CHUNK_BYTES) {
        t->client_error = transfer_flush(t);
    }
    return t->client_error;
}

static enum err explain_downgrade(struct transfer *t, enum err e)
{
    if (e != OK && t->client_error == OK) {
        return relay_client_fail(&t->courier->client, "4.3.0", "the message cannot be converted: %s", err_text(e));
    }
    return e;
}

static enum err transfer_write(struct transfer *t, struct slice bytes)
{
    if (t->downgrade != NULL) {
        return explain_downgrade(t, downgrade_feed(t->downgrade, bytes));
    }
    t->has_long_line = t->has_long_line || msg_has_long_line(bytes, &t->column);
    return relay_stuff_write(&t->stuff, bytes);
}

static enum err write_chunk(struct transfer *t, uint32_t *io_offset)
{
    struct relay_courier *c = t->courier;
    SCOPED_ARENA(arena, RELAY_CHUNK_ARENA_BYTES);
    SCOPED_REPLY(reply);
    enum err e = relay_body_read(c->parcel, *io_offset, &arena, &reply);
    if (e != OK) {
        return relay_client_fail(&c->client, "4.3.0", "the message cannot be read from the queue: %s", err_text(e));
    }
    *io_offset += (uint32_t)reply.attach.n;
    return transfer_write(t, reply.attach);
}

/* A small message stays unflushed, and leaves in one write with its dot. */
static enum err write_content(struct transfer *t)
{
    const Pb__QueueWork *work = t->courier->parcel->work;
    uint32_t offset = work->message->skip;
    TRY(transfer_write(t, slice_make(work->message->prefix.data, work->message->prefix.len)));
    if (work->body.len == work->size) {
        return transfer_write(t, slice_sub(slice_make(work->body.data, work->body.len), offset, work->size));
    }
    while (offset < work->size) {
        TRY(write_chunk(t, &offset));
        TRY(transfer_flush(t));
    }
    return OK;
}

static enum err write_content_downgraded(struct transfer *t, bool utf8)
{
    const struct downgrade_config config = {
        .write = write_downgraded, .user = t, .place = t->courier->parcel->relay->config.scripts->spool, .utf8 = utf8};
    TRY(explain_downgrade(t, downgrade_new(&config, &t->downgrade)));
    TRY(write_content(t));
    return explain_downgrade(t, downgrade_finish(t->downgrade));
}

static enum err write_message(struct transfer *t, const struct relay_envelope *envelope)
{
    struct relay_courier *c = t->courier;
    TRY(envelope->downgrade ? write_content_downgraded(t, envelope->utf8) : write_content(t));
    if (!relay_report_await_dot(c->parcel)) {
        return relay_client_fail(&c->client, "4.3.0", "the attempt was given up before the end of the message");
    }
    TRY(check_server_listens(&c->client));
    TRY(relay_stuff_end(&t->stuff));
    c->stage = RELAY_DOT_SENT;
    return relay_client_flush(&c->client, "the message");
}

/* A server may refuse a message in its middle, and hang up. The session is over in any case. */
static enum err read_early_refusal(struct relay_client *client)
{
    if (dial_quiet(client->dial)) {
        return ERR_UNAVAILABLE;
    }
    TRY(relay_client_read(client, "the message", EARLY_REPLY_MS));
    client->in_step = false;
    if (client->reply.code < 400) {
        return relay_client_refused(client);
    }
    return OK;
}

/* Unless the server says yes or no, it may have the message. The stage then stays RELAY_DOT_SENT, so that the next
 * server does not get another copy at once (RFC 1047). */
static enum err send_message(struct transfer *t, const struct relay_envelope *envelope)
{
    struct relay_courier *c = t->courier;
    struct relay_client *client = &c->client;
    if (write_message(t, envelope) != OK) {
        return read_early_refusal(client);
    }
    enum err e = relay_client_read(client, "the end of the message", 2 * client->config->timeout_ms);
    if (!client->reply.complete) {
        return e;
    }
    if (client->reply.code / 100 == 3) {
        return relay_client_refused(client);
    }
    c->stage = RELAY_SENDING;
    return e;
}

/* No server tells beforehand whether it takes long lines, and their replies have no common form. */
enum err relay_body_send(struct relay_courier *c, const struct relay_envelope *envelope)
{
    SCOPED(transfer_fini) struct transfer t = {.courier = c, .stuff = {.write = write_to_client, .user = &c->client}};
    enum err e = send_message(&t, envelope);
    if (e == OK && t.has_long_line && c->client.reply.code >= 500) {
        c->parcel->long_lines_refused = true;
        c->stage = RELAY_SENDING;
        return ERR_STALE;
    }
    return e;
}
