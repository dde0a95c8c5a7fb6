#include "deploy/admin/verbs/tenants/brand_change.h"

static const struct verb_param brand_remove_params[] = {
    VERB_BRAND_OWNER_PARAM,
    {NULL},
};

static enum err brand_remove_run(struct verb *v)
{
    return verb_brand_change(v, NULL, NULL);
}

VERB(brand_remove) = {
    .name = "brand remove",
    .group = GROUP_CUSTOMERS,
    .help = "remove the branding (name, logo, colour and links) of the cluster or of a tenant; a tenant without its "
            "own branding uses the cluster's",
    .params = brand_remove_params,
    .missing = VERB_NO_TENANT,
    .run = brand_remove_run,
    .route = "DELETE /v1/tenants/{tenant}/brand, DELETE /v1/brand",
    .role = ROLE_TENANT,
};
