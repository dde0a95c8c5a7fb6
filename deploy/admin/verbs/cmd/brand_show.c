#include "deploy/admin/verbs/tenants/brand_change.h"

static const struct verb_param brand_show_params[] = {
    VERB_BRAND_OWNER_PARAM,
    {NULL},
};

VERB(brand_show) = {
    .name = "brand show",
    .group = GROUP_CUSTOMERS,
    .help = "show the cluster's branding (name, logo, colour and links), or the values with which a tenant overrides "
            "that branding",
    .params = brand_show_params,
    .fields = verb_brand_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_TENANT,
    .run = verb_brand_give,
    .route = "GET /v1/tenants/{tenant}/brand, GET /v1/brand",
    .role = ROLE_TENANT,
};
