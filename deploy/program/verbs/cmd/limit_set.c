#include <inttypes.h>

#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/verbs/sending/limit.h"
#include "deploy/program/verbs/verb.h"

/* "none" is 0. */
static enum err limit_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    char option[64];
    if (strcmp(text, "none") != 0 && (slice_u64(slice_str(text), out) != OK || *out > p->max)) {
        return verb_refuse(v, p->name, "%s takes a number up to %" PRIu64 ", or none",
                           verb_option_name(p->name, option), p->max);
    }
    return OK;
}

#define LIMIT_PARAM(name, help, most)                                                                                  \
    name, PARAM_NUMBER, PARAM_OPTION, help, .label = "N", .max = (most), .check = limit_check

static const struct verb_param params[] = {
    VERB_LIMIT_SUBJECT_PARAMS,
    VERB_LIMIT_TOTAL_PARAM,
    {LIMIT_PARAM("messages_hour", "messages in an hour", UINT32_MAX)},
    {LIMIT_PARAM("messages_day", "messages in a day", UINT32_MAX)},
    {LIMIT_PARAM("recipients_hour", "recipients in an hour", UINT32_MAX)},
    {LIMIT_PARAM("recipients_day", "recipients in a day", UINT32_MAX)},
    {LIMIT_PARAM("failed_percent", "the share of recipients that may fail", 100)},
    {NULL},
};

static enum err limit_set_run(struct verb *v)
{
    struct verb_limit_edit edit;
    Pb__LimitValue values[LIMIT_KINDS];
    bool any = false;
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        pb__limit_value__init(&values[kind]);
        values[kind].value = (uint32_t)verb_number(v, verb_limit_names[kind].field);
        edit.values[kind] = &values[kind];
        edit.named[kind] = verb_given(v, verb_limit_names[kind].field);
        any = any || edit.named[kind];
    }
    if (!any) {
        return verb_misuse(v, NULL, "it needs a limit");
    }
    return verb_limit_change(v, &edit);
}

VERB(limit_set) = {
    .name = "limit set",
    .help =
        "limit what each of these users may send to other servers, or with --total all together; none or 0: no limit",
    .params = params,
    .errors = {VERB_SETTING_TOO_LARGE},
    .run = limit_set_run,
};
