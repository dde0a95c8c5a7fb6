/* ReadBody: a range of a message's bytes. ERR_EXPUNGED when the message is gone, ERR_NOTFOUND when the mailbox is.
 * ERR_CORRUPT, ERR_COLD. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "replication/volume_health.h"
#include "storage/archive/archive_read.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/email.h"
#include "storage/method/fetch_content.h"
#include "storage/method/node_info.h"
#include "storage/method/read.h"

/* A frontend that has begun to send a message can only cut the connection. So one that is known to be damaged further
 * on fails from its first range. */
static enum err known_damage_check(const struct read_context *rc, const struct store *s, struct body_ref body)
{
    struct volume_damage d;
    for (size_t i = 0; rc->node != NULL && rc->node->damage != NULL && rc->node->damage(rc->node->ctx, i, &d); i++) {
        bool has = false;
        if (d.is_body && d.has_shard && d.shard.v == rc->shard.v && d.state != VOLUME_DAMAGE_REPAIRING) {
            TRY(content_body_has(s, body, d.index, d.ordinal, &has));
        }
        if (has) {
            return ERR_HERE(ERR_CORRUPT);
        }
    }
    return OK;
}

/* The request's offset lies within the mail. */
static uint32_t reply_octets(const struct read_context *rc, const struct email_row *email, const Pb__ReadBody *req)
{
    const uint32_t most = rc->is_large ? LARGE_CONTENT_MAX : BODY_REPLY_MAX;
    return u32_min(u32_min(req->length, most), email_bytes(email) - req->offset);
}

struct archived_email {
    struct archive_reader *reader;
    const struct store *store;
    const struct email_row *row;
};

static enum err archived_email_read(const void *ctx, uint32_t offset, uint32_t bytes, struct buf *out)
{
    const struct archived_email *email = ctx;
    return archive_read(email->reader, email->store, email->row, (struct archive_octets){offset, bytes}, out);
}

static enum err archived_range(const struct read_context *rc, const struct store *s, const struct email_row *email,
                               const Pb__ReadBody *req, struct buf *out)
{
    const struct delivery_fields *fields = &email->fields;
    const struct shared_body body = {archived_email_read, &(struct archived_email){rc->archive, s, email}};
    const uint32_t from = delivery_fields_body_offset(fields, req->offset);
    const uint32_t end = (uint32_t)u64_min(req->end, email_bytes(email));
    uint32_t bytes = reply_octets(rc, email, req);
    if (req->until_hole) {
        Pb__ArchiveLocation *l;
        TRY(archive_location_get(s, email, rc->arena, &l));
        const struct archive_span span = archive_location_span(l, email->body_bytes, from);
        bytes = u32_min(bytes, span.offset + span.bytes + delivery_fields_bytes(fields) - req->offset);
    }
    if (end > req->offset + bytes) {
        const struct archive_octets all = {from, delivery_fields_body_offset(fields, end) - from};
        TRY(archive_read_check(rc->archive, s, email, all));
    }
    return delivery_fields_read(fields, body, req->offset, bytes, out);
}

static enum err range_read(const struct read_context *rc, const struct store *s, const struct email_row *email,
                           const Pb__ReadBody *req, struct packed_reply *packed, struct buf *out)
{
    if (req->offset >= email_bytes(email) || req->length == 0) {
        return OK;
    }
    if (!email_is_archived(email)) {
        return content_read_packed(s, email, req->offset, reply_octets(rc, email, req), req->packed ? packed : NULL,
                                   out);
    }
    const enum err e = archived_range(rc, s, email, req, out);
    if (req->cached_only && rc->archive != NULL) {
        rc->archive->missed.bytes = 0;
    }
    return e;
}

static enum err email_of_uid(const struct store *s, const Pb__ReadBody *req, struct email_row *out)
{
    const struct account_id a = {req->account};
    struct mailbox_row mailbox;
    struct message_row row;
    TRY(mailbox_get_live(s, a, req->mailbox, &mailbox));
    const enum err e = message_get(s, a, (uint32_t)req->mailbox, req->uid, &row);
    if (e == ERR_NOTFOUND) {
        return ERR_EXPUNGED;
    }
    TRY(e);
    return email_get(s, a, row.email, out);
}

/* A download that has begun names the email too, which outlives a move of its message. */
static enum err requested_email_find(const struct store *s, const Pb__ReadBody *req, struct email_row *out)
{
    const struct account_id a = {req->account};
    struct account_row account;
    TRY(account_get_live(s, a, &account));
    const enum err e = email_of_uid(s, req, out);
    if (req->email == 0 || (e != ERR_EXPUNGED && e != ERR_NOTFOUND)) {
        return e;
    }
    TRY(email_find(s, a, req->email, out));
    return email_bytes(out) == req->size ? OK : e;
}

static enum err body_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta, struct buf *attach)
{
    const Pb__ReadBody *req = (const Pb__ReadBody *)request;
    struct store s = method_store(rc);
    struct email_row email;
    Pb__ReadBodyResult answer = PB__READ_BODY_RESULT__INIT;
    Pb__PackedAttachment description;
    SCOPED(packed_reply_fini) struct packed_reply packed;
    packed_reply_init(&packed);
    rc->is_large = rc->carries_large && req->large;
    TRY(requested_email_find(&s, req, &email));
    TRY(range_read(rc, &s, &email, req, &packed, attach));
    if (req->offset + attach->len + packed.saved_bytes < email_bytes(&email)) {
        TRY(known_damage_check(rc, &s, email_body(&email)));
    }
    answer.email = email.number;
    answer.size = email_bytes(&email);
    answer.packed = fetch_content_describe(&packed, attach, &description);
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(body) = {
    .method = METHOD_BODY,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ}}},
    .run = body_run,
};
