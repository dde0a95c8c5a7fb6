#include "deploy/admin/verbs/directory/brand.h"

#include "deploy/admin/verbs/directory/tenant.h"
#include "storage/directory/brands.h"

enum err verb_brand_own(struct verb *v, uint64_t tenant, const Pb__Brand **out)
{
    static const Pb__Brand none = PB__BRAND__INIT;
    char name[DIR_BRAND_NAME_BYTES];
    Pb__Setting *setting;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_BRAND, dir_brand_name(tenant, name), &setting));
    *out = setting != NULL ? setting->brand : &none;
    return OK;
}

enum err verb_brand_of_tenant(struct verb *v, uint64_t tenant, const Pb__Brand **out)
{
    const Pb__Brand *cluster;
    const Pb__Brand *own;
    if (tenant == 0) {
        return verb_brand_own(v, 0, out);
    }
    TRY(verb_brand_own(v, 0, &cluster));
    TRY(verb_brand_own(v, tenant, &own));
    Pb__Brand *both = arena_dup(&v->arena, own, sizeof(*own));
    TRY_ALLOC(both);
    dir_brand_inherit(both, cluster);
    *out = both;
    return OK;
}

enum err verb_brand_of_domain(struct verb *v, const char *name, const Pb__Brand **out)
{
    const Pb__HostedDomain *domain;
    const enum err e = verb_domain_owner(v, name, &domain);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return verb_brand_own(v, 0, out);
    }
    TRY(e);
    return verb_brand_of_tenant(v, domain->tenant, out);
}

const char *verb_brand_page(struct verb *v, const Pb__Brand *brand, const char *console_url)
{
    return arena_printf(&v->arena, "%s/%s%s", console_url, brand->key[0] != '\0' ? "?brand=" : "", brand->key);
}
