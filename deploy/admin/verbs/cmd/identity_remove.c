#include "deploy/admin/verbs/users/identity.h"
#include "deploy/admin/verbs/verb.h"

static enum err grant_remove(struct verb *v, Pb__Identities *identities, char *address, size_t at)
{
    if (at == identities->n_grants) {
        return verb_fail_on(
            v, ERR_NOTFOUND, "address", address,
            "the user has not been granted permission to send as this address (see `pillarbox ctl identity list`)");
    }
    identities->n_grants--;
    memmove(&identities->grants[at], &identities->grants[at + 1], (identities->n_grants - at) * sizeof(char *));
    return OK;
}

static enum err identity_remove_run(struct verb *v)
{
    return verb_identity_change(v, grant_remove);
}

VERB(identity_remove) = {
    .name = "identity remove",
    .group = GROUP_SENDING,
    .help = "revoke a sender address that `identity add` granted to a user",
    .params = verb_identity_params,
    .missing = VERB_NO_USER,
    .errors = {VERB_SETTING_TOO_LARGE},
    .run = identity_remove_run,
};
