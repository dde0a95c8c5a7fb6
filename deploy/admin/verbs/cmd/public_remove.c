#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/domains/public.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/zone/zone_public.h"

static const struct verb_param public_remove_params[] = {
    {"source", PARAM_CHOICE, PARAM_SUBJECT,
     "Which set of public settings (host name, ports and DNS values) to remove: the set that the operator stored with "
     "`public set`, or the set that the frontends stored from their configuration.",
     .choices = PUBLIC_BY_OPERATOR "|" PUBLIC_BY_FRONTENDS},
    {NULL},
};

static enum err profile_remove(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    if (op->setting->version == 0) {
        return ERR_NOTFOUND;
    }
    op->remove = true;
    verb_audit(v, op->setting->name, verb_public_state(v, op->setting), "");
    return OK;
}

static enum err public_remove_run(struct verb *v)
{
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_PUBLIC, verb_text(v, "source"), profile_remove, NULL);
}

VERB(public_remove) = {
    .name = "public remove",
    .group = GROUP_START,
    .help = "remove the values that were set with `public set`, or those that the frontends stored from their public.* "
            "configuration keys",
    .params = public_remove_params,
    .run = public_remove_run,
    .route = "DELETE /v1/public/{source}",
};
