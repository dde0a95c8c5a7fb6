#include "frontend/verify/dmarc/dmarc_disposition.h"

#include "frontend/verify/dmarc/dmarc.h"
#include "proto/base/piece.h"

static bool sealer_is_trusted(const char *trusted_sealers, const char *sealer)
{
    for (struct slice rest = slice_str(trusted_sealers); rest.n > 0 && sealer[0] != '\0';) {
        if (slice_ieq_str(piece_take(&rest, ','), sealer)) {
            return true;
        }
    }
    return false;
}

struct dmarc_disposition dmarc_disposition_of(const struct verdicts *v, const char *trusted_sealers)
{
    const struct dmarc_result *r = &v->dmarc;
    if (r->ambiguous) { /* whoever hides the author might hide a domain that asks for the most */
        return (struct dmarc_disposition){.policy = DMARC_POLICY_REJECT};
    }
    struct dmarc_disposition d = {.policy = r->verdict == VERDICT_FAIL ? r->policy : DMARC_POLICY_NONE,
                                  .undecided = dmarc_is_undecided(r)};
    if (dmarc_disposition_is_none(d)) {
        return d;
    }
    if (v->arc.dmarc_passed && sealer_is_trusted(trusted_sealers, v->arc.sealer)) {
        return (struct dmarc_disposition){.overridden = true};
    }
    d.undecided = d.undecided || sealer_is_trusted(trusted_sealers, v->arc.unchecked_sealer);
    return d;
}

struct dmarc_reply dmarc_refusal(const struct dmarc_result *r)
{
    if (r->ambiguous) {
        return (struct dmarc_reply){"5.7.1", "the From field must name the author, in one domain"};
    }
    return (struct dmarc_reply){"5.7.26", "the domain in From has not vouched for this message (DMARC)"};
}

struct dmarc_reply dmarc_deferral(void)
{
    return (struct dmarc_reply){"4.4.3", "DNS does not answer for the sender, try again later"};
}
