#include "frontend/relay/sending/relay_rewrite.h"

#include "frontend/mail/downgrade.h"
#include "frontend/mail/queued/queued_header.h"
#include "frontend/mail/queued/queued_renewal.h"
#include "frontend/relay/sending/relay_dkim.h"
#include "frontend/sieve_host/script_config.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"

struct rewrite {
    struct buf signatures;       /* Our DKIM signatures or our ARC set. */
    struct buf added;            /* The other fields that we have put in front of the message. */
    struct spooled_message mail; /* The message that is being changed. */
};

static struct rewrite rewrite_make(const struct relay_parcel *p)
{
    struct rewrite r;
    buf_init(&r.signatures, QUEUE_PREFIX_BYTES_MAX);
    buf_init(&r.added, QUEUED_HEADER_BYTES_MAX);
    spooled_init(&r.mail, p->relay->config.scripts->spool);
    return r;
}

static void rewrite_fini(struct rewrite *r)
{
    buf_fini(&r->signatures);
    buf_fini(&r->added);
    spooled_fini(&r->mail);
}

/* A rewritten header at the end of the prefix is left out. Its signatures are not ours, and must not choose a key. */
static enum err prefix_split(const struct relay_parcel *p, struct rewrite *io)
{
    const Pb__QueueMessage *m = p->work->message;
    const struct slice ours = slice_make(m->prefix.data, m->prefix.len - p->rewritten_header.n);
    return queued_header_split(ours, &io->signatures, &io->added);
}

/* Passes on the message without the fields that we have put in front of it. */
static enum err message_copy(const struct relay_parcel *p, const struct relay_session *session, relay_write_fn write,
                             void *to)
{
    const struct relay_message m = relay_parcel_message(p);
    if (p->rewritten_header.n > 0) {
        TRY(write(to, p->rewritten_header));
    }
    TRY(write(to, m.body));
    for (uint32_t offset = (uint32_t)m.body.n; offset < m.body_bytes;) {
        if (session->cancelled) {
            return ERR_SHUTDOWN;
        }
        TRY(relay_parcel_read_body(p, &offset, write, to));
    }
    return OK;
}

static enum err signatures_renew(const struct relay_parcel *p, const struct spooled_message *changed, struct buf *io)
{
    SCOPED_BUF(renewed, QUEUE_PREFIX_BYTES_MAX);
    TRY(queued_renewal_sign(p->relay->config.submit, p->work, p->signing, buf_slice(io), changed, &renewed));
    const struct slice all = buf_slice(&renewed);
    buf_reset(io);
    return buf_append(io, all.p, relay_dkim_filter((uint8_t *)(uintptr_t)all.p, all.n, p->route.dkim));
}

/* `fields` has `added_bytes` of our own fields, and then the message's new header. All become part of the prefix, and
 * the stored header is skipped. */
static enum err header_replace(struct relay_parcel *p, struct rewrite *r, struct slice fields, size_t added_bytes)
{
    Pb__QueueMessage *m = p->work->message;
    SCOPED_BUF(prefix, QUEUE_PREFIX_BYTES_MAX + QUEUED_HEADER_BYTES_MAX);
    if (!slice_eq(slice_sub(fields, added_bytes, fields.n), buf_slice(&r->mail.header))) {
        const struct spooled_message changed = spooled_with_header(&r->mail, fields);
        TRY(signatures_renew(p, &changed, &r->signatures));
    }
    TRY(buf_append_slice(&prefix, buf_slice(&r->signatures)));
    TRY(buf_append_slice(&prefix, fields));
    uint8_t *kept = arena_dup(&p->arena, buf_slice(&prefix).p, prefix.len);
    TRY_ALLOC(kept);
    m->prefix = (ProtobufCBinaryData){.len = prefix.len, .data = kept};
    m->skip += (uint32_t)(r->mail.header.len - p->rewritten_header.n);
    p->rewritten_header = slice_make(kept + r->signatures.len + added_bytes, fields.n - added_bytes);
    relay_parcel_count_memory(p);
    return OK;
}

/* --- Message-ID --- */

static enum err bad_id_note(void *found, struct slice start)
{
    *(bool *)found = queued_header_has_bad_id(start);
    return OK;
}

/* Only the first chunk is examined, so a message with a valid id is never spooled. If that chunk cannot be read, the
 * delivery fails too, and reports why. */
static bool may_have_bad_id(const struct relay_parcel *p)
{
    const struct relay_message m = relay_parcel_message(p);
    uint32_t offset = 0;
    bool found = false;
    if (m.body.n == m.body_bytes) {
        return queued_header_has_bad_id(m.body);
    }
    return relay_parcel_read_body(p, &offset, bad_id_note, &found) == OK && found;
}

