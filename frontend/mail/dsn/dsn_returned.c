#include "frontend/mail/dsn/dsn_returned.h"

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/settings.h"
#include "frontend/mail/dsn/dsn_foreign.h"
#include "frontend/mail/dsn/dsn_text.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"

#define BOUNCE_BYTES_MAX (256 * 1024) /* Some servers put long texts and images before the report. */
#define RETURNED_FIELD_BYTES_MAX 4096
#define RETURNED_FIELDS_BYTES_MAX (16 * 1024)
#define ENVID_BYTES_MAX 100
#define LOOKUPS_BYTES_MAX (16 * 1024 * 1024)

static enum err bounce_read(const struct spooled_message *bounce, struct buf *out)
{
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    while (out->len < BOUNCE_BYTES_MAX && out->len < spooled_bytes(bounce)) {
        struct slice piece;
        TRY(spooled_read(bounce, out->len, &scratch, &piece));
        TRY(buf_append_slice(out, slice_sub(piece, 0, BOUNCE_BYTES_MAX - out->len)));
    }
    return OK;
}

static enum err returned_decode(const struct dsn_foreign *foreign, struct buf *out)
{
    struct msg_decoder *decoder;
    TRY(msg_decoder_new(foreign->encoding, NULL, &decoder));
    enum err e = msg_decoder_feed(decoder, foreign->returned, out);
    if (e == OK) {
        e = msg_decoder_finish(decoder, out);
    }
    msg_decoder_free(decoder);
    return e;
}

/* The SRS address has no room for the address that the sender gave. That is the earliest address of ours in the
 * returned header, since every later one may be a target. */
static enum err given_address_find(const struct dsn_returned *r, struct slice returned, struct arena *arena, char **out)
{
    struct slice named[DSN_FOREIGN_ADDRESSES_MAX];
    const size_t n = dsn_foreign_recipients(returned, r->hostname, named);
    for (size_t i = 0; i < n; i++) {
        const Pb__ReadResolveResult *found;
        if (!mail_address_valid(named[i], MAIL_ADDRESS_REMOTE)) {
            continue;
        }
        TRY(backend_resolve(r->backend, named[i], arena, &found));
        if (found->kind == PB__READ_RESOLVE_RESULT__KIND__LOCAL) {
            *out = arena_slice_str(arena, named[i]);
            TRY_ALLOC(*out);
            return OK;
        }
    }
    *out = arena_printf(arena, "undisclosed-recipient@%s", mail_address_domain(r->srs_address));
    TRY_ALLOC(*out);
    return OK;
}

static bool is_plain_field(struct slice line)
{
    for (size_t i = 0; i < line.n; i++) {
        const bool ends_line = line.p[i] == '\n';
        if (line.p[i] == '\0' || ends_line != (i > 0 && line.p[i - 1] == '\r')) {
            return false;
        }
    }
    return line.n <= RETURNED_FIELD_BYTES_MAX && line.p[line.n - 1] == '\n';
}

/* Appends the fields by which the sender knows the message, and an empty line. Any other may name the target. */
static enum err senders_fields_select(struct slice returned, struct buf *out)
{
    struct slice name, value, line;
    while (msg_header_next(&returned, &name, &value, &line) && out->len < RETURNED_FIELDS_BYTES_MAX) {
        if (slice_iamong(name, "From To Cc Date Subject Message-ID List-Id ") && is_plain_field(line)) {
            TRY(buf_append_slice(out, line));
        }
    }
    if (out->len == 0) {
        return OK;
    }
    return buf_append_str(out, "\r\n");
}

/* A DSN has the decoded ENVID, and the queue has it as xtext. */
static void envid_encode(struct slice envid, char out[3 * ENVID_BYTES_MAX + 1])
{
    for (size_t i = 0; i < envid.n && i < ENVID_BYTES_MAX; i++) {
        *out++ = (char)envid.p[i];
        if (envid.p[i] == '+') {
            out = mempcpy(out, "2B", 2);
        }
    }
    *out = '\0';
}

/* Describes the bounce as a notice about a forward to an unknown target, and writes the DSN for that. */
static enum err replacement_write(const struct dsn_returned *r, struct dsn_foreign *foreign, struct buf *out)
{
    SCOPED_ARENA(arena, LOOKUPS_BYTES_MAX);
    SCOPED_BUF(fields, 2 * RETURNED_FIELDS_BYTES_MAX);
    char envid[3 * ENVID_BYTES_MAX + 1];
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueParcel parcel = PB__QUEUE_PARCEL__INIT;
    Pb__QueueRcpt target = PB__QUEUE_RCPT__INIT;
    Pb__QueueReply reply = PB__QUEUE_REPLY__INIT;
    Pb__QueueWork notice = PB__QUEUE_WORK__INIT;
    TRY(given_address_find(r, foreign->returned, &arena, &message.named));
    TRY(senders_fields_select(foreign->returned, &fields));
    envid_encode(foreign->envid, envid);
    message.id = (char *)(uintptr_t)r->id;
    message.envid = envid;
    message.flags = QUEUE_FLAG_FORWARDED;
    reply.status = foreign->status;
    reply.text = parcel.domain = "unknown";
    parcel.action = foreign->action;
    parcel.reply = &reply;
    parcel.rcpts = (Pb__QueueRcpt *[]){&target};
    parcel.n_rcpts = 1;
    notice.message = &message;
    notice.parcel = &parcel;
    notice.accepted_ms = r->now_ms;
    struct dsn_text dsn = {.hostname = r->hostname,
                           .to = r->sender,
                           .now_ms = r->now_ms,
                           .notices = (const Pb__QueueWork *[]){&notice},
                           .n_notices = 1,
                           .original = buf_slice(&fields),
                           .brand = settings_brand(r->backend, message.named, &arena)};
    rng_fill(rng_system(), &dsn.random, sizeof(dsn.random));
    return dsn_text_write(&dsn, out);
}

enum err dsn_returned_write(const struct dsn_returned *r, const struct spooled_message *bounce, struct buf *out)
{
    SCOPED_BUF(text, BOUNCE_BYTES_MAX);
    SCOPED_BUF(header, 2 * BOUNCE_BYTES_MAX);
    SCOPED_BUF(dsn, BOUNCE_BYTES_MAX);
    struct dsn_foreign foreign;
    TRY(bounce_read(bounce, &text));
    if (!dsn_foreign_read(buf_slice(&text), &foreign)) {
        return OK;
    }
    TRY(returned_decode(&foreign, &header));
    foreign.returned = buf_slice(&header);
    TRY(replacement_write(r, &foreign, &dsn));
    const struct slice all = buf_slice(&dsn);
    return buf_append_slice(out, slice_sub(all, slice_find(all, '\n') + 1, all.n));
}
