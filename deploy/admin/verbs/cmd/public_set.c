#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/public.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/zone/zone_public.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 4096

static const struct verb_param public_set_params[] = {
    {"hostname", PARAM_TEXT, PARAM_OPTION,
     "Public host name of the service, in the same format as the configuration key public.hostname.", .label = "HOST"},
    {"ports", PARAM_TEXT, PARAM_OPTION,
     "Ports to which mail clients connect, in the same format as the configuration key public.ports.", .label = "LIST"},
    {"spf", PARAM_TEXT, PARAM_OPTION,
     "Terms to include in SPF records, in the same format as the configuration key public.spf.", .label = "TERMS"},
    {"mx", PARAM_TEXT, PARAM_OPTION,
     "Host names to use in MX records, in the same format as the configuration key public.mx.", .label = "HOSTS"},
    {"https", PARAM_TEXT, PARAM_OPTION,
     "Whether port 443 of the public host name reaches this service: on or off, as for the configuration key "
     "public.https.",
     .label = "on|off"},
    {"mta_sts", PARAM_TEXT, PARAM_OPTION,
     "Mode of the MTA-STS policy, in the same format as the configuration key public.mta_sts.", .label = "MODE"},
    {NULL},
};

static void field_change(const struct verb *v, const char *name, char **field)
{
    if (verb_given(v, name)) {
        *field = (char *)(uintptr_t)verb_text(v, name);
    }
}

/* What is not given stays as it is. */
static void profile_change(const struct verb *v, Pb__PublicProfile *io)
{
    field_change(v, "hostname", &io->hostname);
    field_change(v, "ports", &io->ports);
    field_change(v, "spf", &io->spf);
    field_change(v, "mx", &io->mx);
    field_change(v, "https", &io->https);
    field_change(v, "mta_sts", &io->mta_sts);
}

/* given: the profile if none is stored yet. */
static enum err profile_edit(struct verb *v, Pb__OpSettingSet *op, void *given)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    const char *before = verb_public_state(v, op->setting);
    if (op->setting->public_profile == NULL) {
        op->setting->public_profile = given;
    }
    profile_change(v, op->setting->public_profile);
    TRY(verb_fail_coded(v, zone_public_check_whole(op->setting->public_profile, &why), "public.invalid", &why));
    verb_audit(v, op->setting->name, before, verb_public_state(v, op->setting));
    return OK;
}

static enum err public_set_run(struct verb *v)
{
    Pb__PublicProfile given = PB__PUBLIC_PROFILE__INIT;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (v->n_args == 0) {
        return verb_misuse(v, NULL, CODED("public.nothing_given", "at least one value must be given"));
    }
    profile_change(v, &given);
    enum err e = zone_public_check(&given, &why);
    if (e != OK) {
        return verb_fail_as(v, VERB_REFUSED, verb_fail_coded(v, e, "public.invalid", &why));
    }
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_PUBLIC, PUBLIC_BY_OPERATOR, profile_edit, &given);
}

VERB(public_set) = {
    .name = "public set",
    .group = GROUP_START,
    .help = "set the public host name, ports and other values that `domain dns` and mail clients use, in the format of "
            "the public.* configuration keys; an empty string unsets a value",
    .params = public_set_params,
    .errors = {{ERR_LIMIT,
                PHRASE(
                    "public.large",
                    "the public settings (host name, ports and DNS values) must not be larger than 8 KiB in total")}},
    .run = public_set_run,
    .route = "PATCH /v1/public",
};
