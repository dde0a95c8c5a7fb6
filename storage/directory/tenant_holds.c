#include "storage/directory/tenant_holds.h"

#include <inttypes.h>

#include "storage/directory/settings.h"
#include "storage/directory/tenants.h"

enum err dir_tenant_hold_get(const struct store *s, struct arena *a, uint64_t tenant, Pb__Setting **out)
{
    const char *name = arena_printf(a, "%" PRIu64, tenant);
    TRY_ALLOC(name);
    return dir_setting_get(s, PB__SETTING_KIND__SETTING_TENANT_HOLD, name, a, out);
}

enum err dir_tenant_hold_of_domain(const struct store *s, struct arena *a, struct slice domain, Pb__Setting **out)
{
    struct dir_domain row;
    TRY(dir_domain_row_find(s, a, domain, &row));
    TRY(dir_tenant_hold_get(s, a, row.tenant, out));
    pb__tenant_hold__init((*out)->tenant_hold);
    return OK;
}
