#include "frontend/relay/sending/relay_content.h"

#include "frontend/mail/queued_signing.h"
#include "frontend/relay/sending/relay_scheduler.h"
#include "frontend/sieve_host/script_deliver.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

enum err relay_content_spool(const struct relay_parcel *p, struct spooled_message *io)
{
    const struct relay_message m = relay_parcel_message(p);
    if (m.body.n == m.body_bytes) {
        return spooled_append(io, m.body);
    }
    for (uint32_t offset = 0; offset < m.body_bytes;) {
        if (relay_scheduler_must_release(p)) {
            return ERR_SHUTDOWN;
        }
        TRY(relay_parcel_read_body(p, &offset, spooled_append, io));
    }
    return OK;
}

static enum err spool_and_sign(struct relay_parcel *p)
{
    const struct relay_config *config = &p->relay->config;
    bool due;
    TRY(queued_signing_is_due(config->submit, p->work->message, &due));
    if (!due) {
        return OK;
    }
    SCOPED(spooled_fini) struct spooled_message mail;
    spooled_init(&mail, config->scripts->spool);
    TRY(relay_content_spool(p, &mail));
    return queued_signing_finish(config->submit, &mail, &p->arena, p->work);
}

/* An error that would come again must not keep the message in the queue. A reply then leaves without its reverse-path,
 * which nobody has checked. */
enum err relay_content_sign(struct relay_parcel *p)
{
    Pb__QueueMessage *m = p->work->message;
    p->signing = m->signing;
    enum err e = spool_and_sign(p);
    if (e != ERR_CORRUPT && e != ERR_LIMIT && e != ERR_INVAL && e != ERR_FULL && e != ERR_IO) {
        return e;
    }
    log_warn("relay.not_signed", "a queued message cannot be DKIM-signed or sealed", LOG_STR("id", m->id),
             LOG_STR("user", m->originator), LOG_ERR(e));
    if (m->signing->kind == PB__QUEUE_SIGNING__KIND__REPLY) {
        m->reverse_path = "";
    }
    return OK;
}
