/* Gives a domain to a tenant, or takes it away from one. The functions report their failures, and reset the arena. */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/users/rename.h"
#include "storage/directory/tenants.h"

/* A change of owner. It holds its names itself. */
struct verb_transfer {
    char domain[DIR_DOMAIN_BYTES_MAX + 1]; /* as it is, or will be, stored */
    bool exists;
    bool pending;  /* it is, or is to be added so */
    bool planned;  /* by verb_transfer_plan */
    uint64_t from; /* tenants' ids; 0: none */
    uint64_t to;
    char from_name[DIR_TENANT_NAME_BYTES_MAX + 1];
    char to_name[DIR_TENANT_NAME_BYTES_MAX + 1];
};

/* Finds the domain in any spelling. It need not exist, and so far it keeps its owner. */
MUST_CHECK enum err verb_transfer_open(struct verb *v, const char *domain, struct verb_transfer *out);
/* A domain that does not exist is to be added as a pending one. One that exists stays as it is. It writes nothing. */
MUST_CHECK enum err verb_transfer_plan_pending(struct verb *v, struct verb_transfer *io);
/* Names the new owner, or with NULL none, and checks that the domain may go there (moves.h). It writes nothing. */
MUST_CHECK enum err verb_transfer_plan(struct verb *v, const char *tenant, struct verb_transfer *io);
/* Adds the domain, or changes its owner with a warning, if that is needed. ERR_EXISTS, with the code domain_taken:
 * somebody else has added it meanwhile. */
MUST_CHECK enum err verb_transfer_run(struct verb *v, const struct verb_transfer *t);
/* Reserves the quotas that the users had before the domain's first owner. It writes nothing if that is done. */
MUST_CHECK enum err verb_transfer_quotas(struct verb *v, const struct verb_transfer *t);

/* Refuses, with ERR_LOCKED, old addresses that would be aliases into another customer's pending domain, since their
 * mail would leave for its MX records. A single user's is such an alias for a while even if it is not kept, and no
 * record of a rename keeps that mail here. arrival: of the new domain. */
MUST_CHECK enum err verb_transfer_check_rename(struct verb *v, const struct verb_transfer *arrival,
                                               const struct verb_rename *r);
