#include <inttypes.h>

#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/sending/limit.h"
#include "deploy/admin/verbs/verb.h"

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
    name, PARAM_NUMBER, PARAM_OPTION | PARAM_NULLABLE, help, .label = "N", .max = (most), .check = limit_check

static const struct verb_param limit_set_params[] = {
    VERB_LIMIT_SUBJECT_PARAMS,
    VERB_LIMIT_TOTAL_PARAM,
    {LIMIT_PARAM("messages_hour", "messages in an hour", UINT32_MAX)},
    {LIMIT_PARAM("messages_day", "messages in a day", UINT32_MAX)},
    {LIMIT_PARAM("recipients_hour", "recipients in an hour", UINT32_MAX)},
    {LIMIT_PARAM("recipients_day", "recipients in a day", UINT32_MAX)},
    {LIMIT_PARAM("failed_percent", "the share of recipients that may fail", 100)},
    {NULL},
};

#define SET_CELL(name) name, CELL_NUMBER, "0: no limit; no value: it is inherited"

static const struct verb_cell limit_set_fields[] = {
    {"total", CELL_BOOL, "whether these are of the users together"},
    {SET_CELL("messages_hour")},
    {SET_CELL("messages_day")},
    {SET_CELL("recipients_hour")},
    {SET_CELL("recipients_day")},
    {SET_CELL("failed_percent")},
    {NULL},
};

static enum err limit_set_run(struct verb *v)
{
    struct verb_limit_edit edit = {.removes = false};
    Pb__LimitValue values[LIMIT_KINDS];
    Pb__LimitValues now;
    struct verb_value result[1 + LIMIT_KINDS] = {{"total", .flag = verb_given(v, "total")}};
    bool any = false;
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const char *name = verb_limit_names[kind].field;
        uint64_t none;
        if (verb_cleared(v, name) && verb_write_mode(v) == WRITE_MERGE) { /* for ctl that is `limit remove` */
            return limit_check(v, verb_param_find(v->def, name), "", &none);
        }
        pb__limit_value__init(&values[kind]);
        values[kind].value = (uint32_t)verb_number(v, name);
        if (verb_given(v, name)) {
            edit.values[kind] = &values[kind];
        }
        edit.named[kind] = verb_sets(v, name);
        any = any || edit.named[kind];
    }
    if (!any) {
        return verb_misuse(v, NULL, "it needs a limit");
    }
    TRY(verb_limit_change(v, &edit, &now));
    verb_limit_cells_fill(&now, result + 1);
    verb_fields(v, result, 1 + LIMIT_KINDS);
    return OK;
}

VERB(limit_set) = {
    .name = "limit set",
    .group = GROUP_SENDING,
    .help =
        "limit what each of these users may send to other servers, or with --total all together; none or 0: no limit",
    .params = limit_set_params,
    .fields = limit_set_fields,
    .errors = {VERB_SETTING_TOO_LARGE},
    .run = limit_set_run,
    .route = "PUT|PATCH /v1/limits/{name}, PUT|PATCH /v1/users/{address}/limits",
    .role = ROLE_PROVIDER,
};
