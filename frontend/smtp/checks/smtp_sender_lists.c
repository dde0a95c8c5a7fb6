#include "frontend/smtp/checks/smtp_sender_lists.h"

#include "proto/mail/trace_id.h"

/* ERR_PERM. */
static enum err check_all(struct smtp_session *s, const Pb__ReadResolveResult *r)
{
    const struct sender_claims from = {s->envelope.reverse_path, slice_str(""), NULL};
    for (size_t i = 0; i < r->n_targets; i++) {
        enum sender_listed listed = SENDER_LISTED_NOT;
        if (r->targets[i]->has_senders) {
            TRY(sender_lists_check(s->cfg->backend, r->targets[i]->name, (struct account_id){r->targets[i]->account},
                                   &from, &listed));
        }
        if (listed != SENDER_LISTED_BLOCKED) {
            return OK;
        }
    }
    return ERR_PERM;
}

struct smtp_status smtp_lists_rcpt(struct smtp_session *s, const Pb__ReadResolveResult *r)
{
    enum err err = OK;
    /* A server in front of us has taken the message already, and would bounce it to an address that may be forged. */
    if (r->n_targets > 0 && r->targets[0]->has_senders && (s->authenticated || smtp_session_from_outside(s))) {
        err = check_all(s, r);
    }
    if (err == ERR_PERM) {
        return (struct smtp_status){550, "5.7.1", REFUSAL_BLOCKED_TEXT};
    }
    return smtp_status_of(err, false);
}

enum err smtp_sender_lists_check(struct smtp_session *s, const struct smtp_target *t, struct slice header,
                                 const struct verdicts *verdicts, enum sender_listed *out)
{
    const struct sender_claims from = {s->envelope.reverse_path, header, verdicts};
    TRY(sender_lists_check(s->cfg->backend, t->name, t->account, &from, out));
    if (*out == SENDER_LISTED_BLOCKED) {
        smtp_metric_add(s->role, SMTP_METRIC_SENDERS_BLOCKED, 1);
    }
    return OK;
}
