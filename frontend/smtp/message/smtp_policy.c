#include "frontend/smtp/message/smtp_policy.h"

#include "frontend/mail/screen/dmarc_setting.h"
#include "frontend/mail/screen/screen.h"
#include "frontend/smtp/session/smtp_verify.h"
#include "proto/base/outage.h"

static enum dmarc_policy harder(enum dmarc_policy a, enum dmarc_policy b)
{
    return a > b ? a : b;
}

/* What the recipients' domains do, at least and at most. */
struct range {
    enum dmarc_policy least;
    enum dmarc_policy most;
};

static void range_add(struct range *r, enum dmarc_policy p)
{
    r->least = dmarc_milder(r->least, p);
    r->most = harder(r->most, p);
}

/* An alias in a mild domain is no way around the policy of a mailbox's own domain. */
static enum err rcpt_apply(struct smtp_session *s, const struct smtp_rcpt *r, enum dmarc_policy asked,
                           enum dmarc_policy unset, struct range *io)
{
    enum dmarc_policy addressed;
    TRY(dmarc_setting_get(s->cfg->backend, r->address, unset, &addressed));
    if (r->n_remotes > 0) {
        range_add(io, addressed);
    }
    for (uint32_t i = 0; i < r->n; i++) {
        struct smtp_target *t = &s->envelope.targets[r->targets[i]];
        enum dmarc_policy own;
        TRY(dmarc_setting_get(s->cfg->backend, t->name, unset, &own));
        range_add(io, harder(addressed, own));
        if (dmarc_milder(asked, harder(addressed, own)) != DMARC_POLICY_NONE) {
            t->junk = screen_graver(t->junk, PB__JUNK_CAUSE__JUNK_DMARC);
        }
    }
    return OK;
}

enum err smtp_policy_apply(struct smtp_session *s, const struct verdicts *v, struct slice header,
                           struct smtp_policy *out)
{
    const struct dmarc_disposition asked = dmarc_disposition_of(v, s->cfg->trusted_sealers);
    struct range ours = {.least = DMARC_POLICY_REJECT, .most = DMARC_POLICY_NONE};
    *out = (struct smtp_policy){.status = smtp_status_of(OK, false)};
    if (asked.overridden) {
        out->override = DMARC_OVERRIDE_TRUSTED_FORWARDER;
    }
    if (dmarc_disposition_is_none(asked)) {
        return OK;
    }
    enum dmarc_policy unset = DMARC_POLICY_NONE;
    if (smtp_verify_client_is_public(s) || !dmarc_default_accepts_undecided(s->cfg->verify_dns, asked)) {
        unset = dmarc_setting_default(header);
    }
    for (uint32_t i = 0; i < s->envelope.n_rcpts; i++) {
        TRY(rcpt_apply(s, &s->envelope.rcpts[i], asked.policy, unset, &ours));
    }
    if (asked.undecided && ours.most != DMARC_POLICY_NONE) {
        outage_note(OUTAGE_RESOLVER);
        out->status = (struct smtp_status){451, dmarc_deferral().status, dmarc_deferral().text};
    } else if (dmarc_milder(asked.policy, ours.least) == DMARC_POLICY_REJECT) {
        const struct dmarc_reply refusal = dmarc_refusal(&v->dmarc);
        out->status = (struct smtp_status){550, refusal.status, refusal.text};
        out->done = DMARC_POLICY_REJECT;
    } else {
        out->done = dmarc_milder(dmarc_milder(asked.policy, ours.most), DMARC_POLICY_QUARANTINE);
    }
    if (out->done != asked.policy) {
        out->override = DMARC_OVERRIDE_LOCAL_POLICY;
    }
    return OK;
}
