#include "deploy/program/ctl/ctl_dkim.h"
#include "deploy/program/ctl/ctl_out.h"
#include "proto/base/clock.h"

static enum err print_setting(struct ctl *c, const Pb__Setting *setting, void *user)
{
    const int64_t *now_s = user;
    ctl_dkim_print_keys(c, setting->name, setting->dkim, *now_s);
    return OK;
}

static int dkim_list_run(struct ctl *c, int argc, char **argv)
{
    int64_t now_s = (int64_t)(clock_wall_ms(clock_system()) / 1000);
    if (argc > 1) {
        return CTL_USAGE;
    }
    ctl_out_list(c, NULL);
    if (argc == 1) {
        struct ctl_dkim d;
        if (!ctl_dkim_open(c, "dkim list", argv[0], &d)) {
            return 1;
        }
        ctl_dkim_print_keys(c, d.stored, &d.ring, now_s);
    } else {
        enum err e = ctl_setting_list(c, PB__SETTING_KIND__SETTING_DKIM, print_setting, &now_s);
        if (e != OK) {
            return ctl_setting_fail("dkim list", "", e);
        }
    }
    ctl_out_end(c);
    return 0;
}

CTL_CMD(dkim_list) = {
    .name = "dkim list",
    .args = "[DOMAIN] [--json]",
    .help = "list DKIM keys with their states",
    .run = dkim_list_run,
};
