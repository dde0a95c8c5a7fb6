/* Holds of tenants: the settings of the kind SETTING_TENANT_HOLD. Each is named by its tenant's id. */
#pragma once

#include "proto/schema/setting.pb-c.h"
#include "storage/directory/directory.h"

/* ERR_NOTFOUND: the tenant is not on hold. */
MUST_CHECK enum err dir_tenant_hold_get(const struct store *s, struct arena *a, uint64_t tenant, Pb__Setting **out);
/* Finds the hold of a domain's owner. MX frontends may ask for it, so the reason is left out. ERR_NOTFOUND. */
MUST_CHECK enum err dir_tenant_hold_of_domain(const struct store *s, struct arena *a, struct slice domain,
                                              Pb__Setting **out);
