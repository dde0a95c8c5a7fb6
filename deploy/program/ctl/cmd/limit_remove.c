#include "deploy/program/ctl/ctl_limit.h"

static int limit_remove_run(struct ctl *c, int argc, char **argv)
{
    struct ctl_limit_edit edit = {.values = {NULL}};
    bool any = false;
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
        edit.named[kind] = ctl_flag(&argc, argv, ctl_limit_names[kind].option);
        any = any || edit.named[kind];
    }
    for (enum limit_kind kind = 0; kind < LIMIT_KINDS && !any; kind++) {
        edit.named[kind] = true;
    }
    return ctl_limit_change(c, "limit remove", argc, argv, &edit);
}

CTL_CMD(limit_remove) = {
    .name = "limit remove",
    .args = "(USER | DOMAIN | --all) [--total] [--messages-hour] [--messages-day] [--recipients-hour] "
            "[--recipients-day] [--failed-percent]",
    .help = "undo `limit set` for the limits that are named, or for all five; users inherit them again",
    .run = limit_remove_run,
};
