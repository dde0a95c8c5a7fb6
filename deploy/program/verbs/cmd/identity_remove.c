#include <stdio.h>

#include "deploy/program/verbs/directory/identity.h"

static bool grant_remove(Pb__Identities *identities, char *address, size_t at)
{
    if (at == identities->n_grants) {
        fprintf(stderr,
                "pillarbox ctl: identity remove %s: the user has no such grant (see `pillarbox ctl identity list`)\n",
                address);
        return false;
    }
    identities->n_grants--;
    memmove(&identities->grants[at], &identities->grants[at + 1], (identities->n_grants - at) * sizeof(char *));
    return true;
}

static int identity_remove_run(struct verb *v, int argc, char **argv)
{
    return verb_identity_change(v, "identity remove", argc, argv, grant_remove);
}

VERB(identity_remove) = {
    .name = "identity remove",
    .old_args = "USER ADDRESS|@DOMAIN...",
    .help = "take back what `identity add` has granted",
    .old_run = identity_remove_run,
};
