#include "frontend/smtp/smtp_policy.h"

#include "frontend/session/settings.h"
#include "frontend/smtp/smtp_path.h"
#include "frontend/verify/dmarc.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/rpc/level.h"

#define LOOKUP_BYTES_MAX (1024 * 1024)

static enum dmarc_policy milder(enum dmarc_policy a, enum dmarc_policy b)
{
    return a < b ? a : b;
}

static enum dmarc_policy harder(enum dmarc_policy a, enum dmarc_policy b)
{
    return a > b ? a : b;
}

static enum dmarc_policy policy_of_setting(const Pb__Setting *setting)
{
    if (setting == NULL || setting->incoming == NULL) {
        return DMARC_POLICY_NONE;
    }
    if (setting->incoming->dmarc == PB__INCOMING__POLICY__REJECT) {
        return DMARC_POLICY_REJECT;
    }
    if (setting->incoming->dmarc == PB__INCOMING__POLICY__QUARANTINE) {
        return DMARC_POLICY_QUARANTINE;
    }
    return DMARC_POLICY_NONE;
}

/* The most that the domain of an address does. The directory says how the domain is spelled there. */
static enum err policy_of_address(struct smtp_session *s, const char *address, enum dmarc_policy *out)
{
    const Pb__ReadResolveResult *r = NULL;
    const Pb__Setting *setting = NULL;
    SCOPED_ARENA(arena, LOOKUP_BYTES_MAX);
    char *postmaster = arena_printf(&arena, "postmaster@%s", smtp_path_domain(address));
    if (postmaster == NULL) {
        return ERR_NOMEM;
    }
    if (backend_level(s->cfg->backend) >= LEVEL_INCOMING) {
        TRY(backend_resolve(s->cfg->backend, slice_str(postmaster), &arena, &r));
        TRY(settings_get(s->cfg->backend, PB__SETTING_KIND__SETTING_INCOMING, r->domain, &arena, &setting));
    }
    *out = policy_of_setting(setting);
    return OK;
}

/* What the recipients' domains do, at least and at most. */
struct range {
    enum dmarc_policy least;
    enum dmarc_policy most;
};

static void range_add(struct range *r, enum dmarc_policy p)
{
    r->least = milder(r->least, p);
    r->most = harder(r->most, p);
}

/* An alias in a mild domain is no way around the policy of a mailbox's own domain. */
static enum err rcpt_apply(struct smtp_session *s, const struct smtp_rcpt *r, enum dmarc_policy asked, struct range *io)
{
    enum dmarc_policy addressed;
    TRY(policy_of_address(s, r->address, &addressed));
    if (r->n_remotes > 0) {
        range_add(io, addressed);
    }
    for (uint32_t i = 0; i < r->n; i++) {
        struct smtp_target *t = &s->envelope.targets[r->targets[i]];
        enum dmarc_policy own;
        TRY(policy_of_address(s, t->name, &own));
        range_add(io, harder(addressed, own));
        t->junk = t->junk || milder(asked, harder(addressed, own)) != DMARC_POLICY_NONE;
    }
    return OK;
}

static bool sealer_trusted(const struct smtp_session *s, const char *sealer)
{
    for (struct slice rest = slice_str(s->cfg->trusted_sealers); rest.n > 0 && sealer[0] != '\0';) {
        if (slice_ieq_str(piece_take(&rest, ','), sealer)) {
            return true;
        }
    }
    return false;
}

/* Whoever hides the author might hide a domain that asks for the most. */
static enum dmarc_policy policy_asked(const struct dmarc_result *r)
{
    if (r->ambiguous) {
        return DMARC_POLICY_REJECT;
    }
    return r->verdict == VERDICT_FAIL ? r->policy : DMARC_POLICY_NONE;
}

static struct smtp_status dmarc_refusal(const struct dmarc_result *r)
{
    if (r->ambiguous) {
        return (struct smtp_status){550, "5.7.1", "the From field must name the author, in one domain"};
    }
    return (struct smtp_status){550, "5.7.26", "the domain in From has not vouched for this message (DMARC)"};
}

enum err smtp_policy_apply(struct smtp_session *s, const struct verdicts *v, struct smtp_policy *out)
{
    enum dmarc_policy asked = policy_asked(&v->dmarc);
    bool unknown = dmarc_is_undecided(&v->dmarc);
    struct range ours = {.least = DMARC_POLICY_REJECT, .most = DMARC_POLICY_NONE};
    *out = (struct smtp_policy){.status = smtp_status_of(OK, false)};
    if (asked == DMARC_POLICY_NONE && !unknown) {
        return OK;
    }
    if (!v->dmarc.ambiguous && v->arc.dmarc_passed && sealer_trusted(s, v->arc.sealer)) {
        out->override = DMARC_OVERRIDE_TRUSTED_FORWARDER;
        return OK;
    }
    unknown = unknown || (!v->dmarc.ambiguous && sealer_trusted(s, v->arc.unchecked_sealer));
    for (uint32_t i = 0; i < s->envelope.n_rcpts; i++) {
        TRY(rcpt_apply(s, &s->envelope.rcpts[i], asked, &ours));
    }
    if (unknown && ours.most != DMARC_POLICY_NONE) {
        out->status = (struct smtp_status){451, "4.4.3", "DNS does not answer for the sender, try again later"};
    } else if (milder(asked, ours.least) == DMARC_POLICY_REJECT) {
        out->status = dmarc_refusal(&v->dmarc);
        out->done = DMARC_POLICY_REJECT;
    } else {
        out->done = milder(milder(asked, ours.most), DMARC_POLICY_QUARANTINE);
    }
    if (out->done != asked) {
        out->override = DMARC_OVERRIDE_LOCAL_POLICY;
    }
    return OK;
}
