/* The octets and the digest of a late message. Both are the same whether or not the old site has archived it. */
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

enum err late_item_read(const struct late_item *item, uint32_t offset, uint32_t bytes, struct buf *out, struct buf *why)
{
    const struct archive_octets want = {offset, bytes};
    enum err e;
    if (item->archived == NULL) {
        return store_required(content_body_read(item->store, item->body, offset, bytes, out));
    }
    if (item->archive == NULL) {
        return ERR_COLD;
    }
    while ((e = archive_read(&item->archive->reader, item->store, item->archived, want, out)) == ERR_COLD) {
        TRY(missed_fetch(item->archive, why));
    }
    return store_required(e);
}

void late_message_attach(const struct late_shard *s, const struct late_message *m, struct late_item *io)
{
    io->store = &s->store;
    io->archive = s->cfg->archive;
    io->body = m->body;
    io->bytes = m->body.bytes;
    if (email_is_archived(&m->archived)) {
        io->archived = &m->archived;
        io->bytes = m->archived.body_bytes;
    }
}

static enum err archived_digest(const struct late_shard *s, struct late_message *io)
{
    struct late_item item = {.archived = NULL};
    struct u128 digest = {{0}};
    SCOPED_BUF(octets, SIZE_MAX / 2);
    late_message_attach(s, io, &item);
    for (uint32_t at = 0; at < item.bytes; at += CUT_DIGEST_STEP_BYTES) {
        buf_reset(&octets);
        TRY(late_item_read(&item, at, u32_min(item.bytes - at, CUT_DIGEST_STEP_BYTES), &octets, s->search->why));
        digest = cut_digest_extend(digest, buf_slice(&octets));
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
    if (!email_is_archived(email)) {
        return late_message_read(s, email_body(email), out);
    }
    *out = (struct late_message){.archived = *email};
    return status_set(out, archived_digest(s, out));
}
