#include "frontend/smtp/smtp_notify.h"

#include "frontend/smtp/smtp_lookup.h"
#include "frontend/smtp/smtp_verify.h"
#include "proto/base/log.h"
#include "proto/rpc/level.h"
#include "proto/rpc/queue.h"

#define NOTIFY_ANY (QUEUE_NOTIFY_SUCCESS | QUEUE_NOTIFY_FAILURE | QUEUE_NOTIFY_DELAY)

static const struct smtp_status good = {250, "2.0.0", "ok"};

bool smtp_notify_possible(const struct smtp_session *s)
{
    bool provable = smtp_verify_wanted(s) || !smtp_session_from_outside(s);
    return provable && s->cfg->relay_accept && backend_level(s->cfg->backend) >= LEVEL_INCOMING;
}

static bool prove_sender(struct smtp_session *s)
{
    struct smtp_envelope *e = &s->envelope;
    if (e->reverse_path[0] == '\0' || !smtp_notify_possible(s)) {
        return false;
    }
    const struct spf_result *spf = smtp_verify_spf(s);
    e->sender_proven = !smtp_session_from_outside(s) || (spf != NULL && spf->verdict == VERDICT_PASS);
    return e->sender_proven;
}

/* Many servers cannot be given mail with REQUIRETLS. If we keep no copy, it is refused unless its sender would hear of
 * a failure. A bounce is taken, since nobody hears of its refusal either. */
static struct smtp_status check_requiretls_forward(struct smtp_session *s)
{
    if (s->envelope.reverse_path[0] == '\0' || prove_sender(s)) {
        return good;
    }
    if (s->envelope.spf != NULL && s->envelope.spf->verdict == VERDICT_TEMPERROR) {
        return (struct smtp_status){451, "4.7.24", "the sender's SPF record cannot be read now, try again later"};
    }
    return (struct smtp_status){550, "5.7.30",
                                "this address forwards mail, and takes REQUIRETLS only from senders who pass SPF"};
}

/* The next server of a forward must not send the notice either. */
static void withhold_success(const struct smtp_session *s, struct smtp_rcpt_options *options)
{
    log_info("smtp.no_notice", "a sender who is not proven has asked for a notice of delivery",
             LOG_STR("id", s->envelope.id), LOG_STR("from", s->envelope.reverse_path),
             LOG_STR("ip", conn_peer_ip(s->conn)));
    options->notify = smtp_options_without_success(options->notify);
}

static bool any_relayed(const Pb__ReadResolveResult *to)
{
    for (size_t i = 0; i < to->n_targets; i++) {
        if (to->targets[i]->relayed) {
            return true;
        }
    }
    return false;
}

struct smtp_status smtp_notify_rcpt(struct smtp_session *s, const Pb__ReadResolveResult *to,
                                    struct smtp_rcpt_options *io_options)
{
    if (s->role == SMTP_ROLE_SUBMISSION) {
        return good;
    }
    size_t local = smtp_lookup_count_local(to);
    bool leaves = local < to->n_targets && s->cfg->relay_accept;
    bool requiretls = leaves && (s->envelope.options.flags & QUEUE_FLAG_REQUIRETLS) != 0;
    bool success = (io_options->notify & QUEUE_NOTIFY_SUCCESS) != 0;
    bool asked = success || requiretls || (leaves && (io_options->notify & NOTIFY_ANY) != 0);
    /* Without NOTIFY a sender expects to hear of a failure. Only SPF counts: a server in front takes forgeries. */
    bool expected = io_options->notify == 0 && any_relayed(to) && smtp_session_from_outside(s);
    if ((asked || expected) && !prove_sender(s) && success) {
        withhold_success(s, io_options);
    }
    if (!leaves && (io_options->notify & NOTIFY_ANY) == 0) { /* Postfix gives each recipient an ORCPT */
        io_options->orcpt.n = 0;
    }
    if (requiretls && local == 0) {
        return check_requiretls_forward(s);
    }
    return good;
}
