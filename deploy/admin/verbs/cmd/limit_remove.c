#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/sending/limit.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param limit_remove_params[] = {
    VERB_LIMIT_SUBJECT_PARAMS,
    VERB_LIMIT_TOTAL_PARAM,
    {"messages_hour", PARAM_FLAG, PARAM_OPTION, "Remove the limit on outgoing messages per hour."},
    {"messages_day", PARAM_FLAG, PARAM_OPTION, "Remove the limit on outgoing messages per day."},
    {"recipients_hour", PARAM_FLAG, PARAM_OPTION, "Remove the limit on recipients of outgoing mail per hour."},
    {"recipients_day", PARAM_FLAG, PARAM_OPTION, "Remove the limit on recipients of outgoing mail per day."},
    {"failed_percent", PARAM_FLAG, PARAM_OPTION,
     "Remove the limit on the percentage of recipients of outgoing mail for which delivery fails."},
    {"spam_hour", PARAM_FLAG, PARAM_OPTION, "Remove the limit on spam messages per hour."},
    {NULL},
};

static enum err limit_remove_run(struct verb *v)
{
    struct verb_limit_edit edit = {.removes = true};
    Pb__LimitValues left;
    bool any = false;
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        edit.named[kind] = verb_given(v, verb_limit_names[kind].field);
        any = any || edit.named[kind];
    }
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS && !any; kind++) {
        edit.named[kind] = true;
    }
    return verb_limit_change(v, &edit, &left);
}

VERB(limit_remove) = {
    .name = "limit remove",
    .group = GROUP_SENDING,
    .help =
        "undo `limit set` for the given limits, or for all limits if none is given; the inherited limits then apply "
        "again",
    .params = limit_remove_params,
    .errors = {VERB_SETTING_TOO_LARGE},
    .run = limit_remove_run,
    .route = "DELETE /v1/limits/{name}, DELETE /v1/users/{address}/limits",
    .role = ROLE_PROVIDER,
};
