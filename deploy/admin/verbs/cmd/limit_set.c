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
        return verb_refuse(
            v, p->name,
            CODED("limit.bad_value option most", "%s must be a number up to %" PRIu64 ", or none for no limit"),
            verb_option_name(p->name, option), p->max);
    }
    return OK;
}

#define LIMIT_PARAM(name, help, most)                                                                                  \
    name, PARAM_NUMBER, PARAM_OPTION | PARAM_NULLABLE, help, .label = "N", .max = (most), .check = limit_check

static const struct verb_param limit_set_params[] = {
    VERB_LIMIT_SUBJECT_PARAMS,
    VERB_LIMIT_TOTAL_PARAM,
    {LIMIT_PARAM("messages_hour", "Maximum number of outgoing messages per hour. 0 or `none` means unlimited.",
                 UINT32_MAX)},
    {LIMIT_PARAM("messages_day", "Maximum number of outgoing messages per day. 0 or `none` means unlimited.",
                 UINT32_MAX)},
    {LIMIT_PARAM("recipients_hour",
                 "Maximum number of recipients of outgoing mail per hour. 0 or `none` means unlimited.", UINT32_MAX)},
    {LIMIT_PARAM("recipients_day",
                 "Maximum number of recipients of outgoing mail per day. 0 or `none` means unlimited.", UINT32_MAX)},
    {LIMIT_PARAM("failed_percent",
                 "Maximum percentage of the recipients of one day's outgoing mail for which delivery may fail. 0 or "
                 "`none` means unlimited.",
                 100)},
    {LIMIT_PARAM(
        "spam_hour",
        "Number of spam messages within an hour at which the account is put on hold. 0 or `none` means unlimited.",
        UINT32_MAX)},
    {NULL},
};

#define SET_CELL(name, what) name, CELL_NUMBER, what " 0 means unlimited. Null means that the limit is inherited."

static const struct verb_cell limit_set_fields[] = {
    {"total", CELL_BOOL,
     "Whether the sending limits apply to the combined mail of all users of the domain or cluster, rather than to each "
     "user separately."},
    {SET_CELL("messages_hour", "Maximum number of outgoing messages per hour.")},
    {SET_CELL("messages_day", "Maximum number of outgoing messages per day.")},
    {SET_CELL("recipients_hour", "Maximum number of recipients of outgoing mail per hour.")},
    {SET_CELL("recipients_day", "Maximum number of recipients of outgoing mail per day.")},
    {SET_CELL("failed_percent",
              "Maximum percentage of the recipients of one day's outgoing mail for which delivery may fail.")},
    {SET_CELL("spam_hour", "Number of spam messages within an hour at which the account is put on hold.")},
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
        if (verb_cleared(v, name) && verb_form(v) != FORM_DATA) { /* In ctl, `limit remove` clears a limit. */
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
        return verb_misuse(v, NULL,
                           CODED("limit.nothing_given", "at least one limit must be given, such as --messages-hour"));
    }
    TRY(verb_limit_change(v, &edit, &now));
    verb_limit_cells_fill(&now, result + 1);
    verb_fields(v, result, 1 + LIMIT_KINDS);
    return OK;
}

VERB(limit_set) = {
    .name = "limit set",
    .group = GROUP_SENDING,
    .help = "limit how much mail each user may send to other servers or, with --total, how much the users may send "
            "combined; 0 or none means unlimited",
    .params = limit_set_params,
    .fields = limit_set_fields,
    .errors = {VERB_SETTING_TOO_LARGE},
    .run = limit_set_run,
    .route = "PUT|PATCH /v1/limits/{name}, PUT|PATCH /v1/users/{address}/limits",
    .role = ROLE_PROVIDER,
};
