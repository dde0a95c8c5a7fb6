#include "deploy/program/verbs/sending/limit.h"

static int limit_remove_run(struct verb *v, int argc, char **argv)
{
    struct verb_limit_edit edit = {.values = {NULL}};
    bool any = false;
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        edit.named[kind] = ctl_flag(&argc, argv, verb_limit_names[kind].option);
        any = any || edit.named[kind];
    }
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS && !any; kind++) {
        edit.named[kind] = true;
    }
    return verb_limit_change(v, "limit remove", argc, argv, &edit);
}

VERB(limit_remove) = {
    .name = "limit remove",
    .old_args = "(USER | DOMAIN | --all) [--total] [--messages-hour] [--messages-day] [--recipients-hour] "
                "[--recipients-day] [--failed-percent]",
    .help = "undo `limit set` for the limits that are named, or for all five; users inherit them again",
    .old_run = limit_remove_run,
};