static enum err message_id_replace(struct relay_parcel *p, relay_spool_fn spool)
{
    SCOPED(rewrite_fini) struct rewrite r = rewrite_make(p);
    TRY(prefix_split(p, &r));
    TRY(spool(p, &r.mail));
    if (r.mail.state == SPOOLED_CUT) {
        return ERR_LIMIT;
    }
    const size_t added_bytes = r.added.len;
    const char *hostname = p->relay->config.scripts->hostname;
    TRY(queued_header_repair_id(buf_slice(&r.mail.header), p->work->message->id, hostname, &r.added));
    return header_replace(p, &r, buf_slice(&r.added), added_bytes);
}

/* An error that would come again must not keep the message in the queue. */
static bool is_lasting(enum err e)
{
    return e == ERR_UNSUPPORTED || e == ERR_LIMIT || e == ERR_CORRUPT || e == ERR_INVAL || e == ERR_FULL || e == ERR_IO;
}

enum err relay_rewrite_message_id(struct relay_parcel *p, relay_spool_fn spool)
{
    const uint32_t flags = p->work->message->flags;
    const bool passed_on = (flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REDIRECTED)) != 0;
    if (!passed_on || (flags & (QUEUE_FLAG_REMOTE | QUEUE_FLAG_JOURNAL)) != 0 || !may_have_bad_id(p)) {
        return OK;
    }
    const enum err e = message_id_replace(p, spool);
    return is_lasting(e) ? OK : e;
}

/* --- ASCII --- */

static enum err header_convert(struct relay_parcel *p, const struct relay_session *session)
{
    SCOPED(rewrite_fini) struct rewrite r = rewrite_make(p);
    SCOPED_BUF(fields, QUEUED_HEADER_BYTES_MAX);
    TRY(prefix_split(p, &r));
    TRY(message_copy(p, session, spooled_append, &r.mail));
    if (r.mail.state == SPOOLED_CUT || r.mail.header.len > QUEUED_HEADER_BYTES_MAX) {
        return ERR_LIMIT;
    }
    TRY(queued_header_to_ascii(buf_slice(&r.added), &fields));
    const size_t added_bytes = fields.len;
    TRY(queued_header_to_ascii(buf_slice(&r.mail.header), &fields));
    TRY(header_replace(p, &r, buf_slice(&fields), added_bytes));
    p->work->message->flags &= ~QUEUE_FLAG_UTF8;
    return OK;
}

bool relay_rewrite_to_ascii(struct relay_parcel *p, const struct relay_session *session)
{
    if ((p->work->message->flags & QUEUE_FLAG_UTF8) == 0 || p->statuses.delivered || session->stage == RELAY_DOT_SENT ||
        !p->statuses.smtputf8_missing) {
        return false;
    }
    const enum err e = header_convert(p, session);
    if (e != OK && e != ERR_UNSUPPORTED && e != ERR_LIMIT) {
        relay_status_set_all(&p->statuses, "4.3.0", "the header cannot be converted to ASCII now", "", false);
    }
    return e == OK;
}

/* --- 7 bits and short lines --- */

static void downgrade_drop(struct downgrade **d)
{
    downgrade_free(*d);
}

static enum err downgrade_write(void *downgrade, struct slice bytes)
{
    return downgrade_feed(downgrade, bytes);
}

static enum err downgrade_and_sign(const struct relay_parcel *p, const struct relay_session *session, bool utf8,
                                   struct rewrite *io)
{
    const struct downgrade_config config = {
        .write = spooled_append, .user = &io->mail, .place = session->config->spool, .utf8 = utf8};
    SCOPED(downgrade_drop) struct downgrade *d = NULL;
    TRY(prefix_split(p, io));
    if (io->signatures.len == 0) {
        return ERR_UNSUPPORTED;
    }
    TRY(downgrade_new(&config, &d));
    TRY(downgrade_feed(d, buf_slice(&io->added)));
    TRY(message_copy(p, session, downgrade_write, d));
    TRY(downgrade_finish(d));
    return signatures_renew(p, &io->mail, &io->signatures);
}

enum err relay_rewrite_downgraded(const struct relay_parcel *p, const struct relay_session *session, bool utf8,
                                  relay_write_fn write, void *to)
{
    SCOPED(rewrite_fini) struct rewrite r = rewrite_make(p);
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    struct slice piece = slice_str("");
    const enum err e = downgrade_and_sign(p, session, utf8, &r);
    /* The results in an ARC set can quote an 8-bit address, which this server must not get. */
    if (is_lasting(e) || (!utf8 && !utf8_is_ascii(buf_slice(&r.signatures)))) {
        return ERR_UNSUPPORTED;
    }
    TRY(e);
    TRY(write(to, buf_slice(&r.signatures)));
    for (uint64_t at = 0; at < spooled_bytes(&r.mail); at += piece.n) {
        TRY(spooled_read(&r.mail, at, &scratch, &piece));
        TRY(write(to, piece));
    }
    return OK;
}
