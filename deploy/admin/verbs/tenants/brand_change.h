/* For the verbs that show and change a brand. Each has VERB_BRAND_OWNER_PARAM. */
#pragma once

#include "deploy/admin/verbs/directory/brand.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/verb.h"

/* clang-format off */
#define VERB_BRAND_OWNER_PARAM \
    {"tenant", PARAM_TENANT, PARAM_OPTIONAL_SUBJECT, \
     "Tenant that the brand belongs to. The default is the caller's own tenant, or the cluster if the caller has " \
     "no tenant."}
/* clang-format on */

extern const struct verb_cell verb_brand_cells[];

/* Gives the fields that the owner has set itself. ERR_NOTFOUND: there is no such tenant. */
MUST_CHECK enum err verb_brand_give(struct verb *v);
/* Lets `edit` change the brand, which is empty at first, and writes it with its audit line. NULL removes it. */
typedef void (*verb_brand_edit)(struct verb *v, Pb__Brand *io, void *user);
MUST_CHECK enum err verb_brand_change(struct verb *v, verb_brand_edit edit, void *user);
