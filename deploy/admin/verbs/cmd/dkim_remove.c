#include "deploy/admin/verbs/domains/dkim.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param dkim_remove_params[] = {
    VERB_DKIM_DOMAIN_PARAM,
    {"selector", PARAM_TEXT, PARAM_ARG | PARAM_UNSCOPED, "Selector of the DKIM key to delete."},
    {"force", PARAM_FLAG, PARAM_OPTION, "Delete the key even if it is active or retired."},
    {NULL},
};

static enum err remove_key(struct verb *v, struct verb_dkim *d, void *user)
{
    Pb__DkimKey *key;
    (void)user;
    TRY(verb_dkim_find(v, d, verb_text(v, "selector"), &key));
    enum dkim_state state = dkim_state_of(key, d->now_s);
    if (state == DKIM_SIGNING && !verb_given(v, "force")) {
        verb_code(v, "key_in_use");
        return verb_fail_on(
            v, ERR_NONEMPTY, "selector", d->stored,
            CODED("dkim.signing",
                  "the key still signs the domain's mail, so it cannot be deleted; replace it with `dkim "
                  "rotate` first, or add --force"));
    }
    if (state == DKIM_RETIRED && !verb_given(v, "force")) {
        verb_code(v, "key_in_use");
        return verb_fail_on(
            v, ERR_NONEMPTY, "selector", d->stored,
            CODED("dkim.in_transit",
                  "mail signed with this key may still be in transit; wait until the key has expired, or add --force"));
    }
    dkim_ring_remove(&d->ring, key);
    return OK;
}

static enum err dkim_remove_run(struct verb *v)
{
    struct verb_dkim d;
    TRY(verb_dkim_open(v, verb_text(v, "domain"), &d));
    return verb_report(v, verb_dkim_change(v, &d, remove_key, NULL), d.stored);
}

VERB(dkim_remove) = {
    .name = "dkim remove",
    .group = GROUP_START,
    .help = "delete a DKIM key; deleting an active or retired key requires --force",
    .params = dkim_remove_params,
    .errors = {VERB_DKIM_ERRORS},
    .run = dkim_remove_run,
    .route = "DELETE /v1/domains/{domain}/dkim/{selector}",
    .role = ROLE_TENANT,
};
