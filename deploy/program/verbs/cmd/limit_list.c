#include <stdio.h>

#include "deploy/program/verbs/sending/limit.h"
#include "deploy/program/ctl/ctl_out.h"

static void values_print(struct verb *v, const char *name, const char *scope, Pb__LimitValues *values)
{
    struct ctl_cell cells[2 + LIMIT_KINDS] = {{CTL_TEXT("name", name)}, {CTL_TEXT("scope", scope)}};
    char labels[LIMIT_KINDS][32];
    if (values == NULL) {
        return;
    }
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const Pb__LimitValue *value = *limit_value(values, kind);
        const char *field = verb_limit_names[kind].field;
        struct ctl_cell *cell = &cells[2 + kind];
        snprintf(labels[kind], sizeof(labels[kind]), "\t%s=", field);
        *cell =
            (struct ctl_cell){CTL_NUMBER(field, 0), .none = value == NULL, .optional = true, .before = labels[kind]};
        if (value != NULL) {
            cell->number = value->value;
            cell->shown = ctl_out_limit(value->value);
        }
    }
    ctl_out_row(v, cells, 2 + LIMIT_KINDS);
}

static enum err limits_print(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)user;
    values_print(v, setting->name, "each", setting->limits->each);
    values_print(v, setting->name, "total", setting->limits->total);
    return OK;
}

static int limit_list_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    ctl_out_list(v, NULL);
    enum err e = verb_setting_list(v, PB__SETTING_KIND__SETTING_LIMITS, limits_print, NULL);
    if (e != OK) {
        return old_setting_fail("limit list", "", e);
    }
    ctl_out_end(v);
    return 0;
}

VERB(limit_list) = {
    .name = "limit list",
    .old_args = "[--json]",
    .help = "list what `limit set` has set; * stands for --all",
    .old_run = limit_list_run,
};
