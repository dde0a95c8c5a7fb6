#include "deploy/program/ctl/ctl_identity.h"

static bool grant_add(Pb__Identities *identities, char *address, size_t at)
{
    if (at == identities->n_grants) {
        identities->grants[identities->n_grants++] = address;
    }
    return true;
}

static int identity_add_run(struct ctl *c, int argc, char **argv)
{
    return ctl_identity_change(c, "identity add", argc, argv, grant_add);
}

CTL_CMD(identity_add) = {
    .name = "identity add",
    .args = "USER ADDRESS|@DOMAIN...",
    .help = "let a user send as another address, or as all of a domain",
    .run = identity_add_run,
};
