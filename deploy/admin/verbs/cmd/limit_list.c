#include "deploy/admin/verbs/sending/limit.h"
#include "deploy/admin/verbs/verb.h"

#define LIMIT_CELL(name, what)                                                                                         \
    name, CELL_NUMBER, what " 0 means unlimited.", .optional = true, .zero = "none", .before = "\t" name "="

static const struct verb_cell limit_list_rows[] = {
    {"name", CELL_TEXT, "User or domain for which the sending limits are set, or * for all users."},
    {"scope", CELL_TEXT,
     "How the sending limits apply: `each` (to each user separately) or `total` (to the combined mail of all users of "
     "the domain or cluster)."},
    {LIMIT_CELL("messages_hour", "Maximum number of outgoing messages per hour.")},
    {LIMIT_CELL("messages_day", "Maximum number of outgoing messages per day.")},
    {LIMIT_CELL("recipients_hour", "Maximum number of recipients of outgoing mail per hour.")},
    {LIMIT_CELL("recipients_day", "Maximum number of recipients of outgoing mail per day.")},
    {LIMIT_CELL("failed_percent",
                "Maximum percentage of the recipients of one day's outgoing mail for which delivery may fail.")},
    {LIMIT_CELL("spam_hour", "Number of spam messages within an hour at which the account is put on hold.")},
    {NULL},
};

static void values_row(struct verb *v, const char *name, const char *scope, Pb__LimitValues *values)
{
    struct verb_value row[2 + LIMIT_KINDS] = {{"name", .text = name}, {"scope", .text = scope}};
    if (values == NULL) {
        return;
    }
    verb_limit_cells_fill(values, row + 2);
    verb_row(v, row, 2 + LIMIT_KINDS);
}

static enum err limits_rows(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)user;
    values_row(v, setting->name, "each", setting->limits->each);
    values_row(v, setting->name, "total", setting->limits->total);
    return OK;
}

static enum err limit_list_run(struct verb *v)
{
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_LIMITS, limits_rows, NULL);
}

VERB(limit_list) = {
    .name = "limit list",
    .group = GROUP_SENDING,
    .help = "list the sending limits that were set with `limit set`; * stands for all users",
    .rows = limit_list_rows,
    .forms = FORMS_ALL,
    .run = limit_list_run,
    .route = "GET /v1/limits",
    .role = ROLE_PROVIDER,
};
