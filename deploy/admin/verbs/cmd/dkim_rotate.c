#include "deploy/admin/verbs/domains/dkim.h"
#include "deploy/admin/verbs/domains/zone.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param dkim_rotate_params[] = {
    VERB_DKIM_DOMAIN_PARAM,
    {NULL},
};

static enum err add_pending(struct verb *v, struct verb_dkim *d, void *user)
{
    (void)user;
    return verb_dkim_generate(v, d);
}

static enum err dkim_rotate_run(struct verb *v)
{
    struct verb_dkim d;
    TRY(verb_dkim_open(v, verb_text(v, "domain"), &d));
    TRY(verb_report(v, verb_dkim_change(v, &d, add_pending, NULL), d.stored));
    return verb_dkim_pending_rows(v, &d);
}

VERB(dkim_rotate) = {
    .name = "dkim rotate",
    .group = GROUP_START,
    .help = "generate new DKIM keys for a domain, and print their DNS records; the keys are used for signing after "
            "`dkim activate`",
    .summary = "generate new DKIM keys for a domain; the keys are used for signing once they are activated",
    .params = dkim_rotate_params,
    .rows = verb_zone_cells,
    .errors = {VERB_DKIM_ERRORS},
    .run = dkim_rotate_run,
    .route = "POST /v1/domains/{domain}/dkim/rotate",
    .role = ROLE_TENANT,
};
