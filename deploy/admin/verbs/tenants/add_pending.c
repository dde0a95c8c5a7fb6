#include "deploy/admin/verbs/tenants/add_pending.h"

#include "deploy/admin/verbs/domains/add.h"
#include "deploy/admin/verbs/tenants/owner.h"
#include "deploy/admin/verbs/tenants/pending.h"

enum err verb_domain_add_pending(struct verb *v, const char *domain, bool with_dkim)
{
    struct verb_transfer t;
    TRY(verb_transfer_open(v, domain, &t));
    if (t.pending && t.from != 0) {
        return verb_order_refuse(v, t.domain, NULL);
    }
    TRY(verb_transfer_plan_pending(v, &t));
    TRY(verb_transfer_run(v, &t));
    if (!t.pending) {
        verb_warn_on(v, t.domain,
                     CODED("domain.not_pending",
                           "the domain is hosted already, so it is not marked as pending proof of ownership"));
    }
    if (t.exists || !with_dkim) {
        return OK;
    }
    return verb_domain_first_keys(v, t.domain);
}
