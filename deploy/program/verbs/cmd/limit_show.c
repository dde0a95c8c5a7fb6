#include "deploy/program/verbs/sending/limit_use.h"
#include "deploy/program/ctl/ctl_out.h"

static enum err limits_print(struct verb *v, const struct verb_limit_subject *subject)
{
    if (ctl_out_form(v) == CTL_LINES) {
        return verb_limit_print_padded(v, subject);
    }
    ctl_out_object(v);
    TRY(verb_limit_print(v, subject));
    ctl_out_end(v);
    return OK;
}

static int limit_show_run(struct verb *v, int argc, char **argv)
{
    struct verb_limit_subject subject;
    int status = verb_limit_subject(v, "limit show", argc, argv, &subject);
    if (status != 0) {
        return status;
    }
    enum err e = limits_print(v, &subject);
    if (e != OK) {
        return old_setting_fail("limit show", subject.name, e);
    }
    return 0;
}

VERB(limit_show) = {
    .name = "limit show",
    .old_args = "(USER | DOMAIN | --all) [--json]",
    .help = "show the limits that apply, where each is set, and how much of it is used",
    .old_run = limit_show_run,
};
