#include "storage/directory/domain_rename.h"

#include "storage/directory/settings.h"

#define KIND PB__SETTING_KIND__SETTING_DOMAIN_RENAME

enum err dir_domain_rename_get(const struct store *s, struct arena *a, struct slice domain,
                               struct dir_domain_rename *out)
{
    Pb__Setting *setting = NULL;
    const char *name = arena_slice_str(a, domain);
    TRY_ALLOC(name);
    TRY(store_optional(dir_setting_get(s, KIND, name, a, &setting)));
    *out = (struct dir_domain_rename){.other = slice_str("")};
    if (setting != NULL && setting->domain_rename->other[0] != '\0') {
        *out = (struct dir_domain_rename){slice_str(setting->domain_rename->other), setting->domain_rename->whole};
    }
    return OK;
}

static enum err rename_put(const struct store *s, struct arena *a, struct slice domain, struct dir_domain_rename r,
                           uint64_t version)
{
    Pb__DomainRename value = PB__DOMAIN_RENAME__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    value.other = arena_slice_str(a, r.other);
    value.whole = r.whole;
    setting.kind = KIND;
    setting.name = arena_slice_str(a, domain);
    setting.version = version;
    setting.domain_rename = &value;
    if (value.other == NULL || setting.name == NULL) {
        return ERR_NOMEM;
    }
    return dir_setting_put(s, &setting);
}

enum err dir_domain_rename_begin(const struct store *s, struct arena *a, struct slice domain,
                                 struct dir_domain_rename r, uint64_t version)
{
    TRY(rename_put(s, a, domain, r, version));
    return rename_put(s, a, r.other, (struct dir_domain_rename){domain, r.whole}, version);
}

enum err dir_domain_rename_end(const struct store *s, struct arena *a, struct slice domain)
{
    struct dir_domain_rename r;
    TRY(dir_domain_rename_get(s, a, domain, &r));
    if (r.other.n == 0) {
        return OK;
    }
    TRY(dir_setting_del(s, KIND, domain));
    return dir_setting_del(s, KIND, r.other);
}

enum err dir_domain_rename_cancel(const struct store *s, struct arena *a, struct slice domain, uint64_t version)
{
    const struct dir_domain_rename none = {.other = slice_str("")};
    struct dir_domain_rename r;
    TRY(dir_domain_rename_get(s, a, domain, &r));
    if (r.other.n == 0) {
        return OK;
    }
    TRY(rename_put(s, a, domain, none, version));
    return rename_put(s, a, r.other, none, version);
}
