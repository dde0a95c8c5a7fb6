#include <stdio.h>

#include "deploy/program/verbs/directory/identity.h"
#include "proto/message/mail_address.h"

static bool grant_add(Pb__Identities *identities, char *address, size_t at)
{
    const char *problem = domain_name_problem(mail_address_split_str(address).domain, DOMAIN_REMOTE);
    if (problem != NULL) {
        fprintf(stderr, "pillarbox ctl: identity add: '%s': %s\n", address, problem);
        return false;
    }
    if (at == identities->n_grants) {
        identities->grants[identities->n_grants++] = address;
    }
    return true;
}

static int identity_add_run(struct verb *v, int argc, char **argv)
{
    return verb_identity_change(v, "identity add", argc, argv, grant_add);
}

VERB(identity_add) = {
    .name = "identity add",
    .old_args = "USER ADDRESS|@DOMAIN...",
    .help = "let a user send as another address, or as all of a domain",
    .old_run = identity_add_run,
};
