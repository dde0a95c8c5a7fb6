#include "deploy/program/verbs/domains/public.h"

#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/public_profile.h"
#include "deploy/program/zone/zone_public.h"
#include "proto/base/explain.h"

static void value_take(struct verb_public_value *value, const char *text, const char *source)
{
    if (text[0] != '\0') {
        *value = (struct verb_public_value){text, source};
    }
}

/* Checks it first: frontends may write the setting, and its texts end up in zone files. */
static enum err profile_take(struct verb_public *all, const Pb__PublicProfile *p, const char *source, struct buf *why)
{
    enum err e = zone_public_check(p, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (as set by the %s)", source);
    }
    value_take(&all->hostname, p->hostname, source);
    value_take(&all->ports, p->ports, source);
    value_take(&all->spf, p->spf, source);
    value_take(&all->smarthosts, p->smarthosts, source);
    return OK;
}

static enum err setting_take(struct verb *v, struct verb_public *all, const char *name, struct buf *why)
{
    Pb__Setting *setting = NULL;
    enum err e = verb_setting_get(v, PB__SETTING_KIND__SETTING_PUBLIC, name, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    if (setting == NULL || setting->public_profile == NULL) {
        return OK;
    }
    return profile_take(all, setting->public_profile, name, why);
}

enum err verb_public_get(struct verb *v, const struct config *config, struct verb_public *out, struct buf *why)
{
    const struct verb_public_value unset = {"", NULL};
    const Pb__PublicProfile keys = public_profile_of(config);
    struct verb_public all = {unset, unset, unset, unset};
    TRY(profile_take(&all, &keys, "configuration", why));
    TRY(setting_take(v, &all, PUBLIC_BY_FRONTENDS, why));
    TRY(setting_take(v, &all, PUBLIC_BY_OPERATOR, why));
    value_take(&all.smarthosts, keys.smarthosts, "configuration");
    *out = all;
    return OK;
}

const char *verb_public_state(struct verb *v, const Pb__Setting *setting)
{
    const Pb__PublicProfile *p = setting->public_profile;
    if (p == NULL) {
        return "";
    }
    return arena_printf(&v->arena, "hostname=%s ports=%s spf=%s", p->hostname, p->ports, p->spf);
}
