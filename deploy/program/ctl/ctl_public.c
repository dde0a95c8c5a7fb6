#include "deploy/program/ctl/ctl_public.h"

#include "deploy/program/ctl/ctl_setting.h"
#include "deploy/program/public_profile.h"
#include "deploy/program/zone/zone_public.h"
#include "proto/base/explain.h"

static void value_take(struct ctl_public_value *v, const char *text, const char *source)
{
    if (text[0] != '\0') {
        *v = (struct ctl_public_value){text, source};
    }
}

/* Checks it first: frontends may write the setting, and its texts end up in zone files. */
static enum err profile_take(struct ctl_public *all, const Pb__PublicProfile *p, const char *source, struct buf *why)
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

static enum err setting_take(struct ctl *c, struct ctl_public *all, const char *name, struct buf *why)
{
    Pb__Setting *setting = NULL;
    enum err e = ctl_setting_get(c, PB__SETTING_KIND__SETTING_PUBLIC, name, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    if (setting == NULL || setting->public_profile == NULL) {
        return OK;
    }
    return profile_take(all, setting->public_profile, name, why);
}

enum err ctl_public_get(struct ctl *c, const struct config *config, struct ctl_public *out, struct buf *why)
{
    const struct ctl_public_value unset = {"", NULL};
    const Pb__PublicProfile keys = public_profile_of(config);
    struct ctl_public all = {unset, unset, unset, unset};
    TRY(profile_take(&all, &keys, "configuration", why));
    TRY(setting_take(c, &all, PUBLIC_BY_FRONTENDS, why));
    TRY(setting_take(c, &all, PUBLIC_BY_OPERATOR, why));
    value_take(&all.smarthosts, keys.smarthosts, "configuration");
    *out = all;
    return OK;
}

const char *ctl_public_state(struct ctl *c, const Pb__Setting *setting)
{
    const Pb__PublicProfile *p = setting->public_profile;
    if (p == NULL) {
        return "";
    }
    return arena_printf(&c->arena, "hostname=%s ports=%s spf=%s", p->hostname, p->ports, p->spf);
}
