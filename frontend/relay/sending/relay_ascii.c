#include "frontend/relay/sending/relay_ascii.h"

#include "frontend/mail/queued_ascii.h"
#include "frontend/relay/sending/relay_dkim.h"
#include "frontend/sieve_host/script_config.h"
#include "proto/base/scope.h"

static enum err spool_for_session(const struct relay_parcel *p, const struct relay_session *session,
                                  struct spooled_message *io)
{
    const struct relay_message m = relay_parcel_message(p);
    TRY(spooled_append(io, m.body));
    for (uint32_t offset = (uint32_t)m.body.n; offset < m.body_bytes;) {
        if (session->cancelled) {
            return ERR_SHUTDOWN;
        }
        TRY(relay_parcel_read_body(p, &offset, spooled_append, io));
    }
    return OK;
}

/* The converted header becomes part of the prefix, and the stored one is skipped. */
static enum err header_replace(struct relay_parcel *p, const struct relay_session *session)
{
    const struct relay_config *config = &p->relay->config;
    Pb__QueueMessage *m = p->work->message;
    SCOPED_BUF(signatures, QUEUE_PREFIX_BYTES_MAX);
    SCOPED_BUF(header, QUEUED_ASCII_HEADER_BYTES_MAX);
    SCOPED(spooled_fini) struct spooled_message mail;
    spooled_init(&mail, config->scripts->spool);
    TRY(spool_for_session(p, session, &mail));
    TRY(queued_ascii_convert(config->submit, p->work, p->signing, &mail, (struct queued_ascii){&signatures, &header}));
    uint8_t *prefix = arena_alloc(&p->arena, signatures.len + header.len);
    TRY_ALLOC(prefix);
    if (signatures.len > 0) {
        memcpy(prefix, buf_slice(&signatures).p, signatures.len);
    }
    const size_t kept = relay_dkim_filter(prefix, signatures.len, p->route.dkim);
    if (header.len > 0) {
        memcpy(prefix + kept, buf_slice(&header).p, header.len);
    }
    m->prefix = (ProtobufCBinaryData){.len = kept + header.len, .data = prefix};
    m->skip += (uint32_t)mail.header.len;
    m->flags &= ~QUEUE_FLAG_UTF8;
    relay_parcel_count_memory(p);
    return OK;
}

bool relay_ascii_convert(struct relay_parcel *p, const struct relay_session *session)
{
    if ((p->work->message->flags & QUEUE_FLAG_UTF8) == 0 || p->statuses.delivered || session->stage == RELAY_DOT_SENT ||
        !p->statuses.smtputf8_missing) {
        return false;
    }
    const enum err e = header_replace(p, session);
    if (e != OK && e != ERR_UNSUPPORTED && e != ERR_LIMIT) {
        relay_status_set_all(&p->statuses, "4.3.0", "the header cannot be converted to ASCII now", "", false);
    }
    return e == OK;
}
