/* A tenant as the result of a verb. */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"

extern const struct verb_cell verb_tenant_cells[];

/* give: verb_row or verb_fields. */
void verb_tenant_give(struct verb *v, const Pb__Tenant *t, void (*give)(struct verb *, struct verb_value *, size_t));
