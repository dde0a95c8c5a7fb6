#include <stdio.h>

#include "deploy/program/verbs/sending/limit.h"

static bool limit_read(enum limit_kind kind, const char *text, Pb__LimitValue *out)
{
    uint32_t most = kind == LIMIT_FAILED_PERCENT ? 100 : UINT32_MAX;
    uint64_t number = 0;
    if (strcmp(text, "none") != 0 && (slice_u64(slice_str(text), &number) != OK || number > most)) {
        fprintf(stderr, "pillarbox ctl: limit set: %s takes a number up to %u, or none\n",
                verb_limit_names[kind].option, most);
        return false;
    }
    pb__limit_value__init(out);
    out->value = (uint32_t)number;
    return true;
}

static int limit_set_run(struct verb *v, int argc, char **argv)
{
    struct verb_limit_edit edit = {.named = {false}};
    Pb__LimitValue values[LIMIT_KINDS];
    bool any = false;
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        const char *text = ctl_option(&argc, argv, verb_limit_names[kind].option);
        if (text == NULL) {
            continue;
        }
        if (!limit_read(kind, text, &values[kind])) {
            return CTL_USAGE;
        }
        edit.named[kind] = true;
        edit.values[kind] = &values[kind];
        any = true;
    }
    if (!any) {
        return CTL_USAGE;
    }
    return verb_limit_change(v, "limit set", argc, argv, &edit);
}

VERB(limit_set) = {
    .name = "limit set",
    .old_args = "(USER | DOMAIN | --all) [--total] [--messages-hour N] [--messages-day N] [--recipients-hour N] "
                "[--recipients-day N] [--failed-percent N]",
    .help =
        "limit what each of these users may send to other servers, or with --total all together; none or 0: no limit",
    .old_run = limit_set_run,
};
