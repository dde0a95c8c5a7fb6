/* Changes of a tenant, with their lines in the audit log. */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"

/* Lets `edit` change the tenant, which has id 0 if it is new, and stores it unless it is as before. Begins again if
 * somebody else has changed it meanwhile. After an error of `edit` nothing is written. */
typedef enum err (*verb_tenant_edit)(struct verb *v, Pb__Tenant *io);
MUST_CHECK enum err verb_tenant_change(struct verb *v, const char *name, verb_tenant_edit edit, bool *out_made);
/* ERR_NOTFOUND, ERR_NONEMPTY: it has domains. */
MUST_CHECK enum err verb_tenant_remove(struct verb *v, uint64_t id);
