#include "deploy/admin/verbs/domains/public.h"

#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 4096

/* *io stays if there is none. */
static enum err stored_profile_get(struct verb *v, const char *name, const Pb__PublicProfile **io)
{
    Pb__Setting *setting = NULL;
    enum err e = verb_setting_get(v, PB__SETTING_KIND__SETTING_PUBLIC, name, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    if (setting != NULL) {
        *io = setting->public_profile;
    }
    return OK;
}

enum err verb_public_get(struct verb *v, const struct config *config, struct public_values *out, struct buf *why)
{
    const Pb__PublicProfile *frontends = NULL;
    const Pb__PublicProfile *operators = NULL;
    TRY(stored_profile_get(v, PUBLIC_BY_FRONTENDS, &frontends));
    TRY(stored_profile_get(v, PUBLIC_BY_OPERATOR, &operators));
    return public_values_merge(config, frontends, operators, out, why);
}

enum err verb_public_settings(struct verb *v, struct autoconfig_settings *out)
{
    struct public_values values;
    SCOPED(config_fini) struct config config = {0};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    TRY(verb_config(v, &config));
    TRY(verb_fail_coded(v, verb_public_get(v, &config, &values, &why), "public.unreadable", &why));
    TRY(verb_fail_coded(v, public_settings(&values, &config, &v->arena, out, &why), "public.invalid", &why));
    out->host = arena_strdup(&v->arena, out->host); /* it may be the configuration's */
    TRY_ALLOC(out->host);
    return OK;
}

const char *verb_public_state(struct verb *v, const Pb__Setting *setting)
{
    const Pb__PublicProfile *p = setting->public_profile;
    if (p == NULL) {
        return "";
    }
    return arena_printf(&v->arena, "hostname=%s ports=%s spf=%s mx=%s https=%s mta_sts=%s", p->hostname, p->ports,
                        p->spf, p->mx, p->https, p->mta_sts);
}
