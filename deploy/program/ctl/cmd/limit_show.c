#include "deploy/program/ctl/ctl_limit_show.h"
#include "deploy/program/ctl/ctl_out.h"

static enum err limits_print(struct ctl *c, const struct ctl_limit_subject *subject)
{
    if (ctl_out_form(c) == CTL_LINES) {
        return ctl_limit_print_padded(c, subject);
    }
    ctl_out_object(c);
    TRY(ctl_limit_print(c, subject));
    ctl_out_end(c);
    return OK;
}

static int limit_show_run(struct ctl *c, int argc, char **argv)
{
    struct ctl_limit_subject subject;
    int status = ctl_limit_subject(c, "limit show", argc, argv, &subject);
    if (status != 0) {
        return status;
    }
    enum err e = limits_print(c, &subject);
    if (e != OK) {
        return ctl_setting_fail("limit show", subject.name, e);
    }
    return 0;
}

CTL_CMD(limit_show) = {
    .name = "limit show",
    .args = "(USER | DOMAIN | --all) [--json]",
    .help = "show the limits that apply, where each is set, and how much of it is used",
    .run = limit_show_run,
};
