#include <stdio.h>

#include "deploy/program/ctl_limit.h"
#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_out.h"

struct listing {
    bool json;
    size_t n;
};

static void values_json(const char *name, const char *scope, Pb__LimitValues *values)
{
    printf("{\"scope\":\"%s\"", scope);
    ctl_json_field("name", name);
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const Pb__LimitValue *value = *limit_value(values, kind);
        if (value != NULL) {
            printf(",\"%s\":%u", ctl_limit_names[kind].field, value->value);
        }
    }
    putchar('}');
}

static void values_line(const char *name, const char *scope, Pb__LimitValues *values)
{
    ctl_text(name);
    ctl_column(scope);
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const Pb__LimitValue *value = *limit_value(values, kind);
        if (value != NULL && value->value == 0) {
            printf("\t%s=none", ctl_limit_names[kind].field);
        } else if (value != NULL) {
            printf("\t%s=%u", ctl_limit_names[kind].field, value->value);
        }
    }
    putchar('\n');
}

static void values_print(struct listing *l, const char *name, const char *scope, Pb__LimitValues *values)
{
    if (values == NULL) {
        return;
    }
    ctl_json_next(l->json, l->n++);
    if (l->json) {
        values_json(name, scope, values);
    } else {
        values_line(name, scope, values);
    }
}

static enum err limits_print(struct ctl *c, const Pb__Setting *setting, void *user)
{
    (void)c;
    values_print(user, setting->name, "each", setting->limits->each);
    values_print(user, setting->name, "total", setting->limits->total);
    return OK;
}

static int limit_list_run(struct ctl *c, int argc, char **argv)
{
    struct listing l = {.json = ctl_out_form(c) == CTL_JSON};
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = ctl_setting_list(c, PB__SETTING_KIND__SETTING_LIMITS, limits_print, &l);
    ctl_json_end(l.json, l.n);
    if (e != OK) {
        return ctl_setting_fail("limit list", "", e);
    }
    return 0;
}

CTL_CMD(limit_list) = {
    .name = "limit list",
    .args = "[--json]",
    .help = "list what `limit set` has set; * stands for --all",
    .run = limit_list_run,
};
