#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/context/text.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/cluster/services.h"

static enum err service_name_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    if (service_find(text) == SERVICES) {
        return verb_fail(v, ERR_INVAL, p->name,
                         CODED("no_service value", "'%s' is not a service (see `pillarbox ctl service list`)"),
                         verb_safe(&v->arena, text));
    }
    *out = service_find(text);
    return OK;
}

static const struct verb_param service_retire_params[] = {
    {"services", PARAM_WORD, PARAM_ARG | PARAM_REPEATED,
     "Names of the services that are turned off on purpose and are no longer to be reported as down, such as `pop3` "
     "and `pop3s`.",
     .label = "SERVICE", .check = service_name_check},
    {NULL},
};

static enum err retirement_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct service_record_message *value = user;
    struct service_record record = service_record_decode(op->setting->services);
    const struct verb_texts names = verb_texts(v, "services");
    const char *change = "retired";
    for (size_t i = 0; i < names.n; i++) {
        service_record_retire(&record, service_find(names.list[i]), backend_wall_ms(v->backend));
        change = arena_printf(&v->arena, "%s %s", change, names.list[i]);
        TRY_ALLOC(change);
    }
    service_record_encode(&record, value);
    op->setting->services = &value->message;
    verb_audit(v, "cluster", "", change);
    return OK;
}

static enum err service_retire_run(struct verb *v)
{
    struct service_record_message value;
    TRY(verb_require(v, FEATURE_SERVICES));
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_SERVICES, "*", retirement_edit, &value);
}

VERB(service_retire) = {
    .name = "service retire",
    .group = GROUP_RUNNING,
    .help = "declare that a protocol is turned off on purpose, so that health checks and alerts no longer report it as "
            "down",
    .params = service_retire_params,
    .run = service_retire_run,
    .route = "POST /v1/services/retire",
};
