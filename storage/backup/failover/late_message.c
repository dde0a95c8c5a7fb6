/* The octets and the digest of a late message. Both are the same whether or not the old site has archived it.
 * The digest omits the delivery fields, so a stored copy has the digest of the handoff that brought it. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/archive/archive_window.h"
#include "storage/backup/failover/late_shard.h"
#include "storage/mailbox/content.h"

/* A bucket's error must not pass for one about the message. */
static enum err missed_fetch(struct archive_window *w, struct buf *why)
{
    const size_t why_bytes = why->len;
    const enum err e = archive_window_fetch(w, why);
    if (e != OK && e != ERR_COLD) {
        return ERR_UNAVAILABLE;
    }
    buf_truncate(why, why_bytes);
    return e;
}

struct late_body {
    const struct late_item *item;
    struct buf *why;
};

static enum err late_body_read(const void *ctx, uint32_t offset, uint32_t bytes, struct buf *out)
{
    const struct late_body *body = ctx;
    const struct late_item *item = body->item;
    const struct archive_octets want = {offset, bytes};
    enum err e;
    if (item->archived == NULL) {
        return store_required(content_body_read(item->store, item->body, offset, bytes, out));
    }
    if (item->archive == NULL) {
        return ERR_COLD;
    }
    while ((e = archive_read(&item->archive->reader, item->store, item->archived, want, out)) == ERR_COLD) {
        TRY(missed_fetch(item->archive, body->why));
    }
    return store_required(e);
}

enum err late_item_read(const struct late_item *item, uint32_t offset, uint32_t bytes, struct buf *out, struct buf *why)
{
    const struct shared_body body = {late_body_read, &(struct late_body){item, why}};
    return delivery_fields_read(item->fields, body, offset, bytes, out);
}

void late_message_attach(const struct late_shard *s, const struct late_message *m, struct late_item *io)
{
    io->store = &s->store;
    io->archive = s->cfg->archive;
    io->body = m->body;
    io->fields = &m->email.fields;
    io->bytes = m->body.bytes + delivery_fields_bytes(io->fields);
    if (email_is_archived(&m->email)) {
        io->archived = &m->email;
        io->bytes = email_bytes(&m->email);
    }
}

static enum err archived_digest(const struct late_shard *s, struct late_message *io)
{
    struct late_item item = {.archived = NULL};
    const struct late_body body = {&item, s->search->why};
    struct u128 digest = {{0}};
    SCOPED_BUF(octets, SIZE_MAX / 2);
    late_message_attach(s, io, &item);
    for (uint32_t at = 0; at < io->email.body_bytes; at += LATE_DIGEST_STEP_BYTES) {
        buf_reset(&octets);
        TRY(late_body_read(&body, at, u32_min(io->email.body_bytes - at, LATE_DIGEST_STEP_BYTES), &octets));
        digest = late_digest_extend(digest, buf_slice(&octets));
    }
    io->digest = digest;
    return OK;
}

static enum err status_set(struct late_message *m, enum err e)
{
    if (e != ERR_CORRUPT && e != ERR_COLD) {
        return e;
    }
    m->status = e;
    return OK;
}

enum err late_message_read(const struct late_shard *s, struct body_ref body, struct late_message *out)
{
    *out = (struct late_message){.body = body};
    return status_set(out, cut_digest_of(&s->store, body, &out->digest));
}

enum err late_email_read(const struct late_shard *s, const struct email_row *email, struct late_message *out)
{
    *out = (struct late_message){.email = *email};
    if (!email_is_archived(email)) {
        out->body = email_body(email);
        return status_set(out, cut_digest_of(&s->store, out->body, &out->digest));
    }
    return status_set(out, archived_digest(s, out));
}
