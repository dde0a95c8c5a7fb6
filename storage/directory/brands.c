#include "storage/directory/brands.h"

#include <inttypes.h>
#include <stdio.h>

#include "storage/directory/settings.h"
#include "storage/directory/tenants.h"

const char *dir_brand_name(uint64_t tenant, char out[DIR_BRAND_NAME_BYTES])
{
    snprintf(out, DIR_BRAND_NAME_BYTES, "%" PRIu64, tenant);
    return out;
}

static void text_inherit(char **io, char *cluster)
{
    if ((*io)[0] == '\0') {
        *io = cluster;
    }
}

void dir_brand_inherit(Pb__Brand *io, const Pb__Brand *cluster)
{
    text_inherit(&io->name, cluster->name);
    text_inherit(&io->color, cluster->color);
    text_inherit(&io->help_url, cluster->help_url);
    text_inherit(&io->webmail_url, cluster->webmail_url);
    if (io->logo.len == 0) {
        io->logo = cluster->logo;
    }
}

/* Leaves *io alone if there is none. */
static enum err brand_find(const struct store *s, struct arena *a, uint64_t tenant, Pb__Setting **io)
{
    char name[DIR_BRAND_NAME_BYTES];
    return store_optional(dir_setting_get(s, PB__SETTING_KIND__SETTING_BRAND, dir_brand_name(tenant, name), a, io));
}

enum err dir_brand_of_domain(const struct store *s, struct arena *a, struct slice domain, Pb__Setting **out)
{
    const Pb__Brand none = PB__BRAND__INIT;
    struct dir_domain row = {.tenant = 0};
    Pb__Setting *cluster = NULL;
    TRY(dir_domain_row_find(s, a, domain, &row));
    TRY(brand_find(s, a, 0, &cluster));
    Pb__Setting *found = cluster;
    if (row.tenant != 0) {
        TRY(brand_find(s, a, row.tenant, &found));
    }
    if (found == NULL) {
        return ERR_NOTFOUND;
    }
    if (cluster != NULL) {
        dir_brand_inherit(found->brand, cluster->brand);
    }
    found->brand->logo = none.logo;
    found->brand->key = none.key;
    *out = found;
    return OK;
}
