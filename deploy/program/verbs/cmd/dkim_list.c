#include "deploy/program/verbs/domains/dkim.h"
#include "deploy/program/ctl/ctl_out.h"
#include "proto/base/clock.h"

static enum err print_setting(struct verb *v, const Pb__Setting *setting, void *user)
{
    const int64_t *now_s = user;
    verb_dkim_print_keys(v, setting->name, setting->dkim, *now_s);
    return OK;
}

static int dkim_list_run(struct verb *v, int argc, char **argv)
{
    int64_t now_s = clock_wall_s(clock_system());
    if (argc > 1) {
        return CTL_USAGE;
    }
    ctl_out_list(v, NULL);
    if (argc == 1) {
        struct verb_dkim d;
        if (!verb_dkim_open(v, "dkim list", argv[0], &d)) {
            return 1;
        }
        verb_dkim_print_keys(v, d.stored, &d.ring, now_s);
    } else {
        enum err e = verb_setting_list(v, PB__SETTING_KIND__SETTING_DKIM, print_setting, &now_s);
        if (e != OK) {
            return old_setting_fail("dkim list", "", e);
        }
    }
    ctl_out_end(v);
    return 0;
}

VERB(dkim_list) = {
    .name = "dkim list",
    .old_args = "[DOMAIN] [--json]",
    .help = "list DKIM keys with their states",
    .old_run = dkim_list_run,
};
