#include "deploy/admin/verbs/users/identity.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/message/mail_address.h"

static enum err grant_add(struct verb *v, Pb__Identities *identities, char *address, size_t at)
{
    const struct phrase *problem = domain_name_problem(mail_address_split_str(address).domain, DOMAIN_REMOTE);
    if (problem != NULL) {
        return verb_fail(v, ERR_INVAL, "address", CODED("value.invalid value reason", "'%s': %p"), address,
                         NESTED(problem));
    }
    if (at == identities->n_grants) {
        identities->grants[identities->n_grants++] = address;
    }
    return OK;
}

static enum err identity_add_run(struct verb *v)
{
    return verb_identity_change(v, grant_add);
}

VERB(identity_add) = {
    .name = "identity add",
    .group = GROUP_SENDING,
    .help = "allow a user to send as another address, or as any address in a domain",
    .params = verb_identity_params,
    .missing = VERB_NO_USER,
    .errors = {VERB_SETTING_TOO_LARGE},
    .run = identity_add_run,
};
