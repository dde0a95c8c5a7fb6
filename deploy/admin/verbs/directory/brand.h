/* Reads brands (deploy/docs/operating/branding.md). Results lie in the arena. They are never NULL: a field that nobody
 * has set is empty, as all are below FEATURE_BRANDS. Nothing here looks at the caller's scope.
 *
 * frontend/mail/brand.h puts a brand into mail. */
#pragma once

#include "deploy/admin/verbs/directory/setting.h"

/* What the tenant with this id has set itself. Tenant 0 is the cluster. */
MUST_CHECK enum err verb_brand_own(struct verb *v, uint64_t tenant, const Pb__Brand **out);
/* What its users see: its own fields, and the cluster's for the others. */
MUST_CHECK enum err verb_brand_of_tenant(struct verb *v, uint64_t tenant, const Pb__Brand **out);
/* The same for the owner of a domain or of an address. Without an owner it is the cluster's. */
MUST_CHECK enum err verb_brand_of_domain(struct verb *v, const char *name, const Pb__Brand **out);
/* The address at which the console has this brand before anybody signs in: "URL/" or "URL/?brand=KEY". A link appends
 * its "#...". console_url has no slash at its end. NULL without memory. */
const char *verb_brand_page(struct verb *v, const Pb__Brand *brand, const char *console_url);
