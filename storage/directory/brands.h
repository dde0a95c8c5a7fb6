/* Brands: the settings of the kind SETTING_BRAND. A tenant's is named by its id, and is removed with the tenant. */
#pragma once

#include "proto/schema/setting.pb-c.h"
#include "storage/directory/directory.h"

#define DIR_BRAND_NAME_BYTES 24

/* The setting's name. Tenant 0 is the cluster. */
const char *dir_brand_name(uint64_t tenant, char out[DIR_BRAND_NAME_BYTES]);
/* Gives each empty field of a tenant's brand the cluster's value. */
void dir_brand_inherit(Pb__Brand *io, const Pb__Brand *cluster);
/* What applies to a domain in any spelling, without logo and key. A domain without a tenant has the cluster's brand,
 * and so has one that is not ours. ERR_NOTFOUND: there is no brand. */
MUST_CHECK enum err dir_brand_of_domain(const struct store *s, struct arena *a, struct slice domain, Pb__Setting **out);
